import NIOCore
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct HistoryStrainTests {
  /// Runs begin every 250 ms, or when the previous one ends. After the last one the thread rests for three seconds.
  /// - Returns: each gathering in microseconds, and for how many milliseconds it lasts.
  private func gatherings(runs: [Int64], entries: Int) -> [[Int64]] {
    var strain = HistoryStrain()
    var now = NIODeadline.uptimeNanoseconds(1_000_000_000)
    var (lastRun, found) = (now - .milliseconds(250), [[Int64]]())
    for (index, length) in runs.enumerated() {
      strain.noteWaking(forEntriesSince: lastRun)
      lastRun = now
      for elapsed in 1...(index == runs.count - 1 ? length + 3_000 : max(length, 250)) {
        now = now + .milliseconds(1)
        if elapsed <= length { strain.noteBusy(entries: entries, at: now) }
        let gathering = strain.gathering(at: now).nanoseconds / 1_000
        if found.last?[0] == gathering { found[found.count - 1][1] += 1 } else { found.append([gathering, 1]) }
      }
    }
    return found.filter { $0[0] > 0 }
  }

  @Test func shortRunsKeepUp() { #expect(gatherings(runs: Array(repeating: 140, count: 10), entries: 100_000) == []) }

  @Test func oneLateRunCostsOnlyTheShortestGathering() {
    #expect(gatherings(runs: [100, 200, 100], entries: 100_000) == [[3_125, 50 + 600]])
  }

  @Test func longRunsDoubleTheGatheringUntilSoonAfterTheLast() {
    let rising: [[Int64]] = [[3_125, 250], [6_250, 300], [12_500, 300]]
    let falling: [[Int64]] = [[12_500, 600], [6_250, 600], [3_125, 600]]
    let found = gatherings(runs: Array(repeating: 300, count: 10), entries: 100_000)
    #expect(found == rising + [[25_000, 3_000 - 1_000 + 600]] + falling)
  }

  @Test func longUpkeepUnderLittleLoadDoesNotCount() { #expect(gatherings(runs: [5_000], entries: 1_000) == []) }
}
