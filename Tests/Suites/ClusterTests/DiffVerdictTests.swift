import Foundation
import Histories
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Storage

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
    /// The node and the reason of each.
    var incidents: [String] {
      let incidents = verdict["incidents"] as? [[String: Any]] ?? []
      return incidents.map { "\($0["node"] ?? "") \($0["reason"] ?? "")" }.sorted()
    }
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

  @Test(arguments: [0, 1]) func eachOfTwoFaultsIsAnIncident(secondVictim: Int) async throws {
    try await withCluster(3) { cluster in
      let clients = try await market(cluster).clients
      _ = try await corrupt(clients[0], .bitflipBook)
      _ = try await corrupt(clients[secondVictim], .alterEntry)
      let expected = ["n1 memory", "\(cluster.names[secondVictim]) log"].sorted()
      let address = try cluster.address("n3").description
      let wrong = try await diff(address)
      #expect(wrong.code == 1 && wrong.incidents == expected, "\(wrong)")
      for client in clients { try await client.inject(.pause(milliseconds: 0)) }
      try await eventually("both repairs") {
        let answer = try await diff(address)
        return answer["kind"] == ["repaired"] && answer.incidents == expected
      }
    }
  }

  @Test func aReplayOutranksTheMajorityAndARestoreMendsTheCluster() async throws {
    try await withCluster(3) { cluster in
      let (instrument, clients) = try await market(cluster)
      for client in clients.prefix(2) { try await client.inject(.corrupt(.skipFill, seed: 1)) }
      try await clients[0].settled(.limit(instrument, .buy, 101, 7))
      try await eventually("n3 gives up") { try await cluster.connect("n3").briefStatus().health == "unreconciled" }
      let address = try cluster.address("n1").description
      for answer in [try await diff(address), try await diff(address, "--deep")] {
        #expect(answer.incidents == ["n1 fill", "n2 fill"] && answer["step"] == ["restore"], "\(answer)")
      }
      let findings = try await rialto("findings", "--cluster", "--to", address).output
      #expect(findings.contains("the books of n1 and n2 are wrong") && !findings.contains("--repair"), "\(findings)")
      await cluster.end()
      let paths = cluster.names.map(cluster.directory)
      let stopped = try await diff(paths[0], paths[1], paths[2])
      #expect(stopped.nodes == [paths[0], paths[1]] && stopped["step"] == ["restore"], "\(stopped)")
      let scratch = try TemporaryDirectory()
      let restored = try await rialto("restore", paths[2], "--data", scratch.path + "/new", "--unverified")
      #expect(restored.code == 0, "\(restored)")
      #expect(try await rialto("verify", scratch.path + "/new", "--json").json()["fills"] as? Int == 1)
    }
  }

  @Test func twoNamesOfOneReplicaCompareNothing() async throws {
    try await withCluster(2) { cluster in
      _ = try await market(cluster)
      let (address, path) = (try cluster.address("n1"), cluster.directory("n1"))
      let scratch = try TemporaryDirectory()
      try FileManager.default.createSymbolicLink(atPath: scratch.path + "/link", withDestinationPath: path)
      let pairs = [
        [path, scratch.path + "/link"], [path, path + "/../n1/"], ["\(address)", "localhost:\(address.port)"],
        ["\(address)", path],
      ]
      for names in pairs {
        let run = try await rialto(["diff"] + names)
        #expect(run.code == 2 && run.output.hasPrefix("compared nothing\n") && !run.output.contains("agree"), "\(run)")
      }
      let both = try await rialto("diff", "\(address)")
      #expect(both.code == 0 && both.output.hasPrefix("compared n1 and n2\n"), "\(both)")
    }
  }

  @Test func theStoppedNodesOfALocalClusterAreComparedByTheirFiles() async throws {
    let scratch = try TemporaryDirectory()
    func run(_ script: String) async throws -> CommandOutcome {
      try await shell("cd '\(scratch.path)' && export RIALTO_CLUSTER=c && r=$0 && \(script)")
    }
    try await attempt {
      let partly = try await run(
        "$r cluster up --no-http >&2 && $r flow random --count 30 --wait-final 60s >&2 && "
          + "$r cluster kill n3 >&2; $r diff"
      )
      #expect(partly.code == 2 && partly.output.hasPrefix("compared n1, n2 and n3 (stopped)\n"), "\(partly)")
      let stopped = try await run("$r cluster down >&2; $r diff")
      #expect(stopped.code == 0 && stopped.output.hasSuffix("all agree.\n"), "\(stopped)")
      let lost = try await run("rm c/n2/node.sqlite*; $r diff")
      #expect(lost.code == 1 && lost.output.contains("n2 is missing data; n1 and n3 agree."), "\(lost)")
    } finally: {
      _ = try await run("$r cluster down")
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
      let store = try Store.open(directory: paths[0], identity: Store.identity(of: paths[0]))
      try store.file.database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
      store.close()
      let file = try #require(FileHandle(forWritingAtPath: paths[0] + "/node.sqlite"))
      try file.seek(toOffset: 4_096)
      try file.write(contentsOf: [UInt8](repeating: 0xff, count: 1 << 18))
      try file.close()
      let two = try await diff(paths[0], paths[1], paths[2])
      #expect(two.code == 1 && two.incidents == [paths[0] + " log", paths[2] + " history"], "\(two)")
    }
  }
}
