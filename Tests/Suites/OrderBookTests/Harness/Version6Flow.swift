import OrderBook
import Primitives

@testable import Oracle

/// Makes another flow adopt protocol version 6, and generates what random commands seldom reach: queues that outlast
/// a budget of dozens of steps, and stops that a band stalls.
///
/// A third of the seeds begin in version 6. The others begin in version 5, and upgrade while a stop is queued or
/// stalled. Like `StopsFlow`, it tracks the flow with an oracle. A flow that reaches version 7 skips version 6 in even
/// seeds, and spends a few entries in it in odd ones. One that reaches version 8 does the same with version 7, in
/// every fourth seed.
struct Version6Flow {
  private var generator: SeededGenerator
  private var oracle = Oracle()
  private var replacements: ReplacementFlow
  private let budget: StepBudget
  /// The upgrade waits for an order in this queue; nil if the flow begins in version 6.
  private let awaited: WaitingQueue?
  /// Entries until the upgrade may come.
  private var wait: Int
  private let reachesVersion7: Bool
  private let skipsVersion6: Bool
  private let reachesVersion8: Bool
  private let skipsVersion7: Bool

  init(seed: UInt64, reachesVersion7: Bool, reachesVersion8: Bool) {
    (self.reachesVersion8, skipsVersion7) = (reachesVersion8, reachesVersion8 && seed % 4 == 0)
    (self.reachesVersion7, skipsVersion6) = (reachesVersion7, reachesVersion7 && seed % 2 == 0)
    generator = SeededGenerator(seed: seed ^ 0x6_F10)
    replacements = ReplacementFlow(seed: seed)
    // From 20 steps on, a turn has several.
    let steps = [10_000, 30, 2, 40, 1, 60, 20][Int(seed % 7)]
    budget = StepBudget(slicedSteps: steps < 20 ? generator.pick(0...4) : min(steps, 1_000), stepsMax: steps)
    awaited = [nil, .triggered, .stalled][Int(seed % 3)]
    wait = generator.pick(20...80)
  }

