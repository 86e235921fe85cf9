import Foundation
import TestSupport
import Testing

@testable import Experiments
@testable import Laboratory
@testable import Load

@Suite("rialto bench sick", .takesTurns)
struct SickTests {
  private static func run(
    _ fault: Sickness, _ victim: SickReport.Victim = .rialto, round: Int = 1, gapMilliseconds: UInt64 = 10
  ) -> SickReport.Run {
    var run = SickReport.Run(fault: fault, victim: victim, round: round)
    (run.gap, run.median, run.healthyMedian) = (gapMilliseconds * 1_000, 1_200, 1_000)
    return run
  }

  @Test("faults can be chosen, and arguments that make no sense are refused")
  func arguments() throws {
    #expect(try BenchCommand.Sick.parse([]).faults == Sickness.allCases.filter { $0 != .overload })
    #expect(try BenchCommand.Sick.parse(["--fault", "cut-in", "--fault", "term"]).faults == [.term, .cutIn])
    for wrong in [["--fault", "x"], ["--rounds", "0"], ["--seconds", "0"], ["--skip", "rialto"]] {
      #expect(throws: (any Error).self, "\(wrong)") { try BenchCommand.Sick.parse(wrong) }
    }
  }

  @Test("gaps reach to both ends of the fault, and latencies are those of the requests sent during it")
  func gaps() {
    let milliseconds: [(UInt64, UInt64?)] = [(10, 12), (90, 160), (110, 170), (120, 165), (180, 400), (190, nil)]
    let times = AnswerTimes(requests: milliseconds.map { .init(sent: $0.0 * 1_000, answered: $0.1.map { $0 * 1_000 }) })
    #expect(times.gaps(in: 100_000..<300_000) == [60_000, 5_000, 5_000, 130_000])
    #expect(times.gaps(in: 200_000..<300_000) == [100_000], "no answer at all")
    var run = Self.run(.stop)
    run.record(times, healthy: 0..<50_000, sick: 100_000..<300_000)
    #expect(run.gap == 130_000 && run.longGaps == 2 && run.unanswered == 1)
    #expect(run.median == 60_000 && run.slowest == 220_000 && run.healthyMedian == 2_000)
  }

  @Test("goals are for Rialto's median round, and the report says what was not run")
  func report() throws {
    var report = SickReport(plan: try BenchCommand.Sick.parse(["--fault", "kill", "--fault", "slow-disk"]))
    report.runs = [90, 61, 5].map { Self.run(.kill, gapMilliseconds: $0) }
    report.runs += [Self.run(.kill, .etcdLeader, gapMilliseconds: 1_500), Self.run(.slowDisk)]
    report.runs[4].obstacle = "too old"
    #expect(report.goals.map(\.value) == [61, 120] && report.goals.map(\.isMet) == [false, true])
    let result = try #require(JSONTree(report.json.text))
    let rows = result["faults"].items
    #expect(rows.map { $0["gap_ms"].integer } == [61, nil])
    #expect(rows[0]["etcd_leader_gap_ms"].integer == 1_500 && rows[0]["etcd_follower_gap_ms"].integer == nil)
    #expect(result["not_run"].items.map { $0["system"].text } == ["rialto", "etcd"])
    #expect(report.isGood && report.lines.allSatisfy { $0.count <= 120 })
  }

  @Test("a lost or unanswered order is a failure, and a put that etcd drops is none")
  func failures() throws {
    var report = SickReport(plan: try BenchCommand.Sick.parse([]))
    report.runs = [Self.run(.kill), Self.run(.kill, .etcdLeader)]
    report.runs[1].unanswered = 200
    #expect(report.isGood)
    report.runs[0].lost = 1
    #expect(!report.isGood)
    report.runs[0].unanswered = 1
    #expect(report.failures.count == 2)
  }
}
