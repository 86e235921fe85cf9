import OrderBook
import Primitives

@testable import Oracle

/// Generates commands that put the stops of another flow at risk: narrow and asymmetric bands, reduced working orders,
/// and tight balances.
///
/// Random commands seldom affect a stop that rests or is stalled. So this generator tracks the flow with an oracle, and
/// targets such stops.
struct StopsFlow {
  private static let plentyLots: UInt128 = 100

  private var generator: SeededGenerator
  private var oracle = Oracle()
  private let budget: StepBudget
  /// Entries until rules 5 are adopted. Every third seed adopts them among open lists and stops.
  private var wait: Int

  init(seed: UInt64) {
    generator = SeededGenerator(seed: seed ^ 0x57_0B5)
    // From 20 steps on, an entry wakes several stops.
    let steps = [10_000, 1, 2, 20, 1, 3, 30][Int(seed % 7)]
    budget = StepBudget(slicedSteps: generator.pick(0...4), stepsMax: steps)
    wait = seed % 3 == 0 ? generator.pick(80...200) : 0
  }

  mutating func follow(_ entry: Entry) {
    _ = oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp)
    wait -= 1
  }

  /// - Returns: consecutive entries of one origin; none if the entry is the other flow's.
  mutating func commands() -> [EngineCommand] {
    if wait <= 0, !oracle.hasBudgets { return [.adoptRules(.budgets(budget))] }
    guard generator.chance(1, of: 2), let book = oracle.books.first(where: { $0.status != .delisted }) else {
      return []
    }
    let open = oracle.open
    let restingStops = open.filter { ($0.type == .stop || $0.type == .stopLimit) && !$0.isWaiting }
    let working = open.filter { $0.protection.role == .otoWorking || $0.protection.role == .otocoWorking }
    // An amend meets a queue only just after a cascade.
    if open.contains(where: { $0.isQueued && $0.isWaiting }), let stop = any(restingStops) { return [move(stop)] }
    switch generator.below(26) {
    case 0, 1: return [bands(of: book)]
    case 2: return [.tick]
    case 3..<6:
      let list = bracket(in: book)
      return fund(list.orders[0], lots: Self.plentyLots) + list.commands
    case 6..<10: return funded(stop(in: book))
    case 10..<13: return funded(maker(in: book)) + funded(maker(in: book))
    case 13..<16: return any(restingStops).map { [move($0)] } ?? []
    case 16..<18: return any(working + open.filter { $0.isHeld || $0.isQueued }).map { [reduce($0)] } ?? []
    case 18, 19: return any(working).map { funded(taker(of: $0)) } ?? []
    case 20: return any(book.resting.compactMap(\.first)).map { funded(taker(of: $0)) } ?? []
    case 21, 22: return book.instrument.funding == nil || book.lastTrade == nil ? [] : poorBuy(in: book)
    default: return any(open.filter(\.isHeld)).map { squeeze($0, in: book) } ?? []
    }
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }
  private mutating func any(_ orders: [RestingOrder]) -> RestingOrder? { orders.isEmpty ? nil : pick(orders) }
  private mutating func number(_ range: ClosedRange<Int>) -> Int64 { Int64(generator.pick(range)) }

  // MARK: Terms and money

  /// Each bound of fills lies up to six ticks from a price of 1,000.
  private mutating func bands(of book: Oracle.Book) -> EngineCommand {
    var change = InstrumentChange(instrument: book.dot)
    for bound in PriceBound.allCases {
      let distance = 500 * UInt32(generator.pick(bound.isOfFills ? 1...12 : 8...16))
      let factor = Multiplier(millionths: bound.isUpper ? 1_000_000 + distance : 1_000_000 - distance)
      change.terms[bound] = TermChange(to: generator.chance(bound.isOfFills ? 5 : 1, of: 6) ? factor : nil)
    }
    return .change(change)
  }

  /// Leaves the order's account the money for about so many of its lots.
  private mutating func fund(_ order: Order, lots: UInt128) -> [EngineCommand] {
    guard let instrument = oracle.books.first(where: { $0.dot == order.instrument })?.instrument,
      let asset = order.side == .buy ? instrument.funding?.quote : instrument.funding?.base,
      let wanted = order.side == .buy ? instrument.amount(ofValue: lots * 1020) : Amount(lots: lots, of: instrument.lot)
    else { return [] }
    let free = oracle.balances(of: order.account).first { $0.asset == asset }?.free ?? .zero
    // Plenty needs no exact amount.
    if free == wanted || lots == Self.plentyLots && free.units > wanted.units / 4 { return [] }
    let kind: Transfer.Kind = free < wanted ? .deposit : .withdrawal
    let (amount, id) = (max(free, wanted) - min(free, wanted), TransferID("aimed \(generator.below(1 << 40))")!)
    return [.transfer(Transfer(kind, amount, asset, account: order.account, id: id))]
  }

  private mutating func funded(_ order: Order) -> [EngineCommand] {
    fund(order, lots: Self.plentyLots) + [.order(order)]
  }

  /// Fills a working order after the terms have tightened, or after its account has lost the held orders' money.
  private mutating func squeeze(_ held: RestingOrder, in book: Oracle.Book) -> [EngineCommand] {
    guard let role = held.protection.role, held.instrument == book.dot,
      let working = oracle.order(role.kind.roles[0].order(of: role.list(of: held.dot)))
    else { return [] }
    var (order, tight) = (taker(of: working), InstrumentChange(instrument: book.dot))
    if generator.chance(2, of: 3) {
      let exit = Order(instrument: book.dot, account: held.account, side: held.side, priceTicks: 0, quantityLots: 0)
      return fund(exit, lots: pick([0, 0, 1])) + funded(order)
    }
    var loose = tight
    (order.quantityLots, tight.terms.quantityStepLots, loose.terms.quantityStepLots) = (21, 7, 1)
    if book.instrument.funding != nil {
      (tight.minNotional, loose.minNotional) = (book.instrument.amount(ofValue: 10_000), .zero)
    }
    return [.change(tight)] + funded(order) + [.change(loose)]
  }

  /// A buy stop with little money that triggers at once, while the band allows no higher price.
  private mutating func poorBuy(in book: Oracle.Book) -> [EngineCommand] {
    var (order, change) = (blank(in: book), InstrumentChange(instrument: book.dot))
    (order.side, order.type, order.stopPriceTicks, order.priceTicks) = (.buy, .stop, order.priceTicks, 0)
    change.terms[.fillBidUp] = TermChange(to: Multiplier(millionths: 1_000_000))
    return fund(order, lots: pick([0, 1, 2])) + [.change(change), .order(order), bands(of: book)]
  }

  // MARK: Orders

  /// A limit order at the last trade's price.
  private mutating func blank(in book: Oracle.Book) -> Order {
    Order(
      instrument: book.dot, account: AccountID(pick([1, 2, 3])), side: pick([.buy, .sell]),
      priceTicks: book.lastTrade ?? 1005, quantityLots: number(2...8),
      selfTradePrevention: pick([.none, .none, .none, .decrement]))
  }

  /// The order's price, moved towards the other side of the book.
  private mutating func price(of order: Order, bolderBy ticks: ClosedRange<Int>) -> Int64 {
    order.priceTicks + number(ticks) * (order.side == .buy ? 1 : -1)
  }

  private mutating func maker(in book: Oracle.Book) -> Order {
    var order = blank(in: book)
    (order.priceTicks, order.quantityLots) = (price(of: order, bolderBy: -7...0), number(1...3))
    return order
  }

  private mutating func stop(from blank: Order) -> Order {
    var order = blank
    order.stopPriceTicks = price(of: blank, bolderBy: 0...2)
    order.type = pick([.stop, .stopLimit])
    order.priceTicks = order.type == .stop ? 0 : price(of: blank, bolderBy: 0...8)
    return order
  }

  private mutating func stop(in book: Oracle.Book) -> Order {
    var order = stop(from: blank(in: book))
    if generator.chance(1, of: 8) { order.timeInForce = .immediateOrCancel }
    if order.type == .stop, order.stopPriceTicks > 1 << 35, generator.chance(1, of: 4) { order.quantityLots = 1 << 61 }
    return order
  }

  private mutating func bracket(in book: Oracle.Book) -> OrderList {
    var entry = blank(in: book)
    entry.priceTicks = price(of: entry, bolderBy: -2...3)
    var exit = entry
    (exit.side, exit.quantityLots) = (entry.side.opposite, pick([entry.quantityLots, 2, 12]))
    // These are no exits, so they cannot shrink.
    if generator.chance(1, of: 5) { (exit.side, exit.quantityLots) = (entry.side, pick([4, 500])) }
    exit.priceTicks = price(of: exit, bolderBy: generator.chance(1, of: 4) ? 3...8 : 0...0)
    let loss = stop(from: exit)
    (exit.priceTicks, exit.postOnly) = (price(of: exit, bolderBy: -4 ... -1), true)
    return OrderList(.otoco, generator.chance(1, of: 2) ? [entry, loss, exit] : [entry, exit, loss])
  }

  /// Fills a resting order, or takes a lot off it as a self-trade.
  private mutating func taker(of maker: RestingOrder) -> Order {
    let isOwn = generator.chance(1, of: 4)
    return Order(
      instrument: maker.instrument, account: isOwn ? maker.account : AccountID(4),
      side: maker.side.opposite, timeInForce: .immediateOrCancel, priceTicks: maker.priceTicks,
      quantityLots: isOwn ? 1 : min(maker.openLots, 20) + number(0...3), selfTradePrevention: isOwn ? .decrement : .none
    )
  }

  // MARK: Amends

  private mutating func move(_ stop: RestingOrder) -> EngineCommand {
    let ticks = stop.priceTicks + number(-2...8) * (stop.side == .buy ? 1 : -1)
    return .amend(
      Amend(account: stop.account, target: .dot(stop.dot), priceTicks: ticks, quantityLots: pick([nil, nil, 9])))
  }

  private mutating func reduce(_ order: RestingOrder) -> EngineCommand {
    let lots = max(1, order.openLots - number(order.isHeld ? 1...1 : 1...6))
    return .amend(
      Amend(
        account: order.account, target: .dot(order.dot), priceTicks: nil, quantityLots: lots, quantityMeaning: .open))
  }
}
