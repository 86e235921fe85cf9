import ConvergeBenchmark
import Experiments
import Primitives

/// The goals of all benchmarks, beside what was measured.
extension AllReport {
  typealias Aim = (step: String, goal: Goal.Verdict)

  /// Each goal once, at its worst case.
  var aims: [Aim] {
    let steps = ["latency", "http", "detect", "sick", "join", "diff", "funds", "stops", "backup", "growth"]
    let own = steps.flatMap { step in
      (result(step)?["goals"].items ?? []).compactMap { Goal.Verdict($0) }.map { Aim(step, $0) }
    }
    let busiest = result("real")?["points"].items.first?["busiest_percent_of_mean"].unsigned
    let turn = result("stops")?["cascade"]["longest_turn_cpu_us"].unsigned
    let others =
      Goal.busiest.judge(busiest).map { Aim("converge, 25 nodes", $0) }
      + Goal.cascadeTurn.judge(turn).map { Aim("stops", $0) }
    let all = own + others + gossipAims + historyAims
    return Goal.allCases.compactMap { kind in all.filter { $0.goal.kind == kind }.max { $0.goal.share < $1.goal.share }
    }
  }

  /// The points of `bench converge` without loss, and with 20 %.
  private var gossipAims: [Aim] {
    let points = ["spread", "loss", "loss-by-size", "real"].flatMap { result($0)?["points"].items ?? [] }
    return points.filter { [0, 200_000].contains($0["loss_per_million"].integer) }.flatMap { point in
      ConvergeReport.goals(of: point, among: points).map { Aim("converge, \(point["nodes"].literal) nodes", $0) }
    }
  }

  private var historyAims: [Aim] {
    let points = (result("stages")?["history"].items ?? []).map { point in
      let cost = ["core_ps", "store_ps"].compactMap { point[$0].unsigned }.reduce(0, +)
      return (entries: DisplayUnit.count.cell(point["entries"]), cost: cost)
    }
    guard let worst = points.dropFirst().max(by: { $0.cost < $1.cost }), points[0].cost > 0 else { return [] }
    let percent = worst.cost * 100 / points[0].cost
    return Goal.historyCost.judge(percent, worst.entries, points[0].entries).map { Aim("stages", $0) }
  }

  var goalParagraphs: [String] {
    let aims = aims
    guard !aims.isEmpty else { return [] }
    let missed = aims.count { !$0.goal.isMet }
    let rows = aims.map { [$0, $1.name, $1.limit.grouped, $1.value.grouped, $1.isMet ? "met" : "**missed**"] }
    return [
      "## Goals", missed == 0 ? "All \(aims.count) were met." : "\(missed) of \(aims.count) were missed.",
      Grid(["measured by", "goal", "at most", "measured", ""], numbers: [2, 3], rows).markdown,
      "Each goal is for the workload of its command, and shows its worst case. Simulated gossip has 100 entries a "
        + "second, fanout 3 and links of 33 ms.",
    ]
  }
}
