import Convergence
import Formats
import Foundation
import Measuring
import TestSupport
import Testing

@testable import ConvergeBenchmark
@testable import Experiments
@testable import Laboratory

@Suite("rialto bench converge --real: the cut, Serf, and an earlier program", .takesTurns)
struct RealConvergenceTests {
  private static func report(isChecked: Bool = false) -> ConvergeReport {
    ConvergeReport(machine: .here(), command: "rialto", seed: 1, isChecked: isChecked)
  }

  /// A sample every 200 ms; the cut lasts from 0.4 s to 1.4 s.
  private static func cut(_ hashes: [Int]) -> PartitionOutcome {
    var cut = PartitionOutcome(sides: [2, 3])
    (cut.cutMilliseconds, cut.healedMilliseconds) = (400, 1_400)
    cut.samples = hashes.enumerated().map { .init(milliseconds: 200 * ($0 + 1), hashes: $1, isComplete: true) }
    return cut
  }

  /// One entry on two nodes, with costs in proportion to `cost`.
  private static func outcome(cost: UInt64) throws -> ConvergenceOutcome {
    let command = try ConvergeCommand.parse(["--real", "--nodes", "2", "--entries", "1"])
    var outcome = ConvergenceOutcome(plan: try command.plans()[0])
    (outcome.written, outcome.knew) = ([0], [1_000, 2_000])
    var real = ConvergenceOutcome.Real()
    (real.messages, real.cpuMilliseconds, real.measuredMilliseconds) = (cost, cost, 1_000)
    real.finalEverywhere = [UInt32(cost)]
    outcome.real = real
    return outcome
  }

  @Test("the hashes over time are in the terminal, the picture and the JSON")
  func plot() throws {
    var report = Self.report()
    report.cuts = [Self.cut([1, 1, 2, 2, 2, 2, 2, 4, 1, 1])]
    let plot = """
      Different book hashes among 5 nodes, partitioned into 2 and 3
       4 │        █
       2 │   ██████
       1 │███████████
         └──┬────┬─── 2.0 s
            partition healed
      """
    #expect(report.lines.joined(separator: "\n").contains(plot))
    #expect(report.ownPicture?.contains("Different book hashes") == true)
    let cut = try #require(JSONTree(report.json.text)?["cuts"].items.first)
    #expect(cut["one_hash_ms"].integer == 400 && cut["samples"].items[7]["hashes"].integer == 4)
    #expect(report.isGood)
  }

  @Test("a long plot fits a terminal, and keeps a single high sample")
  func longPlot() {
    let lines = Self.cut((0..<340).map { $0 == 100 ? 12 : 2 }).lines
    #expect(lines.allSatisfy { $0.count <= 80 })
    #expect(lines[1].hasPrefix("12 │"))
  }

  @Test("equal books that lack accepted orders have not converged")
  func incomplete() {
    var cut = Self.cut([1, 1, 2, 2, 2, 2, 2, 1, 1])
    cut.samples[7].isComplete = false
    #expect(cut.oneHashMilliseconds == 400)
    cut.samples[8].isComplete = false
    #expect(cut.oneHashMilliseconds == nil && cut.failures.count == 1)
  }

  @Test("an order that one node lacks, or has twice, fails the run")
  func audit() {
    var report = Self.report()
    report.cuts = [Self.cut([1, 1, 2, 2, 2, 2, 2, 1])]
    report.cuts[0].audit(accepted: [1, 2], in: [[1: 1, 2: 1, 3: 1], [1: 1, 2: 1, 3: 1]])
    #expect(report.isGood)
    report.cuts[0].audit(accepted: [1, 2, 3], in: [[1: 1, 2: 1, 3: 1], [1: 2]])
    #expect(report.cuts[0].lost == 2 && report.cuts[0].doubled == 1 && report.failures.count == 2)
  }

  @Test("ratios compare medians; a failure of the earlier program or of Serf is only reported")
  func ratios() throws {
    var turns = ProgramTurns(plan: try Self.outcome(cost: 1).plan)
    for cost: UInt64 in [900, 9_000, 800] { turns.add(.success(try Self.outcome(cost: cost)), isBefore: true) }
    for cost: UInt64 in [1, 400, 300] { turns.add(.success(try Self.outcome(cost: cost)), isBefore: false) }
    turns.add(.failure(BenchFailure("timed out")), isBefore: true)
    var report = Self.report()
    (report.comparisons, report.serfError) = ([turns], "not installed")
    let ratios = try #require(JSONTree(report.json.text)?["ratios"].items.first)
    let percents = ["frames", "cpu", "final_p50", "p50"].map { ratios[$0 + "_percent"].integer }
    #expect(percents == [34, 34, 34, 100])
    let text = report.lines.joined()
    #expect(report.isGood && text.contains("timed out") && text.contains("not installed"))
  }

  @Test("frames by kind count from the first reading; untimed entries fail only --check", arguments: [false, true])
  func counters(isChecked: Bool) throws {
    var earlier = ConvergenceOutcome.Real()
    earlier.framesByKind = ["batch": 5]
    var outcome = try Self.outcome(cost: 10)
    outcome.real?.framesByKind = ["batch": 8, "heartbeat": 7]
    outcome.real = outcome.real?.since(earlier)
    outcome.plan.entries = 2
    var report = Self.report(isChecked: isChecked)
    report.outcomes = [outcome]
    let rows = report.lines.map { $0.split(separator: " ").joined(separator: " ") }
    #expect(rows.contains("nodes batch heartbeat") && rows.contains("2 1.5 3.5"))
    #expect(report.isGood == !isChecked)
  }

  @Test("options choose the parts, and are refused where they have no effect")
  func options() throws {
    let plain = try ConvergeCommand.parse(["--real", "--nodes", "5,25", "--skip", "serf"])
    #expect(plain.includes(.cut) && !plain.includes(.serf))
    #expect(try plain.plans().map(\.entries) == [300, 300])
    let short = try ConvergeCommand.parse([
      "--real", "--nodes", "5", "--partition-start", "20s", "--partition-length", "1s",
    ])
    #expect(!short.includes(.cut) && !short.includes(.serf))
    for wrong in [
      ["--skip", "cut"], ["--before", "/bin/sh"], ["--real", "--rounds", "2"], ["--real", "--before", "/"],
    ] {
      #expect(throws: (any Error).self, "\(wrong)") { try ConvergeCommand.parse(wrong) }
    }
  }

  @Test("MessagePack reads the short forms that Serf writes, and its own long ones")
  func messagePack() throws {
    func read(_ bytes: [UInt8]) throws -> MessagePack {
      var rest = bytes[...]
      return try MessagePack.read { count in
        guard count <= rest.count else { throw BenchError("too short") }
        defer { rest = rest.dropFirst(count) }
        return rest.prefix(count)
      }
    }
    let value = MessagePack.map(["a": .list([.number(1), .number(300), .bool(false), .null]), "b": .text("c")])
    #expect(try read([0x82, 0xa1, 0x61, 0x94, 1, 0xcd, 1, 0x2c, 0xc2, 0xc0, 0xa1, 0x62, 0xc4, 1, 0x63]) == value)
    #expect(try read(value.bytes) == value)
    #expect(throws: BenchError.self) { try read([0xc1]) }
  }
}
