import Experiments
import Measuring
import Primitives

/// The report's first table: medians of the steps of a `ComparisonPlan`, held against their goals.
extension AllReport {
  struct Comparison {
    var work: String
    var before = ""
    var own: String
    var peers = ""
    var goal = ""
    /// Nil if there is no goal, or what it needs was not measured.
    var isMet: Bool?

    /// With a goal for a rate, if the earlier program was measured.
    func aiming(_ rate: Int?, atPercent percent: Int, of before: Int?) -> Comparison {
      guard let rate, let before else { return self }
      var row = self
      (row.goal, row.isMet) = ("at least \(percent) % of before", rate * 100 >= before * percent)
      return row
    }
  }

  /// One system's figures in each round that gave any.
  struct Rounds {
    var all: [JSONTree]

    func values(_ key: String) -> [Int] { all.compactMap { $0[key].integer } }

    /// The lower median.
    subscript(key: String) -> Int? { values(key).percentile(permille: 500) }

    func text(_ key: String, _ unit: DisplayUnit = .count) -> String {
      self[key].map { unit.format($0) + (unit.name.isEmpty ? "" : " " + unit.name) } ?? ""
    }

    /// In most rounds.
    var reachesRate: Bool { self["reached"] == 1 }
  }

  private static let peerTitles = [("etcd", "etcd"), ("nats-synced", "JetStream, synced"), ("nats", "JetStream")]
  private static let latencyUnit = DisplayUnit(name: "ms", divisor: 1e3, decimals: 2)
  /// The series at a fixed rate, and how their rows name them.
  private static let steadyLoads: [(series: String, title: String)] =
    ComparisonPlan.steadyRates.map { ("steady-\($0)", "at \($0.grouped) a second") }
    + ComparisonPlan.delaysMilliseconds.map {
      ("distance-\($0)", "at \(ComparisonPlan.distanceRate) a second, nodes \($0) ms apart")
    }

  private func rounds(_ series: String, _ part: (JSONTree) -> JSONTree? = { $0 }) -> Rounds {
    Rounds(all: steps.filter { $0.series == series }.compactMap { JSONTree($0.output).flatMap(part) })
  }

  private func runs(_ series: String) -> Rounds { rounds(series) { $0["runs"].items.first } }

  private func peer(_ name: String, in series: String) -> Rounds {
    rounds(series) { $0["peers"].items.first { $0["system"].text == name } }
  }

  /// The rows of which this program was measured.
  var comparisons: [Comparison] {
    let rates = [
      fullRate("market", "a market: client order ids, cancels, 1,000 accounts, gateways; a second", percent: 97),
      fullRate("funded", "the same with money", percent: 95),
      Comparison(work: "the market with ascending ids", own: runs("ascending-market").text("orders_per_second")),
    ]
    let histories = [
      kept("tables"), Comparison(work: "the same with ascending ids", own: keptText("ascending-tables")), kept("kept"),
    ]
    return (rates + jobs + histories + long + Self.steadyLoads.flatMap(steadyRows) + [signed]).filter {
      !$0.own.isEmpty
    }
  }

  /// A rate, and how many times another one it is.
  private func times(_ rate: Int?, _ other: Int?) -> String {
    guard let rate else { return "" }
    guard let other, other > 0 else { return rate.grouped }
    return "\(rate.grouped) (\(DisplayUnit.hundredths.format(rate * 100 / other)) times)"
  }

  private func fullRate(_ series: String, _ work: String, percent: Int) -> Comparison {
    let (key, nats) = ("orders_per_second", peer("nats", in: "market")["writes_per_second"])
    let (own, before) = (runs(series)[key], runs(ComparisonPlan.before(series))[key])
    let peers = nats.map { "JetStream \($0.grouped)" } ?? ""
    return Comparison(work: work, before: times(before, nats), own: times(own, nats), peers: peers)
      .aiming(own, atPercent: percent, of: before)
  }

