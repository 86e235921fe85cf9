import Foundation
import Gossip
import Measuring
import Primitives
import TestSupport
import Testing

@testable import ConvergeBenchmark
@testable import Convergence
@testable import Experiments
@testable import Laboratory

@Suite("rialto bench converge", .takesTurns)
struct ConvergenceTests {
  private static func plan(_ nodes: Int, _ topology: Topology = .full) -> ConvergencePlan {
    var plan = ConvergencePlan()
    plan.nodes = nodes
    plan.members = min(nodes, 25)
    plan.topology = topology
    plan.entries = 120
    return plan
  }

  private static func run(_ plan: ConvergencePlan) -> ConvergenceOutcome {
    var run = ConvergenceRun(plan: plan)
    return run.run()
  }

  @Test(
    "25 and 100 nodes meet the goals; the same seed gives the same result, another one another", .needsOptimisedCode)
  func goals() {
    for (nodes, rounds) in [(25, UInt64(5)), (100, 7)] {
      let outcome = Self.run(Self.plan(nodes))
      let late = outcome.everywhere.percentile(permille: 990) ?? .max
      #expect(outcome.missing == 0 && outcome.rounds(late) <= rounds)
      #expect(outcome.copiesPercent <= 120 && outcome.copiesPercent >= 100)
      #expect(outcome.bytesPercent <= 130 && outcome.bytesPercent >= 100)
      #expect(Self.run(Self.plan(nodes)).resultHash == outcome.resultHash)
      var other = Self.plan(nodes)
      other.seed = 2
      #expect(Self.run(other).resultHash != outcome.resultHash)
    }
  }

  @Test(
    "over a minute, while links are replaced, no node sends twice the mean or gets more than 1.2 copies",
    .needsOptimisedCode)
  func evenShares() throws {
    var plan = Self.plan(25)
    plan.entries = 60 * plan.rate
    let outcome = Self.run(plan)
    #expect(outcome.missing == 0 && (101...120).contains(outcome.copiesPercent))
    #expect((100...200).contains(try #require(outcome.busiestPercentOfMean)))
  }

  @Test(
    "with a fifth of all frames lost everything arrives, in twice the time at most", .needsOptimisedCode,
    arguments: [25, 100])
  func loss(_ nodes: Int) throws {
    var plan = Self.plan(nodes)
    plan.entries = 600
    let without = try #require(Self.run(plan).everywhere.percentile(permille: 990))
    plan.lossPerMillion = 200_000
    let outcome = Self.run(plan)
    #expect(outcome.missing == 0)
    #expect(try #require(outcome.everywhere.percentile(permille: 990)) <= 2 * without)
  }

  /// Simulated, so that what it took once it takes every time.
  @Test(
    "while loss is still being noticed everything arrives, no later than it did", .needsOptimisedCode,
    arguments: [(25, 5), (100, 7)])
  func unnoticedLoss(_ nodes: Int, _ rounds: UInt64) {
    var plan = Self.plan(nodes)
    plan.warmUp = 2
    plan.lossPerMillion = 200_000
    let outcome = Self.run(plan)
    #expect(outcome.missing == 0)
    #expect(outcome.rounds(outcome.everywhere.percentile(permille: 990) ?? .max) <= rounds)
  }

  @Test("where few frames are lost, or a link was cut, payloads stay on their trees", .needsOptimisedCode)
  func littleLoss() {
    var plan = Self.plan(25)
    plan.entries = 600
    plan.lossPerMillion = 20_000
    let outcome = Self.run(plan)
    #expect(outcome.missing == 0 && outcome.copiesPercent < 150, "\(outcome.copiesPercent)")
    plan.lossPerMillion = 0
    plan.partition = .init(startMicroseconds: 1_000_000, lengthMicroseconds: 1_000_000)
    let healed = Self.run(plan)
    #expect(healed.missing == 0 && healed.copiesPercent < 150, "\(healed.copiesPercent)")
  }

  @Test("where the fanout covers the members, an entry takes one trip and one copy")
  func smallCluster() {
    let outcome = Self.run(Self.plan(4))
    #expect(outcome.everywhere.count == 120 && outcome.everywhere.allSatisfy { $0 == 33_000 })
    #expect(outcome.copiesPercent == 100 && outcome.traffic.control == 0)
  }

