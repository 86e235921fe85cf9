import Commands
import Primitives
import RialtoClient
import Workloads

/// What `bench replicate` has measured.
struct ReplicateReport: Sendable {
  /// Microseconds.
  struct Latency: Hashable, Sendable {
    var count: Int
    var p50: UInt64
    var p99: UInt64
    var p999: UInt64
    var max: UInt64
  }

  /// What the nodes themselves have counted, from before the first order until all were final.
  struct Counts: Hashable, Sendable {
    /// At one node: orders, and the fills that nodes publish.
    var entries: UInt64 = 0
    var fills: UInt64 = 0
    /// At all nodes.
    var undone: UInt64 = 0
    var wireBytes: UInt64 = 0
  }

  /// One load.
  struct Run: Sendable {
    /// How much less than its rate may become final, in per cent.
    static let missedPercentMax = 10

    /// 0: as much as goes.
    var rate: Int
    /// One of a search, which is for finding out whether the rate can be held.
    var isTrial = false
    var microseconds: UInt64 = 0
    /// Final everywhere while it was measured.
    var orders = 0
    /// From the first to the last, also while it was not measured.
    var accepted = 0
    var refused = 0
    var lost = 0
    /// Of the orders that were due while it was measured; nil if there were none.
    var acceptance: Latency?
    var finality: Latency?
    var read: Latency?
    var readsFailed = 0
    var cpuMicroseconds: UInt64 = 0
    var loadCPUMicroseconds: UInt64 = 0
    var diskBytes: UInt64 = 0
    /// Nil if that cannot be told: a member was sealed, or did not answer.
    var counts: Counts?
    /// Names of members that were sealed meanwhile.
    var sealed: [String] = []
    /// What one of a hundred of the last commits took, at the node where that was most.
    var commitMicroseconds: UInt64 = 0
    var peakResidentBytes: [UInt64] = []
    var auditLag: [UInt64] = []
    /// The most of any node, looked at every five seconds.
    var auditLagMax: UInt64 = 0
    /// Of all nodes together.
    var journalBytes: UInt64?
    /// Of the first node's directory, at the end.
    var fileBytes: UInt64 = 0
    var drainMicroseconds: UInt64 = 0
    var drainNanosecondsPerEntry: UInt64 = 0

    init(rate: Int) { self.rate = rate }

    var ordersPerSecond: Int { microseconds == 0 ? 0 : orders * 1_000_000 / Int(microseconds) }
    /// Of something that was counted while it was measured; nil if nothing became final.
    func perOrder(_ value: UInt64) -> UInt64? { orders == 0 ? nil : value / UInt64(orders) }
    var cpuNanosecondsPerOrder: UInt64? { perOrder(cpuMicroseconds * 1_000) }
    var wireBytesPerOrder: UInt64? { accepted == 0 ? nil : counts.map { $0.wireBytes / UInt64(accepted) } }
    /// At one node.
    var journalBytesPerOrder: UInt64? {
      accepted == 0 ? nil : journalBytes.map { $0 / UInt64(accepted * max(1, auditLag.count)) }
    }
    var reapplicationsPerThousand: UInt64? {
      counts.flatMap { $0.entries == 0 ? nil : $0.undone * 1_000 / ($0.entries * UInt64(max(1, auditLag.count))) }
    }

    var tables: Workload.Tables { Workload.Tables(behind: auditLagMax, operationsPerSecond: ordersPerSecond) }

    var title: String { rate == 0 ? "as much as goes" : "at \(rate.grouped) orders a second" }

    /// Whether less became final than the rate says. One order more or less may be under way at either end.
    var missesRate: Bool {
      let wanted = rate * Int(microseconds) / 1_000_000
      return (orders + 1) * 100 < wanted * (100 - Self.missedPercentMax)
    }

