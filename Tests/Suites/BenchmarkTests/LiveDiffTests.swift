import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Inspect
@testable import Laboratory
@testable import OperatorCommands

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

  private static func finding(_ cause: String, _ change: (inout NodeFinding) -> Void = { _ in }) -> NodeFinding {
    var finding = NodeFinding(number: 1, cause: cause, state: "repaired", noticedAt: 1, changedAt: 2, text: "")
    change(&finding)
    return finding
  }

  /// Of two that are equal, and one of which has found this.
  private static func report(_ finding: NodeFinding) -> DiffReport {
    let overview = Overview(
      name: "n1", node: NodeID(.zero), cluster: .zero, isRunning: true, view: 0, members: 3, finalStamp: .zero,
      finalEntries: 0, finalVector: .zero, checkpoint: nil, attestedByMajority: 0, logBegins: .zero, fills: 0,
      snapshots: [], tables: OrderKey(stamp: .zero, origin: OriginIndex(0)), health: "")
    var report = DiffReport(
      divergence: Divergence(left: overview, right: overview), left: "n1", right: "n2", text: EntryText([]),
      milliseconds: 1)
    report.note([("n1", finding)])
    return report
  }

  /// What a node has found has to be told by `diff` as well.
  @Test("a finding that diff does not tell is wrong")
  func untold() {
    let done = "bit 1 of the open quantity of order 0-7, sell at 100 ticks: 1 is now 3 lots"
    let truth = LiveDiffTruth(.bitflipBook, done: done, log: "", origin: 0)
    let finding = Self.finding("book_damage") { $0.orders = ["0-7"] }
    let other = Self.report(Self.finding("log_damage"))
    #expect(truth.disagreement(with: finding, other, victim: "n1") == "diff does not tell the finding")
    #expect(truth.disagreement(with: nil, other, victim: "n1") != nil)
  }

  /// While it is there, the comparison itself has to name the place and the cause.
  @Test("what diff says of damage that is there is held against what was done")
  func during() throws {
    let done = "the row of entries 1-30 to 35 is deleted"
    let truth = LiveDiffTruth(.dropEntry, done: done, log: "", origin: 0)
    func said(_ change: (inout Divergence) -> Void) -> String? {
      var report = Self.report(Self.finding("log_damage"))
      var divergence = report.divergence
      divergence.verdict = .divergent
      divergence.cause = .missing
      divergence.culprit = .left
      divergence.entry = Divergence.EntryDifference(
        dot: Dot("1-30")!, author: "n2", entries: Divergence.Pair(nil, nil), batches: Divergence.Pair(nil, nil))
      change(&divergence)
      report = DiffReport(divergence: divergence, left: "n1", right: "n2", text: EntryText([]), milliseconds: 1)
      return truth.disagreement(during: report, victim: "n1")
    }
    #expect(said { _ in } == nil)
    #expect(said { $0.verdict = .equal }?.contains("equal") == true)
    #expect(said { $0.cause = .altered }?.contains("altered") == true)
    #expect(said { $0.culprit = .right }?.contains("blames n2") == true)
    #expect(said { $0.entry?.dot = Dot("1-36")! }?.contains("another place") == true)
  }

  @Test(arguments: [
    "the row of entry 2-254 is deleted from the table log", "the row of entries 2-254 to 260 is deleted",
    "entry 2-255 in the stored batch with entries 2-254 to 260 was", "entry 2-254 in the stored batch with entry 2-254",
  ])
  func aBatchIsKnownByItsFirstEntry(_ done: String) {
    #expect(LiveDiffTruth(.dropEntry, done: done, log: "", origin: 0).dots == ["2-254"])
  }

  private static func disagreement(_ truth: LiveDiffTruth, _ finding: NodeFinding) -> String? {
    truth.disagreement(with: finding, report(finding), victim: "n1")
  }

  @Test("a flipped bit is right where its order, or of a sum its level, is named")
  func flips() {
    let done = "bit 18 of the open quantity of order 0-1076, sell at 6000015 ticks: 1350000 is now 1087856 lots"
    let truth = LiveDiffTruth(.bitflipBook, done: done, log: "", origin: 0)
    #expect(Self.disagreement(truth, Self.finding("book_damage") { $0.orders = ["0-1076"] }) == nil)
    #expect(Self.disagreement(truth, Self.finding("book_damage") { $0.orders = ["0-1077"] }) != nil)
    #expect(Self.disagreement(truth, Self.finding("log_damage") { $0.orders = ["0-1076"] }) != nil)
    let sum = LiveDiffTruth(
      .bitflipBook, done: "bit 3 of the sum of the level of order 0-7, buy at 5999 ticks: 1 is now 9 lots", log: "",
      origin: 0)
    #expect(Self.disagreement(sum, Self.finding("book_damage") { $0.price = "59.99" }) == nil)
    #expect(Self.disagreement(sum, Self.finding("book_damage") { $0.price = "59.98" }) != nil)
  }

  @Test("damage of the log is right within its batch")
  func logs() {
    for kind in [Corruption.bitflipLog, .dropEntry, .alterEntry] {
      let truth = LiveDiffTruth(kind, done: "the row of entries 1-30 to 35 is deleted", log: "", origin: 0)
      #expect(Self.disagreement(truth, Self.finding("log_damage") { $0.entry = "1-30" }) == nil)
      #expect(Self.disagreement(truth, Self.finding("log_damage") { $0.entry = "1-35" }) == nil)
      for wrong in ["1-29", "1-36", "2-30", ""] {
        #expect(Self.disagreement(truth, Self.finding("log_damage") { $0.entry = wrong }) != nil)
      }
    }
  }

  @Test("what the injection could not say is in the node's log")
  func fills() {
    let log = "warning injected fault: left out the fill of 5 lots at 100 ticks, maker 0-3, taker 1-4"
    let truth = LiveDiffTruth(.skipFill, done: "the next", log: log, origin: 0)
    func found(_ maker: String, _ lots: Int64) -> NodeFinding {
      Self.finding("contradicted") {
        $0.fill = NodeFinding.Fill(maker: maker, taker: "1-4", priceTicks: 100, quantityLots: lots)
      }
    }
    #expect(Self.disagreement(truth, found("0-3", 5)) == nil)
    #expect(Self.disagreement(truth, found("0-2", 5)) != nil && Self.disagreement(truth, found("0-3", 6)) != nil)
    #expect(Self.disagreement(truth, Self.finding("contradicted")) != nil)
    let unknown = LiveDiffTruth(.skipFill, done: "the next", log: "", origin: 0)
    #expect(Self.disagreement(unknown, found("0-3", 5)) != nil)
    // Without both versions, who signed twice is not shown.
    let twice = LiveDiffTruth(
      .equivocate, done: "", log: "injected fault: sent two versions of entries 0-5 to 6", origin: 0)
    let finding = Self.finding("equivocation") {
      $0.entry = "0-5"
      $0.member = "n1"
      $0.origin = 0
    }
    #expect(Self.disagreement(twice, finding) != nil)
  }

  @Test("a run that is missing or wrong is no good result")
  func verdict() throws {
    var report = LiveDiffReport(plan: LiveDiffPlan(nodes: 3, runs: 1, seed: 1))
    #expect(!report.isGood)
    for kind in LiveDamage.allCases {
      var row = LiveDiffReport.Row(kind: kind)
      row.runs.append(LiveDiffReport.Run(kind: kind, victim: "n1"))
      report.rows.append(row)
    }
    #expect(report.isGood && report.json.text.contains("\"good\":true"))
    report.rows[2].runs[0].wrong = ["another place"]
    #expect(!report.isGood && report.failures.contains { $0.contains("another place") })
    let json = try #require(
      try JSONSerialization.jsonObject(with: Data(report.json.text.utf8)) as? [String: Any])
    #expect(json["good"] as? Bool == false && (json["wrong"] as? [Any])?.count == 1)
    report.rows[2].runs = []
    #expect(!report.isGood)
  }
}
