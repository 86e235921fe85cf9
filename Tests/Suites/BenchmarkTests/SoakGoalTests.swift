import TestSupport
import Testing

@testable import Laboratory

@Suite("The goals of a soak", .takesTurns)
struct SoakGoalTests {
  private func verdicts(seconds: Int, _ value: (_ minute: Int) -> Int) -> Set<Bool> {
    var report = SoakReport(nodes: 3, seconds: seconds, seed: 1)
    report.samples = (0..<seconds).map { second in
      SoakSample(second: second, values: SoakSample.measures.map { _ in UInt64(value(second / 60)) })
    }
    return Set(report.goals.map(\.isMet))
  }

  @Test func slowGrowthForAnHourMissesThem() { #expect(verdicts(seconds: 3_600) { 100 + $0 / 2 } == [false]) }

  @Test(arguments: [1_200, 3_600]) func growthThatEndsAfterTenMinutesMeetsThem(seconds: Int) {
    #expect(verdicts(seconds: seconds) { 10 * min($0, 10) } == [true])
  }

  @Test func theRestartsAtTheEndHideNoGrowth() {
    #expect(verdicts(seconds: 1_800) { $0 < 20 ? 10 * $0 : 10 } == [false])
  }

  @Test func aShortRunHasNone() { #expect(verdicts(seconds: 1_199) { $0 }.isEmpty) }
}
