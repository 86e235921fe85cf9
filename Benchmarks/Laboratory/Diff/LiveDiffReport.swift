import Commands
import OrderBook
import Primitives
import RialtoClient
import Workloads

/// What `bench diff --live` has seen.
struct LiveDiffReport {
  struct Run: Sendable {
    var kind: LiveDamage
    var victim: String
    var seed: UInt64 = 0
    /// The victim's place in the register, before.
    var origin: UInt32?
    /// What the node said that it did.
    var done = ""
    /// More than one only where the damage had no effect, since its order had left the book.
    var injections = 0
    /// Wall clock, microseconds since 1970.
    var start: UInt64 = 0
    /// Who found it first.
    var finder = ""
    var finding: NodeFinding?
    var foundMilliseconds: UInt64?
    var healedMilliseconds: UInt64?
    /// The slowest acceptance at the other nodes, from the damage until it was healed.
    var pauseMilliseconds: UInt64 = 0
    var diffMilliseconds: UInt64 = 0
    /// How long `diff` took that named the difference while it was there; nil if there was none.
    var seenMilliseconds: UInt64?
    var truth: LiveDiffTruth?
    /// What is not as it should be.
    var wrong: [String] = []
    /// Whether the cluster is fit for another run.
    var mayGoOn = true

    init(kind: LiveDamage, victim: String) {
      self.kind = kind
      self.victim = victim
    }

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
    var tablesBehind: UInt64?

    init(kind: LiveDamage) { self.kind = kind }

    var found: [UInt64] { runs.compactMap(\.foundMilliseconds) }
    var healed: [UInt64] { runs.compactMap(\.healedMilliseconds) }
    var pauses: [UInt64] { runs.map(\.pauseMilliseconds) }
    var injections: Int { runs.reduce(0) { $0 + $1.injections } }
    var seen: [UInt64] { runs.compactMap(\.seenMilliseconds) }
    var right: Int { runs.count { $0.wrong.isEmpty } }
  }

  let plan: LiveDiffPlan
  var rows: [Row] = []

  init(plan: LiveDiffPlan) { self.plan = plan }

  var isGood: Bool {
    rows.count == LiveDamage.allCases.count && rows.allSatisfy { $0.right == plan.runs }
  }

  var workload: Workload {
    let rate = LiveDiffRun.rate
    return .limitOrders("\(rate) a second", behind: rows.compactMap(\.tablesBehind).max(), perSecond: rate)
  }

  var lines: [String] {
    var table = TextTable([
      ("kind", .left), ("runs", .right), ("injections", .right), ("right", .right), ("diff ms max", .right),
      ("found ms p50", .right), ("max", .right),
      ("healed ms p50", .right), ("max", .right), ("others' slowest acceptance ms", .right),
    ])
    for row in rows {
      table.add([
        row.kind.name, "\(row.runs.count)", "\(row.injections)", "\(row.right)",
        row.seen.max().map { $0.grouped } ?? "-", row.found.median.grouped, (row.found.max() ?? 0).grouped,
        row.healed.median.grouped, (row.healed.max() ?? 0).grouped, (row.pauses.max() ?? 0).grouped,
      ])
    }
    var lines = table.lines
    for run in rows.flatMap(\.runs) where !run.wrong.isEmpty {
      lines.append(
        "wrong: \(run.kind.name) at \(run.victim), seed \(run.seed): \(run.done); \(run.wrong.joined(separator: "; "))")
    }
    lines.append(
      "\(plan.nodes) nodes, \(LiveDiffRun.rate) orders a second, seed \(plan.seed); times from the damage on")
    return lines
  }

  var json: JSONLine {
    var line = JSONLine()
    line.add("nodes", plan.nodes)
    line.add("runs", plan.runs)
    line.add("seed", plan.seed)
    line.add("rate", LiveDiffRun.rate)
    line.add(
      "kinds",
      rows.map { row in
        var line = JSONLine()
        line.add("kind", row.kind.name)
        line.add("runs", row.runs.count)
        line.add("injections", row.injections)
        line.add("right", row.right)
        line.add("seen", row.seen.count)
        line.add("diff_ms_max", row.seen.max() ?? 0)
        line.add("found_ms_median", row.found.median)
        line.add("found_ms_max", row.found.max() ?? 0)
        line.add("healed_ms_median", row.healed.median)
        line.add("healed_ms_max", row.healed.max() ?? 0)
        line.add("others_accepted_ms_max", row.pauses.max() ?? 0)
        return line
      })
    line.add(
      "wrong",
      rows.flatMap(\.runs).filter { !$0.wrong.isEmpty }.map { run in
        var line = JSONLine()
        line.add("kind", run.kind.name)
        line.add("node", run.victim)
        line.add("seed", run.seed)
        line.add("done", run.done)
        line.add("found", run.finding?.text)
        line.add("wrong", run.wrong)
        return line
      })
    line.add("good", isGood)
    return line
  }
}
