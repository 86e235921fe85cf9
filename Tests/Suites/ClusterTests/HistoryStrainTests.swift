import NIOCore
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct HistoryStrainTests {
  /// Runs begin every 250 ms, or when the previous one ends. After the last one the thread rests for a second.
  /// - Returns: the milliseconds during which history counts as falling behind.
  private func behind(runs: [Int64], entries: Int) -> Int {
    var strain = HistoryStrain()
    var now = NIODeadline.uptimeNanoseconds(1_000_000_000)
    var (lastRun, count) = (now - .milliseconds(250), 0)
    for (index, length) in runs.enumerated() {
      strain.noteWaking(forEntriesSince: lastRun)
      lastRun = now
      for elapsed in 1...(index == runs.count - 1 ? length + 1_000 : max(length, 250)) {
        now = now + .milliseconds(1)
        if elapsed <= length { strain.noteBusy(entries: entries, at: now) }
        if strain.isFallingBehind(at: now) { count += 1 }
      }
    }
    return count
  }

  @Test func shortRunsKeepUp() { #expect(behind(runs: Array(repeating: 140, count: 10), entries: 100_000) == 0) }

  @Test func longRunsFallBehindWithoutABreakUntilSoonAfterTheLast() {
    #expect(behind(runs: Array(repeating: 300, count: 10), entries: 100_000) == 3_000 - 150 + 600)
  }

  @Test func longUpkeepUnderLittleLoadDoesNotCount() { #expect(behind(runs: [5_000], entries: 1_000) == 0) }
}