  /// The rows of `cluster run`.
  private var jobs: [Comparison] {
    let (rate, latency) = ("entries_per_second", "final_us_p50")
    func row(_ work: String, _ series: String, _ key: String, _ unit: DisplayUnit = .count) -> Comparison {
      let before = rounds(ComparisonPlan.before(series))
      return Comparison(work: work, before: before.text(key, unit), own: rounds(series).text(key, unit))
    }
    let (paced, pacedBefore) = (rounds("paced"), rounds(ComparisonPlan.before("paced")))
    var final = row("final (p50) in that run", "paced", latency, Self.latencyUnit)
    if let own = paced[latency], let before = pacedBefore[latency] {
      (final.goal, final.isMet) = ("no later than before", own <= before)
    }
    let large = [13, 25].map { nodes in
      let product = rounds("nodes-\(nodes)")[rate].map { $0 * nodes }
      let before = rounds(ComparisonPlan.before("job"))[rate].map { $0 * 3 }
      return Comparison(
        work: "its full rate times nodes, on \(nodes); before: on three", before: before?.grouped ?? "",
        own: product?.grouped ?? ""
      ).aiming(product, atPercent: 60, of: before)
    }
    let kept = row("the same with history kept, as in `Scripts/cluster`", "paced", rate)
    return [
      row("cluster run: one account, through the client library; accepted a second", "job", rate),
      kept.aiming(paced[rate], atPercent: 150, of: pacedBefore[rate]), final,
    ] + large
  }

  private func keptText(_ series: String) -> String {
    rounds(series)["highest_with_tables"].map { $0 > 0 ? $0.grouped : "tables fell behind" } ?? ""
  }

  private func kept(_ series: String) -> Comparison {
    let nats = peer("nats", in: series)["writes_per_second"]
    return Comparison(
      work: "the market with the tables within a second, for \(runs(series).text("seconds")) s",
      before: keptText(ComparisonPlan.before(series)), own: keptText(series),
      peers: nats.map { "JetStream \($0.grouped)" } ?? "")
  }

  private var long: [Comparison] {
    let run = runs("long")
    guard let rate = run["rate"], let seconds = run["seconds"], let lag = run["audit_lag_ms_max"] else { return [] }
    let isEnough = run.reachesRate && rate >= ComparisonPlan.tablesRate && seconds >= ComparisonPlan.longSeconds
    var rows = [
      Comparison(
        work: "tables behind at worst, in \(seconds) s at \(rate.grouped) a second",
        own: "\(lag.grouped) ms" + (run.reachesRate ? "" : "; rate not reached"),
        goal: "1,000 ms, in \(ComparisonPlan.longSeconds) s at \(ComparisonPlan.tablesRate.grouped)",
        isMet: isEnough && lag <= Goal.tablesLag.limit())
    ]
    if let first = run["rss_first_minute"], let last = run["rss_last_minute"] {
      let percent = Int(Goal.levelling.limit())
      rows.append(
        Comparison(
          work: "memory of a node in that run: first minute, last minute",
          own: ["rss_first_minute", "rss_last_minute"].map { run.text($0, .bytesAsMiB) }.joined(separator: ", "),
          goal: "at most \(percent) % more", isMet: last * 100 <= first * (100 + percent)))
    }
    return rows
  }

  private func steadyText(_ rounds: Rounds, _ key: String, _ unit: DisplayUnit) -> String {
    rounds.all.isEmpty || rounds.reachesRate ? rounds.text(key, unit) : "rate not reached"
  }

  private func steadyRow(_ series: String, _ work: String, _ key: String, _ unit: DisplayUnit) -> Comparison {
    let peers = Self.peerTitles.map { ($1, steadyText(peer($0, in: series), key, unit)) }.filter { !$1.isEmpty }
    return Comparison(
      work: work, before: steadyText(runs(ComparisonPlan.before(series)), key, unit),
      own: steadyText(runs(series), key, unit), peers: peers.map { "\($0) \($1)" }.joined(separator: "; "))
  }

