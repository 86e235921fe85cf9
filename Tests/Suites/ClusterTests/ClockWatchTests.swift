import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct ClockWatchTests {
  /// One reading each second.
  private func changes(_ leads: Int64...) -> [ClockWatch.Change?] {
    var watch = ClockWatch()
    return leads.enumerated().map { watch.observe(lead: $1, atMilliseconds: Int64($0) * 1_000) }
  }

  @Test func oldHeartbeatsAfterAPauseCauseNoWarning() {
    #expect(changes(0, -3_000, 0, 0, -3_000, -3_000, 0).allSatisfy { $0 == nil })
  }

  @Test func aClockThatStaysAheadIsNamedOnce() {
    let warning = "the cluster's time is 5 s behind this node's clock; set the clock"
    let found = changes(-5_000, -5_000, -5_000, -5_000, -5_000, -1_500, 0)
    #expect(found == [nil, nil, nil, .diverged(warning: warning), nil, nil, .agrees])
  }
}
