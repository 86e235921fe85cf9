import CommandSupport
import Experiments
import Load
import Measuring
import PeerSystems

/// `bench replicate --single`: one order at a time, on an idle cluster.
extension BenchCommand.Replicate {
  private static let pingsPerBlock = 20

  /// Alternates between the disk, Rialto and each peer. All systems run the whole time.
  func measure(single orders: Int, _ cluster: BenchCluster, _ peers: [Peer]) async throws -> SingleOrderReport {
    var report = SingleOrderReport(orders: orders, seed: seed)
    for (name, system) in peers {
      Output.note("starting \(name)")
      try await system.start()
      report.peers.append(.init(name: name, title: system.title, client: system.clientTitle))
    }
    let probe = try SyncProbe(directory: cluster.nodes.directory.path)
    let inPlace = try SyncProbe(directory: cluster.nodes.directory.path, .overwriting)
    let trader = try await cluster.singleOrders(seed: seed)
    Output.note("warming up: \(SingleOrderReport.warmUp) each")
    try await trader.trade(SingleOrderReport.warmUp)
    for (_, system) in peers {
      try await Timing.repeated(SingleOrderReport.warmUp) { try system.write(PeerServers.value) }
    }
    var nextNote = ContinuousClock.now + .seconds(5)
    for done in stride(from: 0, to: orders, by: SingleOrderReport.block) {
      let count = min(SingleOrderReport.block, orders - done)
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
