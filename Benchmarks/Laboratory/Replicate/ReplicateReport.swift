import Experiments
import Load
import Primitives
import RialtoClient
import Workloads

/// The result of `bench replicate`.
struct ReplicateReport: BenchReport, Sendable {
  /// The nodes' own counts, from before the first order until all were final.
  struct Counts: Hashable, Sendable {
    /// At one node: orders, and the fills that nodes publish.
    var entries: UInt64 = 0
    var fills: UInt64 = 0
    /// At all nodes.
    var undone: UInt64 = 0
    var wireBytes: UInt64 = 0
  }

  /// The measurements of one run at one rate.
  struct Run: Sendable {
    /// How much less than its rate may become final, in per cent.
    static let missedPercentMax = 10
    /// How many operations of a thousand the book may reject, apart from cancels and amends that come too late.
    static let rejectedPermilleMax = 1
    static let historyMillisecondsMax = Workload.HistoryLag.millisecondsMax

    /// 0 for the peak. If the history tables paced the load, the rate that they allowed.
    var rate: Int
    /// A step of a search, which may miss its rate.
    var isTrial = false
    var microseconds: UInt64 = 0
    var load = ReplicateLedger.Outcome()
    var cpuMicroseconds: UInt64 = 0
    var loadCPUMicroseconds: UInt64 = 0
    var diskBytes: UInt64 = 0
    /// Nil if the counts are unknown: a member was sealed, or did not answer.
    var counts: Counts?
    /// Names of members that were sealed meanwhile.
    var sealed: [String] = []
    var writersDropped: UInt64?
    /// The p99 of the last commits, at the slowest node.
    var commitMicroseconds: UInt64 = 0
    var peakResidentBytes: [UInt64] = []
    var auditLag: [UInt64] = []
    var samples = ReplicateSamples()
    /// The sum over all nodes.
    var journalBytes: UInt64?
    /// The size of the first node's directory at the end.
    var fileBytes: UInt64 = 0
    var drainMicroseconds: UInt64 = 0
    var drainNanosecondsPerEntry: UInt64 = 0

    var ordersPerSecond: Int { microseconds == 0 ? 0 : load.finals * 1_000_000 / Int(microseconds) }
    /// Divides a count of the measured time by its orders; nil if nothing became final.
    func perOrder(_ value: UInt64) -> UInt64? { load.finals == 0 ? nil : value / UInt64(load.finals) }
    var cpuNanosecondsPerOrder: UInt64? { perOrder(cpuMicroseconds * 1_000) }
    var wireBytesPerOrder: UInt64? { load.accepted == 0 ? nil : counts.map { $0.wireBytes / UInt64(load.accepted) } }
    /// At one node.
    var journalBytesPerOrder: UInt64? {
      load.accepted == 0 ? nil : journalBytes.map { $0 / UInt64(load.accepted * max(1, auditLag.count)) }
    }
    var reapplicationsPerThousand: UInt64? {
      counts.flatMap { $0.entries == 0 ? nil : $0.undone * 1_000 / ($0.entries * UInt64(max(1, auditLag.count))) }
    }

    /// Processor time of the measured time, in hundredths of a core.
    func cores(_ cpuMicroseconds: UInt64) -> UInt64 { cpuMicroseconds * 100 / max(1, microseconds) }

    var tables: Workload.HistoryLag {
      load.worstLag.map { Workload.HistoryLag($0) }
        ?? Workload.HistoryLag(behind: samples.historyBehindEntriesMax, operationsPerSecond: ordersPerSecond)
    }
    var historyBehindMilliseconds: UInt64? { load.worstLag?.milliseconds ?? samples.historyBehindMillisecondsMax }

    /// By the same measure as other systems.
    var reachesRate: Bool {
      load.lost == 0 && load.refused == 0 && PeerSteadyRate.reaches(rate, perSecond: ordersPerSecond)
    }
    var keepsHistory: Bool { reachesRate && historyBehindMilliseconds ?? .max <= Self.historyMillisecondsMax }

    var title: String { rate == 0 ? "at the peak" : "at \(rate.grouped) orders a second" }

    /// Whether fewer orders became final than the target rate requires. One order more or less may be in flight at
    /// either end.
    var missesRate: Bool {
      let wanted = rate * Int(microseconds) / 1_000_000
      return (load.finals + 1) * 100 < wanted * (100 - Self.missedPercentMax)
    }

