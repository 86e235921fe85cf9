import OrderBook
import Primitives
import Replica

/// Measures the latency of orders as their client sees it: from the request to the first final report.
package final class FinalityTimer: Checker {
  package let name = "timer"
  /// When each order was sent. Both are looked up only.
  private var unanswered: [ClientOrderID: UInt64] = [:]
  private var awaitedSince: [Dot: UInt64] = [:]
  private var finished: [(sentAt: UInt64, microseconds: UInt64)] = []

  package init() {}

  package var waitingCount: Int { unanswered.count + awaitedSince.count }

  package func start(_ id: ClientOrderID, at now: UInt64) { unanswered[id] = now }

  /// The times of the final orders that were sent in a span.
  package func microseconds(sentIn span: Range<UInt64>) -> [UInt64] {
    finished.filter { span.contains($0.sentAt) }.map(\.microseconds)
  }

  package func followed(_ entries: [Acknowledged], _ node: SimulatedNode, _ world: Simulation) {
    for entry in entries {
      guard case .order(let order) = entry.command else { continue }
      awaitedSince[entry.dot] = unanswered.removeValue(forKey: order.clientOrderID)
    }
  }

  package func reported(_ reports: [OrderReport], _ node: SimulatedNode, _ world: Simulation) -> String? {
    for report in reports where report.isFinal {
      if let sentAt = awaitedSince.removeValue(forKey: report.entry) { finished.append((sentAt, world.now - sentAt)) }
    }
    return nil
  }
}
