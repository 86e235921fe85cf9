import Foundation
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing
import Wire

@testable import CommandSupport
@testable import Commands

/// Members must have unique names, so that they can be told apart.
@Suite(.takesTurns, .endsIfItHangs) struct NodeNameTests {
  private func join(_ cluster: TestCluster, from directory: String, more: [String] = []) throws -> RialtoProcess {
    let peer = try cluster.address("n1").description
    return try RialtoProcess(
      node: [
        "--data", cluster.path + "/" + directory, "--genesis", cluster.path + "/genesis.json", "--json", "--peer", peer,
      ] + more)
  }

  /// Containers have their data in directories of one name, which nobody has chosen.
  @Test func theSecondOfADirectorysNameGetsOneOfItsOwn() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1")
      let first = try join(cluster, from: "host2/data")
      try await eventually("the first one is a member") {
        try await client.status().members.sorted() == ["data", "n1"]
      }
      let second = try join(cluster, from: "host3/data")
      let names = try await eventually("the second one is a member") {
        let names = try await client.status().members.sorted()
        return names.count == 3 ? names : nil
      }
      #expect(names[0] == "data" && names[1].hasPrefix("data-") && names[1].count == 9, "\(names)")
      let own = try await second.connect()
      let name = try await eventually("it knows that it is a member") { () -> String? in
        let status = try await own.status()
        return status.origin == nil ? nil : status.name
      }
      #expect(name == names[1])
      #expect(first.isRunning)
    }
  }

  @Test func aNewNodeReplacesAMemberOfItsNameThatIsDown() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await expectMembers(cluster, cluster.names)
      try await cluster.stop("n3")
      try await expectWriters(cluster, ["n1", "n2"])
      let successor = try join(cluster, from: "host4/n3")
      let own = try await successor.connect()
      try await eventually("it takes orders") { try await own.status().ready }
      let status = try await own.status()
      #expect(status.name == "n3" && status.members.sorted() == cluster.names && status.missingNodes.isEmpty)
    }
  }

  @Test func theSecondOfANameIsToldToTakeAnother() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1")
      func members() async throws -> [String] { try await client.status().members.sorted() }
      let first = try join(cluster, from: "host2/data")
      try await eventually("the first one is a member") { try await members() == ["data", "n1"] }
      let second = try join(cluster, from: "host3/data", more: ["--name", "data"])
      #expect(try await second.exitCode() == 2)
      #expect(second.errors.contains("a member named 'data' already exists"), "\(second.errors)")
      #expect(second.errors.contains("--name"))
      #expect(try await members() == ["data", "n1"])
      let renamed = try join(cluster, from: "host3/data", more: ["--name", "data-2"])
      try await eventually("it joins under another one") { try await members() == ["data", "data-2", "n1"] }
      // Who has lost its disk, and not its key, is who it was.
      first.signal(SIGKILL)
      _ = try await first.exitCode()
      for file in ["node.sqlite", "node.sqlite-wal", "node.sqlite-shm"] {
        try? FileManager.default.removeItem(atPath: cluster.path + "/host2/data/" + file)
      }
      let again = try join(cluster, from: "host2/data")
      let origin = try await eventually("it is a member again") { try await again.connect().status().origin }
      #expect(origin > 2)
      try await eventually("n1 knows that, too") { try await members() == ["data", "data-2", "n1"] }
      #expect(renamed.isRunning)
    }
  }

  @Test func onlyTheNameOfTheHostIsShortenedWhenItIsGiven() {
    let host = "exchange-production-frankfurt-rialto-node-1"
    #expect(NodeName.given(host, host: host) == "oduction-frankfurt-rialto-node-1")
    #expect(NodeName.given(host, host: "other") == host)
    #expect(NodeName.shortened(String(repeating: "€", count: 11)) == String(repeating: "€", count: 10))
  }

  @Test func aLongNameOfADirectoryIsShortened() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let node = try join(cluster, from: "exchange-production-frankfurt-rialto-node-2")
      let name = try await eventually("it answers") { () -> String? in try await node.connect().status().name }
      #expect(name == "oduction-frankfurt-rialto-node-2")
    }
  }
}
