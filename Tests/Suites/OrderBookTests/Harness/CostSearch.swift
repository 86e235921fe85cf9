import Primitives

@testable import OrderBook

/// A hill-climbing search for the flow with the most expensive entry. It makes seeded changes to a plan, which consists
/// of runs of similar orders.
struct CostSearch {
  struct Run {
    var order: Order
    var count: Int
    /// Each order's prices lie so many ticks above those of the one before.
    var spreadTicks: Int64
    /// Each order is the working one of a list that holds this one.
    var held: Order?
    /// Each order replaces a bid that is placed just before it.
    var replaces = false
  }

  /// The highest cost of any single entry of a plan.
  struct Cost {
    /// Fills, self-trade preventions and stops that entered, by the entry's events.
    var steps = 0
    /// Orders that it looked at without changing them.
    var looks = 0
    /// `MatchingEngine.work`, less an allowance for each stop that left its place or joined the queue.
    var work = 0
  }

  private static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  private static let workPerStop = 4
  private var generator: SeededGenerator
  private let budget: StepBudget
  private let isVersion6: Bool

  var rules: BookRules { isVersion6 ? .version6(budget) : .budgets(budget) }

  init(seed: UInt64, _ budget: StepBudget, isVersion6: Bool = false) {
    (generator, self.budget, self.isVersion6) = (SeededGenerator(seed: seed), budget, isVersion6)
  }

  mutating func worstPlan(by measure: KeyPath<Cost, Int>, attempts: Int) -> [Run] {
    var (worst, most) = ((0..<6).map { _ in run() }, 0)
    for _ in 0..<attempts {
      var plan = worst
      for _ in 0...generator.below(2) {
        plan.remove(at: generator.pick(0...plan.count - 1))
        plan.insert(run(), at: generator.pick(0...plan.count))
      }
      let cost = Self.cost(of: plan, under: rules)[keyPath: measure]
      if cost >= most { (worst, most) = (plan, cost) }
    }
    return worst
  }

  static func cost(of plan: [Run], under rules: BookRules) -> Cost {
    var venue = Venue()
    var most = Cost()
    venue.apply(.instrument(Instrument(symbol: Symbol("A")!)))
    venue.apply(.adoptRules(rules))
    let all = plan.reduce(into: [EngineCommand]()) { $0 += commands(of: $1, after: 2 + $0.count) }
    for command in all + [.tick] {
      let before = (work: venue.engine.work, looks: venue.engine.lookedAt, queued: venue.engine.queuedOrders)
      venue.apply(command)
      let events = venue.events
      let moved = max(0, venue.engine.queuedOrders - before.queued) + events.count(where: \.beginsTracking)
      most.steps = max(most.steps, events.reduce(0) { $0 + $1.halfSteps } / 2)
      most.looks = max(most.looks, Int(venue.engine.lookedAt - before.looks))
      most.work = max(most.work, Int(venue.engine.work - before.work) - workPerStop * moved)
    }
    return most
  }

  /// - Parameter entries: how many come before the run.
  private static func commands(of run: Run, after entries: Int) -> [EngineCommand] {
    (0..<Int64(run.count)).flatMap { place -> [EngineCommand] in
      var order = run.order
      if order.priceTicks != 0 { order.priceTicks += place * run.spreadTicks }
      if order.stopPriceTicks != 0 { order.stopPriceTicks += place * run.spreadTicks }
      if run.replaces {
        let bid = Order(instrument: instrument, account: order.account, side: .buy, priceTicks: 1, quantityLots: 1)
        let old = Dot(origin: instrument.origin, sequence: UInt64(entries + 1) + 3 * UInt64(place))
        return [.order(bid)] + Replacement(Cancel(account: order.account, target: .dot(old))).commands(placing: order)
      }
      return run.held.map { OrderList(.oto, [order, $0]).commands } ?? [.order(order)]
    }
  }

  private mutating func one<Value>(of values: Value...) -> Value { values[generator.pick(0...values.count - 1)] }

  private mutating func run() -> Run {
    let first = order()
    return Run(
      order: first, count: one(of: 1, 3, 10 * budget.stepsMax), spreadTicks: one(of: 0, 0, 1, -1),
      held: first.type == .limit && generator.chance(1, of: 4) ? order() : nil,
      replaces: isVersion6 && generator.chance(1, of: 3))
  }

  private mutating func order() -> Order {
    let type: OrderType = one(of: .limit, .limit, .market, .stop, .stopLimit)
    var order = Order(
      instrument: Self.instrument, account: AccountID(one(of: 1, 2)), side: one(of: .buy, .sell), type: type,
      timeInForce: one(of: .goodTillCancel, .goodTillCancel, .fillOrKill),
      priceTicks: type == .limit || type == .stopLimit ? one(of: 500, 1_000, 1_500) : 0,
      quantityLots: one(of: 1, 1, Int64(budget.stepsMax) - 2, 100, 100_000),
      selfTradePrevention: one(of: .none, .none, .cancelOldest, .decrement))
    if order.isStop { order.stopPriceTicks = one(of: 500, 1_000, 1_500) }
    if order.isStop { order.protection.trailingBasisPoints = one(of: 0, 0, 10) }
    if order.priceTicks != 0, order.timeInForce.rests, order.quantityLots == 100 { order.displayLots = 1 }
    if type == .market, generator.chance(1, of: 3) { (order.quantityLots, order.quoteValue) = (0, 1 << 40) }
    return order
  }
}

extension EngineEvent {
  fileprivate var beginsTracking: Bool { if case .tracking = self { true } else { false } }

  /// A decrement has two events.
  fileprivate var halfSteps: Int {
    switch self {
    case .filled, .triggered: 2
    case .cancelled(_, .selfTrade, let open): open > 0 ? 2 : 0
    case .reduced: 1
    default: 0
    }
  }
}