  private func steadyRows(_ series: String, _ title: String) -> [Comparison] {
    let (own, peers) = (runs(series), ReplicateReport.syncedPeers.map { peer($0, in: series) })
    func latency(_ name: String, _ goal: Goal, _ text: String) -> Comparison {
      let key = "final_us_" + name
      var row = steadyRow(series, "final (\(name)) \(title)", key, Self.latencyUnit)
      let limits = peers.filter(\.reachesRate).compactMap { $0[key] }
      let isMet =
        own.reachesRate && limits.allSatisfy { (own[key] ?? Int.max) <= goal.limit(beside: UInt64(clamping: $0)) }
      row.goal = text
      // A peer that was not measured may be faster.
      row.isMet = isMet && peers.contains { $0.all.isEmpty } ? nil : isMet
      return row
    }
    return [
      latency("p50", .steadyMedian, "ahead of etcd and synced JetStream"),
      latency("p99", .steadyTail, "at most 1.5 times the better of them"),
      steadyRow(series, "cores of all nodes \(title)", "cpu_percent", .hundredths),
    ]
  }

  private var signed: Comparison {
    func rate(_ series: String, _ part: String) -> Int? { rounds(series) { $0[part] }["orders_per_second"] }
    let (own, nginx) = (rate("signed", "rate"), rate("signed", "nginx"))
    let before = rate(ComparisonPlan.before("signed"), "rate")
    return Comparison(
      work: "signed orders over HTTP, a second", before: times(before, nginx), own: times(own, nginx),
      peers: nginx.map { "nginx \($0.grouped)" } ?? ""
    ).aiming(own, atPercent: 150, of: before)
  }

  /// The medians behind the first table, for each system under each load of `bench replicate`.
  var medians: Grid {
    let columns: [(key: String, label: String, unit: DisplayUnit)] = [
      ("final_us_p50", "p50, ms", Self.latencyUnit), ("final_us_p99", "p99, ms", Self.latencyUnit),
      ("cpu_percent", "cores", .hundredths), ("load_cpu_percent", "cores of the load", .hundredths),
      ("audit_lag_ms_max", "tables behind, ms", .count), ("sent", "sent", .count), ("fills", "fills", .count),
      ("too_late", "cancels too late", .count), ("rejected", "rejected", .count),
      ("writers_dropped", "writers dropped", .count),
    ]
    let loads: [String] = ["market", "funded"] + Self.steadyLoads.map(\.series) + ["tables", "kept", "long"]
    let rows = loads.flatMap { series in
      let own = [("Rialto", runs(series)), ("Rialto before", runs(ComparisonPlan.before(series)))]
      return (own + Self.peerTitles.map { ($1, peer($0, in: series)) }).filter { !$1.all.isEmpty }.map {
        title, rounds in
        let rates = rounds.values("orders_per_second") + rounds.values("writes_per_second")
        return [series, title, rates.map(\.grouped).joined(separator: "; ")]
          + columns.map { column in rounds[column.key].map { column.unit.format($0) } ?? "" }
      }
    }
    return Grid(
      ["load", "system", "a second, each round"] + columns.map(\.label), numbers: Set(2..<3 + columns.count), rows)
  }

  var comparisonParagraphs: [String] {
    let comparisons = comparisons
    guard !comparisons.isEmpty else { return [] }
    let rows = comparisons.map {
      [$0.work, $0.before, $0.own, $0.peers, $0.goal, $0.isMet.map { $0 ? "met" : "**missed**" } ?? ""]
    }
    let workloads = ["market", "funded", "job", "signed"].compactMap { series in
      steps.first { $0.series == series }?.workload.map { "- \(series): \(Grid.escaped($0))." }
    }
    let sections = [
      "## The work that users bring",
      "Three nodes, unless a row names more. Each figure is the median of its rounds, in which all programs ran "
        + "in turns; the tables and the larger clusters were measured once. "
        + "[Rounds and commands](figures.md) are listed apart.",
      Grid(["work", "before", "this program", "peers", "goal", ""], numbers: [1, 2], rows).markdown,
      "Rialto's rates count operations that are final on every node. At a steady rate, all systems get the same "
        + "schedule, and a latency lasts from when an operation is due until its client learns that it is final, or "
        + "stored. A system reaches a rate if it is at most 2 % below it. The peers store values of 100 bytes and "
        + "match nothing; JetStream without *synced* answers before its disks have the value. Where nodes are apart, "
        + "every system has clients at all of them; otherwise a peer has one, at its leader.",
      workloads.joined(separator: "\n"),
    ]
    return sections.filter { !$0.isEmpty }
  }
}
