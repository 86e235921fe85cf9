import ArgumentParser
import Commands
import Foundation
import Load
import PeerSystems
import Primitives
import RialtoClient

extension BenchCommand {
  enum LatencyPeer: String, CaseIterable, ExpressibleByArgument, Sendable {
    case nats
    case etcd
  }

  struct Latency: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "latency",
      abstract: "Measure how long one order takes on an unloaded cluster, beside NATS JetStream and etcd.",
      discussion: """
        Sends one order at a time to three idle nodes, and times it until its node has it on disk (accepted) and until \
        it can never change (final). In turns, a block each, in the same directory, it also writes a value of 100 \
        bytes to NATS JetStream (three replicas, sync_interval: always) and to etcd (three members), and appends 100 \
        bytes to a file with fdatasync. A final order and a peer's write are on a majority's disks; an accepted order \
        is on one disk, and is tentative. All systems run the whole time.

        Each system is asked in its own protocol over one blocking socket. The ping, which the other side answers by \
        itself, shows the cost of that client. Peers are asked at their leader; Rialto has none, and is asked at the \
        first node. The programs come from Scripts/peers, or from the PATH.

        Goals: final after 0.4 ms (p50) and 1.5 ms (p99) where the sync takes 0.05 ms, and sooner than both peers; \
        a commit within 1.2 times the sync in place. A missed goal is shown, but is a failure only with --strict, \
        since disks differ.

        \(OrderLatencyReport.fields.help)

        Examples:
          rialto bench latency --json
          rialto bench latency --orders 500 --skip etcd

        Exit codes: 0 done; 1 an order was refused or never became final, the nodes do not hold the same book at the \
        end, or the run was interrupted; 2 could not.
        """)

    @Option(help: "Orders that are measured, and values for each peer.") var orders = 2_000
    @Option(help: "Orders before those, which do not count.") var warmUp = 300
    @Option(help: "Orders in a row, before another system has its turn.") var block = 100
    @Option(
      name: .customLong("skip"), help: ArgumentHelp("Leave a peer out: nats or etcd; once for each.", valueName: "peer")
    )
    var skipped: [LatencyPeer] = []
    @Option(help: BenchCluster.peersHelp) var peers: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: BenchCluster.directoryHelp) var dir: String?
    @Flag(help: BenchCluster.secureHelp) var secure = false
    @Flag(help: BenchCluster.strictHelp) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--orders", orders, in: 1...10_000_000)
      try require("--warm-up", warmUp, in: 0...1_000_000)
      try require("--block", block, in: 1...100_000)
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        let systems = try LatencyPeer.allCases.filter { !skipped.contains($0) }.map { peer in
          let kind: PeerKind = peer == .nats ? .natsSynced : .etcd
          return (
            peer.rawValue, try kind.system(programs: peers, directory: "\(dir ?? BenchCluster.temporary)/\(peer)")
          )
        }
        return try await BenchCluster.run(
          nodes: 3, seed: seed, directory: dir, logLevel: "warning", isSecure: secure,
          stopOthers: { for (_, system) in systems { system.stop() } },
          work: { try await LatencyRun(plan: self, cluster: $0, watch: $1, peers: systems).run() })
      }
    }
  }
}

/// One order at a time, and one value at a time, in turn.
struct LatencyRun {
  static let valueBytes = 100
  /// Pings in a block.
  static let pings = 20

  let plan: BenchCommand.Latency
  let cluster: LocalCluster
  let watch: ClusterWatch
  let peers: [(name: String, system: any PeerSystem)]

  func run() async throws -> OrderLatencyReport {
    for (name, system) in peers {
      Output.note("starting \(name)")
      try await system.start()
    }
    let probe = try SyncProbe(directory: cluster.directory.path)
    let inPlace = try SyncProbe(directory: cluster.directory.path, .overwriting)
    let trader = try await cluster.singleOrders(seed: plan.seed)
    let value = [UInt8](repeating: 0x61, count: Self.valueBytes)
    Output.note("warming up: \(plan.warmUp) each")
    try await trader.trade(plan.warmUp)
    for (_, system) in peers { try await Timing.repeated(plan.warmUp) { try system.write(value) } }
    trader.forget()

    var report = OrderLatencyReport(plan: plan)
    report.peers = peers.map {
      OrderLatencyReport.Peer(name: $0.name, title: $0.system.title, client: $0.system.clientTitle)
    }
    var left = plan.orders
    var nextNote = ContinuousClock.now + .seconds(5)
    while left > 0 {
      let count = min(plan.block, left)
      left -= count
      report.sync += try await Timing.repeated(count) { try probe.write() }
      report.syncInPlace += try await Timing.repeated(count) { try inPlace.write() }
      try await trader.trade(count)
      try await trader.ping(Self.pings)
      _ = try await watch.statuses(cluster.names)
      for (index, peer) in peers.enumerated() {
        report.peers[index].writes += try await Timing.repeated(count) { try peer.system.write(value) }
        report.peers[index].pings += try await Timing.repeated(Self.pings) { try peer.system.ping() }
      }
      if ContinuousClock.now >= nextNote {
        nextNote += .seconds(5)
        Output.note("\((plan.orders - left).grouped) of \(plan.orders.grouped)")
      }
    }
    report.accepted = trader.accepted
    report.final = trader.final
    report.pings = trader.pings
    report.commits = try await watch.statuses(cluster.names).map(\.status.fsyncP50Microseconds)
    report.tablesBehind = await watch.tablesBehind
    report.failures = try await watch.disagreement()
    return report
  }
}
