import OrderBook
import Primitives

/// Simulated traders of the profile `protection` whose stops are at risk of failing. They use a separate, illiquid
/// instrument.
///
/// In each round, a new account spends all its money on a position, and protects the position with a stop. Then the
/// instrument's terms tighten, and the entry order fills and pays a fee. Finally, another account triggers the stop
/// while most of the book is outside the price band.
struct ExitTraders {
  typealias Request = ProtectiveTraders.Request

  static let symbol = Symbol("EXITS")
  private static let stranger = AccountID(4_000)
  private static let roundMilliseconds: UInt64 = 300
  private static let positionLots: Int64 = 8

  private var generator: SeededGenerator
  /// A copy of the first funded instrument.
  private var instrument: Instrument?
  /// None until its definition is final.
  private var market = Dot.none
  private var dueMilliseconds: UInt64 = 0
  private var ids = 0
  /// The account that trades in this round, and the side of its exits.
  private var (trader, side) = (ExitTraders.stranger, Side.sell)

  init(seed: UInt64) { generator = SeededGenerator(seed: seed ^ 0x45_5849_5453) }

  /// The definition of an instrument has become final.
  mutating func saw(_ defined: Instrument, at dot: Dot) {
    if defined.symbol == Self.symbol { market = dot }
    guard instrument == nil, defined.funding != nil else { return }
    instrument = defined
    instrument?.symbol = Self.symbol ?? defined.symbol
  }

  /// Nil if no round is due.
  mutating func next(nowMilliseconds now: UInt64) -> Request? {
    guard let instrument, now >= dueMilliseconds else { return nil }
    dueMilliseconds = now + Self.roundMilliseconds
    guard !market.isNone else { return Request(commands: [.instrument(instrument)]) }
    var commands = [trader, Self.stranger].map { EngineCommand.cancelAll(CancelAll(account: $0)) }
    (trader, side) = (AccountID(trader.value + 1), pick([.buy, .sell]))
    commands += deposit(Self.positionLots, toPayFor: side.opposite, trader, instrument)
    for side in Side.allCases { commands += deposit(100, toPayFor: side, Self.stranger, instrument) }
    if trader.value % 4 == 0 { commands += stallAndWake(byTerms: trader.value % 8 == 0, now) }
    commands += [openTerms(), making(1, away: 0), taking(away: 0)]
    commands += [making(1, away: 2), making(1, away: 4), making(2, away: 6), making(10, away: 16)]
    let (entry, stop) = (named(order(trader, side.opposite, Self.positionLots, away: 0), now), named(stopLoss(), now))
    commands += position(entry, stop, instrument) + [taking(away: 4)]
    // In protocol version 5, another trade wakes the stop if it has stalled.
    if generator.chance(2, of: 3) { commands += [making(20, away: 8), taking(away: 8)] }
    commands.append(amend(stop, ticks: ticks(pick([8, 16])), lots: nil))
    return Request(commands: commands, isRepeatable: false)
  }

  /// Opens a position, with a stop of its own or in a list.
  private mutating func position(_ entry: Order, _ stop: Order, _ instrument: Instrument) -> [EngineCommand] {
    let (fill, terms) = (taking(away: 0), tightTerms(instrument))
    if generator.chance(1, of: 4) {
      var stop = stop
      stop.quantityLots -= 1
      return [.order(entry), fill, .order(stop), terms]
    }
    // Two ticks away, the target crosses the book at its release.
    var target = order(trader, side, Self.positionLots, away: pick([-20, 2]))
    target.postOnly = true
    let list = generator.chance(1, of: 4) ? OrderList(.oto, [entry, stop]) : OrderList(.otoco, [entry, target, stop])
    let reduction = generator.chance(1, of: 3) ? [amend(entry, ticks: nil, lots: pick([1, 5, 6]))] : []
    return list.commands + reduction + [terms, fill]
  }

