import Experiments
import Load
import RialtoClient
import Workloads

/// The result of `bench crowd`.
struct CrowdReport: BenchReport, Sendable {
  let accounts: Int
  var run: ReplicateReport.Run
  /// When the load began, in microseconds since 1970.
  var began: UInt64 = 0
  var nodes: [CrowdWatch.Node] = []
  var queries: [QueryTimes] = []
  var disagreement: [String] = []

  var workload: Workload {
    var workload = Workload(
      "funded random order flow, 1,000 accounts at a time", accounts: run.load.accounts, hasClientOrderIDs: true,
      gateways: nodes.count, tables: run.tables)
    workload.count(cancels: run.load.cancels, amends: run.load.amends, of: run.load.sent)
    workload.randomIDCharacters = LoadIDs.randomBytes
    return workload
  }

  var failures: [String] {
    let drops = run.writersDropped ?? 0
    return run.failures + (drops == 0 ? [] : ["a healthy writer was dropped \(drops.counted("time"))"])
      + queries.compactMap(\.failure) + disagreement
  }

  private var longestTurnMicroseconds: UInt64? { nodes.compactMap { $0.longest?.processorMicroseconds }.max() }

  var goals: [Goal.Verdict] {
    Goal.crowdTurn.judge(longestTurnMicroseconds) + Goal.crowdHistoryLag.judge(run.samples.historyBehindMillisecondsMax)
  }

  private var minutes: [(number: Int, bytes: UInt64, behind: UInt64)] {
    zip(run.samples.byMinute(\.residentBytes), run.samples.byMinute(\.historyBehindEntries)).enumerated().map {
      ($0 + 1, $1.0, $1.1)
    }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.list("nodes", "Nodes", of: { report in report.nodes.map { ($0, report.began) } }, describeNode)
    fields.list("questions", "Queries", of: \.queries) { fields in QueryTimes.describe(&fields) { $0 } }
    fields.list("minutes", "The most of any node, by minute", of: \.minutes) { fields in
      fields.add("minute", "minute") { $0.number }
      fields.add("rss", "memory", .bytesAsMiB) { $0.bytes }
      fields.add("audit_lag_max", "order history lag, entries") { $0.behind }
      fields.table.charts = [
        Chart(picture: "crowd", title: "The memory of a node", x: ["minute"], y: ["rss"], quantity: "memory")
      ]
    }
    fields.add("accounts", "accounts funded") { $0.accounts }
    fields.add("accounts_traded", "accounts that sent orders") { $0.run.load.accounts }
    fields.add("seconds", "seconds") { $0.run.microseconds / 1_000_000 }
    fields.add("rate", "rate requested") { $0.run.rate }
    fields.add("orders_per_second", "operations per second, final on all nodes") { $0.run.ordersPerSecond }
    fields.add("reached", "rate reached", .yesOrNo, help: "at most 2 % less became final") { $0.run.reachesRate }
    for (name, permille) in [("p50", 500), ("p99", 990), ("max", 1_000)] {
      fields.add("final_us_\(name)", "final \(name)", .usAsMs) { $0.run.load.finality.value(permille: permille) }
    }
    fields.add("cpu_percent", "cores, all nodes", .hundredths, help: "of one core, all nodes") {
      $0.run.cores($0.run.cpuMicroseconds)
    }
    fields.add("audit_lag_ms_max", "order history lag, max", .ms) { $0.run.samples.historyBehindMillisecondsMax }
    fields.add("longest_turn_cpu_us", "longest turn of all nodes, CPU", .usAsMs) { $0.longestTurnMicroseconds }
    fields.add("writers_dropped", "writers dropped") { $0.run.writersDropped }
    fields.add("sent", "operations sent") { $0.run.load.sent }
    fields.add("fills", "fills") { $0.run.counts?.fills }
    fields.add("too_late", "cancels and amends of already closed orders") { $0.run.load.tooLate }
    fields.add("rejected", "rejected for another reason") { $0.run.load.rejected }
    fields.add("refused", "refused") { $0.run.load.refused }
    fields.add("lost", "lost") { $0.run.load.lost }
    fields.addVerdict()
  }

  private static func describeNode(_ fields: inout Fields<(node: CrowdWatch.Node, began: UInt64)>) {
    fields.table.isTransposed = true
    fields.add("name", "node", .text) { $0.node.name }
    for (name, turn) in [("longest", \CrowdWatch.Node.longest), ("slowest", \CrowdWatch.Node.slowest)] {
      fields.add("\(name)_cpu_us", "\(name) turn: CPU", .usAsMs) { $0.node[keyPath: turn]?.processorMicroseconds }
      fields.add("\(name)_wall_us", "\(name) turn: time", .usAsMs) { $0.node[keyPath: turn]?.wallMicroseconds }
      fields.add("\(name)_work", "\(name) turn: main work", .text) { $0.node[keyPath: turn]?.work }
      fields.add("\(name)_second", "\(name) turn: second of the load", .text) { row in
        row.node[keyPath: turn].map { (Int($0.at) - Int(row.began)) / 1_000_000 }
      }
    }
    fields.add("long_turns", "turns logged as long") { $0.node.longTurns }
    fields.add("peak_rss", "peak memory", .bytesAsMiB) { $0.node.peakBytes }
    fields.table.note =
      "The longest turn took the most processor time; the slowest includes waits for the disk and for a processor. "
      + "Seconds below 0 belong to the deposits."
  }
}
