import ArgumentParser
import CommandSupport
import Commands
import Experiments
import Load
import Measuring
import PeerSystems

extension BenchCommand {
  enum LatencyPeer: String, CaseIterable, ExpressibleByArgument, Sendable {
    case nats
    case etcd
  }

  struct Latency: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "latency",
      abstract: "Measure the latency of one order on an idle cluster, compared with NATS JetStream and etcd.",
      discussion: """
        Sends one order at a time to three idle nodes. Each order is timed until its node has it on disk (accepted), \
        and until its outcome can never change (final). The benchmark also writes values of 100 bytes to NATS \
        JetStream (three replicas, sync_interval: always) and to etcd (three members), and appends 100 bytes to a file \
        with fdatasync. The systems alternate after each --block of operations, and use the same directory. All \
        systems run the whole time. A final order and a peer's write are on the disks of a quorum. An accepted order \
        is on one disk, and is tentative.

        The client uses each system's own protocol over one blocking socket. A ping, which the server answers without \
        its peers, shows the cost of that client. Requests go to the leader of NATS and etcd. Rialto has no leader, so \
        its requests go to the first node. The peers' binaries come from Scripts/peers, or from the PATH.

        Goals: an order is final sooner than a write to either peer, and a commit takes at most 1.2 times as long as \
        an overwrite with fdatasync. A missed goal is shown, but is a failure only with --strict, since disks differ.

        \(OrderLatencyReport.fields.help)

        Examples:
          rialto bench latency --json
          rialto bench latency --orders 500 --skip etcd

        Exit codes: 0 done; 1 an order was refused or never became final, the nodes do not hold the same book at the \
        end, or the run was interrupted; 2 the benchmark could not run.
        """)

    @Option(help: "Orders that are measured, and values for each peer.") var orders = 2_000
    @Option(help: "Orders before those, which do not count.") var warmUp = 300
    @Option(help: "Operations in a row, before switching to the next system.") var block = 100
    @Option(
      name: .customLong("skip"), help: ArgumentHelp("Leave a peer out: nats or etcd; once for each.", valueName: "peer")
    )
    var skipped: [LatencyPeer] = []
    @Option(help: .peers) var peers: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .secure) var secure = false
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--orders", orders, in: 1...10_000_000)
      try require("--warm-up", warmUp, in: 0...1_000_000)
      try require("--block", block, in: 1...100_000)
    }

    func review(_ options: inout OptionReview) {
      options.ignores("peers", if: LatencyPeer.allCases.allSatisfy(skipped.contains), "when all peers are skipped")
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        let systems: [Peer] = try LatencyPeer.allCases.filter { !skipped.contains($0) }.map { peer in
          let kind: PeerKind = peer == .nats ? .natsSynced : .etcd
          return (peer.rawValue, try kind.system(programs: peers, directory: "\(dir ?? Scratch.temporary)/\(peer)"))
        }
        let experiment = Experiment(
          seed: seed, directory: dir, isSecure: secure, peers: systems.map { $0.system })
        return try await experiment.run { try await measure($0, systems) }
      }
    }

    private typealias Peer = (name: String, system: any PeerServers & PeerSystem)
    private static let pingsPerBlock = 20

    /// One order at a time, and one value at a time, in turns.
    private func measure(_ cluster: BenchCluster, _ peers: [Peer]) async throws -> OrderLatencyReport {
      var report = OrderLatencyReport(plan: self)
      for (name, system) in peers {
        Output.note("starting \(name)")
        try await system.start()
        report.peers.append(.init(name: name, title: system.title, client: system.clientTitle))
      }
      let probe = try SyncProbe(directory: cluster.nodes.directory.path)
      let inPlace = try SyncProbe(directory: cluster.nodes.directory.path, .overwriting)
      let trader = try await cluster.singleOrders(seed: seed)
      Output.note("warming up: \(warmUp) each")
      try await trader.trade(warmUp)
      for (_, system) in peers { try await Timing.repeated(warmUp) { try system.write(PeerServers.value) } }
      var nextNote = ContinuousClock.now + .seconds(5)
      for done in stride(from: 0, to: orders, by: block) {
        let count = min(block, orders - done)
        report.sync += try await Timing.repeated(count) { try probe.write() }
        report.syncInPlace += try await Timing.repeated(count) { try inPlace.write() }
        let times = try await trader.trade(count)
        report.accepted += times.map(\.accepted)
        report.final += times.map(\.final)
        report.pings += try await Timing.repeated(Self.pingsPerBlock) { try trader.ping() }
        try await cluster.statuses()
        for (index, peer) in peers.enumerated() {
          report.peers[index].writes += try await Timing.repeated(count) { try peer.system.write(PeerServers.value) }
          report.peers[index].pings += try await Timing.repeated(Self.pingsPerBlock) { try peer.system.ping() }
        }
        guard ContinuousClock.now >= nextNote else { continue }
        nextNote += .seconds(5)
        Output.note("\((done + count).grouped) of \(orders.grouped)")
      }
      report.commits = try await cluster.statuses().map(\.fsyncP50Microseconds)
      report.historyBehind = cluster.historyBehind
      report.failures = try await cluster.disagreement()
      return report
    }
  }
}
