import Primitives

/// The goals, what was measured, and the reasons for those that were missed.
extension AllReport {
  struct Aim {
    var step: String
    var title: String
    var limit: Int
    var value: Int
    /// Shown if the goal is missed.
    var reason: String
    var isMet: Bool { value <= limit }
  }

  var aims: [Aim] {
    let measured = ["replicate", "latency", "http", "detect", "sick", "join", "diff"].flatMap { step in
      (result(step)?["goals"].items ?? []).map { goal in
        let name = goal["name"].text ?? ""
        return Aim(
          step: step, title: name, limit: goal["limit"].integer ?? 0, value: goal["value"].integer ?? 0,
          reason: reason(step, name))
      }
    }
    return measured + roundAims + costAims + lossAims + realAims + historyAims
  }

  private var roundAims: [Aim] {
    points("spread").compactMap { point in
      guard let nodes = point["nodes"].integer, let rounds = point["p99_rounds"].integer,
        let goal = ConvergeReport.roundGoals.first(where: { $0.nodes == nodes })
      else { return nil }
      return Aim(
        step: "spread", title: "rounds until all \(nodes) have 99 % of entries", limit: Int(goal.rounds), value: rounds,
        reason: "")
    }
  }

  /// Judged by the worst point.
  private var costAims: [Aim] {
    let points = points("spread").filter {
      $0["nodes"].integer ?? 0 >= ConvergeReport.goalNodesMin && $0["loss_per_million"].integer == 0
    }
    let goals = [
      ("copies_percent", "copies of a payload that a node gets, in hundredths", ConvergeReport.copiesPercentMax),
      ("bytes_percent", "bytes on the wire, % of one copy for each node", ConvergeReport.bytesPercentMax),
    ]
    return goals.compactMap { column, title, limit in
      points.compactMap { $0[column].integer }.max().map {
        Aim(
          step: "spread", title: "\(title), \(ConvergeReport.goalNodesMin) nodes and more", limit: Int(limit),
          value: $0, reason: "")
      }
    }
  }

  /// Compares 20 % loss with none, at the size where they differ most. It uses times, since rounds are too coarse.
  private var lossAims: [Aim] {
    let points = points("loss") + points("loss-by-size")
    let pairs = points.compactMap { lossy -> (nodes: Int, without: Int, with: Int, round: Int)? in
      guard lossy["loss_per_million"].integer == 200_000, let nodes = lossy["nodes"].integer,
        let whole = points.first(where: { $0["nodes"].integer == nodes && $0["loss_per_million"].integer == 0 }),
        let without = whole["p99_us"].integer, let with = lossy["p99_us"].integer, without > 0,
        let round = lossy["round_us"].integer, round > 0
      else { return nil }
      return (nodes, without, with, round)
    }
    guard let worst = pairs.max(by: { $0.with * $1.without < $1.with * $0.without }) else { return [] }
    func rounds(_ time: Int) -> String { "\(time / worst.round).\(time * 10 / worst.round % 10)" }
    return [
      Aim(
        step: "loss",
        title: "µs until all \(worst.nodes) have 99 % of entries with 20 % of frames lost, once that was noticed: "
          + "twice the \(worst.without.grouped) without",
        limit: Int(ConvergeReport.lossFactorMax) * worst.without, value: worst.with,
        reason:
          "They take \(rounds(worst.with)) rounds instead of \(rounds(worst.without)): a node must notice a loss "
          + "before it can request the frame again.")
    ]
  }

  private var realAims: [Aim] {
    guard let real = points("real").first, let median = real["p50_us"].integer, let slowest = real["max_us"].integer
    else { return [] }
    var reason = "All nodes share \(machine.processors) cores, and each syncs every batch to the same disk."
    if let spent = real["cpu_ms"].integer, let time = real["measured_ms"].integer, time > 0 {
      let share = spent * 100 / (time * max(1, machine.processors))
      reason += " They were busy for \(share) % of the time, at \(real["rate"].integer ?? 0) entries a second."
    }
    return [
      Aim(
        step: "real", title: "µs until 25 processes have the median entry",
        limit: Int(ConvergeReport.realMedianMicroseconds), value: median, reason: reason),
      Aim(
        step: "real", title: "µs until 25 processes have the slowest entry",
        limit: Int(ConvergeReport.realMaxMicroseconds), value: slowest, reason: reason),
    ]
  }

  /// An order may cost a tenth more after a long history, however long, than after a short one.
  private static let historyPercentMax = 110

  private var historyAims: [Aim] {
    let points = result("stages")?["history"].items ?? []
    guard let first = points.first, let last = points.last, points.count > 1 else { return [] }
    func cost(_ point: JSONTree) -> Int { (point["core_ps"].integer ?? 0) + (point["store_ps"].integer ?? 0) }
    guard cost(first) > 0, let worst = points.dropFirst().max(by: { cost($0) < cost($1) }) else { return [] }
    func share(_ point: JSONTree) -> Int { cost(point) * 100 / cost(first) }
    func length(_ point: JSONTree) -> String { (point["entries"].integer ?? 0).grouped }
    let second = points[1]
    let growth =
      "From \(length(second)) entries on it is \(cost(last) * 100 / max(1, cost(second))) % after \(length(last))."
    return [
      Aim(
        step: "stages",
        title: "cost of an order, % of that after \(length(first)) entries, where it is highest of all lengths up to "
          + "\(length(last)): after \(length(worst))",
        limit: Self.historyPercentMax, value: share(worst),
        reason: share(last) > Self.historyPercentMax
          ? growth
          : "After \(length(last)) entries it is \(share(last)) %.")
    ]
  }

