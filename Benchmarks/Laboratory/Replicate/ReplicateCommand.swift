import ArgumentParser
import Commands
import Foundation
import OrderBook
import PeerSystems
import Primitives
import RialtoClient
import Wire
import Workloads

extension BenchCommand {
  enum ReplicatePeer: String, CaseIterable, ExpressibleByArgument, Sendable {
    case nats
    case natsSynced = "nats-synced"
    case redis
    case etcd
  }

  struct Replicate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "replicate",
      abstract: "Measure how many orders a second a cluster matches, keeps and makes final, and what each costs.",
      discussion: """
        Starts nodes as processes of their own on this machine, with a sync before every acknowledgement, and sends \
        orders to all of them from one more process, over the native protocol. An order counts once every node has \
        said that it is final: matched in its place in the total order, on the disks of a majority, never to change.

        Without --rate there are two runs: one with --window orders of each node under way, whose rate is the peak, \
        and one at half of that rate (leave it out with --no-latency), whose latencies are what a client sees. With \
        --rate there is one run. With --search the highest rate is looked for at which 99 % of orders are final within \
        --limit-ms.

        Throughput is what becomes final while it is measured. Latency is of all orders that are due in that time, \
        also of those that are final later. At a rate an order's time counts from when it was due, whatever held it \
        up. For the peak an order is sent when there is room for it among those under way, and its time counts from \
        then: how long it would have waited for that is not in it. An order that is not final 60 seconds after the end \
        is lost, and counts as 60 seconds.

        Half of the orders are limit orders that rest, half are immediate and trade with them. Orders have no client \
        order ids. The tables for audit are written behind; when sending ends it is told how far behind, and what the \
        rest of it costs.

        With --peer another system of three members takes values of 100 bytes afterwards, on the same machine, from \
        one client with as many unanswered as serves it best; a write counts when it is acknowledged. After that it \
        takes values as long as an order is on its way to one of Rialto's nodes. The programs come from Scripts/peers, \
        or are on the PATH.

        Fields of --json; times in microseconds, sums over all nodes; null is what cannot be told:
          nodes, seed           as asked for
          runs                  each: rate (0: as much as goes), seconds,
                                orders_per_second (final everywhere), accepted (of all
                                orders, those before and after measuring too), refused,
                                lost, accepted_us_p50, _p99, _p999, _max, final_us_p50,
                                _p99, _p999, _max, cpu_ns_per_order,
                                load_cpu_ns_per_order, disk_bytes_per_order; from
                                before the first order until the last is final:
                                wire_bytes_per_order, reapplications_per_1000 (entries
                                applied again after a rollback), fills, entries
                                (orders, and the fills that nodes publish), sealed
                                (members that were sealed meanwhile: then these four
                                are null); peak_rss (bytes, each node), audit_lag
                                (entries at the end of sending, each node), drain_us,
                                drain_cpu_ns_per_entry, reads, read_us_p50,
                                read_us_p99, commit_us_p99 (of the last thousand
                                commits, at the node where it was most), audit_lag_max
                                (looked at every 5 s), journal_bytes_per_order and
                                file_bytes (of one node), tables_kept_up
          peers                 each: system, title, writes_per_second,
                                cpu_ns_per_write, encoded_bytes,
                                encoded_writes_per_second, per_rialto (rate of the peak
                                by its rate, in hundredths)
          goals                 each: name, limit, value, met
          book_hash, trades_hash  of all nodes, at the end
          failures              what must hold and did not; good: whether there is none

        Examples:
          rialto bench replicate --nodes 3 --seconds 30
          rialto bench replicate --rate 100000 --reads 100 --json

        Exit codes: 0 done; 1 nothing became final, or over 10 % less than the rate that was to be; orders or reads \
        were refused or lost; a member was sealed; the nodes do not hold the same book and fills at the end; or the \
        run was interrupted; 2 could not.
        """)

    @Option(help: "Nodes.") var nodes = 3
    @Option(help: "How long each run is measured.") var seconds = 30
    @Option(help: "Before that.") var warmUp = 3
    @Option(help: "Orders a second to all nodes together.") var rate: Int?
    @Option(
      help: """
        Orders a node that are not final everywhere, at most, without a rate. (default: \
        \(ReplicatePlan.underWay) among all nodes)
        """)
    var window: Int?
    @Option(help: "Final books a second that are asked for meanwhile, of all nodes in turn.") var reads = 0
    @Flag(help: "Look for the highest rate within the limit.") var search = false
    @Option(help: "Of --search: 99 % of orders final within this.") var limitMs = 20
    @Flag(name: .customLong("no-drain"), help: "Do not wait for the tables for audit.") var noDrain = false
    @Flag(name: .customLong("no-latency"), help: "Leave out the run at half the peak.") var noLatency = false
    @Option(
      name: .customLong("peer"),
      help: ArgumentHelp(
        "Another system beside it: nats, nats-synced, redis or etcd; once for each.", valueName: "system"))
    var beside: [ReplicatePeer] = []
    @Option(help: "Where Scripts/peers has put the programs. (default: rialto-peers in the user's cache directory)")
    var peers: String?
    @Flag(help: BenchCluster.secureHelp) var secure = false
    @Option(help: "Peers that a batch is pushed to.") var fanout = 3
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: "Directory for the nodes' files, kept; without it, a temporary one that is removed.") var dir: String?
    @OptionGroup var files: BenchFiles
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      guard (1...32).contains(nodes) else { throw ValidationError("--nodes must be between 1 and 32.") }
      guard (1...86_400).contains(seconds) else { throw ValidationError("--seconds must be between 1 and 86,400.") }
      guard (0...3_600).contains(warmUp) else { throw ValidationError("--warm-up must be at most 3,600.") }
      guard (1...100_000_000).contains(rate ?? 1) else { throw ValidationError("--rate must be at least 1.") }
      guard (512...300_000).contains(window ?? 512) else { throw ValidationError("--window must be 512 to 300,000.") }
      guard (0...10_000).contains(reads) else { throw ValidationError("--reads must be at most 10,000.") }
      guard !search || rate == nil else {
        throw ValidationError("--search looks for a rate: leave --rate out.")
      }
      guard (1...10_000).contains(limitMs) else { throw ValidationError("--limit-ms must be 1 to 10,000.") }
    }

    func run() async throws {
      try await explaining {
        let output = try files.opened()
        let plan = ReplicatePlan(
          nodes: nodes, seconds: seconds, warmUp: warmUp, rate: rate,
          window: window ?? max(512, ReplicatePlan.underWay / nodes), reads: reads,
          searchMilliseconds: search ? limitMs : nil, measuresLatency: !noLatency, drains: !noDrain, seed: seed)
        let systems = try peerSystems()
        var report = try await BenchCluster.run(
          nodes: nodes, fanout: fanout, seed: seed, directory: dir, isSecure: secure
        ) { cluster in
          try await ReplicateRun(plan: plan, cluster: cluster).run()
        }
        let encodedBytes = report.bytesPerCopy
        for (name, system) in systems {
          report.peers.append(
            try await BenchCluster.cleaningUp {
              try await PeerRate.measure(name, system, seconds: Double(plan.seconds), encodedBytes: encodedBytes)
            } finally: {
              system.stop()
              if dir == nil { try? FileManager.default.removeItem(atPath: directory(of: name)) }
            })
        }
        try output.tell(report.json, report.lines, report.workload, asJSON: json, of: Self.self, seed: seed)
        for failure in report.failures { Output.errorLine(failure) }
        if !report.failures.isEmpty { throw ExitCode.notGood }
      }
    }

    private func directory(of peer: String) -> String {
      (dir ?? BenchFiles.temporary) + "-" + peer
    }

    private func peerSystems() throws -> [(name: String, system: any PeerSystem)] {
      let programs = PeerPrograms(directory: peers)
      return try beside.map { peer in
        let directory = directory(of: peer.rawValue)
        let system: any PeerSystem =
          switch peer {
          case .nats: try NatsCluster(programs: programs, directory: directory, sync: .interval)
          case .natsSynced: try NatsCluster(programs: programs, directory: directory, sync: .always)
          case .redis: try RedisCluster(programs: programs, directory: directory)
          case .etcd: try EtcdCluster(programs: programs, directory: directory)
          }
        return (peer.rawValue, system)
      }
    }
  }

  /// The process that sends orders.
  struct ReplicateChild: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "replicate-child", shouldDisplay: false)
    @Option var to: AddressList
    @Option var instrument: String
    @Option var rate = 0
    @Option var window: Int
    @Option var warmUp: Int
    @Option var seconds: Int
    @Option var reads: Int
    @Option var seed: UInt64

    func run() throws {
      try explaining {
        guard let dot = Dot(instrument) else { throw CommandError("'\(instrument)' is no dot") }
        var load = try ReplicateLoad(
          ReplicateLoadPlan(
            addresses: to.addresses, instrument: dot, ratePerSecond: rate > 0 ? rate : nil, window: window,
            warmUpSeconds: warmUp, seconds: seconds, readsPerSecond: reads, seed: seed))
        let outcome = try load.run(Output.result)
        Output.result(outcome.words)
        // What this process took of the processor is read from outside, by somebody who may be late.
        while readLine() != nil {}
      }
    }
  }
}

