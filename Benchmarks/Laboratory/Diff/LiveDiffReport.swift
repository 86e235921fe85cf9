import Experiments
import Formats
import Measuring
import Workloads

/// The result of `bench diff --live`.
struct LiveDiffReport: BenchReport {
  struct Run: Sendable {
    let trial: LiveDiffPlan.Trial
    /// What the benchmark did to the cluster.
    var done: [String] = []
    /// The time of each `rialto diff`, from the start of its process to the end.
    var milliseconds: [UInt64] = []
    var mistakes: [String] = []
    /// The text of each wrong verdict.
    var verdicts: [String] = []

    var text: String {
      let times = milliseconds.map(\.grouped).joined(separator: ", ")
      return "\(trial.title): "
        + (mistakes.isEmpty ? "right in \(times) ms" : "WRONG: " + mistakes.joined(separator: "; "))
    }
  }

  let plan: LiveDiffPlan
  var runs: [Run]

  var isGood: Bool { runs.count == plan.trials.count && wrong.isEmpty }

  var workload: Workload { .limitOrders("\(LiveDiffRun.rate) per second or none", behind: nil) }

  var goals: [Goal.Verdict] {
    func slowest(isSilent: Bool) -> UInt64? {
      runs.filter { [.paused, .dead].contains($0.trial.fault) == isSilent }.flatMap(\.milliseconds).max()
    }
    return Goal.verdictTime.judge(slowest(isSilent: false)) + Goal.silentVerdictTime.judge(slowest(isSilent: true))
  }

  var failures: [String] {
    wrong.map {
      "\($0.text); repeat it with `rialto bench diff --live --runs 1 --seed \($0.trial.seed) --nodes \($0.trial.nodes)`"
    }
  }

  private var wrong: [Run] { runs.filter { !$0.mistakes.isEmpty } }

  private var kinds: [[Run]] {
    (LiveFault.allCases + [nil]).map { fault in runs.filter { $0.trial.fault == fault } }.filter { !$0.isEmpty }
  }

  private func right(isHealthy: Bool) -> Int {
    runs.count { ($0.trial.fault == nil) == isHealthy && $0.mistakes.isEmpty }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.detail("nodes", help: "the value of --nodes; null for three and five") { $0.plan.nodes }
    fields.add("seed", "first seed", .text) { $0.plan.seed }
    fields.detail("rate", help: "orders per second, if any") { _ in LiveDiffRun.rate }
    fields.add("runs", "runs with a fault, and healthy runs") { $0.plan.runs }
    fields.add("right", "faults with the right verdict") { $0.right(isHealthy: false) }
    fields.add("healthy_right", "healthy runs with no false alarm") { $0.right(isHealthy: true) }
    fields.list("kinds", "Verdicts of rialto diff", of: \.kinds) { fields in
      fields.add("kind", "kind", .text) { $0[0].trial.name }
      fields.add("runs", "runs") { $0.count }
      fields.add("right", "right") { $0.count(where: \.mistakes.isEmpty) }
      fields.add("diff_ms_median", "answer", .ms) { $0.flatMap(\.milliseconds).median }
      fields.add("diff_ms_max", "max", .ms) { $0.flatMap(\.milliseconds).max() ?? 0 }
      fields.table.charts = [
        Chart(
          picture: "diff", title: "Time until rialto diff gives its verdict", x: ["kind"],
          y: ["diff_ms_median", "diff_ms_max"], quantity: "time")
      ]
    }
    fields.detail("wrong", help: "each wrong run: kind, nodes, seed, done, found, wrong") { report in
      report.wrong.map { run -> JSONLine in
        JSONLine([
          "kind": run.trial.name, "nodes": run.trial.nodes, "seed": run.trial.seed,
          "done": run.done.joined(separator: "; "), "found": run.verdicts.joined(separator: "; "),
          "wrong": run.mistakes,
        ])
      }
    }
    fields.addGoals()
    fields.addGood()
  }
}
