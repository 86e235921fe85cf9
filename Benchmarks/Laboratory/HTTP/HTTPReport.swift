import Load
import Measuring
import RialtoClient
import Workloads

/// The result of `bench http`.
struct HTTPReport: BenchReport, Sendable {
  static let ordersPerSecondMin = 15_000

  let accounts: Int
  let connections: Int
  let sockets: Int
  /// Nanoseconds of single orders.
  var latency: (native: [UInt64], http: [UInt64])?
  var rate: HTTPRate?
  var nginx: (rate: HTTPRate, singleMicroseconds: UInt64)?
  /// Orders a second of the native flow, without and with followers.
  var rounds: [(without: UInt64, with: UInt64)] = []
  var bytesPerSocketMin = 0
  var bookHash = ""
  var failures: [String] = []
  /// When the last signed order was answered.
  var tablesBehind: UInt64?
  /// In the last run of the native flow.
  var followedTables: Workload.Tables?

  var workload: Workload {
    let tables = tablesBehind.map { Workload.Tables(behind: $0, operationsPerSecond: rate?.perSecond ?? 0) }
    var workload = Workload.paired(route: .http, gateways: 1, tables: tables)
    (workload.accounts, workload.hasClientOrderIDs) = (accounts, true)
    return workload
  }

  var stalled: Int { sockets / 10 }

  private var addedMicroseconds: UInt64? {
    latency.map { ($0.http.median - min($0.http.median, $0.native.median)) / 1_000 }
  }

  private var costPerMille: UInt64? {
    rounds.isEmpty ? nil : 1_000 - min(1_000, rounds.map { $0.with * 1_000 / max(1, $0.without) }.median)
  }

  var goals: [BenchGoal] {
    let nanoseconds = rate.map { UInt64(1_000_000_000 / max(1, $0.perSecond)) }
    return goal("ns an order at the full rate", limit: UInt64(1_000_000_000 / Self.ordersPerSecondMin), nanoseconds)
      + goal("µs more than the native protocol (p50)", limit: 300, addedMicroseconds)
      + goal("cost of followers, per mille", limit: 100, costPerMille)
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
    }
    let signed: (Self) -> (Self, HTTPRate)? = { all in all.rate.map { (all, $0) } }
    fields.group("rate", "Signed orders, each answered when it is final", of: signed) { fields in
      describeRate(&fields)
      fields.table.charts = [
        Chart(
          picture: "http", title: "Signed orders at the full rate", x: ["orders_per_second"], y: ["p50_us", "p99_us"],
          quantity: "time until final")
      ]
    }
    fields.group("nginx", "nginx, with a constant answer", of: { all in all.nginx.map { (all, $0.rate) } }) { fields in
      describeRate(&fields)
      fields.add("single_p50_us", "one request at a time, p50", .us) { $0.0.nginx?.singleMicroseconds }
    }
    let followed: (Self) -> Self? = { $0.rounds.isEmpty ? nil : $0 }
    fields.group("followers", "The native flow while WebSockets follow the book", of: followed) { fields in
      fields.add("sockets", "WebSockets") { $0.sockets }
      fields.add("stalled", "those that never read") { $0.stalled }
      fields.add("orders_per_second_without", "orders a second without them, median") {
        $0.rounds.map(\.without).median
      }
      fields.add("orders_per_second_with", "orders a second with them, median") { $0.rounds.map(\.with).median }
      fields.add("cost_per_mille", "cost in the median round, per mille") { $0.costPerMille }
      fields.add("bytes_per_socket_min", "fewest bytes that a reader received") { $0.bytesPerSocketMin }
      fields.detail("workload") { Workload.paired(gateways: 1, tables: $0.followedTables).json }
    }
    var workload = Table("") { [$0["followers"]["workload"]] }
    workload.show("text", "workload of the native flow", .text)
    fields.parts.append(workload)
    fields.addGoals()
    fields.add("book_hash", "book hash of all nodes", .hash) { $0.bookHash }
    fields.addFailures()
    fields.addGood()
  }

  private static func describeRate(_ fields: inout Fields<(Self, HTTPRate)>) {
    fields.add("connections", "connections") { $0.0.connections }
    fields.add("orders_per_second", "answers a second") { $0.1.perSecond }
    fields.add("p50_us", "p50", .usAsMs) { $0.1.latency.percentile(permille: 500).microseconds }
    fields.add("p99_us", "p99", .usAsMs) { $0.1.latency.percentile(permille: 990).microseconds }
    fields.add("cpu_ns_per_order", "CPU of the server's process for each", .ns) { $0.1.cpuNanoseconds }
    fields.add("load_cpu_ns_per_order", "CPU of the load for each", .ns) { $0.1.loadCPUNanoseconds }
  }
}
