import RialtoClient
import TestSupport
import Testing
import Workloads

@testable import ClusterCommands
@testable import CommandSupport

@Suite(.takesTurns) struct ConvergenceWatchTests {
  /// The second since which the books count as equal. The last order is applied at 0, and a look follows each second.
  private func equalSince(_ looks: [(book: String, orders: UInt64)]...) -> Duration? {
    let start = AwakeClock().now
    var watch = ConvergenceWatch(settled: start)
    for (second, look) in zip(1..., looks) {
      let statuses = zip(UInt64(10)..., look).map { entries, node in
        NodeStatus(
          name: "n", nodeID: "", clusterID: "", origin: 0, view: 1, entries: entries, orders: node.orders, fills: 0,
          applied: entries, tentative: 1, finalStamp: 0, lagMilliseconds: 0, bookHash: node.book, tradesHash: "",
          vector: [entries], peers: [], uptimeSeconds: 0, version: "")
      }
      watch.note(statuses, at: start + .seconds(second))
    }
    return watch.equalSince.map { start.duration(to: $0) }
  }

  @Test func neitherTheLooksNorAttestationsCount() {
    #expect(equalSince([("a", 5), ("a", 5)], [("a", 5), ("a", 5)]) == .zero)
  }

  @Test func differentBooksAndLateOrdersCount() {
    #expect(equalSince([("a", 5), ("b", 5)]) == nil)
    #expect(equalSince([("a", 5), ("b", 5)], [("b", 5), ("b", 5)]) == .seconds(2))
    #expect(equalSince([("a", 5), ("a", 5)], [("a", 5), ("b", 6)], [("b", 6), ("b", 6)]) == .seconds(3))
  }
}
