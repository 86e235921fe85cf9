import RialtoClient
import TestSupport
import Testing

@testable import Workloads

@Suite("A flow paced by order history", .takesTurns)
struct HistoryPaceTests {
  /// A model of two nodes. Node 0 begins a run with all entries that wait, at most once in 250 ms. The test scripts
  /// the answers of node 1.
  private struct Model {
    var pace = HistoryPace()
    var now: Int64 = 0
    var (sent, written, writing, done) = (0, 0, 0, 0)
    var lastRun: Int64 = 0
    /// Each operation that is sent takes the time in which this many could be written.
    var loadFactor = 0

    /// - Returns: operations a second.
    @discardableResult
    mutating func run(seconds: Int, speed: Int, other: (UInt64) -> NodeProgress? = { _ in nil }) -> Int {
      let before = sent
      for _ in 0..<seconds * 100 {
        now += 10_000
        let count = pace.allowance(now: now)
        pace.sent(count, now: now)
        sent += count
        // Fills are entries too.
        let entries = sent * 9 / 8
        done = min(writing, done + max(speed / 1_000, speed / 100 - loadFactor * count) * 9 / 8)
        if done == writing { written = done }
        if done == writing, now - lastRun >= 250_000 { (writing, lastRun) = (entries, now) }
        guard now % 50_000 == 0 else { continue }
        pace.record(.init(finalEntries: UInt64(entries), behindEntries: UInt64(entries - written)), from: 0, now: now)
        if let reading = other(UInt64(entries)) { pace.record(reading, from: 1, now: now) }
      }
      return (sent - before) / seconds
    }
  }

  @Test(arguments: [20_000, 150_000, 400_000]) func itFindsTheSpeedOfTheTablesAndFollowsIt(speed: Int) throws {
    var model = Model()
    model.run(seconds: 10, speed: speed)
    for _ in 0..<5 { #expect(abs(model.run(seconds: 1, speed: speed) - speed) < speed / 10) }
    #expect(try #require(model.pace.worst).milliseconds < 900)
    model.run(seconds: 5, speed: speed * 2 / 3)
    model.run(seconds: 5, speed: speed)
    #expect(model.run(seconds: 1, speed: speed) > speed * 85 / 100)
    #expect(Workload.HistoryLag(try #require(model.pace.worst)).keptUp)
  }

  @Test(arguments: [20_000, 150_000, 400_000]) func itReachesItsRateWithinTwoSeconds(speed: Int) throws {
    var model = Model()
    model.run(seconds: 2, speed: speed)
    #expect(model.run(seconds: 1, speed: speed) > speed * 3 / 4)
    #expect(try #require(model.pace.worst).milliseconds < 900)
  }

  /// Orders take processor time from the history thread, so the capacity that it shows at a low rate is out of reach.
  @Test func itSettlesWhereTheCapacityFallsWithTheRate() throws {
    var model = Model()
    model.loadFactor = 2
    model.run(seconds: 10, speed: 90_000)
    for _ in 0..<10 { #expect(abs(model.run(seconds: 1, speed: 90_000) - 30_000) < 6_000) }
    #expect(try #require(model.pace.worst).milliseconds < 900)
  }

  /// Another program takes the processors for a second at a time.
  @Test func aFlowThatWasSlowedDownRecoversQuickly() {
    var model = Model()
    model.run(seconds: 5, speed: 150_000)
    for _ in 0..<5 {
      model.run(seconds: 1, speed: 15_000)
      #expect(model.run(seconds: 2, speed: 150_000) > 50_000)
    }
  }

  @Test func aSlowRunStopsTheFlowBeforeASecondIsOver() {
    var pace = HistoryPace()
    let rates = (0...8 as ClosedRange<UInt64>).map { tenth in
      pace.record(.init(finalEntries: tenth, behindEntries: tenth), from: 0, now: Int64(tenth) * 100_000)
      return pace.perSecond
    }
    #expect(rates[4] > 10_000 && rates[6] == HistoryPace.brakedPerSecondMin)
  }

  @Test func lockedTablesDoNotSlowTheFlowButCountAsBehind() throws {
    var model = Model()
    let rate = model.run(seconds: 30, speed: 30_000) { .init(finalEntries: $0, behindEntries: $0, isLocked: true) }
    let worst = try #require(model.pace.worst)
    #expect(rate > 27_000 && worst.milliseconds > 29_000 && !Workload.HistoryLag(worst).keptUp)
  }

  @Test func aNodeThatIsCutOffHasNoSay() {
    var model = Model()
    #expect(model.run(seconds: 20, speed: 30_000) { _ in .init(finalEntries: 7, behindEntries: 0) } > 27_000)
  }

  @Test func stalledTablesSlowTheFlowUntilTheirNodeFallsSilent() {
    var model = Model()
    model.run(seconds: 3, speed: 30_000) { .init(finalEntries: $0, behindEntries: $0) }
    #expect(model.run(seconds: 2, speed: 30_000) { .init(finalEntries: $0, behindEntries: $0) } == 1_000)
    model.run(seconds: 10, speed: 30_000)
    #expect(model.run(seconds: 1, speed: 30_000) > 27_000)
  }

  @Test func anEntryWaitsUntilAReadingShowsItWritten() {
    var pace = HistoryPace()
    for (tenth, behind) in [0, 50, 150, 0, 0].enumerated() {
      pace.record(
        .init(finalEntries: UInt64(tenth * 100), behindEntries: UInt64(behind)), from: 0, now: Int64(tenth) * 100_000)
    }
    #expect(pace.worst == .init(entries: 150, milliseconds: 250))
  }

  @Test func aSenderThatWasHeldUpSendsNoFlood() {
    var pace = HistoryPace()
    pace.sent(750, now: 0)
    #expect(pace.allowance(now: 0) == 0 && pace.wait(now: 0) == 5_000)
    #expect(pace.allowance(now: 9_000_000) == 601)
  }
}