  /// Stalls a stop behind an order whose price is too good for the band. In protocol version 6, the entry that removes
  /// the band or that order wakes the stop.
  private mutating func stallAndWake(byTerms: Bool, _ now: UInt64) -> [EngineCommand] {
    let blocker = named(order(Self.stranger, side.opposite, 1, away: -16), now)
    var narrowing = InstrumentChange(instrument: market)
    narrowing.terms.setBands(width: Multiplier(millionths: 10_000))
    var stop = order(Self.stranger, side, 1, away: 0)
    (stop.type, stop.stopPriceTicks) = (.stopLimit, ticks(0))
    let cancel = EngineCommand.cancel(Cancel(account: Self.stranger, target: .client(blocker.clientOrderID)))
    return [
      openTerms(), making(1, away: 0), taking(away: 0), .order(blocker), .change(narrowing), .order(stop),
      byTerms ? openTerms() : cancel, .cancelAll(CancelAll(account: Self.stranger)),
    ]
  }

  // MARK: Terms and money

  private func openTerms() -> EngineCommand {
    var change = InstrumentChange(instrument: market, status: .trading)
    (change.minNotional, change.terms.priceStepTicks, change.terms.quantityStepLots) = (.zero, 1, 1)
    change.terms.setBands(width: nil)
    return .change(change)
  }

  /// Steps, a minimum and a band of limit prices that new exits might break, and uneven bands of fills.
  private mutating func tightTerms(_ instrument: Instrument) -> EngineCommand {
    var change = InstrumentChange(instrument: market)
    change.minNotional = instrument.amount(ofValue: pick([0, 0, 9_000]))
    (change.terms.priceStepTicks, change.terms.quantityStepLots) = (pick([1, 2]), pick([1, 5]))
    for bound in PriceBound.allCases {
      let distance = UInt32(generator.pick(bound.isOfFills ? 4_000...10_000 : 12_000...30_000))
      let factor = Multiplier(millionths: bound.isUpper ? 1_000_000 + distance : 1_000_000 - distance)
      change.terms[bound] = TermChange(to: factor)
    }
    return .change(change)
  }

  private mutating func deposit(
    _ lots: Int64, toPayFor side: Side, _ account: AccountID, _ instrument: Instrument
  ) -> [EngineCommand] {
    let value = instrument.amount(ofValue: UInt128(lots * ticks(0)))
    guard let funding = instrument.funding,
      let amount = side == .buy ? value : Amount(lots: UInt128(lots), of: instrument.lot)
    else { return [] }
    let asset = side == .buy ? funding.quote : funding.base
    return [.transfer(Transfer(.deposit, amount, asset, account: account, id: id()))]
  }

  // MARK: Orders

  /// A price this many ticks from the entry, in the direction that triggers the stop.
  private func ticks(_ away: Int64) -> Int64 { 1_000 + (side == .buy ? away : -away) }

  private func order(_ account: AccountID, _ side: Side, _ lots: Int64, away: Int64) -> Order {
    Order(
      instrument: market, account: account, side: side, priceTicks: ticks(away), quantityLots: lots,
      selfTradePrevention: .none)
  }

  private func making(_ lots: Int64, away: Int64) -> EngineCommand {
    .order(order(Self.stranger, side.opposite, lots, away: away))
  }

  private func taking(away: Int64) -> EngineCommand {
    var taker = order(Self.stranger, side, 20, away: away)
    taker.timeInForce = .immediateOrCancel
    return .order(taker)
  }

  private mutating func stopLoss() -> Order {
    var stop = order(trader, side, Self.positionLots, away: 16)
    (stop.type, stop.stopPriceTicks) = (.stopLimit, ticks(4))
    if generator.chance(2, of: 3) { (stop.type, stop.priceTicks) = (.stop, 0) }
    return stop
  }

  private func amend(_ order: Order, ticks: Int64?, lots: Int64?) -> EngineCommand {
    .amend(Amend(account: trader, target: .client(order.clientOrderID), priceTicks: ticks, quantityLots: lots))
  }

  private mutating func named(_ order: Order, _ now: UInt64) -> Order {
    var order = order
    (order.clientOrderID, order.clientTimeMilliseconds) = (id(), now)
    return order
  }

  private mutating func id() -> ClientOrderID {
    ids += 1
    return ClientOrderID("e\(ids)") ?? .none
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...(values.count - 1))] }
}