struct ReplicatePlan: Hashable, Sendable {
  /// Orders under way at all nodes together, unless somebody says how many a node may have: the more nodes share a
  /// machine, the later each of them is, and what is late is asked for again.
  static let underWay = 98_304

  var nodes: Int
  var seconds: Int
  var warmUp: Int
  var rate: Int?
  var window: Int
  var reads: Int
  var searchMilliseconds: Int?
  var measuresLatency: Bool
  var drains: Bool
  var seed: UInt64
}

/// Loads on a cluster, and what they cost its processes.
struct ReplicateRun: Sendable {
  static let searchSeconds = 5
  static let searchSteps = 6
  static let noteSeconds = 5
  /// How long the audit tables may take to catch up.
  static let drainSeconds = 1_800

  let plan: ReplicatePlan
  let cluster: LocalCluster
  let watch: ClusterWatch

  init(plan: ReplicatePlan, cluster: LocalCluster) {
    self.plan = plan
    self.cluster = cluster
    watch = ClusterWatch(cluster)
  }

  func run() async throws -> ReplicateReport {
    var report = ReplicateReport(plan: plan)
    let clients = try await cluster.connectAll(account: BenchCluster.account)
    let record = try await Instruments.findOrDefine(
      try Instruments.standard(parseSymbol(Instruments.defaultSymbol)), at: clients)
    for client in clients { await client.close() }
    if let rate = plan.rate {
      report.runs.append(try await measure(record.dot, rate: rate, plan.seconds))
    } else {
      Output.note("the peak: \(plan.window.grouped) orders of each node under way")
      let peak = try await measure(record.dot, rate: nil, plan.seconds)
      report.runs.append(peak)
      if let limit = plan.searchMilliseconds, peak.orders > 0 {
        try await search(record.dot, peak.ordersPerSecond, UInt64(limit) * 1_000, &report)
      }
      if plan.measuresLatency, peak.orders > 0 {
        report.runs.append(try await measure(record.dot, rate: max(1, peak.ordersPerSecond / 2), plan.seconds))
      }
    }
    report.failures = report.runs.flatMap(\.failures)
    report.failures += try await watch.disagreement(cluster.names).map { [$0] } ?? []
    let statuses = try await watch.statuses(cluster.names).map(\.status)
    report.bookHash = statuses.first?.bookHash ?? ""
    report.tradesHash = statuses.first?.tradesHash ?? ""
    // It speaks of what is in the tables.
    if plan.drains, Set(statuses.map(\.tradesHash)).count != 1 {
      report.failures.append("the nodes hold different fills")
    }
    return report
  }

