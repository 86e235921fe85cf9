import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Server

/// Whether a restarted process keeps its origin. The cluster has two members, so neither can drop the other during the
/// restart.
@Suite(.takesTurns, .endsIfItHangs) struct TermEndTests {
  /// Starts the first member again, and waits until it takes orders.
  private func launch(_ cluster: TestCluster) async throws -> (RialtoProcess, RialtoClient) {
    let process = try cluster.launch("n1", peers: [cluster.address("n2")])
    let client = try await process.connect()
    try await eventually("it takes orders") { try await client.status().ready }
    return (process, client)
  }

  private func place(_ client: RialtoClient, _ instrument: Dot) async throws -> Dot {
    let order = try await client.accepted(.limit(instrument, .buy, 5, 1))
    try await client.waitUntilFinal(order, timeoutMilliseconds: UInt64(Patience.milliseconds))
    return order.dot
  }

  @Test func aStopKeepsTheOriginAndAKillEndsIt() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n2")
      var (process, client) = try await launch(cluster)
      let instrument = try await client.accepted(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      var orders = [try await place(client, instrument)]
      for signal in [SIGTERM, SIGKILL] {
        process.signal(signal)
        _ = try await process.exitCode()
        (process, client) = try await launch(cluster)
        orders.append(try await place(client, instrument))
      }
      #expect(orders.map(\.origin) == [cluster.origin("n1"), cluster.origin("n1"), OriginIndex(2)])
      let status = try await [client, cluster.connect("n2")].expectAgreement()
      #expect(status.view == 2 && status.members.sorted() == cluster.names)
      for order in orders { _ = try await client.order(order, is: .open) }
    }
  }

  /// A repair reloads the node from its disk, and so ends its term.
  @Test func oneProcessRenewsItsTermAgainAndAgain() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let server = try cluster.server("n1")
      var orders = [try await place(cluster.connect("n1"), instrument)]
      for start in 1...3 {
        try await server.loop.submit { server.life.reload() }.get()
        try await eventually("the term is over") { cluster.log.count("continues as a new origin") == start }
        let client = try await cluster.connect("n1")
        try await eventually("it takes orders") { try await client.status().ready }
        orders.append(try await place(client, instrument))
      }
      #expect(Set(orders.map(\.origin)).count == 4)
    }
  }

  /// A crash loses one batch at most.
  @Test func aDiskThatLacksTwoBatchesWasSetBack() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n2")
      var (process, client) = try await launch(cluster)
      let instrument = try await client.accepted(.instrument(Instrument(symbol: TestCluster.symbol))).dot
      _ = try await place(client, instrument)
      process.signal(SIGSTOP)
      try await eventually("it stands still") {
        try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process.pid)/task").allSatisfy {
          try String(contentsOfFile: "/proc/\(process.pid)/task/\($0)/stat", encoding: .utf8).contains(") T ")
        }
      }
      let (directory, copy) = (cluster.directory("n1"), cluster.path + "/copy")
      try FileManager.default.copyItem(atPath: directory, toPath: copy)
      process.signal(SIGCONT)
      let later = [try await place(client, instrument), try await place(client, instrument)]
      process.signal(SIGKILL)
      _ = try await process.exitCode()
      try FileManager.default.removeItem(atPath: directory)
      try FileManager.default.moveItem(atPath: copy, toPath: directory)

      (process, client) = try await launch(cluster)
      try await eventually("it says so") { process.errors.contains("data was lost") }
      for order in later { _ = try await client.order(order, is: .open) }
    }
  }
}
