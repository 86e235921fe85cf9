import ArgumentParser
import ClusterCommands
import CommandSupport
import Commands
import Experiments
import Load
import Measuring
import OrderBook
import PeerSystems
import Primitives
import RialtoClient
import Server
import TraderCommands
import Workloads

extension BenchCommand {
  struct Replicate: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "replicate",
      abstract: "Measure a cluster's throughput and latency until orders are final, and the cost of each order.",
      discussion: """
        Starts node processes on this machine, which fsync before every acknowledgement. One more process sends orders \
        to all nodes over the native protocol. An order counts once every node has reported it final: it is matched at \
        its position in the total order, is on the disks of a quorum, and will never change. Cancels and amends count \
        as orders.

        Workloads:
          market   the random market of `rialto cluster run`: client order ids,
                   44 % cancels, a gateway in each node; but 1,000 accounts,
                   each with a connection of its own
          funded   the same with balances: every account has deposits
          terms    funded, with price bands; every account has a rebate, a taker
                   fee and a cap on open orders of its own
          paired   the simplest orders: one account, no ids, no cancels, no
                   gateway; half are makers, and half are takers

        Without --rate there are two runs. The first keeps --window orders in flight at each node, and gives the peak \
        throughput. It is an overload, since more orders wait than the cluster can process. The second runs at half \
        the peak, and gives the latencies that a client sees; --no-latency skips it. With --rate there is one run. \
        Every run reports the writers that were dropped although no node was faulty.

        --search looks for the highest rate at which 99 % of orders are final within --limit-ms. --search-tables \
        replaces these runs with one run at the highest rate at which all nodes keep their order history up to date. \
        That rate counts if no final entry waited more than one second to be written to the history tables.

        At a fixed rate, orders are due at even intervals. Up to 6,000 orders per second, each order is sent alone. \
        Above that, 6,000 frames per second carry the orders. At peak throughput, a frame has 64 orders of one \
        account, or 512 orders of the paired workload.

        Throughput counts the orders that become final during the measurement. Latency covers all orders that are due \
        in that time, even if they become final later. At a fixed rate, an order's latency starts when the order is \
        due, whatever delays it. At peak throughput, it starts when the window has room and the order is sent. An \
        order that is not final 60 seconds after the end is lost, and counts as 60 seconds.

        In a market at a fixed rate, accounts receive reports on their orders, and an order's latency ends with its \
        final report. Above 3,000 orders per second only some accounts receive reports, and the latency is that of \
        their orders. In all other runs, the latency ends when all nodes have reported the order final.

        Order history is written in the background. The report says how far it lags, and what catching up costs.

        With --peer, the benchmark then writes values of 100 bytes to another system of three members on the same \
        machine. It uses one client, with the number of writes in flight that suits that system best. A write counts \
        when it is acknowledged. A second measurement uses values as large as an order on the wire between Rialto's \
        nodes. With --rate, NATS and etcd get that rate instead, on the same schedule; the run does not fail if they \
        cannot reach it. The peers' binaries come from Scripts/peers, or from the PATH.

        With --delay-ms, a relay delays all bytes between members by that time in each direction, for every system. \
        Clients have no delay. NATS and etcd then have a client at each member, as Rialto always has.

        --single replaces the load with one plain order at a time, to the first of the idle nodes. The orders \
        alternate with single writes to each --peer's leader, and with writes of 100 bytes to a file with fdatasync. \
        Each client uses one blocking socket. A ping shows the cost of that client.

        Goals, for a market on three nodes: no writer is dropped. With --search-tables, order history stays up to \
        date. With --rate, the median latency is below that of each peer that fsyncs, and the p99 is at most 1.5 \
        times the peer's. Goals with --single: an order is final no later than a write to any peer, and a commit \
        takes at most 1.2 times as long as an overwrite with fdatasync.

        \(ReplicateReport.fields.help)

        With --single, the result has other fields.

        \(SingleOrderReport.fields.help)

        Examples:
          rialto bench replicate --nodes 3 --seconds 30
          rialto bench replicate --rate 100000 --reads 100 --json
          rialto bench replicate --rate 3000 --peer etcd --peer nats-synced
          rialto bench replicate --rate 600 --delay-ms 20 --peer etcd
          rialto bench replicate --search-tables --seconds 300 --peer nats
          rialto bench replicate --single 2000 --secure --peer etcd
          rialto bench replicate --workload funded --program old/rialto

        Exit codes: 0 done; 1 nothing became final, or throughput was over 10 % below the requested rate; orders or \
        reads were refused or lost; the book rejected orders; a member was sealed; the nodes do not hold the same book \
        and fills at the end; a peer failed; or the run was interrupted; 2 the benchmark could not run.
        """)

    @Option(help: "Nodes.") var nodes = 3
    @Option(help: "The orders.") var workload = LoadFlow.market
    @Option(help: "The client order ids of a market: random ones of 32 characters, or ascending integers.")
    var ids = LoadIDs.random
    @Option(help: "With --rate: milliseconds from one member to another, each way.") var delayMs: Int?
    @Option(help: .program) var program: String?
    @Option(help: "How long each run is measured.") var seconds = 30
    @Option(help: "Seconds of load before that, which do not count.") var warmUp = 3
    @Option(help: "Orders per second to all nodes together.") var rate: Int?
    @Option(help: ArgumentHelp("Time this many orders, one at a time.", valueName: "orders")) var single: Int?
    @Option(
      help:
        "Without a rate: the most orders in flight at each node. (default: \(inFlight) among all nodes)")
    var window: Int?
    @Option(help: "Reads of the final book per second during the load, round robin over all nodes.") var reads = 0
    @Flag(help: "Look for the highest rate within the limit.") var search = false
    @Flag(help: "Look for the highest rate at which order history lags by at most one second.") var searchTables = false
    @Option(help: "With --search: 99 % of orders must be final within this time.") var limitMs = 20
    @Flag(name: .customLong("no-drain"), help: "Do not wait for order history to catch up.") var noDrain = false
    @Flag(name: .customLong("no-latency"), help: "Leave out the run at half the peak.") var noLatency = false
    @Option(
      name: .customLong("peer"),
      help: ArgumentHelp(
        "A system to compare with: nats, nats-synced, redis or etcd; once for each.", valueName: "system"))
    var beside: [PeerKind] = []
    @Option(help: .peers) var peers: String?
    @Flag(help: .secure) var secure = false
    @Option(help: "Peers that a batch is pushed to.") var fanout = 3
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    /// The default for outstanding orders at all nodes together. It does not grow with the cluster: the more nodes
    /// share a machine, the later each of them is, and peers request late batches again.
    private static let inFlight = 98_304
    /// A long run with the history tables is held against a peer's peak, which needs no more time than this.
    private static let peakSecondsMax = 10

    var windowOfNode: Int { window ?? max(512, Self.inFlight / nodes) }

    func validate() throws {
      try require("--nodes", nodes, in: 1...32)
      try require("--seconds", seconds, in: 1...86_400)
      try require("--warm-up", warmUp, in: 0...3_600)
      try require("--rate", rate, in: 1...100_000_000)
      try require("--single", single, in: 1...10_000_000)
      try require("--window", window, in: 512...300_000)
      try require("--reads", reads, in: 0...10_000)
      guard !search || rate == nil else {
        throw ValidationError("--search looks for a rate: leave --rate out.")
      }
      guard !searchTables || !search && rate == nil else {
        throw ValidationError("--search-tables looks for a rate: leave --rate and --search out.")
      }
      try require("--delay-ms", delayMs, in: 0...200)
      guard delayMs == nil || rate != nil && nodes > 1 && !beside.contains(.redis) else {
        throw ValidationError("--delay-ms needs --rate and at least two nodes, and does not work with --peer redis.")
      }
      try require(program: program, "--program")
      try require("--limit-ms", limitMs, in: 1...10_000)
    }

    func review(_ options: inout OptionReview) {
      options.ignores(
        "workload", "ids", "delay-ms", "seconds", "warm-up", "rate", "window", "reads", "search", "search-tables",
        "no-drain", "no-latency", if: single != nil, "with --single")
      options.ignores("limit-ms", if: !search, "without --search")
      options.ignores("ids", if: workload == .paired, "on paired orders, which have none")
      options.ignores("window", if: rate != nil, "with --rate")
      options.ignores("no-latency", if: rate != nil || searchTables, "with --rate or --search-tables")
      options.ignores("peers", if: beside.isEmpty, "without --peer")
    }

    typealias Peer = (name: String, system: any PeerServers & PeerSystem)

    /// - Parameter prefix: each peer's directory is this path and the peer's name.
    private func systems(at prefix: String) throws -> [Peer] {
      try beside.map { ($0.rawValue, try $0.system(programs: peers, directory: prefix + $0.rawValue)) }
    }

    func run() async throws {
      if let single {
        return try await output.report(seed: seed, isStrict: strict) {
          let systems = try systems(at: "\(dir ?? Scratch.temporary)/")
          let experiment = Experiment(
            nodes: nodes, fanout: fanout, seed: seed, directory: dir, isSecure: secure, program: program,
            peers: systems.map { $0.system })
          return try await experiment.run { try await measure(single: single, $0, systems) }
        }
      }
      try await output.report(seed: seed, isStrict: strict) {
        let systems = try systems(at: "\(dir ?? Scratch.temporary)-")
        let experiment = Experiment(
          nodes: nodes, fanout: fanout, seed: seed, directory: dir, isSecure: secure, hasGateways: workload != .paired,
          program: program)
        var report = try await measure(experiment)
        let encodedBytes = report.bytesPerCopy
        for (name, system) in systems {
          Output.note("measuring \(name)")
          do {
            report.peers.append(try await experiment.run(system) { try await measure(name, system, encodedBytes) })
          } catch let error as BenchError {
            report.failures.append("\(name): \(error)")
          }
        }
        return report
      }
    }

    private func measure(_ experiment: Experiment) async throws -> ReplicateReport {
      var experiment = experiment
      let relay = try delayMs.map { try DelayRelay(members: nodes, delayMicroseconds: UInt64($0) * 1_000) }
      defer { relay?.stop() }
      if let relay { experiment.further = try relay.start(between: ClusterDirectory.names(nodes)) }
      return try await experiment.run { try await ReplicateRun(plan: self, cluster: $0).run() }
    }

    private func measure(_ name: String, _ system: any PeerSystem, _ encodedBytes: Int) async throws -> PeerRate {
      guard let rate, let steady = system as? any SteadyPeer else {
        let seconds = searchTables ? min(seconds, Self.peakSecondsMax) : seconds
        return try await PeerRate.measure(name, system, seconds: Double(seconds), encodedBytes: encodedBytes)
      }
      let relay = try delayMs.map {
        try DelayRelay(members: PeerServers.memberCount, delayMicroseconds: UInt64($0) * 1_000)
      }
      defer { relay?.stop() }
      return try await PeerRate.measure(name, steady, rate: rate, warmUpSeconds: warmUp, seconds: seconds, relay: relay)
    }
  }

  /// The process that sends orders.
  struct ReplicateChild: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "replicate-child", shouldDisplay: false)
    @Option var to: AddressList
    @Option var workload: LoadFlow
    @Option var instrument: String
    @Option var rate = 0
    @Option var window: Int
    @Option var warmUp: Int
    @Option var seconds: Int
    @Option var reads: Int
    @Option var seed: UInt64
    @Option var ids = LoadIDs.random
    @Flag var paced = false

    func run() async throws {
      guard let dot = Dot(instrument) else { throw CommandError("'\(instrument)' is no dot") }
      ConnectionLimits.raiseFilesMax()
      let addresses = try await to.addresses()
      let pacer = paced ? HistoryPacer() : nil
      let clients = paced ? try await NodeConnector.connect(toAll: addresses, account: BenchCluster.account) : []
      let pacing = Task { await pacer?.watch(nodes: clients.count) { clients[$0] } }
      let outcome = try await onThread {
        var load = try ReplicateLoad(
          addresses, credential: ClientKey.given()?.credential, flow: workload, instrument: dot,
          symbol: parseSymbol(Instruments.defaultSymbol), rate: rate > 0 ? rate : nil, window: window,
          warmUpSeconds: warmUp, seconds: seconds, readsPerSecond: reads, seed: seed, ids: ids, pacer: pacer)
        return try load.run(Output.result)
      }
      pacing.cancel()
      try BenchChild.print(result: outcome)
      // Stay alive until the parent has read this process's CPU time.
      while readLine() != nil {}
    }
  }
}

extension LoadFlow: ExpressibleByArgument {}
extension LoadIDs: ExpressibleByArgument {}