    var failures: [String] {
      var failures: [String] = []
      if load.finals == 0 {
        failures.append("nothing became final during the measurement")
      } else if missesRate, !isTrial {
        failures.append(
          "only \(ordersPerSecond.grouped) orders a second became final, over \(Self.missedPercentMax) % less")
      }
      if load.refused > 0 { failures.append("refused: \(load.refused.counted("order"))") }
      if load.rejected * 1_000 > load.sent * Self.rejectedPermilleMax {
        failures.append("rejected by the book: \(load.rejected.counted("order")) of \(load.sent.grouped)")
      }
      if load.lost > 0 {
        let seconds = ReplicateLedger.patienceMicroseconds / 1_000_000
        failures.append(
          "not final \(seconds) s after the end, and counted as \(seconds) s: \(load.lost.counted("order"))")
      }
      if load.readsFailed > 0 { failures.append("refused or not answered: \(load.readsFailed.counted("read"))") }
      if !sealed.isEmpty {
        failures.append(
          "sealed meanwhile: \(sealed.joined(separator: ", ")); the last orders there may count as final before they "
            + "are, and the nodes' counters are left out")
      } else if counts == nil {
        failures.append("a node did not report its counters, or reset them")
      }
      return failures.map { "\(title): \($0)" }
    }
  }

  let plan: BenchCommand.Replicate
  var runs: [Run] = []
  var highestWithinLimit: Int?
  var highestWithHistory: Int?
  var peers: [PeerRate] = []
  var bookHash = ""
  var tradesHash = ""
  var failures: [String] = []

  /// Names the tables of the first run; each run also reports its own.
  var workload: Workload {
    guard plan.workload != .paired else { return .paired(historyLag: runs.first?.tables) }
    let distance = plan.delayMs.map { ", nodes \($0) ms apart" } ?? ""
    var workload = Workload(
      (plan.workload.isFunded ? "funded random order flow" : "random order flow")
        + (plan.workload == .terms ? " with bands, caps and rebates" : "") + distance,
      accounts: plan.workload.accounts(nodes: plan.nodes).count,
      hasClientOrderIDs: true, gateways: plan.nodes, historyLag: runs.first?.tables)
    if plan.ids == .random { workload.randomIDCharacters = LoadIDs.randomBytes }
    if let load = runs.first?.load { workload.count(cancels: load.cancels, amends: load.amends, of: load.sent) }
    return workload
  }

  /// Bytes that an order takes on its way to one node, with what is sent around it.
  var bytesPerCopy: Int {
    Int(runs.first?.wireBytesPerOrder ?? 0) / max(1, plan.nodes - 1)
  }
}

extension ReplicateReport.Run {
  /// Takes the nodes' statuses before the first order and after the last. Under load they may answer seconds late.
  mutating func note(_ names: [String], _ before: [NodeStatus], _ after: [NodeStatus]) {
    func byName(_ answers: [NodeStatus]) -> [String: NodeStatus] {
      Dictionary(answers.map { ($0.name, $0) }, uniquingKeysWith: { $1 })
    }
    let (old, new) = (byName(before), byName(after))
    writersDropped = BenchCluster.writersDropped(from: before, to: after)
    let members = new.values.max { $0.view < $1.view }?.members ?? []
    sealed = names.filter { name in
      guard let old = old[name], let new = new[name] else { return false }
      // A node that has rejoined since is another member.
      return old.origin != new.origin || !members.contains(name)
    }
    /// Nil if a node did not answer, or has rebuilt its book and reset its counters.
    func sum(_ names: [String], _ value: (NodeStatus) -> UInt64) -> UInt64? {
      names.reduce(0) { sum, name in
        guard let sum, let old = old[name].map(value), let new = new[name].map(value), new >= old else { return nil }
        return sum + new - old
      }
    }
    journalBytes = sum(names) { $0.journalBytes }
    counts = nil
    let first = Array(names.prefix(1))
    guard sealed.isEmpty, let entries = sum(first, \.entries), let fills = sum(first, \.fills),
      let undone = sum(names, \.undone), let wireBytes = sum(names, \.bytesSent)
    else { return }
    counts = .init(entries: entries, fills: fills, undone: undone, wireBytes: wireBytes)
  }
}

extension ReplicateReport {
  static func describe(_ fields: inout Fields<Self>) {
    fields.add("nodes", "nodes") { $0.plan.nodes }
    fields.add("seed", "seed", .text) { $0.plan.seed }
    fields.add("delay_ms", "delay between members, each way", .ms, isOptional: true) { $0.plan.delayMs }
    fields.list("runs", "Runs", of: \.runs, describeRun)
    fields.add("highest_within_limit", "highest rate within --limit-ms", isOptional: true) { $0.highestWithinLimit }
    fields.add("highest_with_tables", "highest throughput with order history up to date", isOptional: true) {
      $0.highestWithHistory
    }
    fields.list(
      "peers", "Systems", of: { all in all.peers.map { ($0, all.runs.first?.ordersPerSecond ?? 0) } }, describePeer)
    fields.addGoals()
    fields.add("book_hash", "book hash of all nodes", .hash) { $0.bookHash }
    fields.add("trades_hash", "hash of the fills", .hash) { $0.tradesHash }
    fields.addFailures()
    fields.addGood()
  }

