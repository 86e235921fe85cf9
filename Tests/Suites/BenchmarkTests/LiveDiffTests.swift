import ClusterCommands
import Experiments
import Foundation
import Testing

@testable import Laboratory

@Suite("rialto bench diff --live", .takesTurns)
struct LiveDiffTests {
  @Test("arguments that make no sense are refused")
  func arguments() throws {
    let plan = try BenchCommand.Diff.parse(["--live", "--runs", "2", "--nodes", "5"])
    #expect(plan.live && plan.runs == 2 && plan.nodes == 5)
    #expect(try !BenchCommand.Diff.parse([]).live)
    for wrong in [["--live", "--nodes", "2"], ["--live", "--nodes", "17"], ["--live", "--runs", "0"]] {
      #expect(throws: (any Error).self, "\(wrong)") { try BenchCommand.Diff.parse(wrong) }
    }
  }

  @Test("each fault meets three and five nodes, and a seed alone repeats its runs")
  func plan() {
    let trials = LiveDiffPlan(runs: 2 * LiveFault.allCases.count, seed: 7).trials
    for fault in LiveFault.allCases { #expect(trials.filter { $0.fault == fault }.map(\.nodes).sorted() == [3, 5]) }
    #expect(trials.count { $0.fault == nil } == 2 * LiveFault.allCases.count)
    #expect(LiveDiffPlan(runs: 1, seed: 20).trials == trials.filter { $0.seed == 20 })
  }

  /// The right answer about a flipped bit in order 0-7 at n2, with these changes.
  private static func answer(
    _ changes: [String: Any] = [:], of verdict: [String: Any] = [:], exitCode: Int32 = 1
  ) throws -> LiveDiffAnswer {
    let incident: [String: Any] = [
      "node": "n2", "reason": "memory", "impact": "none", "step": "wait", "may_be_older": true,
      "cause": "its memory changed: order 0-7 had 3 open instead of 1",
    ]
    let right: [String: Any] = ["kind": "wrong", "nodes": ["n2"], "incidents": [incident.merging(changes) { $1 }]]
    let line = try JSONSerialization.data(withJSONObject: ["cluster_verdict": right.merging(verdict) { $1 }])
    return LiveDiffAnswer(output: "{}\n" + String(decoding: line, as: UTF8.self) + "\n", exitCode: exitCode)
  }

  private static func truth(_ kind: CorruptionKind, _ done: String, wrongOrders: [String] = []) -> LiveDiffTruth {
    var incident = LiveDiffTruth.Incident(kind, of: "n2", at: LiveDiffTruth.Place(done), during: 10...20)
    incident.place.isRequired = true
    incident.wrongOrders = wrongOrders
    return .wrong([incident])
  }

  private static let flip = "bit 1 of the open quantity of order 0-7, sell at 1.00: 0.01 is now 0.03"

  @Test("one wrong part makes a verdict wrong")
  func parts() throws {
    let truth = Self.truth(.one(.bitflipBook), Self.flip)
    #expect(truth.mistakes(in: try Self.answer()) == [])
    let changes: [(String, Any)] = [
      ("reason", "log"), ("impact", "fills"), ("step", "none"), ("cause", "order 0-77"), ("until_ms", 30),
      ("cause", "its memory changed"), ("may_be_older", false), ("wrong_answers", ["total": 1]),
    ]
    for (key, value) in changes { #expect(truth.mistakes(in: try Self.answer([key: value])).count == 1, "\(key)") }
    let verdicts: [(String, Any)] = [("kind", "good"), ("nodes", ["n1", "n2"]), ("incidents", [String]())]
    for (key, value) in verdicts { #expect(truth.mistakes(in: try Self.answer(of: [key: value])).count == 1, "\(key)") }
    #expect(truth.mistakes(in: try Self.answer(["node": "n1"])).first == "an accusation of n1")
    #expect(truth.mistakes(in: try Self.answer(exitCode: 0)) == ["exit code 0 instead of 1"])
    #expect(truth.mistakes(in: LiveDiffAnswer(output: "", exitCode: 2)) == ["no verdict, exit code 2"])
  }

  @Test("the period of a repair covers the fault, and its effect covers each wrong order")
  func repair() throws {
    let truth = Self.truth(.one(.bitflipBook), Self.flip, wrongOrders: ["0-7", "1-2"]).repaired
    func mistakes(_ changes: [String: Any]) throws -> [String] {
      let right: [String: Any] = [
        "impact": "fills", "step": "export_again", "since_ms": 5, "until_ms": 30,
        "wrong_answers": ["orders": ["0-7", "1-2"], "total": 2] as [String: Any],
      ]
      return truth.mistakes(in: try Self.answer(right.merging(changes) { $1 }, of: ["kind": "repaired"], exitCode: 0))
    }
    #expect(try mistakes([:]) == [])
    #expect(try mistakes(["wrong_answers": ["total": 0, "uncertain_from_ms": 5, "uncertain_until_ms": 25]]) == [])
    #expect(try mistakes(["since_ms": 21]) == ["n2: the period begins after the fault"])
    #expect(try mistakes(["until_ms": 9]) == ["n2: the period has a wrong end"])
    #expect(try mistakes(["wrong_answers": ["total": 0]]) == ["n2: it leaves out a wrong answer"])
  }

  @Test(arguments: [
    "the row of entries 2-254 to 260 is deleted", "entry 2-255 in the stored batch with entries 2-254 to 260 was",
    "damaged: 8 neighbouring rows, within entries 0-3 to 4, entries 2-254 to 260",
  ])
  func damageOfALogIsRightWithinItsBatch(_ done: String) throws {
    let truth = Self.truth(.one(.dropEntry), done)
    for (entry, isRight) in ["2-254": true, "2-260": true, "2-253": false, "2-261": false, "1-254": false, "": false] {
      #expect(
        truth.mistakes(in: try Self.answer(["reason": "log", "cause": "entry \(entry)"])).isEmpty == isRight, "\(entry)"
      )
    }
  }

  @Test("two dead nodes leave a quorum of five, but not of three")
  func quorum() {
    #expect(
      [5, 3].map { LiveDiffTruth.outage(.dead, of: ["n1", "n2"], members: $0).effect } == ["none", "no_quorum"])
  }

  @Test("a healthy node may be behind, but not wrong or repaired")
  func accusations() throws {
    for (state, count) in ["good": 0, "behind": 0, "wrong": 1, "repaired": 1] {
      #expect(try Self.answer(of: ["kind": state, "incidents": [String]()]).accusations.count == count, "\(state)")
    }
    #expect(try Self.answer(of: ["kind": "behind"]).accusations.count == 1)
  }

  @Test("a run that is missing or wrong is no good result")
  func report() throws {
    let plan = LiveDiffPlan(runs: 2, seed: 1)
    var report = LiveDiffReport(
      plan: plan, runs: plan.trials.map { LiveDiffReport.Run(trial: $0, milliseconds: [1_500]) })
    // The second fault is a paused node, which may take longer.
    #expect(report.isGood && report.goals.map(\.isMet) == [false, true])
    report.runs[2].mistakes = ["another node"]
    #expect(!report.isGood && report.failures.contains { $0.contains("another node") && $0.contains("--seed 2") })
    let json = try #require(JSONTree(report.json.text))
    #expect(json["right"].integer == 1 && json["healthy_right"].integer == 2 && json["wrong"].items.count == 1)
    report.runs.remove(at: 2)
    #expect(!report.isGood)
  }
}
