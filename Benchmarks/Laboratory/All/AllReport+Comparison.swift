import Experiments
import Measuring
import Primitives

/// The report's section "Throughput and latency": the medians of the steps of a `ComparisonPlan`.
extension AllReport {
  /// A measured system, which gets a column of its own. A peer's raw value is its name in the JSON.
  enum System: String, CaseIterable {
    case rialto, earlier, etcd
    case natsSynced = "nats-synced"
    case nats, nginx

    static let stores: [System] = [.etcd, .natsSynced, .nats]

    var isPeer: Bool { self != .rialto && self != .earlier }

    var title: String {
      switch self {
      case .rialto: "Rialto"
      case .earlier: "Rialto, earlier binary"
      case .natsSynced: "JetStream with fsync"
      case .nats: "JetStream"
      case .etcd, .nginx: rawValue
      }
    }
  }

  /// A table of one quantity, with a row for each workload and a column for each system that was measured.
  struct Comparison {
    /// A figure, or the reason why a run gave none.
    enum Cell: Equatable {
      case figure(Int)
      case failure(String)
    }

    typealias Row = (workload: String, cells: [System: Cell?])

    var title: String
    var unit = DisplayUnit.count
    var isHigherBetter = false
    var rows: [Row]

    /// Nothing if Rialto was not measured.
    var markdown: [String] {
      let rows = rows.map { ($0.workload, $0.cells.compactMapValues(\.self)) }.filter { $1[.rialto] != nil }
      guard !rows.isEmpty else { return [] }
      let systems = System.allCases.filter { system in rows.contains { $1[system] != nil } }
      let lines = rows.map { workload, cells in [workload] + systems.map { text(of: $0, in: cells) } }
      return [
        "### \(title)", Grid(["workload"] + systems.map(\.title), numbers: Set(1...systems.count), lines).markdown,
      ]
    }

    /// Another system's figure is bold if it is better than Rialto's.
    private func text(of system: System, in cells: [System: Cell]) -> String {
      switch cells[system] {
      case nil: return ""
      case .failure(let reason): return reason
      case .figure(let value):
        var isAhead = system.isPeer
        if isAhead, case .figure(let own) = cells[.rialto] { isAhead = isHigherBetter ? value > own : value < own }
        return isAhead ? "**\(unit.format(value))**" : unit.format(value)
      }
    }
  }

  /// One system's results, from each round that gave any.
  struct Rounds {
    var all: [JSONTree]

    /// The lower median.
    subscript(key: String) -> Int? { all.compactMap { $0[key].integer }.percentile(permille: 500) }

    func cell(_ key: String) -> Comparison.Cell? { self[key].map { .figure($0) } }

    /// In most rounds.
    var reachesRate: Bool { self["reached"] == 1 }

    func steadyCell(_ key: String) -> Comparison.Cell? {
      all.isEmpty || reachesRate ? cell(key) : .failure("rate not reached")
    }
  }

  private static let latencyUnit = DisplayUnit(name: "ms", divisor: 1e3, decimals: 2)
  /// The series at a fixed rate, and their descriptions.
  static let steadyLoads: [(series: String, title: String)] =
    ComparisonPlan.steadyRates.map { ("steady-\($0)", "\($0.grouped) operations per second") }
    + ComparisonPlan.delaysMilliseconds.map {
      ("distance-\($0)", "\(ComparisonPlan.distanceRate) operations per second, nodes \($0) ms apart")
    }

  func rounds(_ series: String, _ part: (JSONTree) -> JSONTree? = { $0 }) -> Rounds {
    Rounds(all: steps.filter { $0.series == series }.compactMap { JSONTree($0.output).flatMap(part) })
  }

  func runs(_ series: String) -> Rounds { rounds(series) { $0["runs"].items.first } }

  func peer(_ system: System, in series: String) -> Rounds {
    rounds(series) { $0["peers"].items.first { $0["system"].text == system.rawValue } }
  }

  func signedThroughput(_ series: String, of part: String) -> Int? { rounds(series) { $0[part] }["orders_per_second"] }

  /// A row with the cells of this binary and of the earlier one, which `own` reads from a series.
  private func row(
    _ workload: String, _ series: String, peers: [System: Comparison.Cell?] = [:], own: (String) -> Comparison.Cell?
  ) -> Comparison.Row {
    (workload, peers.merging([.rialto: own(series), .earlier: own(ComparisonPlan.before(series))]) { $1 })
  }

