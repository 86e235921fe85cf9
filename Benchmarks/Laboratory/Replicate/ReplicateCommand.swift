import ArgumentParser
import Commands
import Foundation
import Load
import OrderBook
import PeerSystems
import Primitives
import RialtoClient
import Workloads

extension BenchCommand {
  struct Replicate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "replicate",
      abstract: "Measure how many orders a second a cluster makes final, and the cost of each.",
      discussion: """
        Starts node processes on this machine, with a sync before every acknowledgement. One more process sends orders \
        to all of them over the native protocol. An order counts once every node has reported it final: matched in its \
        place in the total order, on the disks of a majority, never to change.

        Without --rate there are two runs. The first keeps --window orders outstanding at each node, and gives the \
        peak. The second runs at half that rate, and gives the latencies that a client sees; --no-latency leaves it \
        out. With --rate there is one run. --search looks for the highest rate at which 99 % of orders are final \
        within --limit-ms. The first run is an overload, since more orders wait than the cluster can take. Every run \
        reports the writers that were dropped although no node was sick.

        Throughput counts the orders that become final during the measurement. Latency covers all orders that are due \
        in that time, even if they become final later. At a fixed rate, an order's time starts when it is due, \
        whatever delays it. At the peak, it starts when the window has room and the order is sent. An order that is \
        not final 60 seconds after the end is lost, and counts as 60 seconds.

        Half of the orders are limit orders that rest; half are immediate and trade with them. Orders have no client \
        order ids. The audit tables are written in the background: the report says how far behind they are when \
        sending ends, and what catching up costs.

        With --peer, another system of three members then takes values of 100 bytes on the same machine, from one \
        client with the window that suits it best; a write counts when it is acknowledged. After that it takes values \
        as long as an order on the wire between Rialto's nodes. The programs come from Scripts/peers, or from the PATH.

        \(ReplicateReport.fields.help)

        Examples:
          rialto bench replicate --nodes 3 --seconds 30
          rialto bench replicate --rate 100000 --reads 100 --json

        Exit codes: 0 done; 1 nothing became final, or over 10 % less than the rate that was to be; orders or reads \
        were refused or lost; a member was sealed; the nodes do not hold the same book and fills at the end; or the \
        run was interrupted; 2 could not.
        """)

    @Option(help: "Nodes.") var nodes = 3
    @Option(help: "How long each run is measured.") var seconds = 30
    @Option(help: "Seconds of load before that, which do not count.") var warmUp = 3
    @Option(help: "Orders a second to all nodes together.") var rate: Int?
    @Option(
      help: """
        Orders a node that are not final everywhere, at most, without a rate. (default: \
        \(ReplicatePlan.underWay) among all nodes)
        """)
    var window: Int?
    @Option(help: "Final books a second that are asked for meanwhile, of all nodes in turn.") var reads = 0
    @Flag(help: "Look for the highest rate within the limit.") var search = false
    @Option(help: "With --search: 99 % of orders must be final within this time.") var limitMs = 20
    @Flag(name: .customLong("no-drain"), help: "Do not wait for the tables for audit.") var noDrain = false
    @Flag(name: .customLong("no-latency"), help: "Leave out the run at half the peak.") var noLatency = false
    @Option(
      name: .customLong("peer"),
      help: ArgumentHelp(
        "Another system beside it: nats, nats-synced, redis or etcd; once for each.", valueName: "system"))
    var beside: [PeerKind] = []
    @Option(help: BenchCluster.peersHelp) var peers: String?
    @Flag(help: BenchCluster.secureHelp) var secure = false
    @Option(help: "Peers that a batch is pushed to.") var fanout = 3
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: BenchCluster.directoryHelp) var dir: String?
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--nodes", nodes, in: 1...32)
      try require("--seconds", seconds, in: 1...86_400)
      try require("--warm-up", warmUp, in: 0...3_600)
      try require("--rate", rate, in: 1...100_000_000)
      try require("--window", window, in: 512...300_000)
      try require("--reads", reads, in: 0...10_000)
      guard !search || rate == nil else {
        throw ValidationError("--search looks for a rate: leave --rate out.")
      }
      try require("--limit-ms", limitMs, in: 1...10_000)
    }

    func run() async throws {
      try await output.report(seed: seed) {
        let plan = ReplicatePlan(
          nodes: nodes, seconds: seconds, warmUp: warmUp, rate: rate,
          window: window ?? max(512, ReplicatePlan.underWay / nodes), reads: reads,
          searchMilliseconds: search ? limitMs : nil, measuresLatency: !noLatency, drains: !noDrain, seed: seed)
        let systems = try beside.map {
          ($0.rawValue, try $0.system(programs: peers, directory: directory(of: $0.rawValue)))
        }
        var report = try await BenchCluster.run(
          nodes: nodes, fanout: fanout, seed: seed, directory: dir, isSecure: secure
        ) { cluster, watch in
          try await ReplicateRun(plan: plan, cluster: cluster, watch: watch).run()
        }
        let encodedBytes = report.bytesPerCopy
        for (name, system) in systems {
          Output.note("measuring \(name)")
          report.peers.append(
            try await BenchCluster.cleaningUp {
              try await PeerRate.measure(name, system, seconds: Double(plan.seconds), encodedBytes: encodedBytes)
            } finally: {
              system.stop()
              if dir == nil { try? FileManager.default.removeItem(atPath: directory(of: name)) }
            })
        }
        return report
      }
    }

    private func directory(of peer: String) -> String {
      (dir ?? BenchCluster.temporary) + "-" + peer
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
      guard let dot = Dot(instrument) else { throw CommandError("'\(instrument)' is no dot") }
      var load = try ReplicateLoad(
        to.addresses, credential: ClientKey.given()?.credential, instrument: dot,
        symbol: parseSymbol(Instruments.defaultSymbol), rate: rate > 0 ? rate : nil, window: window,
        warmUpSeconds: warmUp, seconds: seconds, readsPerSecond: reads, seed: seed)
      let outcome = try load.run(Output.result)
      Output.result(outcome.words)
      // Stay alive until the parent has read this process's CPU time.
      while readLine() != nil {}
    }
  }
}

struct ReplicatePlan: Hashable, Sendable {
  /// The default for outstanding orders at all nodes together. It does not grow with the cluster: the more nodes share
  /// a machine, the later each of them is, and peers request late batches again.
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

  func run() async throws -> ReplicateReport {
    var report = ReplicateReport(plan: plan)
    let record = try await cluster.instrument()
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
    report.failures += try await watch.disagreement()
    let statuses = try await watch.statuses(cluster.names).map(\.status)
    report.bookHash = statuses.first?.bookHash ?? ""
    report.tradesHash = statuses.first?.tradesHash ?? ""
    // The hash covers only the fills that are in the tables.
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
      "\(run.ordersPerSecond.grouped) orders a second, final after \(run.finality?.p50.grouped ?? "?") µs (p50); "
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
