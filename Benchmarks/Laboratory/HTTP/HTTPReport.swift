import Experiments
import Load
import Measuring
import RialtoClient
import Workloads

/// The result of `bench http`.
struct HTTPReport: BenchReport, Sendable {
  /// The latencies of single orders, in nanoseconds.
  struct Times {
    var native: [UInt64] = []
    var http: [UInt64] = []
    var fix: [UInt64] = []
  }

  let accounts: Int
  let connections: Int
  let sockets: Int
  var latency: Times?
  var rate: ServerRate?
  var fixRate: ServerRate?
  var nginx: (rate: ServerRate, singleMicroseconds: UInt64)?
  /// Orders a second of the native flow, without and with followers.
  var rounds: [(without: UInt64, with: UInt64)] = []
  var bytesPerSocketMin = 0
  var bookHash = ""
  var failures: [String] = []
  /// When the last signed order was answered.
  var historyBehind: UInt64?
  /// In the last run of the native flow.
  var followedTables: Workload.HistoryLag?

  var workload: Workload {
    let tables = historyBehind.map { Workload.HistoryLag(behind: $0, operationsPerSecond: rate?.perSecond ?? 0) }
    var workload = Workload.paired(route: .http, gateways: 1, historyLag: tables)
    (workload.accounts, workload.hasClientOrderIDs) = (accounts, true)
    return workload
  }

  var stalled: Int { sockets / 10 }
  var fixInFlight: Int { min(connections, accounts * FIXChannel.unansweredMax) }

  /// Rounds up, so that a narrow miss does not pass for a goal that is met.
  private static func percent(_ part: UInt64, of whole: UInt64) -> UInt64 {
    (part * 100 + max(1, whole) - 1) / max(1, whole)
  }

  private var fixLatencyPercent: UInt64? {
    latency.flatMap { $0.fix.isEmpty ? nil : Self.percent($0.fix.median, of: $0.http.median) }
  }

  private var fixTimePercent: UInt64? {
    guard let rate, let fixRate else { return nil }
    return Self.percent(UInt64(rate.perSecond), of: UInt64(fixRate.perSecond))
  }

  private var addedMicroseconds: UInt64? {
    latency.map { ($0.http.median - min($0.http.median, $0.native.median)) / 1_000 }
  }

  private var costPerMille: UInt64? {
    rounds.isEmpty ? nil : 1_000 - min(1_000, rounds.map { $0.with * 1_000 / max(1, $0.without) }.median)
  }

  var goals: [Goal.Verdict] {
    Goal.httpDelay.judge(addedMicroseconds)
      + Goal.followers.judge(costPerMille)
      + Goal.fixRate.judge(fixTimePercent)
      + Goal.fixLatency.judge(fixLatencyPercent)
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.group("latency", "One order at a time, until it is final", of: { $0.latency == nil ? nil : $0 }) { fields in
      func add(_ key: String, _ label: String, _ permille: Int, times: @escaping (Self) -> [UInt64]?) {
        fields.add(key, label, .us) { times($0)?.percentile(permille: permille).map { $0 / 1_000 } }
      }
      add("native_p50_us", "native protocol, p50", 500) { $0.latency?.native }
      add("native_p99_us", "native protocol, p99", 990) { $0.latency?.native }
      add("http_p50_us", "HTTP, p50", 500) { $0.latency?.http }
      add("http_p99_us", "HTTP, p99", 990) { $0.latency?.http }
      fields.add("added_p50_us", "added by HTTP, p50", .us) { $0.addedMicroseconds }
      add("fix_p50_us", "FIX, p50", 500) { $0.latency?.fix }
      add("fix_p99_us", "FIX, p99", 990) { $0.latency?.fix }
      fields.add("fix_percent_of_http", "FIX's p50, % of HTTP's") { $0.fixLatencyPercent }
    }
    let signed: (Self) -> (Self, ServerRate)? = { all in all.rate.map { (all, $0) } }
    fields.group("rate", "Signed orders over HTTP, each answered when it is final", of: signed) { fields in
      describeRate(&fields)
      fields.table.charts = [
        Chart(
          picture: "http", title: "Signed orders over HTTP at peak throughput", x: ["orders_per_second"],
          y: ["p50_us", "p99_us"],
          quantity: "time until final")
      ]
    }
    fields.group("fix", "The same orders over FIX", of: { all in all.fixRate.map { (all, $0) } }) { fields in
      fields.add("in_flight", "orders in flight") { $0.0.fixInFlight }
      describeRate(&fields) { $0.accounts }
      fields.add("percent_of_http", "throughput, % of HTTP's") { all, fix in
        all.rate.map { fix.perSecond * 100 / max(1, $0.perSecond) }
      }
    }
    fields.group("nginx", "nginx, with a constant response", of: { all in all.nginx.map { (all, $0.rate) } }) {
      fields in
      describeRate(&fields)
      fields.add("single_p50_us", "one request at a time, p50", .us) { $0.0.nginx?.singleMicroseconds }
    }
    let followed: (Self) -> Self? = { $0.rounds.isEmpty ? nil : $0 }
    fields.group("followers", "Orders over the native protocol, while WebSockets stream the book", of: followed) {
      fields in
      fields.add("sockets", "WebSockets") { $0.sockets }
      fields.add("stalled", "WebSockets that never read") { $0.stalled }
      fields.add("orders_per_second_without", "orders per second without WebSockets, median") {
        $0.rounds.map(\.without).median
      }
      fields.add("orders_per_second_with", "orders per second with WebSockets, median") { $0.rounds.map(\.with).median }
      fields.add("cost_per_mille", "throughput lost in the median round, per mille") { $0.costPerMille }
      fields.add("bytes_per_socket_min", "fewest bytes that a reader received") { $0.bytesPerSocketMin }
      fields.detail("workload") { Workload.paired(gateways: 1, historyLag: $0.followedTables).json }
    }
    var workload = Table("") { [$0["followers"]["workload"]] }
    workload.show("text", "workload over the native protocol", .text)
    fields.parts.append(workload)
    fields.addGoals()
    fields.add("book_hash", "book hash of all nodes", .hash) { $0.bookHash }
    fields.addFailures()
    fields.addGood()
  }

  private static func describeRate(
    _ fields: inout Fields<(Self, ServerRate)>, connections: @escaping (Self) -> Int = { $0.connections }
  ) {
    fields.add("connections", "connections") { connections($0.0) }
    fields.add("orders_per_second", "responses per second") { $0.1.perSecond }
    fields.add("p50_us", "p50", .usAsMs) { $0.1.latency.percentile(permille: 500).microseconds }
    fields.add("p99_us", "p99", .usAsMs) { $0.1.latency.percentile(permille: 990).microseconds }
    fields.add("cpu_ns_per_order", "CPU per request, server process", .ns) { $0.1.cpuNanoseconds }
    fields.add("load_cpu_ns_per_order", "CPU per request, load generator", .ns) { $0.1.loadCPUNanoseconds }
  }
}
