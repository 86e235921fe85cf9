import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// The cost of an entry is bounded by its budget, or by the amount of state that it changes.
@Suite(.takesTurns) struct EntryCostTests {
  private static let budget = StepBudget(slicedSteps: 4, stepsMax: 16)

  /// An entry has three budgets at most: that of the queue, of the last stop that enters, and of its own order. A
  /// fill-or-kill order that names an amount looks twice.
  @Test(.needsOptimisedCode) func aSearchFindsNoEntryBeyondItsBudgets() {
    let bounds: [(measure: KeyPath<CostSearch.Cost, Int>, budgets: Int)] = [(\.steps, 3), (\.looks, 4), (\.work, 12)]
    for (measure, budgets) in bounds {
      var (most, unbounded) = (0, 0)
      for seed in 1...UInt64(4) {
        var search = CostSearch(seed: seed, Self.budget)
        let plan = search.worstPlan(by: measure, attempts: 250)
        let cost = CostSearch.cost(of: plan, under: .budgets(Self.budget))[keyPath: measure]
        #expect(cost <= budgets * Self.budget.stepsMax, "seed \(seed): \(plan)")
        most = max(most, cost)
        unbounded = max(unbounded, CostSearch.cost(of: plan, under: .shares)[keyPath: measure])
      }
      print("the most expensive entry by \(measure): \(most); under rules 4: \(unbounded)")
      #expect(most > 2 * Self.budget.stepsMax && unbounded > budgets * Self.budget.stepsMax, "the search is too weak")
    }
  }

  /// Here a turn has two steps, and some orders are replacements.
  @Test(.needsOptimisedCode) func aSearchFindsNoEntryBeyondThreeBudgetsInVersion6() {
    let budget = StepBudget(slicedSteps: 4, stepsMax: 20)
    var most = 0
    for seed in 1...UInt64(2) {
      var search = CostSearch(seed: seed, budget, isVersion6: true)
      let plan = search.worstPlan(by: \.steps, attempts: 250)
      let steps = CostSearch.cost(of: plan, under: search.rules).steps
      #expect(steps <= 3 * budget.stepsMax, "seed \(seed): \(plan)")
      most = max(most, steps)
    }
    #expect(most > budget.stepsMax, "the search is too weak")
  }

  @Test func theIndexVisitsOnlyTheOrdersOfOneAccountAndBook() {
    var index = AccountIndex()
    var generator = SeededGenerator(seed: 1)
    var owners = [(account: UInt64, book: UInt32)?](repeating: nil, count: 40)
    for _ in 0..<2_000 {
      let (slot, account, book) = (generator.pick(1...39), generator.below(6), UInt32(generator.below(3)))
      if owners[slot] == nil { index.add(UInt32(slot), account, book: book) } else { index.remove(UInt32(slot)) }
      owners[slot] = owners[slot] == nil ? (account, book) : nil
      let (all, count) = (owners.indices.filter { owners[$0]?.account == account }, index.count(of: account))
      #expect(count == all.count)
      for only in [book, nil] {
        var visited: [Int] = []
        index.forEachSlot(of: account, in: only) { visited.append(Int($0)) }
        #expect(visited.sorted() == all.filter { only == nil || owners[$0]?.book == only })
      }
    }
  }

  @Test func anEstimateTriggersOnlyASampleAndLeavesNoTrace() {
    var venue = Venue()
    let sell = Self.arm(stops: 3_000, &venue)
    let (mark, hash) = (venue.engine.undoMark, venue.engine.bookHash())
    var tape = EventTape()
    let dot = Dot(origin: OriginIndex(1), sequence: 1)
    venue.engine.estimate(.order(sell), at: dot, stamp: venue.stamp, into: &tape)
    let sampled = venue.engine.queuedOrders
    venue.engine.rollback(to: mark)
    let after = venue.engine.bookHash()
    venue.apply(.order(sell))
    let queued = venue.engine.queuedOrders
    #expect(after == hash && queued - sampled == 3_000 - MatchingEngine.estimatedStopsMax)
  }

  /// - Returns: another account's order that triggers them.
  private static func arm(stops: Int, _ venue: inout Venue) -> Order {
    venue.apply(.instrument(Instrument(symbol: Symbol("A")!)))
    let bid = Order(instrument: venue.newest, account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 1_000)
    venue.apply(.adoptRules(.budgets(Self.budget)))
    venue.apply(.order(bid))
    var (stop, sell) = (bid, bid)
    (stop.side, stop.type, stop.stopPriceTicks, stop.quantityLots) = (.sell, .stopLimit, 100, 1)
    (sell.side, sell.account, sell.quantityLots) = (.sell, AccountID(2), 1)
    for _ in 0..<stops { venue.apply(.order(stop)) }
    return sell
  }

  @Test func othersStopsAndRollbacksAreForeignWork() {
    var venue = Venue()
    let sell = Self.arm(stops: 100, &venue)
    let before = (mark: venue.engine.undoMark, work: venue.engine.work, foreign: venue.engine.foreignWork)
    for _ in 0..<2 { venue.apply(.order(sell)) }
    let applied = venue.engine.work - before.work
    venue.engine.rollback(to: before.mark)
    let (work, foreign) = (venue.engine.work - before.work, venue.engine.foreignWork - before.foreign)
    #expect(applied > 200 && work == 2 * applied && work - foreign < 10)
  }
}