  private var throughput: Comparison {
    func stores(_ series: String) -> [System: Comparison.Cell?] {
      Dictionary(uniqueKeysWithValues: System.stores.map { ($0, peer($0, in: series).cell("writes_per_second")) })
    }
    func peak(_ workload: String, _ series: String) -> Comparison.Row {
      row(workload + ", peak", series, peers: stores(series)) { runs($0).cell("orders_per_second") }
    }
    func sustained(_ workload: String, _ series: String) -> Comparison.Row {
      let seconds = runs(series)["seconds"].map { " for \($0) s" } ?? ""
      return row(workload + ", sustained" + seconds, series, peers: stores(series)) { series in
        rounds(series)["highest_with_tables"].map { $0 > 0 ? .figure($0) : .failure("order history lagged") }
      }
    }
    let ascending = "market with ascending client order ids"
    let nginx = signedThroughput("signed", of: "nginx").map(Comparison.Cell.figure)
    let rows = [
      sustained("market", "tables"), sustained("market", "kept"), sustained(ascending, "ascending-tables"),
      peak("market", "market"), peak(ascending, "ascending-market"), peak("market with balances", "funded"),
      row("single account, sustained", "paced") { rounds($0).cell("entries_per_second") },
      row("single account, peak", "job") { rounds($0).cell("entries_per_second") },
      row("signed orders over HTTP", "signed", peers: [.nginx: nginx]) {
        signedThroughput($0, of: "rate").map(Comparison.Cell.figure)
      },
    ]
    return Comparison(title: "Throughput, in operations per second", isHigherBetter: true, rows: rows)
  }

  private func steadyRows(_ key: String) -> [Comparison.Row] {
    Self.steadyLoads.map { series, title in
      let peers = Dictionary(uniqueKeysWithValues: System.stores.map { ($0, peer($0, in: series).steadyCell(key)) })
      return row("market at " + title, series, peers: peers) { runs($0).steadyCell(key) }
    }
  }

  private func latency(_ percentile: String) -> Comparison {
    let key = "final_us_" + percentile
    let sustained = row("single account, sustained", "paced") { rounds($0).cell(key) }
    return Comparison(
      title: "Latency until final, \(percentile), in ms", unit: Self.latencyUnit, rows: steadyRows(key) + [sustained])
  }

  private var longRun: [String] {
    let run = runs("long")
    guard let rate = run["rate"], let seconds = run["seconds"], let lag = run["audit_lag_ms_max"] else { return [] }
    var text =
      "The market ran for \(seconds) s at \(rate.grouped) operations per second"
      + (run.reachesRate ? "" : ", but did not reach that rate")
      + ". Order history lagged by at most \(lag.grouped) ms."
    if let first = run["rss_first_minute"], let last = run["rss_last_minute"] {
      let unit = DisplayUnit.bytesAsMiB
      text += " A node used \(unit.format(first)) MiB in the first minute, and \(unit.format(last)) MiB in the last."
    }
    return ["### A long run", text]
  }

  var comparisonParagraphs: [String] {
    let cpu = Comparison(title: "CPU use of all nodes, in cores", unit: .hundredths, rows: steadyRows("cpu_percent"))
    let tables = [throughput, latency("p50"), latency("p99"), cpu].flatMap(\.markdown) + longRun
    guard !tables.isEmpty else { return [] }
    let names = [
      ("market", "Market"), ("funded", "Market with balances"), ("job", "Single account"),
      ("signed", "Signed orders over HTTP"),
    ]
    let workloads = names.compactMap { series, name in
      steps.first { $0.series == series }?.workload.map {
        "- **\(name)** (as measured at peak, in the run `\(series)`): \(Grid.escaped($0))."
      }
    }
    return ["## Throughput and latency", Self.comparisonIntroduction] + tables
      + ["### Workloads", workloads.joined(separator: "\n"), Self.comparisonMethod].filter { !$0.isEmpty }
  }

  private static let comparisonIntroduction = """
    Each system runs on three nodes, except nginx. The *market* is a random order flow of many accounts; see \
    [Workloads](#workloads). *Sustained* throughput keeps order history up to date. At *peak* throughput, order \
    history lags and catches up later. Another system's figure is **bold** where it is better than Rialto's.

    The other systems do less work. etcd and NATS JetStream store values of 100 bytes and match no orders, and \
    nginx returns a constant response. Rialto, etcd and *JetStream with fsync* acknowledge a write once it is on disk. \
    Plain *JetStream* acknowledges it earlier.
    """

  private static let comparisonMethod = """
    Each figure is the median of several rounds, in which the systems ran alternately. The sustained throughput of the \
    market and the rows with ascending ids were measured once. [results.json](results.json) has each round, \
    its command and all its figures.

    Rialto's throughput counts operations that are final on every node. The *single account* rows are the exception: \
    they count operations that one node has accepted. These rows come from `rialto cluster run`, which sends through \
    the client library. `Scripts/cluster` runs the sustained variant.

    At a fixed rate, all systems get the same schedule. A latency lasts from the time at which an operation is due \
    until its client learns that it is final, or stored. A system reaches a rate if its throughput is at most 2 % \
    below that rate. Where the nodes are apart, every system has clients at all its nodes. Otherwise a peer has one \
    client, at its leader.
    """
}
