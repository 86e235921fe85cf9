import Commands
import RialtoClient
import Workloads

struct HTTPReport: Sendable {
  static let ordersPerSecondMin = 15_000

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

  private var workload: Workload {
    let tables = tablesBehind.map { Workload.Tables(behind: $0, operationsPerSecond: rate?.perSecond ?? 0) }
    var workload = Workload.paired(route: .http, gateways: 1, tables: tables)
    // The gateway gives each order an id.
    workload.hasClientOrderIDs = true
    return workload
  }

  private var followedWorkload: Workload { .paired(gateways: 1, tables: followedTables) }

  var stalled: Int { sockets / 10 }

  private var addedMicroseconds: UInt64? {
    latency.map { ($0.http.median - min($0.http.median, $0.native.median)) / 1_000 }
  }

  private var costPerMille: UInt64? {
    rounds.isEmpty ? nil : 1_000 - min(1_000, rounds.map { $0.with * 1_000 / max(1, $0.without) }.median)
  }

  var goals: [BenchGoal] {
    [
      rate.map {
        BenchGoal(
          name: "ns an order at the full rate", limit: UInt64(1_000_000_000 / Self.ordersPerSecondMin),
          value: UInt64(1_000_000_000 / max(1, $0.perSecond)))
      },
      addedMicroseconds.map { BenchGoal(name: "µs more than the native protocol (p50)", limit: 300, value: $0) },
      costPerMille.map { BenchGoal(name: "cost of followers, per mille", limit: 100, value: $0) },
    ].compactMap { $0 }
  }

  var json: JSONLine {
    let single = latency.map { native, http in
      JSONLine([
        "native_p50_us": native.median / 1_000, "native_p99_us": native.percentile(permille: 990) / 1_000,
        "http_p50_us": http.median / 1_000, "http_p99_us": http.percentile(permille: 990) / 1_000,
        "added_p50_us": addedMicroseconds,
      ])
    }
    let peer = nginx.map { rate, single in
      var line = json(rate)
      line.add("single_p50_us", single)
      return line
    }
    let followers = costPerMille.map { cost in
      JSONLine([
        "sockets": sockets, "stalled": stalled, "orders_per_second_without": rounds.map(\.without).median,
        "orders_per_second_with": rounds.map(\.with).median, "cost_per_mille": cost,
        "bytes_per_socket_min": bytesPerSocketMin, "workload": followedWorkload.json,
      ])
    }
    return JSONLine([
      "latency": single, "rate": rate.map(json), "nginx": peer, "followers": followers, "goals": goals.map(\.json),
      "book_hash": bookHash, "failures": failures, "good": failures.isEmpty, "workload": workload.json,
    ])
  }

  private func json(_ rate: HTTPRate) -> JSONLine {
    JSONLine([
      "connections": connections, "orders_per_second": rate.perSecond,
      "p50_us": rate.latency.percentile(permille: 500).microseconds,
      "p99_us": rate.latency.percentile(permille: 990).microseconds, "cpu_ns_per_order": rate.cpuNanoseconds,
    ])
  }

  var lines: [String] {
    var lines = latency == nil && rate == nil ? [] : workload.lines
    func times(_ all: [UInt64]) -> String {
      "\((all.median / 1_000).grouped) µs (p50), \((all.percentile(permille: 990) / 1_000).grouped) µs (p99)"
    }
    func words(_ rate: HTTPRate) -> String {
      "\(rate.perSecond.grouped) a second, answered after \(rate.latency.percentile(permille: 500).short) (p50), "
        + "\(rate.latency.percentile(permille: 990).short) (p99); "
        + "\((rate.cpuNanoseconds / 1_000).grouped) µs of CPU each"
    }
    if let latency {
      lines += [
        "one order, final over the native protocol: \(times(latency.native))",
        "one order, final over HTTP: \(times(latency.http))",
      ]
    }
    if let rate { lines.append("signed orders: \(words(rate))") }
    if let nginx {
      lines += ["nginx, a constant: \(words(nginx.rate))", "nginx, one request: \(nginx.singleMicroseconds) µs (p50)"]
    }
    if !rounds.isEmpty { lines += followedWorkload.lines }
    for (without, with) in rounds {
      lines.append(
        "native flow: \(without.grouped) orders a second; \(with.grouped) with \(sockets.counted("follower")), "
          + "of which \(stalled.grouped) never read")
    }
    return lines + goals.map(\.text) + ["book \(bookHash.prefix(16))…"]
  }
}
