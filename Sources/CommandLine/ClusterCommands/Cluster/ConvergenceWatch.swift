import RialtoClient
import Workloads

/// Finds since when all nodes hold the same final book, after a flow has ended.
///
/// It compares books and not logs: nodes still attest fills and checkpoints, which changes no book.
struct ConvergenceWatch {
  /// When all nodes had applied the last order. It counts only if the first look confirms it.
  private var settled: AwakeClock.Instant?
  private var orders: UInt64 = 0
  private(set) var equalSince: AwakeClock.Instant?

  init(settled: AwakeClock.Instant?) { self.settled = settled }

  mutating func note(_ statuses: [NodeStatus], at now: AwakeClock.Instant) {
    defer { settled = nil }
    guard let first = statuses.first?.history else { return }
    // A writer that was dropped sends its orders again, after the last one of the flow.
    if statuses.contains(where: { $0.orders != orders }) { equalSince = nil }
    orders = first.orders
    guard statuses.allSatisfy({ $0.bookHash == first.bookHash && $0.orders == first.orders }) else { return }
    equalSince = equalSince ?? settled ?? now
  }
}
