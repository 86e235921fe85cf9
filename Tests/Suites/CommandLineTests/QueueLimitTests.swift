import TestSupport
import Testing

@testable import Workloads

@Suite(.takesTurns) struct QueueLimitTests {
  @Test(arguments: [(3, 100, 1_000), (25, 100, 120), (25, 10_000, 280), (25, 1_000_000, 1_000)])
  func theQueuesFollowTheRate(nodes: Int, rate: Int, expected: Int) {
    var limit = QueueLimit(nodes: nodes)
    // The burst at the start is forgotten.
    limit.note(accepted: 0, nowMicroseconds: 0)
    for tenth in 1...20 { limit.note(accepted: 50_000 + tenth * rate / 10, nowMicroseconds: Int64(tenth) * 100_000) }
    #expect(limit.perNode == expected)
  }
}
