import Foundation
import Histories
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

/// The verdict with which `rialto diff` ends.
@Suite(.takesTurns) struct DiffVerdictTests {
  /// In any book, this seed flips a bit of an order's filled quantity.
  private static let seed: UInt64 = 49

  private struct Answer: CustomStringConvertible {
    var code: Int
    var verdict: [String: Any]
    var description: String

    subscript(_ keys: String...) -> [String?] { keys.map { verdict[$0] as? String } }
    var nodes: [String]? { verdict["nodes"] as? [String] }
  }

  private func diff(_ words: String...) async throws -> Answer {
    let outcome = try await rialto(["diff", "--json"] + words)
    let verdict = try #require(try outcome.output.jsonLines().last?["cluster_verdict"] as? [String: Any], "\(outcome)")
    return Answer(code: Int(outcome.code), verdict: verdict, description: "\(outcome)")
  }

  /// Starts all nodes, and rests some sell orders from 101 on.
  private func market(_ cluster: TestCluster) async throws -> (instrument: Dot, clients: [RialtoClient]) {
    try await cluster.startAll()
    let instrument = try await cluster.defineInstrument()
    var clients: [RialtoClient] = []
    for name in cluster.names { clients.append(try await cluster.connect(name)) }
    for price: Int64 in 101...110 { _ = try await clients[0].accepted(.limit(instrument, .sell, price, 5_000_000)) }
    _ = try await clients.rested()
    return (instrument, clients)
  }

  private func corrupt(_ client: RialtoClient, _ kind: Corruption) async throws -> String {
    try await client.inject(.pause(milliseconds: 600_000))
    return try await client.inject(.corrupt(kind, seed: Self.seed))
  }

  /// Two nodes have no majority, so their logs are replayed.
  @Test(arguments: [(2, 0), (2, 1), (3, 0), (3, 2)])
  func aFlippedBitIsExplainedBeforeAndAfterItsRepair(count: Int, victim: Int) async throws {
    try await withCluster(count) { cluster in
      let (clients, name) = (try await market(cluster).clients, cluster.names[victim])
      let address = try cluster.address("n1").description
      let done = try await corrupt(clients[victim], .bitflipBook)
      let order = try #require(done.firstMatch(of: #/order \d+-\d+/#)?.0)
      let wrong = try await diff("--to", address)
      #expect(wrong.code == 1 && wrong.nodes == [name], "\(wrong)")
      #expect(wrong["kind", "reason", "impact", "step"] == ["wrong", "memory", "none", "wait"], "\(wrong)")
      let text = try await rialto("diff", address, "--cluster").output
      #expect(text.contains("\(order) has") && text.contains(" filled instead of 0\n"), "\(text)")
      #expect(!["lots", "checkpoint", "--cluster"].contains(where: text.contains), "\(text)")

      try await clients[victim].inject(.pause(milliseconds: 0))
      let repaired = try await eventually("the repair") {
        let answer = try await diff("--to", address)
        return answer["kind"] == ["repaired"] ? answer : nil
      }
      #expect(repaired.code == 0 && repaired.nodes == [name], "\(repaired)")
      #expect(repaired["reason", "step"] == ["memory", "none"], "\(repaired)")
      #expect(repaired["cause"][0]?.contains(order) == true, "\(repaired)")
    }
  }

  @Test(arguments: [Corruption.bitflipLog, .dropEntry, .alterEntry])
  func aDamagedLogIsFoundBeforeItsNodeNotices(_ kind: Corruption) async throws {
    try await withCluster(3) { cluster in
      _ = try await corrupt(try await market(cluster).clients[1], kind)
      let answer = try await diff(try cluster.address("n1").description)
      #expect(answer.code == 1 && answer.nodes == ["n2"], "\(answer)")
      #expect(answer["kind", "reason", "impact", "step"] == ["wrong", "log", "none", "wait"], "\(answer)")
    }
  }

  @Test(arguments: [2, 3]) func aFillThatWasLeftOutIsNotCalledAFlippedBit(count: Int) async throws {
    try await withCluster(count) { cluster in
      let (instrument, clients) = try await market(cluster)
      _ = try await corrupt(clients[1], .skipFill)
      let taker = try await clients[0].accepted(.limit(instrument, .buy, 101, 7)).dot
      let answer = try await eventually("the missing fill") {
        let answer = try await diff(try cluster.address("n1").description)
        return answer["effect"][0]?.contains("taker \(taker)") == true ? answer : nil
      }
      #expect(answer.code == 1 && answer.nodes == ["n2"], "\(answer)")
      #expect(answer["kind", "reason", "impact"] == ["wrong", "fill", "fills"], "\(answer)")
    }
  }

  @Test func aPartitionIsNamed() async throws {
    try await withCluster(3) { cluster in
      let (instrument, clients) = try await market(cluster)
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await clients[0].settled(.limit(instrument, .buy, 101, 1))
      let answer = try await diff(try cluster.address("n1").description, try cluster.address("n3").description)
      #expect(answer.code == 2 && answer.nodes == ["n3"], "\(answer)")
      #expect(answer["kind", "step"] == ["partitioned", "reconnect"], "\(answer)")
    }
  }

  @Test func anyNumberOfDirectoriesIsCompared() async throws {
    try await withCluster(3) { cluster in
      _ = try await market(cluster)
      await cluster.end()
      let paths = cluster.names.map(cluster.directory)
      let equal = try await diff(paths[0], paths[1], paths[2])
      #expect(equal.code == 0 && equal["kind"] == ["good"], "\(equal)")
      _ = try FileFaults.put(.bitflipOrders, in: paths[2], seed: 5, genesis: cluster.genesis)
      let wrong = try await diff(paths[0], paths[1], paths[2])
      #expect(wrong.code == 1 && wrong.nodes == [paths[2]] && wrong["step"] == ["repair"], "\(wrong)")
      #expect(wrong["next"][0]?.contains("rialto verify \(paths[2]) --repair") == true, "\(wrong)")
    }
  }
}
