import Experiments
import Formats
import Measuring
import Primitives
import RialtoClient
import Workloads

/// The result of `bench diff --live`.
struct LiveDiffReport: BenchReport {
  struct Run: Sendable {
    var kind: LiveDamage
    var victim: String
    var seed: UInt64 = 0
    /// The victim's place in the register, before.
    var origin: UInt32?
    /// The node's description of the injection.
    var done = ""
    /// More than one only where the damage had no effect, since its order had left the book.
    var injections = 0
    /// Wall clock, microseconds since 1970.
    var start: UInt64 = 0
    /// The node that found it first.
    var finder = ""
    var finding: NodeFinding?
    var foundMilliseconds: UInt64?
    var healedMilliseconds: UInt64?
    /// The slowest acceptance at the other nodes, from the damage until it was healed.
    var pauseMilliseconds: UInt64 = 0
    /// How long `diff` took that named the difference while it was there; nil if there was none.
    var seenMilliseconds: UInt64?
    var truth: LiveDiffTruth?
    /// The checks that failed.
    var wrong: [String] = []
    /// Whether the cluster is fit for another run.
    var canContinue = true

    var text: String {
      func cell(_ value: UInt64?) -> String { value.map { "\($0.grouped) ms" } ?? "never" }
      let times =
        "\(victim), found after \(cell(foundMilliseconds)), healed after \(cell(healedMilliseconds)), others accepted "
        + "after at most \(pauseMilliseconds.grouped) ms"
      return wrong.isEmpty ? times : times + "; WRONG: " + wrong.joined(separator: "; ")
    }
  }

  struct Row: Sendable {
    var kind: LiveDamage
    var runs: [Run] = []
    var historyBehind: UInt64?

    var found: [UInt64] { runs.compactMap(\.foundMilliseconds) }
    var healed: [UInt64] { runs.compactMap(\.healedMilliseconds) }
    var seen: [UInt64] { runs.compactMap(\.seenMilliseconds) }
    var right: Int { runs.count { $0.wrong.isEmpty } }
  }

  let plan: LiveDiffPlan
  var rows: [Row] = []

  var isGood: Bool {
    rows.count == LiveDamage.allCases.count && rows.allSatisfy { $0.right == plan.runs }
  }

  var workload: Workload {
    let rate = LiveDiffRun.rate
    return .limitOrders("\(rate) per second", behind: rows.compactMap(\.historyBehind).max(), perSecond: rate)
  }

  private var wrong: [Run] { rows.flatMap(\.runs).filter { !$0.wrong.isEmpty } }

  var failures: [String] {
    wrong.map { "\($0.kind.name) at \($0.victim), seed \($0.seed): \($0.done); \($0.wrong.joined(separator: "; "))" }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.add("runs", "runs of each kind") { $0.plan.runs }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.add("rate", "orders per second") { _ in LiveDiffRun.rate }
    fields.list("kinds", "Times since the node began to check itself", of: \.rows) { fields in
      fields.add("kind", "kind", .text) { $0.kind.name }
      fields.add("runs", "runs") { $0.runs.count }
      fields.add("injections", "injections") { $0.runs.map(\.injections).reduce(0, +) }
      fields.add("right", "right") { $0.right }
      fields.add("seen", "seen", help: "runs in which diff named it while it was there") { $0.seen.count }
      fields.add("diff_ms_max", "diff max", .ms) { $0.seen.max() ?? 0 }
      fields.add("found_ms_median", "found", .ms) { $0.found.median }
      fields.add("found_ms_max", "max") { $0.found.max() ?? 0 }
      fields.add("healed_ms_median", "healed", .ms) { $0.healed.median }
      fields.add("healed_ms_max", "max") { $0.healed.max() ?? 0 }
      fields.add("others_accepted_ms_max", "others' slowest order", .ms) { $0.runs.map(\.pauseMilliseconds).max() ?? 0 }
      fields.table.charts = [
        Chart(
          picture: "diff", title: "Running nodes find and repair damage by themselves", x: ["kind"],
          y: ["found_ms_median", "healed_ms_median"], quantity: "median time since the damage")
      ]
    }
    fields.detail("wrong", help: "each failed run: kind, node, seed, done, found, wrong") { report in
      report.wrong.map { run -> JSONLine in
        JSONLine([
          "kind": run.kind.name, "node": run.victim, "seed": run.seed, "done": run.done, "found": run.finding?.text,
          "wrong": run.wrong,
        ])
      }
    }
    fields.addGood()
  }
}
