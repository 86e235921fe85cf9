import Oracle
import OrderBook
import Primitives

/// Counters of final events in runs with a small budget of matching steps. They show whether the runs exercised the
/// queues of triggered stops.
package enum BudgetCount: String, CaseIterable, Sendable {
  case runs
  /// Orders that an entry has left in a queue, and those of them that had begun to trade.
  case queued
  case interrupted
  /// Entries after which several accounts waited in one queue.
  case sharedQueues = "shared_queues"
  /// Orders that ended for these reasons.
  case stopsWaiting = "stops_waiting"
  case tooManySteps = "too_many_steps"
  /// Fills of more than an iceberg's display quantity.
  case unslicedFills = "unsliced_fills"
  case tickFills = "tick_fills"

  // Each of these has met a queued order.
  case cancels
  case amends
  case expiries
  case halts
}

/// The queues of triggered stops after the newest final entry. No event reports these queues, so several checkers query
/// this model.
struct FinalQueues {
  private var tracker = QueueTracker()
  /// The tracker's first objection. It follows no entry after that.
  private(set) var mistake: String?
  /// Looked up only, like the next.
  private(set) var counts: [BudgetCount: Int] = [.runs: 1]
  fileprivate var queued: Set<Dot> = []

  /// A queued order whose instrument is trading.
  var runnable: Dot? { tracker.runnable }

  mutating func follow(_ item: FinalEntry) {
    guard mistake == nil, item.entry.command != nil || !item.events.isEmpty else { return }
    do {
      try tracker.follow(item.entry.command, at: item.dot, stamp: item.entry.stamp, item.events)
    } catch {
      mistake = "\(item.dot): \(error.text)"
    }
    var met = item.events.compactMap { name(of: $0, item.entry.command) }
    for order in tracker.queued where !queued.contains(order.dot) {
      met += order.lots.filled > 0 ? [.queued, .interrupted] : [.queued]
    }
    if let first = tracker.queued.first?.order,
      tracker.queued.contains(where: { $0.order.instrument == first.instrument && $0.order.account != first.account })
    {
      met.append(.sharedQueues)
    }
    for name in met { counts[name, default: 0] += 1 }
    queued = Set(tracker.queued.map(\.dot))
  }

  private func name(of event: EngineEvent, _ command: EngineCommand?) -> BudgetCount? {
    switch (event, command) {
    case (.cancelled(_, .stopsWaiting, _), _): .stopsWaiting
    case (.cancelled(_, .tooManySteps, _), _): .tooManySteps
    case (.filled, .tick?): .tickFills
    case (.filled(let fill), _):
      (1..<max(1, fill.quantityLots)).contains(tracker.lots[fill.maker]?.order.displayLots ?? 0) ? .unslicedFills : nil
    case (.cancelled(let dot, .requested, _), _), (.cancelled(let dot, .cancelAll, _), _):
      queued.contains(dot) ? .cancels : nil
    case (.amended(let dot, _, _, _, _), _): tracker.lots[dot]?.isQueued == true ? .amends : nil
    case (.expired(let dot, _), _): queued.contains(dot) ? .expiries : nil
    case (.done, .change(let change)?) where change.tradingStatus ?? .trading != .trading:
      tracker.queued.contains { $0.order.instrument == change.instrument } ? .halts : nil
    default: nil
    }
  }
}

extension Simulation {
  package var budgetCounts: [BudgetCount: Int] { stopQueues?.counts ?? [:] }

  /// Whether the budget explains that an order has not finished entering after the newest final entry.
  func isQueued(_ order: Dot) -> Bool { stopQueues?.queued.contains(order) == true }
}