    /// What must hold and did not.
    var failures: [String] {
      var failures: [String] = []
      if orders == 0 {
        failures.append("nothing became final while it was measured")
      } else if missesRate, !isTrial {
        failures.append(
          "only \(ordersPerSecond.grouped) orders a second became final, over \(Self.missedPercentMax) % less")
      }
      if refused > 0 { failures.append("refused: \(refused.counted("order"))") }
      if lost > 0 {
        let seconds = ReplicateLedger.patienceMicroseconds / 1_000_000
        failures.append("not final \(seconds) s after the end, and counted as \(seconds) s: \(lost.counted("order"))")
      }
      if readsFailed > 0 { failures.append("refused or not answered: \(readsFailed.counted("read"))") }
      if !sealed.isEmpty {
        failures.append(
          "sealed meanwhile: \(sealed.joined(separator: ", ")); the last orders there may count as final before they "
            + "are, and what the nodes have counted is left out")
      } else if counts == nil {
        failures.append("a node did not say what it has counted, or began to count again")
      }
      return failures.map { "\(title): \($0)" }
    }
  }

  let plan: ReplicatePlan
  var runs: [Run] = []
  var highestWithinLimit: Int?
  var peers: [PeerRate] = []
  var bookHash = ""
  var tradesHash = ""
  var failures: [String] = []

  init(plan: ReplicatePlan) { self.plan = plan }

  /// Of the first run; each run says what became of its own tables.
  var workload: Workload { .paired(tables: runs.first?.tables) }

  /// Bytes that an order takes on its way to one node, with what is sent around it.
  var bytesPerCopy: Int {
    Int(runs.first?.wireBytesPerOrder ?? 0) / max(1, plan.nodes - 1)
  }

  /// CPU time of all nodes together.
  static let nanosecondsPerOrderGoal: UInt64 = 1_600
  /// Of the run at half the peak.
  static let finalTailGoalMicroseconds: UInt64 = 20_000
  static let journalBytesGoal: UInt64 = 20
  static let reapplicationsGoal: UInt64 = 500
  /// Rialto is to take eight times what NATS JetStream takes as it comes.
  static let natsPerThousandGoal: UInt64 = 125

  /// Of three nodes: others have others to wait for.
  var goals: [BenchGoal] {
    guard plan.nodes == 3, plan.rate == nil, plan.reads == 0, let peak = runs.first, peak.orders > 0 else { return [] }
    var goals: [BenchGoal] = []
    func add(_ name: String, _ limit: UInt64, _ value: UInt64?) {
      if let value { goals.append(BenchGoal(name: name, limit: limit, value: value)) }
    }
    add("cpu_ns_per_order", Self.nanosecondsPerOrderGoal, peak.cpuNanosecondsPerOrder)
    add("reapplications_per_1000", Self.reapplicationsGoal, peak.reapplicationsPerThousand)
    add("journal_bytes_per_order", Self.journalBytesGoal, peak.journalBytesPerOrder)
    if plan.measuresLatency {
      add("final_us_p99 at half the rate", Self.finalTailGoalMicroseconds, runs.last?.finality?.p99)
    }
    if let nats = peers.first(where: { $0.name == "nats" }) {
      goals.append(
        BenchGoal(
          name: "nats's writes for 1,000 orders", limit: Self.natsPerThousandGoal,
          value: UInt64(nats.writesPerSecond * 1_000 / max(1, peak.ordersPerSecond))))
    }
    return goals
  }
}

extension ReplicateLedger.Outcome {
  /// As `ReplicateReport.Run.read` reads them.
  var words: String {
    let latencies = [acceptance, finality, reads].flatMap { histogram in
      [histogram.count] + [500, 990, 999, 1_000].map { Int(histogram.percentile(permille: $0).microseconds) }
    }
    return ([finals, accepted, refused, lost, readsFailed] + latencies).map { "\($0)" }.joined(separator: " ")
  }
}

