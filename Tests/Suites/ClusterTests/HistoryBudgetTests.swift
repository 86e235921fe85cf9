import NIOCore
import TestSupport
import Testing

@testable import Server

/// How much CPU time the writing of the history tables may use.
@Suite(.takesTurns) struct HistoryBudgetTests {
  /// On two processors, with tables that could use all of one, in runs of 200 ms.
  /// - Parameters:
  ///   - used: thousandths of a processor that others use.
  ///   - rate: final entries a second.
  /// - Returns: thousandths of the time that the history tables take, once that has settled.
  private func share(
    besides used: UInt64, rate: UInt64 = 500_000, needsLog: Bool = true, highRate: Int = 100_000,
    isBusy: Bool = true, isWanted: Bool = false
  ) -> UInt64 {
    var now = NIODeadline.uptimeNanoseconds(1)
    var budget = HistoryBudget(now: now, highRate: highRate)
    // In ticks of 10 ms.
    var (spent, reported, before, runEnd, idle): (UInt64, UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0, 0)
    for tick in 1...10_500 as ClosedRange<UInt64> {
      now = now + .milliseconds(10)
      if isBusy { budget.noteWork(at: now) }
      if isWanted { budget.want(at: now) }
      budget.noteFinal(entries: tick * rate / 100, at: now)
      // Work that finds no processor is done later.
      idle = max(idle, 2 * tick - min(2 * tick, tick * used / 1_000 + spent))
      let times = ProcessorTimes(Array("cpu \(2 * tick - idle) 0 0 \(idle) 0 0 0 0".utf8))
      if tick >= runEnd { reported = spent }
      let time = budget.allowance(
        at: now, spent: .milliseconds(10 * Int64(reported)), needsLog: needsLog, processors: { times })
      if tick >= runEnd, time > .zero { runEnd = tick + 20 }
      if tick < runEnd { spent += 1 }
      if tick == 500 { before = spent }
    }
    return (spent - before) / 10
  }

  @Test func theyGetAllTheyNeedUnlessAnOverloadHasLeftThemBehind() {
    #expect(share(besides: 2_000, needsLog: false) == 1_000)
    #expect(share(besides: 2_000, rate: 3_000) == 1_000)
    #expect(share(besides: 2_000, rate: 90_000) == 1_000)
    #expect(share(besides: 2_000, rate: 110_000) < 30)
    #expect(share(besides: 2_000, rate: 60_000, highRate: 50_000) < 30)
  }

  @Test func beyondThatTheyGetWhatIsSpare() {
    #expect(share(besides: 300) >= 950)
    #expect((350...450).contains(share(besides: 1_200)))
    #expect(share(besides: 1_650) == 0)
    #expect((290...310).contains(share(besides: 1_650, isWanted: true)))
    #expect(share(besides: 1_000, isBusy: false) == 1_000)
  }
}

/// Measuring how much spare CPU time is available for the history tables.
@Suite(.takesTurns) struct ProcessorTimesTests {
  private func times(_ line: String) -> ProcessorTimes? { ProcessorTimes(Array(line.utf8)) }

  @Test func littleIsLeft() throws {
    let before = try #require(times("cpu  1000 0 500 8000 500 0 0 0 0 0"))
    #expect(before.idle == 8_500 && before.all == 10_000)
    // 29 of 100 ticks are idle, or 15.
    let roomy = try #require(times("cpu  1050 0 521 8020 509 0 0 0 0 0"))
    let crowded = try #require(times("cpu  1050 0 535 8010 505 0 0 0 0 0"))
    #expect(roomy.spare(since: before) == .milliseconds(90) && crowded.spare(since: before) == .milliseconds(-50))
    #expect(before.spare(since: before) == .zero && before.spare(since: roomy) == .zero, "it stood, or went back")
  }

  @Test(arguments: ["", "cpu", "cpu0 1 2 3 4 5 6 7 8 9 10", "cpu  1 2 3 4 x 6 7 8", "intr 1 2 3 4 5 6 7 8 9"])
  func whatTheKernelDoesNotSayIsUnknown(_ line: String) { #expect(times(line) == nil) }
}