  /// Halves the interval in which the highest rate lies.
  private func search(_ instrument: Dot, _ peak: Int, _ limit: UInt64, _ report: inout ReplicateReport) async throws {
    var low = 0
    var high = peak
    for _ in 0..<Self.searchSteps {
      let rate = (low + high) / 2
      guard rate > 0 else { break }
      var run = try await measure(instrument, rate: rate, Self.searchSeconds)
      run.isTrial = true
      report.runs.append(run)
      let isWithin = (run.finality?.p99 ?? .max) <= limit && run.ordersPerSecond >= rate * 98 / 100
      if isWithin { low = rate } else { high = rate }
    }
    report.highestWithinLimit = low
  }

  private func figures() throws -> [ProcessFigures] {
    try cluster.names.compactMap { try cluster.process($0).map { try ProcessFigures($0.pid) } }
  }

  private func measure(_ instrument: Dot, rate: Int?, _ seconds: Int) async throws -> ReplicateReport.Run {
    let statusesBefore = try await watch.statuses(cluster.names)
    let addresses = cluster.names.compactMap { cluster.process($0)?.address }.joined(separator: ",")
    let child = try BenchChild(
      "orders",
      [
        "bench", "replicate-child", "--to", addresses, "--instrument", "\(instrument)", "--rate", "\(rate ?? 0)",
        "--window", "\(plan.window)", "--warm-up", "\(plan.warmUp)", "--seconds", "\(seconds)", "--reads",
        "\(plan.reads)", "--seed", "\(plan.seed)",
      ])
    var run = ReplicateReport.Run(rate: rate ?? 0)
    func expect(_ word: String) throws {
      let words = try child.nextWords()
      guard words == [word] else { throw child.nonsense(words) }
    }
    try expect("measuring")
    let before = try figures()
    let diskBefore = DiskFigures.writtenBytes(under: cluster.directory.path)
    let loadBefore = try ProcessFigures(child.pid)
    let progress = Task {
      var lagMax: UInt64 = 0
      for second in stride(from: Self.noteSeconds, to: seconds, by: Self.noteSeconds) {
        guard (try? await Task.sleep(for: .seconds(Self.noteSeconds))) != nil else { break }
        let lag = (try? await watch.statuses(cluster.names))?.map(\.status.auditLag).max() ?? 0
        lagMax = max(lagMax, lag)
        let memory = (try? figures())?.map(\.peakResidentBytes).max() ?? 0
        Output.note("\(second) of \(seconds) s; tables \(lag.counted("entry")) behind; \(memory >> 20) MiB at most")
      }
      return lagMax
    }
    defer { progress.cancel() }
    try expect("measured")
    let after = try figures()
    let diskAfter = DiskFigures.writtenBytes(under: cluster.directory.path)
    let loadAfter = try ProcessFigures(child.pid)
    run.auditLag = try await watch.statuses(cluster.names).map(\.status.auditLag)
    progress.cancel()
    run.auditLagMax = max(await progress.value, run.auditLag.max() ?? 0)
    let words = try child.nextWords()
    guard run.read(words) else { throw child.nonsense(words) }
    try child.finish()
    run.microseconds = UInt64(seconds) * 1_000_000
    run.note(before, after)
    run.loadCPUMicroseconds = loadAfter.cpuMicroseconds - loadBefore.cpuMicroseconds
    if let diskBefore, let diskAfter { run.diskBytes = diskAfter - diskBefore }
    let statusesAfter = try await watch.statuses(cluster.names)
    run.note(cluster.names, statusesBefore, statusesAfter)
    run.commitMicroseconds = statusesAfter.map(\.status.fsyncP99Microseconds).max() ?? 0
    Output.note(
      "\(run.ordersPerSecond.grouped) orders a second, final after \(run.finality?.text ?? "?"); "
        + "the audit tables lag by \(run.auditLag.max() ?? 0)")
    if plan.drains { try await drain(&run) }
    run.fileBytes = DiskFigures.bytes(in: cluster.directory.node(cluster.names[0]).path)
    // The most is needed while the last orders become final, and while the tables catch up.
    run.peakResidentBytes = try figures().map(\.peakResidentBytes)
    return run
  }

  /// Waits until the tables for audit have caught up.
  private func drain(_ run: inout ReplicateReport.Run) async throws {
    let before = try figures()
    let start = ContinuousClock.now
    try await BenchCluster.wait(for: "the audit tables", seconds: Self.drainSeconds) {
      let statuses = try await watch.statuses(cluster.names).map(\.status)
      return statuses.count == cluster.names.count && statuses.allSatisfy { $0.auditLag == 0 && $0.tentative == 0 }
    }
    run.drainMicroseconds = UInt64(start.duration(to: .now).microseconds)
    let spent = zip(before, try figures()).reduce(0) { $0 + $1.1.cpuMicroseconds - $1.0.cpuMicroseconds }
    let lag = run.auditLag.reduce(0, +) / UInt64(max(1, run.auditLag.count))
    run.drainNanosecondsPerEntry = lag == 0 ? 0 : spent * 1_000 / lag
  }
}
