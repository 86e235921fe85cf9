import OrderBook
import Primitives

/// The simulated traders of a run with a small budget of matching steps.
///
/// In each round, one large account (the whale) triggers more of its own stops than two entries can execute, ahead of
/// other accounts' single stops. The whale then tries to trade before those accounts. Most rounds use a separate
/// instrument, where few other orders move the price or advance the queue.
struct StopTraders {
  typealias Request = ProtectiveTraders.Request

  private static let whale = AccountID(3_001)
  private static let maker = AccountID(3_002)
  private static let singles = [AccountID(3_003), AccountID(3_004), AccountID(3_005)]
  private static let symbol = Symbol("STOPS")
  private static let roundMilliseconds: UInt64 = 400
  /// Rounds grow with the budget up to this one, so that each fits into a submission.
  private static let stepsMax = 16

  private var generator: SeededGenerator
  private let hasFunds: Bool
  /// Taken from the final state, like the next two properties. Nil before protocol version 5.
  private var steps: Int?
  private var ownMarket: Dot?
  private var otherMarkets: [Dot] = []
  /// A definition and deposits that are not final yet; nil until there is an instrument to copy.
  private var setup: [EngineCommand]?
  private var halted: Dot?
  private var dueMilliseconds: UInt64 = 0
  private var ids = 0
  /// The market of this round, and the side of its stops.
  private var (market, side) = (Dot.none, Side.sell)

  init(seed: UInt64, hasFunds: Bool) {
    generator = SeededGenerator(seed: seed ^ 0x53_544F_5053)
    self.hasFunds = hasFunds
  }

  mutating func saw(_ item: FinalEntry) {
    setup?.removeAll { $0 == item.entry.command }
    guard item.rejection == nil else { return }
    switch item.entry.command {
    case .adoptRules(let rules)?: steps = steps ?? rules.budget.map { min($0.stepsMax, Self.stepsMax) }
    case .instrument(let instrument)? where instrument.symbol == Self.symbol: ownMarket = item.dot
    case .instrument(let instrument)?:
      otherMarkets.append(item.dot)
      if setup == nil, hasFunds == (instrument.funding != nil) { setup = opening(like: instrument) }
    case .change(let change)? where change.instrument == ownMarket && change.tradingStatus != nil:
      halted = change.tradingStatus == .trading ? nil : ownMarket
    default: break
    }
  }

  private mutating func opening(like model: Instrument) -> [EngineCommand] {
    var instrument = model
    instrument.symbol = Self.symbol ?? model.symbol
    var commands = [EngineCommand.instrument(instrument)]
    for asset in model.funding.map({ [$0.base, $0.quote] }) ?? [] {
      for account in Self.singles + [Self.whale, Self.maker] {
        commands.append(.transfer(Transfer(.deposit, Amount(units: 1 << 80), asset, account: account, id: id())))
      }
    }
    return commands
  }

  // MARK: Rounds

  mutating func next(nowMilliseconds now: UInt64) -> [Request] {
    guard let steps, let setup, now >= dueMilliseconds else { return [] }
    dueMilliseconds = now + Self.roundMilliseconds
    guard setup.isEmpty, let ownMarket else { return setup.isEmpty ? [] : [Request(commands: setup)] }
    if let halted {
      dueMilliseconds = now + Self.roundMilliseconds / 4
      return [Request(commands: [.change(InstrumentChange(instrument: halted, status: .trading))])]
    }
    (market, side) = (generator.chance(3, of: 4) ? ownMarket : pick(otherMarkets), pick([.buy, .sell]))
    let owners =
      Array(repeating: Self.whale, count: steps + generator.pick(3...7)) + Self.singles.prefix(pick([1, 1, 3]))
    let stops = owners.map { stop(of: $0, now) }
    var commands = [Self.whale, Self.maker].map { EngineCommand.cancelAll(CancelAll(account: $0)) }
    commands += (book(steps) + stops + [taking(Self.whale, lots: 1)]).map { .order($0) }
    for _ in 0..<generator.pick(0...3) { commands.append(sequel(to: stops)) }
    // Through another node it arrives before, among or after the others.
    let racing = Request(commands: [sequel(to: stops)], node: 1, isRepeatable: false)
    return [Request(commands: commands, isRepeatable: false), racing]
  }

  /// A trade that lets the stops wait, and the orders that they will meet: dust, an iceberg, and a large order.
  private mutating func book(_ steps: Int) -> [Order] {
    var iceberg = making(Self.whale, lots: 12, away: 2)
    iceberg.displayLots = 1
    let dust = Array(repeating: making(Self.whale, lots: 1, away: 2), count: generator.pick(0...(2 * steps + 2)))
    return [making(Self.maker, lots: 1, away: 0), taking(Self.whale, lots: 1)] + dust
      + [iceberg, making(Self.maker, lots: 100, away: 4)]
  }

  private mutating func sequel(to stops: [Order]) -> EngineCommand {
    let stop = pick(stops)
    switch generator.below(12) {
    case 0: return .cancel(Cancel(account: stop.account, target: .client(stop.clientOrderID)))
    case 1: return .cancelAll(CancelAll(account: Self.whale, instrument: market))
    case 2, 3:
      return .amend(Amend(account: stop.account, target: .client(stop.clientOrderID), priceTicks: nil, quantityLots: 1))
    case 4 where market == ownMarket: return .change(InstrumentChange(instrument: market, status: .cancelOnly))
    case 5: return .order(taking(Self.maker, lots: 20))
    default: return .order(taking(Self.whale, lots: pick([1, 20])))
    }
  }

  // MARK: Orders

  /// A price this many ticks from the round's first trade, in the direction that triggers its stops.
  private func ticks(_ away: Int64) -> Int64 { 1_000 + (side == .buy ? away : -away) }

  private func making(_ account: AccountID, lots: Int64, away: Int64) -> Order {
    Order(instrument: market, account: account, side: side.opposite, priceTicks: ticks(away), quantityLots: lots)
  }

  private func taking(_ account: AccountID, lots: Int64) -> Order {
    Order(
      instrument: market, account: account, side: side, timeInForce: .immediateOrCancel, priceTicks: ticks(4),
      quantityLots: lots, selfTradePrevention: .none)
  }

  private mutating func stop(of account: AccountID, _ now: UInt64) -> Order {
    var order = taking(account, lots: pick([1, 2, 2, 10]))
    (order.type, order.timeInForce, order.stopPriceTicks) = (.stopLimit, .goodTillCancel, ticks(1))
    (order.clientOrderID, order.clientTimeMilliseconds) = (id(), now)
    if generator.chance(1, of: 2) { (order.type, order.priceTicks) = (.stop, 0) }
    switch generator.below(12) {
    case 0: order.timeInForce = .fillOrKill
    case 1: order.selfTradePrevention = pick([.cancelOldest, .decrement])
    case 2, 3: (order.timeInForce, order.expiry) = (.goodTillDate, Stamp(milliseconds: now + generator.below(300)))
    default: break
    }
    return order
  }

  private mutating func id() -> ClientOrderID {
    ids += 1
    return ClientOrderID("s\(ids)") ?? .none
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...(values.count - 1))] }
}