  @Test("every topology is covered, with jitter as well", arguments: ["ring", "grid", "tree-3", "random-4"])
  func topologies(_ name: String) throws {
    var plan = Self.plan(40, try #require(Topology(name)))
    plan.jitterPercent = 50
    #expect(Self.run(plan).missing == 0)
  }

  @Test("halves that do not hear each other learn the rest once they do, and not before")
  func partition() {
    var plan = Self.plan(30)
    plan.partition = .init(startMicroseconds: 300_000, lengthMicroseconds: 2_000_000)
    let outcome = Self.run(plan)
    #expect(outcome.missing == 0)
    for entry in 0..<outcome.entries where (400_000..<1_200_000).contains(outcome.written[entry]) {
      let times = outcome.knew[entry * 30..<(entry + 1) * 30]
      let healed = UInt32(2_300_000 - outcome.written[entry])
      #expect(times.count { $0 >= healed } == 15 && times.count { $0 < healed } == 15)
    }
    #expect((outcome.everywhere.last ?? .max) < 3_500_000)
  }

  @Test("repairing grows with what is missing; a round between equals is one digest each way")
  func repair() throws {
    let one = RepairMeasurement.run(missing: 1, seed: 1)
    let many = RepairMeasurement.run(missing: 5_000, seed: 1)
    #expect(one.equalFrames == 2 && one.equalBytes < 250)
    #expect(try #require(one.repairedMicroseconds) < 200_000)
    #expect(try #require(many.repairedMicroseconds) < 1_000_000)
    #expect(many.bytes > many.payloadBytes && many.bytes < many.payloadBytes * 3 / 2)
    #expect(many.payloadBytes > 1_000 * one.payloadBytes / 10)
  }

  // MARK: The command

  @Test("lists are swept, each value with each; what is no list is refused")
  func lists() throws {
    let command = try ConvergeCommand.parse([
      "--nodes", "3..24,100", "--loss", "0,0.5,20", "--topology", "full,tree-3", "--members", "10",
    ])
    let plans = try command.plans()
    #expect(plans.count == 5 * 3 * 2)
    #expect(plans.map(\.nodes).reduce(into: [Int]()) { if $0.last != $1 { $0.append($1) } } == [3, 6, 12, 24, 100])
    #expect(plans[0].members == 3 && plans[29].members == 10)
    #expect(plans[2].lossPerMillion == 5_000 && plans[4].lossPerMillion == 200_000)
    for wrong in [
      ["--nodes", "1"], ["--nodes", "3,,4"], ["--nodes", "9..3"], ["--loss", "100"], ["--loss", "1.23456"],
      ["--topology", "star"], ["--topology", "tree-0"], ["--latency", "-1"], ["--partition-start", "1s"],
      ["--nodes", "2..2000", "--fanout", "1..64", "--rate", "1..1000"], ["--entries", "0"],
      ["--check", "--loss", "20"], ["--partition-start", "3s", "--partition-length", "1s"],
    ] {
      #expect(throws: (any Error).self) { try ConvergeCommand.parse(wrong) }
    }
  }

  @Test("real nodes: what is of simulations is refused")
  func realArguments() throws {
    let plans = try ConvergeCommand.parse(["--real"]).plans()
    #expect(plans.map(\.nodes) == [25] && plans[0].isReal && plans[0].rate == 10 && plans[0].latencyMicroseconds == 0)
    let swept = try ConvergeCommand.parse([
      "--real", "--nodes", "3..24", "--fanout", "3,24", "--partition-start", "1s", "--partition-length", "1s",
    ]).plans()
    #expect(swept.count == 8 && swept.allSatisfy { $0.isReal && $0.members == $0.nodes })
    for wrong in [
      ["--nodes", "26"], ["--loss", "1"], ["--latency", "1"], ["--topology", "ring"], ["--jitter", "1"],
      ["--members", "3"], ["--repair"], ["--partition-start", "1s", "--partition-length", "2s"],
      ["--round-milliseconds", "2000"],
    ] {
      #expect(throws: (any Error).self, "\(wrong)") { try ConvergeCommand.parse(["--real"] + wrong) }
    }
  }

  @Test("a partition's entries are told apart from others, and by whether they waited for its end")
  func healing() {
    var outcome = ConvergenceOutcome(plan: Self.plan(2))
    #expect(outcome.healing == nil)
    outcome.plan.partition = .init(startMicroseconds: 1_000, lengthMicroseconds: 2_000)
    outcome.written = [900, 1_000, 1_500, 2_999, 3_000]
    outcome.knew = [1, 9_000, 1, 1_999, 1, 1_500, 1, 101, 1, 9_000]
    #expect(outcome.healing == .init(entries: 3, early: 1, after: [0, 100]))
    outcome.knew[5] = ConvergenceOutcome.never
    #expect(outcome.healing == .init(entries: 3, early: 1, after: [100]))
  }

  @Test("real nodes have a table, columns and goals of their own")
  func realReport() throws {
    var plan = try ConvergeCommand.parse(["--real", "--entries", "4"]).plans()[0]
    plan.partition = nil
    func outcome(_ times: [UInt32]) -> ConvergenceOutcome {
      var outcome = ConvergenceOutcome(plan: plan)
      outcome.written = [0, 1_000, 2_000, 3_000]
      outcome.knew = times.flatMap { [UInt32](repeating: 1_000, count: plan.nodes - 1) + [$0] }
      var real = ConvergenceOutcome.Real()
      (real.finalEverywhere, real.bytes, real.messages, real.duplicates) = (times.sorted(), 4_000_000, 8_000, 3)
      (real.cpuMilliseconds, real.measuredMilliseconds, real.loadHundredths) = (500, 2_000, 123)
      outcome.real = real
      return outcome
    }
    func report(_ times: [UInt32]) -> ConvergeReport {
      var report = ConvergeReport(machine: .here(), command: "rialto", seed: 1, isChecked: true)
      report.outcomes.append(outcome(times))
      return report
    }
    let good = report([4_000, 9_000, 10_000, 30_000])
    #expect(good.failures.isEmpty)
    #expect(report([4_000, 10_001, 10_001, 30_001]).failures.count == 2)
    #expect(report([4_000, 9_000, 10_000, ConvergenceOutcome.never]).failures.count == 1)
    let row = try #require(good.lines.first { $0.contains("2,000") && $0.contains("1.23") })
    for cell in ["9.0", "30.0", "4,000", "25", "3"] { #expect(row.contains(cell), "\(cell)") }
    #expect(good.lines.allSatisfy { $0.count <= 140 })
    let rows = good.json.csv.split(separator: "\n").map { $0.split(separator: ",", omittingEmptySubsequences: false) }
    #expect(rows.count == 3 && rows[0].count == rows[1].count)
    let cells = Dictionary(uniqueKeysWithValues: zip(rows[0].map(String.init), rows[1].map(String.init)))
    #expect(cells["real"] == "1" && cells["max_us"] == "30000" && cells["payload_bytes"] == "")
    // 3 batches came twice, of 96; 4 MB and 8,000 frames for 4 entries of 256 bytes.
    #expect(cells["copies_percent"] == "103" && cells["frames_per_entry_tenths"] == "20000")
    let percent: Int = 4_000_000 * 100 / (4 * 24 * 256)
    #expect(cells["all_bytes_percent"] == "\(percent)")
    #expect(cells["final_max_us"] == "30000" && cells["load_hundredths"] == "123")
    let svg = try #require(good.ownPicture)
    #expect(svg.contains("processes on loopback") && svg.contains("load average 1.23"))
  }

  @Test("the report names what is not as it should be, and explains itself")
  func report() throws {
    var report = ConvergeReport(
      machine: .here(), command: "rialto bench converge --nodes <25>", seed: 1, isChecked: true)
    report.outcomes.append(Self.run(Self.plan(25)))
    #expect(report.failures.isEmpty)
    let object = try #require(
      try JSONSerialization.jsonObject(with: Data(report.json.text.utf8)) as? [String: Any])
    let points = try #require(object["points"] as? [[String: Any]])
    #expect(points.count == 1 && points[0]["nodes"] as? Int == 25 && points[0]["missing"] as? Int == 0)
    let svg = try #require(report.ownPicture)
    for part in ["<svg", "</svg>", "ms", "nodes &lt;25&gt;", report.resultHash.description, report.machine.kernel] {
      #expect(svg.contains(part), "\(part)")
    }
    #expect(report.lines.allSatisfy { $0.count <= 140 })
    // Ten times the time between writing and knowing, and one entry lost.
    var slow = Self.run(Self.plan(25))
    slow.knew = slow.knew.map { $0 * 10 }
    slow.knew[7] = ConvergenceOutcome.never
    slow.payloadCopies *= 2
    slow.traffic.controlBytes *= 10
    report.outcomes.append(slow)
    #expect(report.failures.count == 4)
  }

  @Test("with loss an entry may take twice as long as without it in the same run, and no longer")
  func lossGoal() throws {
    func outcome(_ loss: UInt64, _ time: UInt32) -> ConvergenceOutcome {
      var outcome = ConvergenceOutcome(plan: Self.plan(25))
      outcome.plan.lossPerMillion = loss
      outcome.written = [0]
      outcome.knew = [UInt32](repeating: time, count: 25)
      return outcome
    }
    var report = ConvergeReport(machine: .here(), command: "rialto", seed: 1, isChecked: true)
    report.outcomes.append(outcome(0, 130_000))
    report.outcomes.append(outcome(200_000, 260_000))
    #expect(report.failures.isEmpty)
    report.outcomes.append(outcome(200_000, 261_000))
    let failure = try #require(report.failures.first)
    #expect(report.failures.count == 1 && failure.contains("261,000") && failure.contains("goal 260,000"))
  }

  @Test("repairs say that they are simulated, and what their times leave out")
  func repairTerms() {
    var report = ConvergeReport(machine: .here(), command: "rialto", seed: 1, isChecked: false)
    report.outcomes.append(ConvergenceOutcome(plan: Self.plan(2)))
    report.repairs = [RepairMeasurement.run(missing: 1, seed: 1)]
    #expect(report.lines.contains { $0.hasPrefix("Simulated") && $0.contains("unlimited bandwidth") })
  }
}