  // MARK: Why

  /// Explains a missed goal with figures of this run only.
  private func reason(_ step: String, _ goal: String) -> String {
    switch step {
    case "replicate": throughputReason(goal)
    case "latency" where goal.hasPrefix("author_commit"): "The other nodes sync to the same disk at the same time."
    case "latency": latencyReason
    case "join": joinReason(goal)
    default: ""
    }
  }

  private func throughputReason(_ goal: String) -> String {
    let tree = result("replicate")
    guard let peak = tree?["runs"].items.first, let cost = peak["cpu_ns_per_order"].integer,
      let rate = peak["orders_per_second"].integer
    else { return "" }
    // Processor time explains neither bytes nor rollbacks.
    if goal.hasPrefix("journal_bytes") || goal.hasPrefix("reapplications") { return "" }
    let cores = max(1, machine.processors)
    if goal.hasPrefix("final_us_p99") {
      guard let half = tree?["runs"].items.last, let halfCost = half["cpu_ns_per_order"].integer,
        let halfRate = half["orders_per_second"].integer
      else { return "" }
      return "At half the rate an order costs \(halfCost.grouped) ns instead of \(cost.grouped), and the nodes "
        + "keep \(halfCost * halfRate / 10_000_000 / cores) % of the cores busy."
        + (half["commit_us_p99"].integer.map {
          " One commit in a hundred took \($0.grouped) µs; all nodes write to the same disk."
        } ?? "")
    }
    var text =
      "The nodes kept \(cost * rate / 10_000_000 / cores) % of the \(cores) cores busy; the load ran on the same "
      + "cores."
    if let nats = tree?["peers"].items.first(where: { $0["system"].text == "nats" })?["cpu_ns_per_write"].integer {
      text += " A write costs NATS \(nats.grouped) ns, an order \(cost.grouped)."
    }
    let stages = (result("stages")?["stages"].items ?? []).map {
      (name: $0["stage"].text ?? "", cost: ($0["order_ps"].integer ?? 0) * ($0["times"].integer ?? 1) / 1_000)
    }
    let largest = stages.sorted { ($0.cost, $0.name) > ($1.cost, $1.name) }.prefix(3)
    if !largest.isEmpty {
      text += " The largest stages: " + largest.map { "\($0.name) \($0.cost.grouped) ns" }.joined(separator: ", ") + "."
    }
    return text
  }

  private func joinReason(_ goal: String) -> String {
    let shared = "\(machine.processors) cores are shared by all nodes and the load."
    let column = goal.hasPrefix("accepted") ? "accepted_ms_max" : "joined_ms_median"
    guard let long = result("join")?[column].integer, let short = result("join-short")?[column].integer,
      let entries = result("join-short")?["entries"].integer
    else { return shared }
    let text =
      "With \(entries.grouped) entries instead of \((result("join")?["entries"].integer ?? 0).grouped) it is "
      + "\(short.grouped) ms instead of \(long.grouped)"
    return goal.hasPrefix("accepted")
      ? "\(text). \(shared)"
      : "\(text): that much is starting, meeting everybody and the change of view; the rest is taking in the log. "
        + shared
  }

  private var latencyReason: String {
    let own = result("latency")?["rialto"]
    guard let author = own?["author_commit_p50_us"].integer, let other = own?["first_other_commit_p50_us"].integer,
      let final = own?["final_p50_us"].integer
    else { return "An order waits for the syncs of its author and of a majority." }
    let rest = max(0, final - max(author, other))
    return "The author (\(author.grouped) µs) and the first of the others (\(other.grouped) µs) commit at the same "
      + "time, to one disk. The rest, \(rest.grouped) µs, is processor time and "
      + "waking up: four processes share \(machine.processors) cores, and a signature is made and checked."
  }

  var goalParagraphs: [String] {
    let aims = aims
    guard !aims.isEmpty else { return [] }
    let missed = aims.count { !$0.isMet }
    let rows = aims.map { aim -> [String] in
      [
        aim.step, aim.title, aim.isMet ? "met" : "**missed**", aim.isMet ? "" : aim.reason, aim.limit.grouped,
        aim.value.grouped,
      ]
    }
    return [
      "## Goals", missed == 0 ? "All \(aims.count) were met." : "\(missed) of \(aims.count) were missed.",
      Grid(["measured by", "goal", "", "why", "at most", "measured"], numbers: [4, 5], rows).markdown,
      "Each goal is for the workload of its command. The goals of `spread` are for 100 entries a second, fanout 3 and "
        + "links of 33 ms.",
    ]
  }
}
