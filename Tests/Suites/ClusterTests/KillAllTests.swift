import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

/// All nodes are killed at once while they accept orders. `RIALTO_KILLS` sets the number of repetitions.
@Suite(.takesTurns, .endsIfItHangs) struct KillAllTests {
  private static let rounds = UInt64(ProcessInfo.processInfo.environment["RIALTO_KILLS"] ?? "") ?? 2
  /// Logs have no holes: of each node the newest orders are enough.
  private static let askedMax = 20

  private func launch(_ cluster: TestCluster) async throws -> [RialtoProcess] {
    let first = try cluster.launch("n1")
    let seed = try await first.address()
    return try [first] + cluster.names.dropFirst().map { try cluster.launch($0, peers: [seed]) }
  }

  /// Sends orders as fast as they are answered, until the node is gone.
  /// - Returns: the ids of the newest that were acknowledged.
  private static func trade(_ client: RialtoClient, _ instrument: Dot, seed: UInt64) async -> [UInt64] {
    var flow = TestFlow(instrument, seed: seed)
    let acknowledged = AcceptedOrders()
    while client.isConnected {
      await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
        for index in 1...100 {
          let (id, command) = flow.order()
          client.submit([command]) { _, outcome in
            if case .accepted(let acceptance) = outcome { acknowledged.add(id, acceptance) }
            if index == 100 { continuation.resume() }
          }
        }
      }
    }
    return acknowledged.all.suffix(askedMax).map(\.0)
  }

  @Test func nothingThatWasAcknowledgedIsMissing() async throws {
    try await withCluster(3) { cluster in
      var processes = try await launch(cluster)
      var generator = SeededGenerator(seed: 1)
      var acknowledged: [UInt64] = []
      var instrument = Dot.none
      for round in 0...Self.rounds {
        var clients: [RialtoClient] = []
        for process in processes { clients.append(try await process.connect()) }
        for client in clients { try await eventually("it takes orders") { try await client.status().ready } }
        if round == 0 {
          instrument = try await clients[0].accepted(.instrument(Instrument(symbol: TestCluster.symbol))).dot
        }
        _ = try await clients.expectAgreement()
        for id in acknowledged {
          for client in clients {
            #expect(try await client.orderIfAny(.client(ClientOrderID(id))) != nil, "round \(round)")
          }
        }
        guard round < Self.rounds else { break }

        let before = try await clients[0].status().vector
        let traders = clients.enumerated().map { place, client in
          Task { [instrument] in await Self.trade(client, instrument, seed: 3 * round + UInt64(place) + 1) }
        }
        try await eventually("all have written") { try await clients[0].status().entries > before.reduce(1_000, +) }
        try await Task.sleep(for: .milliseconds(Int(generator.below(300))))
        for process in processes { process.signal(SIGKILL) }
        for process in processes { #expect(try await process.exitCode() == -SIGKILL) }
        acknowledged = []
        for trader in traders { acknowledged += await trader.value }
        #expect(!acknowledged.isEmpty)
        processes = try await launch(cluster)
      }
      for process in processes { process.signal(SIGTERM) }
      for process in processes { #expect(try await process.exitCode() == 0) }
    }
  }
}