extension ReplicateReport.Run {
  /// What the load has seen, in its own words.
  /// - Returns: false if they make no sense.
  mutating func read(_ words: [String]) -> Bool {
    let numbers = words.compactMap { Int($0) }
    guard words.count == 20, numbers.count == 20, numbers.allSatisfy({ $0 >= 0 }) else { return false }
    func latency(_ first: Int) -> ReplicateReport.Latency? {
      guard numbers[first] > 0 else { return nil }
      let times = numbers[(first + 1)...].prefix(4).map { UInt64($0) }
      return .init(count: numbers[first], p50: times[0], p99: times[1], p999: times[2], max: times[3])
    }
    orders = numbers[0]
    accepted = numbers[1]
    refused = numbers[2]
    lost = numbers[3]
    readsFailed = numbers[4]
    acceptance = latency(5)
    finality = latency(10)
    read = latency(15)
    return true
  }

  /// What the kernel has counted for the nodes' processes while it was measured.
  mutating func note(_ before: [ProcessFigures], _ after: [ProcessFigures]) {
    cpuMicroseconds = zip(before, after).reduce(0) { $0 + $1.1.cpuMicroseconds - $1.0.cpuMicroseconds }
    diskBytes = zip(before, after).reduce(0) { $0 + $1.1.writtenBytes - $1.0.writtenBytes }
  }

  /// What the nodes say before the first order and after the last: in between they answer when they come to it, which
  /// may be seconds later.
  mutating func note(_ names: [String], _ before: [ClusterWatch.Answer], _ after: [ClusterWatch.Answer]) {
    func byName(_ answers: [ClusterWatch.Answer]) -> [String: NodeStatus] {
      Dictionary(answers.map { ($0.name, $0.status) }, uniquingKeysWith: { $1 })
    }
    let (old, new) = (byName(before), byName(after))
    let members = new.values.max { $0.view < $1.view }?.members ?? []
    sealed = names.filter { name in
      guard let old = old[name], let new = new[name] else { return false }
      // Who has come back since then is another member.
      return old.origin != new.origin || !members.contains(name)
    }
    /// Nil if one did not answer, or has made its book anew and counts anew.
    func sum(_ names: [String], _ value: (NodeStatus) -> UInt64) -> UInt64? {
      names.reduce(0) { sum, name in
        guard let sum, let old = old[name].map(value), let new = new[name].map(value), new >= old else { return nil }
        return sum + new - old
      }
    }
    journalBytes = sum(names) { $0.journalBytes ?? 0 }
    counts = nil
    let first = Array(names.prefix(1))
    guard sealed.isEmpty, let entries = sum(first, \.entries), let fills = sum(first, \.fills),
      let undone = sum(names, \.undone), let wireBytes = sum(names, \.bytesSent)
    else { return }
    counts = .init(entries: entries, fills: fills, undone: undone, wireBytes: wireBytes)
  }

  var json: JSONLine {
    var line = JSONLine()
    func add(_ name: String, _ value: UInt64?) { line.add(name, json: value.map { "\($0)" }) }
    line.add("rate", rate)
    line.add("seconds", seconds: .microseconds(Int64(microseconds)))
    line.add("orders_per_second", ordersPerSecond)
    line.add("accepted", accepted)
    line.add("refused", refused)
    line.add("lost", lost)
    for (name, latency) in [("accepted", acceptance), ("final", finality)] {
      add("\(name)_us_p50", latency?.p50)
      add("\(name)_us_p99", latency?.p99)
      add("\(name)_us_p999", latency?.p999)
      add("\(name)_us_max", latency?.max)
    }
    add("cpu_ns_per_order", cpuNanosecondsPerOrder)
    add("load_cpu_ns_per_order", perOrder(loadCPUMicroseconds * 1_000))
    add("wire_bytes_per_order", wireBytesPerOrder)
    add("disk_bytes_per_order", perOrder(diskBytes))
    add("journal_bytes_per_order", journalBytesPerOrder)
    add("file_bytes", fileBytes)
    add("reapplications_per_1000", reapplicationsPerThousand)
    add("commit_us_p99", commitMicroseconds)
    add("fills", counts?.fills)
    add("entries", counts?.entries)
    line.add("sealed", sealed)
    line.add("peak_rss", peakResidentBytes.map { "\($0)" })
    line.add("audit_lag", auditLag.map { "\($0)" })
    add("audit_lag_max", auditLagMax)
    line.add("drain_us", drainMicroseconds)
    line.add("drain_cpu_ns_per_entry", drainNanosecondsPerEntry)
    line.add("reads", read?.count ?? 0)
    add("read_us_p50", read?.p50)
    add("read_us_p99", read?.p99)
    line.add("tables_kept_up", tables.keptUp)
    return line
  }

