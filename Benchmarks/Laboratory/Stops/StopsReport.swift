import EngineBenchmark
import Experiments
import RialtoClient
import Workloads

/// The result of a `CascadeRun`. Times are in microseconds.
struct CascadeReport: Sendable {
  let run: CascadeRun
  /// The nodes just before the order, and when their tables had caught up with it.
  var before: [NodeStatus] = []
  var after: [NodeStatus] = []
  /// From sending the order, for each node; nil if it did not become final there.
  var finalMicroseconds: [UInt64?] = []
  /// The other client's times until final: before the order, and from then on.
  var healthyMedianMicroseconds: UInt64?
  var slowestMicroseconds: UInt64?
  var unanswered = 0
  var historyBehind: UInt64?
  var unsoldAccounts = 0
  var mishaps: [String] = []
  /// A hash of the balances of the stops' accounts.
  var result = Hash256.zero

  var writersDropped: UInt64 { BenchCluster.writersDropped(from: before, to: after) ?? 0 }
  var viewChanges: UInt64 {
    let first = before.map(\.view).max() ?? 0
    return after.reduce(first) { max($0, $1.view) } - first
  }
  var finalEverywhereMicroseconds: UInt64? {
    finalMicroseconds.contains(nil) ? nil : finalMicroseconds.compactMap(\.self).max()
  }

  var failures: [String] {
    let checks: [(hasFailed: Bool, text: String)] = [
      (writersDropped > 0, "a writer was dropped \(writersDropped.counted("time"))"),
      (viewChanges > 0, "the view changed \(viewChanges.counted("time"))"),
      (after.count != finalMicroseconds.count, "a node did not answer after the order"),
      (finalEverywhereMicroseconds == nil, "the order did not become final on every node"),
      (unsoldAccounts > 0, "the stops of \(unsoldAccounts.counted("account")) have not all traded"),
      (unanswered > 0, "\(unanswered.counted("order")) of the other client got no final answer"),
    ]
    return checks.filter(\.hasFailed).map(\.text) + mishaps
  }
}

struct StopsReport: BenchReport {
  private typealias Stretch = (name: String, costs: (TrailingReport) -> TrailingReport.Costs)

  private static var stretches: [Stretch] { [("passing", \.passing), ("beyond", \.beyond)] }

  /// By ascending number of stops.
  var books: [TrailingReport] = []
  var cascade: CascadeReport?

  var workload: Workload {
    guard let cascade else { return Workload("trades beside trailing stops", accounts: 1_000, route: .none) }
    return Workload(
      "stop orders and limit orders", accounts: cascade.run.accounts + 2,
      tables: cascade.historyBehind.map { Workload.HistoryLag(behind: $0, operationsPerSecond: CascadeRun.rate) })
  }

  var failures: [String] {
    books.filter { !$0.isCorrect }.map { "the book of \($0.stops.counted("trailing stop")) has a wrong stop or hash" }
      + (cascade?.failures ?? [])
  }

  var goals: [Goal.Verdict] {
    guard let many = books.last, let few = books.dropLast().last else { return [] }
    let ways: [(String, (TrailingReport.Costs) -> UInt64)] = [
      ("at intervals", \.hashedAtIntervals), ("each time", \.hashedEachTime),
    ]
    return Self.stretches.flatMap { stretch in
      ways.flatMap { way, cost in
        let percent = cost(stretch.costs(many)) * 100 / max(1, cost(stretch.costs(few)))
        return Goal.stops.judge(percent, stretch.name, way, few.stops.counted("stop"))
      }
    }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.list("books", "CPU time of a trade that triggers no stop", of: \.books, describeBook)
    fields.group("cascade", "One order triggers all stops", of: \.cascade, describeCascade)
    let nodes = { (report: Self) in
      (report.cascade?.after ?? []).map { node in (report.cascade?.before.first { $0.name == node.name }, node) }
    }
    fields.list("nodes", "The longest event-loop iteration of each node", of: nodes, describeNode)
    fields.addVerdict()
  }

  private static func describeBook(_ fields: inout Fields<TrailingReport>) {
    fields.table.isTransposed = true
    fields.add("stops", "trailing stops") { $0.stops }
    for (name, costs) in stretches {
      let label = name == "passing" ? "price passes the stops' extremes" : "price beyond all extremes"
      fields.add("\(name)_ns", "\(label): no hash", .ns) { costs($0).withoutHash }
      fields.add(
        "\(name)_interval_ns", "\(label): hash every \(TrailingMeasurement.tradesPerHash.grouped) trades", .ns
      ) { costs($0).hashedAtIntervals }
      fields.add("\(name)_hashed_ns", "\(label): hash after each trade", .ns) { costs($0).hashedEachTime }
    }
    fields.add("jump_ns", "one trade that moves all trailing stops, with its book hash", .ns) { $0.jumpNanoseconds }
    fields.add("book_hash", "book hash", .hash) { $0.bookHash.description }
    fields.table.charts = [
      Chart(
        picture: "stops", title: "A trade in a book with trailing stops", x: ["stops"],
        y: ["passing_interval_ns", "beyond_interval_ns"], quantity: "CPU time")
    ]
  }

  private static func describeCascade(_ fields: inout Fields<CascadeReport>) {
    fields.add("stops", "stops") { $0.run.stops }
    fields.add("trailing_percent", "trailing, %") { $0.run.trailingPercent }
    fields.add("accounts", "accounts") { $0.run.accounts }
    fields.add("final_us", "the order is final at its node", .usAsMs) { $0.finalMicroseconds.first ?? nil }
    fields.add("final_everywhere_us", "it is final at all nodes", .usAsMs) { $0.finalEverywhereMicroseconds }
    fields.add("longest_turn_cpu_us", "longest event-loop iteration of any node, CPU", .usAsMs) { cascade in
      cascade.after.compactMap { $0.longestTurn?.processorMicroseconds }.max()
    }
    fields.add("other_p50_us", "another client's median latency before the order", .usAsMs) {
      $0.healthyMedianMicroseconds
    }
    fields.add("other_max_us", "that client's highest latency after the order", .usAsMs) { $0.slowestMicroseconds }
    fields.add("writers_dropped", "writers dropped") { $0.writersDropped }
    fields.add("view_changes", "view changes") { $0.viewChanges }
    fields.add("result", "result hash", .hash, help: "a hash of the accounts' balances") { $0.result.description }
  }

  private static func describeNode(_ fields: inout Fields<(NodeStatus?, NodeStatus)>) {
    fields.add("name", "node", .text) { $1.name }
    fields.add("before_cpu_us", "CPU before the order", .usAsMs) { $0.0?.longestTurn?.processorMicroseconds }
    fields.add("longest_cpu_us", "CPU", .usAsMs) { $1.longestTurn?.processorMicroseconds }
    fields.add("longest_wall_us", "wall time", .usAsMs) { $1.longestTurn?.wallMicroseconds }
    fields.add("longest_work", "main work", .text) { $1.longestTurn?.work }
  }
}