  private static func describeRun(_ fields: inout Fields<Run>) {
    fields.table.isTransposed = true
    fields.add("rate", "requested operations per second (0: peak)") { $0.rate }
    fields.detail("seconds") { Duration.microseconds(Int64($0.microseconds)) }
    fields.add("orders_per_second", "operations per second, final on all nodes") { $0.ordersPerSecond }
    fields.add("reached", "rate reached", .yesOrNo, help: "at most 2 % less became final; null at the peak") {
      $0.rate == 0 ? nil : $0.reachesRate
    }
    fields.detail("accepted", help: "all orders, also before and after the measurement") { $0.load.accepted }
    fields.detail("refused") { $0.load.refused }
    fields.detail("lost") { $0.load.lost }
    for (name, latency) in [("accepted", \Run.load.acceptance), ("final", \Run.load.finality)] {
      for (label, permille) in [("p50", 500), ("p99", 990), ("p99.9", 999), ("max", 1_000)] {
        let key = label.filter { $0 != "." }
        fields.add("\(name)_us_\(key)", "\(name) \(label)", .usAsMs) { $0[keyPath: latency].value(permille: permille) }
      }
    }
    fields.add("cpu_percent", "cores, all nodes", .hundredths, help: "of one core, all nodes") {
      $0.cores($0.cpuMicroseconds)
    }
    fields.add("load_cpu_percent", "cores, load generator", .hundredths, help: "of one core, the load generator") {
      $0.cores($0.loadCPUMicroseconds)
    }
    fields.add("cpu_ns_per_order", "CPU per order, all nodes", .ns) { $0.cpuNanosecondsPerOrder }
    fields.add("load_cpu_ns_per_order", "CPU per order, load generator", .ns) {
      $0.perOrder($0.loadCPUMicroseconds * 1_000)
    }
    fields.add("wire_bytes_per_order", "network bytes per order, all nodes") { $0.wireBytesPerOrder }
    fields.add("disk_bytes_per_order", "disk bytes per order, all nodes") { $0.perOrder($0.diskBytes) }
    fields.add("journal_bytes_per_order", "journal bytes per order, one node") { $0.journalBytesPerOrder }
    fields.add("file_bytes", "files of one node", .bytesAsMiB) { $0.fileBytes }
    fields.add("reapplications_per_1000", "entries reapplied after a rollback, per 1,000") {
      $0.reapplicationsPerThousand
    }
    fields.add("commit_us_p99", "commit p99", .usAsMs, help: "the last 1,000 commits, at the slowest node") {
      $0.commitMicroseconds
    }
    fields.add("sent", "orders sent, with cancels and amends") { $0.load.sent }
    fields.add("cancels", "cancels among them") { $0.load.cancels }
    fields.add("too_late", "cancels and amends of already closed orders") { $0.load.tooLate }
    fields.add("rejected", "rejected for another reason") { $0.load.rejected }
    fields.add("fills", "fills") { $0.counts?.fills }
    fields.add("entries", "entries: orders and published fills") { $0.counts?.entries }
    let sealed =
      "members sealed meanwhile. Then wire bytes, reapplications, fills and entries are null; otherwise they count "
      + "from before the first order until the last is final"
    fields.detail("sealed", help: sealed) { $0.sealed }
    fields.add("writers_dropped", "writers dropped") { $0.writersDropped }
    describeState(&fields)
    fields.add("peak_rss", "peak memory of a node", .bytesAsMiB, help: "bytes, each node") {
      $0.peakResidentBytes.map { "\($0)" }
    }
    fields.add("audit_lag", "order history lag at the end, entries", help: "entries when sending ends, each node") {
      $0.auditLag.map { "\($0)" }
    }
    fields.add("audit_lag_max", "order history lag, max, entries") { $0.tables.behindEntries }
    fields.add("audit_lag_ms_max", "order history lag, max", .ms, help: "the same in time") {
      $0.historyBehindMilliseconds
    }
    fields.add("drain_us", "time for order history to catch up", .usAsMs) { $0.drainMicroseconds }
    fields.add("drain_cpu_ns_per_entry", "CPU per entry while catching up, all nodes", .ns) {
      $0.drainNanosecondsPerEntry
    }
    fields.add("reads", "reads of the final book") { $0.load.reads.count }
    fields.add("read_us_p50", "read p50", .usAsMs) { $0.load.reads.value(permille: 500) }
    fields.add("read_us_p99", "read p99", .usAsMs) { $0.load.reads.value(permille: 990) }
    fields.add("tables_kept_up", "order history stayed up to date", .yesOrNo) { $0.tables.keptUp }
    fields.table.note =
      "An order's latency starts when the order is due. At peak throughput, it starts when the order is sent, as "
      + "soon as the window of orders in flight has room. In a market at a fixed or paced rate, the latency ends "
      + "when the order's node reports it final. Otherwise it ends when all nodes have reported that."
    fields.table.charts = [
      Chart(
        picture: "latency-and-rate", title: "Latency until an order is accepted (on one disk), and until it is final",
        x: ["orders_per_second"],
        y: ["accepted_us_p50", "accepted_us_p99", "final_us_p50", "final_us_p99", "final_us_p999", "final_us_max"],
        quantity: "time", scale: .logarithmic)
    ]
  }

