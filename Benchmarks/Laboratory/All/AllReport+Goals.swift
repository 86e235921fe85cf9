import Primitives

/// The goals of all benchmarks, beside what was measured.
extension AllReport {
  typealias Aim = (step: String, goal: BenchGoal)

  var aims: [Aim] {
    let steps = [
      "replicate", "latency", "http", "detect", "sick", "join", "diff", "scale", "funds", "stops", "backup", "growth",
    ]
    let own = steps.flatMap { step in
      (result(step)?["goals"].items ?? []).flatMap { item in
        goal(item["name"].literal, limit: item["limit"].unsigned ?? 0, item["value"].unsigned).map { Aim(step, $0) }
      }
    }
    return own + gossipAims + historyAims
  }

  /// Each goal of `bench converge` at its worst point, without loss and with 20 %.
  private var gossipAims: [Aim] {
    let points = ["spread", "loss", "loss-by-size", "real"].flatMap { result($0)?["points"].items ?? [] }
    var worst: [Aim] = []
    for point in points where [0, 200_000].contains(point["loss_per_million"].integer) {
      for goal in ConvergeReport.goals(of: point, among: points) {
        let aim = ("converge, \(point["nodes"].literal) nodes", goal)
        if let index = worst.firstIndex(where: { $0.goal.name == goal.name }) {
          if goal.share > worst[index].goal.share { worst[index] = aim }
        } else {
          worst.append(aim)
        }
      }
    }
    return worst
  }

  /// An order may cost a tenth more after a long history, however long, than after a short one.
  private var historyAims: [Aim] {
    let points = (result("stages")?["history"].items ?? []).map { point in
      let cost = ["core_ps", "store_ps"].compactMap { point[$0].unsigned }.reduce(0, +)
      return (entries: DisplayUnit.count.cell(point["entries"]), cost: cost)
    }
    guard let worst = points.dropFirst().max(by: { $0.cost < $1.cost }), points[0].cost > 0 else { return [] }
    let name = "highest cost of an order (after \(worst.entries) entries), % of that after \(points[0].entries)"
    return [("stages", BenchGoal(name: name, limit: 110, value: worst.cost * 100 / points[0].cost))]
  }

  var goalParagraphs: [String] {
    let aims = aims
    guard !aims.isEmpty else { return [] }
    let missed = aims.count { !$0.goal.isMet }
    let rows = aims.map { [$0, $1.name, $1.limit.grouped, $1.value.grouped, $1.isMet ? "met" : "**missed**"] }
    return [
      "## Goals", missed == 0 ? "All \(aims.count) were met." : "\(missed) of \(aims.count) were missed.",
      Grid(["measured by", "goal", "at most", "measured", ""], numbers: [2, 3], rows).markdown,
      "Each goal is for the workload of its command. Simulated gossip is judged at its worst point, with 100 entries a "
        + "second, fanout 3 and links of 33 ms.",
    ]
  }
}
