import CommandSupport
import Experiments
import Load
import Measuring
import Primitives
import Workloads

/// The result of `bench growth`.
struct GrowthReport: BenchReport, Sendable {
  /// The kernel's counters at one time; each is the mean of all nodes.
  struct Counters: Sendable {
    let microseconds = Timing.microseconds()
    let cpuNanoseconds: UInt64?
    /// Nil if the program does not name the history tables' thread, or the kernel does not count for threads.
    let historyNanoseconds: UInt64?
    let historyBytes: UInt64?

    init(_ cluster: BenchCluster) throws {
      let pids = cluster.names.compactMap { cluster.nodes.process($0)?.pid }
      func mean(_ values: [UInt64]) -> UInt64? { values.isEmpty ? nil : values.reduce(0, +) / UInt64(pids.count) }
      let tables = pids.flatMap { ThreadFigures.all(of: $0, namePrefix: "tables") }
      cpuNanoseconds = mean(try pids.map { try ProcessFigures($0).cpuMicroseconds * 1_000 })
      historyNanoseconds = mean(tables.compactMap(\.cpuNanoseconds))
      historyBytes = mean(tables.compactMap(\.writtenBytes))
    }
  }

  struct Size: Sendable {
    let orders: Int
    /// The measured part of the load.
    let load: ReplicateLedger.Outcome
    let before: Counters
    let after: Counters
    let fileBytes: UInt64
    var queries: [QueryTimes] = []

    var perSecond: Int { load.accepted * 1_000_000 / Int(max(1, after.microseconds - before.microseconds)) }

    func perOperation(_ counter: (Counters) -> UInt64?) -> UInt64? {
      guard let old = counter(before), let new = counter(after), new >= old, load.accepted > 0 else { return nil }
      return (new - old) / UInt64(load.accepted)
    }
  }

  let nodes: Int
  var sizes: [Size] = []
  var historyBehind: UInt64 = 0
  var failures: [String] = []

  var workload: Workload {
    var workload = Workload(
      "random order flow, sent as fast as order history is written",
      accounts: LoadFlow.market.accounts(nodes: nodes).count,
      hasClientOrderIDs: true, gateways: nodes,
      tables: .init(behind: historyBehind, operationsPerSecond: sizes.last?.perSecond ?? 0))
    if let load = sizes.last?.load { workload.count(cancels: load.cancels, amends: load.amends, of: load.sent) }
    workload.randomIDCharacters = LoadIDs.randomBytes
    return workload
  }

  var goals: [Goal.Verdict] {
    let costs = sizes.compactMap { $0.perOperation(\.cpuNanoseconds) }
    let percent = costs.dropFirst().max().map { $0 * 100 / max(1, costs[0]) }
    let bytes = sizes.compactMap { $0.perOperation(\.historyBytes) }
    let times = sizes.flatMap(\.queries).map(\.microseconds)
    return Goal.growthCost.judge(percent)
      + Goal.growthBytes.judge(bytes.max())
      + Goal.firstAnswer.judge(times.compactMap(\.first).max())
      + Goal.medianAnswer.judge(times.map(\.median).max())
  }

  private var queries: [(orders: Int, times: QueryTimes)] {
    sizes.flatMap { size in size.queries.map { (size.orders, $0) } }
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.nodes }
    fields.list("sizes", "Costs at one node", of: \.sizes) { fields in
      fields.table.isTransposed = true
      fields.add("orders", "orders in the history") { $0.orders }
      fields.add("file_bytes", "files", .bytesAsMiB) { $0.fileBytes }
      fields.add("operations", "operations measured") { $0.load.accepted }
      fields.add("operations_per_second", "operations per second") { $0.perSecond }
      fields.add("cpu_ns", "CPU per operation", .ns) { $0.perOperation(\.cpuNanoseconds) }
      fields.add("tables_cpu_ns", "CPU per operation, order history thread", .ns) {
        $0.perOperation(\.historyNanoseconds)
      }
      fields.add("tables_bytes", "bytes written to SQLite per operation") { $0.perOperation(\.historyBytes) }
      fields.table.note =
        "'Bytes written to SQLite' counts writes to its write-ahead log and to its main file, which also holds the "
        + "stored log and snapshots. It excludes writes to Rialto's journal."
      fields.table.charts = [
        Chart(
          picture: "growth", title: "The cost of an operation as the history grows", x: ["orders"],
          y: ["cpu_ns", "tables_cpu_ns"], quantity: "CPU per operation")
      ]
    }
    fields.list("questions", "Latency of order history queries", of: \.queries) { fields in
      fields.add("orders", "orders") { $0.orders }
      QueryTimes.describe(&fields) { $0.times }
    }
    fields.addVerdict()
  }
}