  var lines: [String] {
    func text(_ value: UInt64?) -> String { value?.grouped ?? "?" }
    let since = rate == 0 ? "it was sent, once there was room for it" : "it was due"
    var lines = [
      "\(title): \(ordersPerSecond.grouped) orders a second final at all nodes",
      "  from when \(since):",
      "  accepted after \(acceptance?.text ?? "?")",
      "  final after    \(finality?.text ?? "?")",
      "  an order: \(text(cpuNanosecondsPerOrder)) ns of CPU (all nodes), \(text(wireBytesPerOrder)) B on the wire, "
        + "\(text(perOrder(diskBytes))) B written to disk; the load: \(text(perOrder(loadCPUMicroseconds * 1_000))) ns",
      "  \(text(counts?.entries)) entries, \(text(counts?.fills)) fills; applied again: "
        + "\(text(reapplicationsPerThousand)) of 1,000; "
        + "peak memory a node \(peakResidentBytes.map { "\($0 >> 20)" }.joined(separator: ", ")) MiB",
      "  a node: \(text(journalBytesPerOrder)) B an order in its journal; \((fileBytes >> 20).grouped) MiB of files",
      "  tables \(tables.keptUp ? "kept up" : "did not keep up"): "
        + "\(auditLag.map(\.grouped).joined(separator: ", ")) entries behind, "
        + "at most \(auditLagMax.grouped)"
        + (drainMicroseconds == 0
          ? ""
          : "; the rest took \(drainMicroseconds / 1_000) ms and \(drainNanosecondsPerEntry.grouped) ns of CPU an "
            + "entry (all nodes)"),
    ]
    if let read { lines.append("  \(read.count.grouped) final books read: \(read.text)") }
    return lines
  }
}

extension ReplicateReport.Latency {
  var text: String {
    "\(p50.grouped) µs (p50), \(p99.grouped) (p99), \(p999.grouped) (p99.9), \(max.grouped) (max)"
  }
}

extension ReplicateReport {
  var lines: [String] {
    var lines = runs.flatMap(\.lines)
    if let highestWithinLimit, let limit = plan.searchMilliseconds {
      lines.append("highest rate found with p99 within \(limit) ms: \(highestWithinLimit.grouped) orders a second")
    }
    let peak = runs.first?.ordersPerSecond ?? 0
    for peer in peers where peer.writesPerSecond > 0 {
      let ratio = peak * 100 / peer.writesPerSecond
      lines.append("\(peer.text); the peak is \(ratio / 100).\(ratio % 100 < 10 ? "0" : "")\(ratio % 100) times that")
    }
    lines.append("book \(bookHash), fills \(tradesHash)")
    return lines + goals.map(\.text)
  }

  var json: JSONLine {
    var line = JSONLine()
    line.add("nodes", plan.nodes)
    line.add("seed", plan.seed)
    line.add("runs", runs.map(\.json))
    if let highestWithinLimit { line.add("highest_within_limit", highestWithinLimit) }
    line.add("peers", peers.map { $0.json(peak: runs.first?.ordersPerSecond ?? 0) })
    line.add("goals", goals.map(\.json))
    line.add("book_hash", bookHash)
    line.add("trades_hash", tradesHash)
    line.add("failures", failures)
    line.add("good", failures.isEmpty)
    return line
  }
}
