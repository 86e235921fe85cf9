import Foundation
import Histories
import Inspect
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import OperatorCommands

/// `diff` finds a book that differs from the replay of its log, while the node does not repair that book.
@Suite(.takesTurns) struct BookDifferenceTests {
  private static func source(_ cluster: TestCluster, _ name: String) async throws -> NodeSource {
    NodeSource(client: try await cluster.connect(name), address: try cluster.address(name))
  }

  private static func file(_ cluster: TestCluster, _ name: String) throws -> DirectorySource {
    try DirectorySource(try NodeFile(cluster.directory(name), genesis: cluster.genesis), label: "file of \(name)")
  }

  /// Rests orders at prices from one on, alternately at all that run.
  private static func rest(
    _ count: Int64, above price: Int64, _ instrument: Dot, _ clients: [RialtoClient]
  ) async throws {
    for number in 1...count {
      let client = clients[Int(number) % clients.count]
      _ = try await client.accepted(.limit(instrument, .buy, price + number / 2, 50_000))
    }
    _ = try await clients.quiet()
  }

  /// - Returns: what it has done; the node does not heal for a minute.
  private static func flip(_ client: RialtoClient, seed: UInt64) async throws -> String {
    try await client.inject(.pause(milliseconds: 60_000))
    return try await client.inject(.corrupt(.bitflipBook, seed: seed))
  }

  /// Names the order, or of a sum the level, that was damaged.
  private static func expect(_ report: DiffReport, names done: String) throws {
    let found = report.divergence
    #expect(found.verdict == .divergent && found.cause == .sameLog, "\(report.lines)")
    let order = try #require(done.firstMatch(of: #/order (\d+-\d+)/#)?.1)
    let price = try #require(done.firstMatch(of: #/ at ([\d.]+):/#)?.1)
    let ticks: Int64 = try #require(found.book?.level?.priceTicks, "\(done): \(report.lines)")
    #expect(Instrument(symbol: TestCluster.symbol).tick.decimal(ticks) == String(price), "\(done): \(report.lines)")
    if done.contains("sum of the level") {
      #expect(report.lines.contains { $0.hasPrefix("its sum") }, "\(report.lines)")
    } else {
      #expect(found.order?.description == String(order), "\(done): \(report.lines)")
    }
  }

  @Test(arguments: 1...3 as ClosedRange<UInt64>) func twoRunningNodes(_ seed: UInt64) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      var clients: [RialtoClient] = []
      for name in cluster.names { clients.append(try await cluster.connect(name)) }
      try await Self.rest(30, above: 10, instrument, clients)
      let done = try await Self.flip(clients[1], seed: seed)
      let report = try await Comparison(
        try await Self.source(cluster, "n1"), try await Self.source(cluster, "n2")
      ).report()
      try Self.expect(report, names: done)
      // Once it may, the node finds it by itself.
      try await clients[1].inject(.pause(milliseconds: 0))
      _ = try await eventually("n2 has healed") {
        try await cluster.connect("n2").findings().first { $0.cause == "book_damage" && $0.state == "repaired" }
      }
    }
  }

  /// A directory that is behind continues with the node's entries, up to the node's position.
  @Test func aDirectoryThatIsBehind() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      var clients: [RialtoClient] = []
      for name in cluster.names { clients.append(try await cluster.connect(name)) }
      try await Self.rest(20, above: 10, instrument, clients)
      _ = try await cluster.stop("n3")
      clients.removeLast()
      try await Self.rest(20, above: 50, instrument, clients)
      _ = try await clients[0].accepted(.limit(instrument, .sell, 55, 70_000))
      _ = try await clients.quiet()
      let node = try await Self.source(cluster, "n2")
      let equal = try await Comparison(try Self.file(cluster, "n3"), node).report()
      #expect(equal.divergence.verdict == .equal && equal.divergence.cause == .onlyLag, "\(equal.lines)")
      #expect(equal.divergence.remarks.isEmpty)

      // A row of the directory's tables: the log says what it should be.
      let fault = try FileFaults.put(.bitflipOrders, in: cluster.directory("n3"), seed: 5, genesis: cluster.genesis)
      let tables = try await Comparison(try Self.file(cluster, "n3"), node).report()
      #expect(tables.divergence.verdict == .divergent && tables.divergence.culprit == .left, "\(tables.lines)")
      #expect(tables.divergence.order == fault.order, "\(fault.text): \(tables.lines)")

      let done = try await Self.flip(clients[1], seed: 2)
      let report = try await Comparison(try Self.file(cluster, "n3"), node).report()
      try Self.expect(report, names: done)
      #expect(report.divergence.culprit == .right)

      // Who cannot ask for what is missing does not say that they are equal.
      let alone = try await DivergenceSearch.run(
        try Self.file(cluster, "n3"), node, signatures: NodeFile.signatures)
      #expect(alone.verdict == .divergent || alone.verdict == .undetermined)
    }
  }
}
