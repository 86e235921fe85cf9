import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

/// `rialto cluster` as people use it: nodes run in the background, and separate commands control them.
@Suite(.takesTurns, .endsIfItHangs) struct BackgroundClusterTests {
  /// Orders that nobody else has are not left behind.
  @Test func whoIsCutOffIsNotRemoved() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      let third = try await cluster.connect("n3")
      let instrument = try await third.accepted(.instrument(Instrument(symbol: TestCluster.symbol)))
      try await third.waitUntilFinal(instrument, timeoutMilliseconds: 60_000)
      #expect(try await cluster.run("partition", "n1,n2/n3").code == 0)
      let order = try await third.accepted(.limit(instrument.dot, .buy, 7, 1)).dot
      let refused = try await cluster.run("remove", "n3")
      #expect(refused.code == 1 && refused.errors.contains("n3 could not leave"), "\(refused.errors)")
      #expect(try cluster.names() == ["n1", "n2", "n3"])

      // As it is advised.
      let healed = try await cluster.run("heal")
      #expect(healed.code == 0 && healed.output.contains("all nodes are connected"), "\(healed.output)")
      #expect(try await cluster.connect("n3").status().ready)
      #expect(try await cluster.connect("n1").order(.dot(order)).status == .open)
      let removed = try await cluster.run("remove", "n3")
      #expect(removed.code == 0 && removed.output.contains("n3 has left"), "\(removed.output)")
      #expect(try cluster.names() == ["n1", "n2"])
      try await cluster.connect("n1").order(order, is: .open)
    }
  }

  @Test func aDeadNodeStaysAMemberUntilItIsRemoved() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      #expect(try await cluster.run("kill", "n3").code == 0)
      let client = try await cluster.connect("n1")
      try await eventually("n3 is dropped") { try await client.status().writers.sorted() == ["n1", "n2"] }
      #expect(try await client.status().members.count == 3)
      let removed = try await cluster.run("remove", "n3")
      #expect(removed.code == 0, "\(removed)")
      let status = try await client.status()
      #expect(status.members.sorted() == ["n1", "n2"] && status.missingNodes.isEmpty)
    }
  }

  @Test func whomNoMajorityLetsGoIsNotRemoved() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      #expect(try await cluster.run("partition", "n1/n2/n3").code == 0)
      let refused = try await cluster.run("remove", "n3")
      #expect(refused.code == 1 && refused.errors.contains("n3 could not leave"), "\(refused.errors)")
      #expect(try cluster.names() == ["n1", "n2", "n3"])
    }
  }

  /// The others are told at once; the paused node is told when it resumes.
  @Test func whoIsPausedMissesNoPartition() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      func cuts(_ name: String) async throws -> [String] {
        try await cluster.connect(name).status().cutFrom.sorted()
      }
      #expect(try await cluster.run("pause", "n3").code == 0)
      let cut = try await cluster.run("partition", "n1,n2/n3")
      #expect(cut.code == 0 && cut.output.contains("rialto cluster resume n3"), "\(cut.output)")
      #expect(try await cuts("n1") == ["n3"])
      #expect(try await cluster.run("resume", "n3").code == 0)
      #expect(try await cuts("n3") == ["n1", "n2"])

      #expect(try await cluster.run("pause", "n3").code == 0)
      let healed = try await cluster.run("heal")
      #expect(healed.code == 0 && healed.output.contains("rialto cluster resume n3"), "\(healed.output)")
      #expect(try await cuts("n1").isEmpty)
      #expect(try await cluster.run("resume", "n3").code == 0)
      #expect(try await cuts("n3").isEmpty)
    }
  }

  @Test func theLastOneStays() async throws {
    try await BackgroundCluster.with(nodes: 2) { cluster in
      #expect(try await cluster.run("remove", "n1").code == 0)
      let refused = try await cluster.run("remove", "n2")
      #expect(refused.code == 2 && refused.errors.contains("rialto cluster down"), "\(refused.errors)")
      #expect(try await cluster.connect("n2").status().ready)
    }
  }

  /// Commands that are given at once do not undo what others have written.
  @Test func whoIsAddedAtOnceIsRemembered() async throws {
    try await BackgroundCluster.with(nodes: 2) { cluster in
      let added = ["a", "b", "c", "d"]
      let codes = try await withThrowingTaskGroup(of: Int32.self) { group in
        for name in added { group.addTask { try await cluster.run("add", name).code } }
        return try await group.reduce(into: []) { $0.append($1) }
      }
      #expect(codes == [0, 0, 0, 0])
      #expect(try cluster.names().sorted() == added + ["n1", "n2"])
    }
  }
}

extension BackgroundCluster {
  fileprivate func connect(_ name: String) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: try address(name), account: AccountID(1), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds)
  }

  fileprivate func names() throws -> [String] {
    struct Settings: Decodable { var names: [String] }
    let data = try Data(contentsOf: URL(fileURLWithPath: path + "/settings.json"))
    return try JSONDecoder().decode(Settings.self, from: data).names
  }
}