  /// How the nodes grow.
  private static func describeState(_ fields: inout Fields<Run>) {
    fields.add("resting_by_minute", "resting orders, max", help: "the most resting orders in each minute") {
      $0.samples.byMinute(\.restingOrders)
    }
    fields.detail("rss_by_minute", help: "the most memory of a node in each minute, bytes") {
      $0.samples.byMinute(\.residentBytes)
    }
    for (key, place) in [("first", \[UInt64].first), ("last", \[UInt64].last)] {
      fields.add("rss_\(key)_minute", "memory of a node, \(key) minute", .bytesAsMiB, help: "null for one minute") {
        let minutes = $0.samples.byMinute(\.residentBytes)
        return minutes.count > 1 ? minutes[keyPath: place] : nil
      }
    }
  }

  private static func describePeer(_ fields: inout Fields<(peer: PeerRate, peak: Int)>) {
    fields.add("system", "system", .text) { $0.peer.name }
    fields.detail("title") { $0.peer.title }
    fields.add("writes_per_second", "operations/s") { $0.peer.writesPerSecond }
    fields.add("cpu_ns_per_write", "server CPU per operation", .ns) { $0.peer.cpuNanosecondsPerWrite }
    fields.add("encoded_bytes", "small value, bytes") { $0.peer.steady == nil ? $0.peer.encodedBytes : nil }
    fields.add("encoded_writes_per_second", "small values/s") {
      $0.peer.steady == nil ? $0.peer.encodedWritesPerSecond : nil
    }
    fields.add("reached", "rate reached", .yesOrNo, help: "with --rate, as are the next five") {
      $0.peer.steady?.reachesRate
    }
    for (name, permille) in [("p50", 500), ("p99", 990)] {
      fields.add("final_us_\(name)", name, .usAsMs, help: "until it was acknowledged") {
        $0.peer.steady?.latency.percentile(permille: permille).microseconds
      }
    }
    fields.add("cpu_percent", "cores", .hundredths, help: "of one core, all servers") { $0.peer.steady?.cpuPercent }
    fields.detail("load_cpu_percent") { $0.peer.steady?.loadCPUPercent }
    fields.detail("failed", help: "values that were refused, or not stored 2 s after the end") {
      $0.peer.steady?.failed
    }
    fields.add("per_rialto", "Rialto ÷ this system", .hundredths, help: "Rialto's peak ÷ its rate, in hundredths") {
      $0.peer.writesPerSecond == 0 ? 0 : $0.peak * 100 / $0.peer.writesPerSecond
    }
    fields.table.show("title", "settings", .text)
    fields.table.note =
      "The peak throughput of each other system is measured twice: with values of 100 bytes, and with small values, "
      + "the size of an order on Rialto's network."
    fields.table.rows = { result in
      var copies = ["writes_per_second": "orders_per_second", "cpu_ns_per_write": "cpu_ns_per_order"]
      // At the peak the other systems have none of these.
      if result["runs"].items.first?["rate"].integer == 0 {
        for key in ["final_us_p50", "final_us_p99", "cpu_percent"] { copies[key] = "" }
      }
      let own = result["runs"].items.first?.adding(
        ["system": "Rialto", "title": "fsync on every node"], copies: copies)
      return [own ?? .null] + result["peers"].items
    }
    fields.table.charts = [
      Chart(
        picture: "throughput",
        title: "Rialto: matched, on disk and final on all nodes; others: written to three members",
        x: ["system"], y: ["writes_per_second"], quantity: "operations per second"),
      Chart(
        picture: "throughput", title: "CPU time of all servers, without the load generator", x: ["system"],
        y: ["cpu_ns_per_write"],
        quantity: "CPU per operation", scale: .logarithmic),
    ]
  }
}