  mutating func follow(_ entry: Entry) {
    _ = oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp)
    wait -= 1
  }

  /// A later adoption names another budget, which the book must ignore.
  mutating func dueRules() -> BookRules? {
    guard oracle.hasBudgets else { return awaited == nil ? upgrade(budget) : .budgets(budget) }
    let other = StepBudget(slicedSteps: 1, stepsMax: 7)
    if reachesVersion8, oracle.hasVersion7, generator.chance(1, of: oracle.hasVersion8 ? 400 : 15) {
      return .version8(other)
    }
    if reachesVersion7, oracle.hasVersion6, generator.chance(1, of: oracle.hasVersion7 ? 400 : 20) {
      return .version7(other)
    }
    if oracle.hasVersion6 { return generator.chance(1, of: 200) ? pick([.budgets(other), .version6(other)]) : nil }
    let isDue = wait < -120 || wait < 0 && oracle.waiting.contains { $0.place.queue == awaited }
    return isDue ? upgrade(other) : nil
  }

  private func upgrade(_ budget: StepBudget) -> BookRules {
    skipsVersion7 ? .version8(budget) : skipsVersion6 ? .version7(budget) : .version6(budget)
  }

  mutating func wantsReplacement() -> Bool { oracle.hasVersion6 && generator.chance(1, of: 4) }

  mutating func replacement(placing order: Order, at dot: Dot, _ stamp: Stamp) -> [EngineCommand] {
    replacements.commands(placing: order, at: dot, stamp, in: oracle)
  }

  /// - Returns: consecutive entries of one origin; none if the entry is the other flow's.
  mutating func commands() -> [EngineCommand] {
    guard let book = oracle.books.first(where: { $0.status != .delisted }), let last = book.lastTrade else { return [] }
    if oracle.hasVersion6, let stop = book.waiting(in: .stalled).first, generator.chance(1, of: 3) {
      return unblock(stop.order, in: book)
    }
    let order = Order(
      instrument: book.dot, account: AccountID(4), side: pick([.buy, .sell]), priceTicks: last, quantityLots: 1)
    switch generator.below(oracle.hasVersion6 ? 60 : 30) {
    case 0..<3: return [loosen(book)] + cascade(like: order, in: book)
    case 3, 4: return [loosen(book)] + block(like: order, in: book)
    case 5, 6: return [loosen(book)] + gap(like: order, in: book)
    case 7, 8: return [loosen(book)]
    case 9, 10: return [.tick]
    default: return []
    }
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }

  // MARK: Parts of scenes

  private func loosen(_ book: Oracle.Book) -> EngineCommand {
    var change = InstrumentChange(instrument: book.dot, status: .trading)
    change.terms.setBands(width: nil)
    (change.terms.priceStepTicks, change.terms.quantityStepLots) = (1, 1)
    return .change(change)
  }

  private func set(_ bounds: [(PriceBound, UInt32)], of book: Oracle.Book) -> EngineCommand {
    var change = InstrumentChange(instrument: book.dot)
    for (bound, millionths) in bounds { change.terms[bound] = TermChange(to: Multiplier(millionths: millionths)) }
    return .change(change)
  }

  private func cancel(_ order: RestingOrder) -> EngineCommand {
    .cancel(Cancel(account: order.account, target: .dot(order.dot)))
  }

  /// A stop-limit that a trade at the order's price triggers.
  private func stop(like order: Order, of account: UInt64, lots: Int64) -> Order {
    var stop = order
    (stop.type, stop.stopPriceTicks) = (.stopLimit, order.priceTicks)
    (stop.account, stop.quantityLots) = (AccountID(account), lots)
    return stop
  }

  // MARK: Scenes

  /// An order spends its budget on an iceberg, so all stops that it triggers join the queue.
  private mutating func cascade(like order: Order, in book: Oracle.Book) -> [EngineCommand] {
    let steps = Int64(min(budget.stepsMax, 60))
    let own = book.resting[order.side.int].first?.priceTicks ?? order.priceTicks
    var taker = order
    taker.priceTicks = order.side == .buy ? max(own, order.priceTicks) + 1 : min(own, order.priceTicks) - 1
    var iceberg = taker
    (iceberg.side, iceberg.displayLots, iceberg.quantityLots) = (order.side.opposite, 1, 3 * steps + 10)
    var (stops, late) = ([Order](), [Order]())
    if generator.chance(1, of: 2) {
      // The first stop is interrupted, so account 1 queues another one before account 2 has had a turn.
      stops = [stop(like: taker, of: 3, lots: steps + 2), stop(like: taker, of: 1, lots: 1)]
      stops.append(stop(like: taker, of: 2, lots: 1))
      late = [stops[1]]
    } else {
      for _ in 0..<generator.pick(6...14) {
        let (account, lots): (UInt64, Int64) = (pick([1, 1, 2, 3]), pick([1, 1, 1, 3, 6]))
        var next = stop(like: taker, of: account, lots: lots)
        next.timeInForce = pick([.goodTillCancel, .goodTillCancel, .immediateOrCancel, .fillOrKill])
        stops.append(next)
      }
    }
    let ahead = book.resting[iceberg.side.int].filter {
      Oracle.isWithinLimit(Oracle.opened(taker, .none), $0.priceTicks)
    }
    (taker.timeInForce, taker.quantityLots) = (
      .immediateOrCancel, steps + ahead.reduce(0) { $0 + min($1.openLots, 99) }
    )
    let orders: [Order] = [iceberg] + stops + [taker] + late
    return orders.map(EngineCommand.order)
  }

  /// The best opposite order is a tick too good for the band, and stops trigger behind it.
  private mutating func block(like order: Order, in book: Oracle.Book) -> [EngineCommand] {
    var blocker = order
    (blocker.side, blocker.priceTicks) = (order.side.opposite, order.priceTicks + (order.side == .sell ? 1 : -1))
    let crossed = book.resting[order.side.int].filter {
      Oracle.isWithinLimit(Oracle.opened(blocker, .none), $0.priceTicks)
    }
    var commands = crossed.prefix(4).map(cancel)
    commands += [.order(blocker), set([(order.side == .sell ? .fillAskUp : .fillBidDown, 1_000_000)], of: book)]
    for _ in 0..<generator.pick(1...3) {
      let (account, lots): (UInt64, Int64) = (pick([1, 2, 3]), pick([1, 2, 5]))
      var next = stop(like: order, of: account, lots: lots)
      if generator.chance(1, of: 2) { (next.type, next.priceTicks) = (.stop, 0) }
      commands.append(.order(next))
    }
    return commands
  }

  /// A stop takes all that its wide band allows. The other side's narrow band does not reach its edge.
  private mutating func gap(like order: Order, in book: Oracle.Book) -> [EngineCommand] {
    let isSell = order.side == .sell
    let lots = book.resting[order.side.opposite.int].reduce(Int64(2)) { $0 + min($1.openLots, 99) }
    var next = stop(like: order, of: 1, lots: lots)
    next.priceTicks += isSell ? -50 : 50
    // Price × quantity overflows at the edge.
    if order.priceTicks > 1 << 35 { (next.type, next.priceTicks, next.quantityLots) = (.stop, 0, 1 << 62) }
    let bounds: [(PriceBound, UInt32)] =
      isSell ? [(.fillAskDown, 985_000), (.fillBidDown, 999_000)] : [(.fillBidUp, 1_015_000), (.fillAskUp, 1_001_000)]
    return [set(bounds, of: book), .order(next)]
  }

  private mutating func unblock(_ stop: RestingOrder, in book: Oracle.Book) -> [EngineCommand] {
    guard let blocker = book.resting[stop.side.opposite.int].first else { return [.tick] }
    switch generator.below(5) {
    case 0: return [loosen(book)]
    case 1:
      return [.change(InstrumentChange(instrument: book.dot, status: .cancelOnly)), cancel(blocker), loosen(book)]
    case 2: return [.cancelAll(CancelAll(account: blocker.account, instrument: book.dot))]
    default: return [cancel(blocker)]
    }
  }
}
