import RialtoClient
import TestSupport
import Testing

@testable import Server

/// A node that is down is listed as missing until it returns or has left the cluster.
@Suite(.takesTurns, .endsIfItHangs) struct MissingNodeTests {
  private func expectMissing(_ names: [String], at name: String, _ cluster: TestCluster) async throws {
    let client = try await cluster.connect(name)
    try await eventually("\(name) misses \(names)") {
      let status = try await client.status()
      return status.ready && status.missingNodes.map(\.name) == names
        && !status.writers.contains(where: names.contains)
    }
  }

  @Test func everyCommandNamesItUntilItIsBack() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      try await cluster.stop("n3")
      try await expectMissing(["n3"], at: "n1", cluster)
      let to = try cluster.address("n1").description
      for command in [["status"], ["status", "--cluster"], ["hash", "--cluster"], ["findings", "--cluster"]] {
        let run = try await rialto(command + ["--to", to])
        #expect(run.code == 1 && (run.output + run.errors).contains("`rialto leave n3 --to "), "\(run)")
        #expect(!run.output.contains("all agree"), "\(run)")
      }
      try await eventually("top names it") {
        let top = try await rialto("top", "--to", to)
        return top.code == 1 && top.output.contains("n3 is down")
      }

      // Nodes that start later know it from the view.
      try await cluster.stop("n2")
      try await cluster.start("n2", peers: ["n1"])
      try await cluster.start("n4", peers: ["n1"])
      for name in ["n2", "n4"] { try await expectMissing(["n3"], at: name, cluster) }

      try await cluster.start("n3", peers: ["n1"])
      try await eventually("all is well") { try await rialto("status", "--cluster", "--to", to).code == 0 }
    }
  }

  @Test func aNodeThatHasLeftIsNotMissed() async throws {
    try await withCluster(4) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      let to = try cluster.address("n1").description
      #expect(try await rialto("leave", "n2", "--to", to).code == 1, "it runs")
      #expect(try await rialto("leave", "n9", "--to", to).code == 2)
      try await eventually("n4 leaves") {
        try await rialto("leave", "--to", cluster.address("n4").description).code == 0
      }
      _ = try await cluster.waitUntilStopped("n4")
      try await cluster.stop("n3")
      try await expectMissing(["n3"], at: "n1", cluster)
      #expect(try await rialto("leave", "n3", "--to", to).code == 0)
      #expect(try await cluster.connect("n1").status().members.sorted() == ["n1", "n2"])
      try await expectMissing([], at: "n2", cluster)

      try await cluster.stop("n2")
      try await cluster.start("n2", peers: ["n1"])
      try await cluster.start("n5", peers: ["n2"])
      for name in ["n2", "n5"] { try await expectMissing([], at: name, cluster) }

      // It may come back, and then it counts again.
      try await cluster.start("n3", peers: ["n1"])
      let first = try await cluster.connect("n1")
      try await eventually("n3 is a member") { try await first.status().members.contains("n3") }
      try await cluster.stop("n3")
      try await expectMissing(["n3"], at: "n1", cluster)
    }
  }

  @Test func scalingDownRemovesNodesThatRunAndNodesThatDoNot() async throws {
    try await withCluster(5) { cluster in
      try await cluster.startAll()
      try await expectWriters(cluster, cluster.names)
      let to = try cluster.address("n1").description
      let first = try await cluster.connect("n1")
      #expect(try await rialto("leave", "--from", "n", "--to", to).code == 2, "it has no number")
      #expect(try await rialto("leave", "--from", "n1", "--to", to).code == 2, "nobody would stay")
      #expect(try await rialto("leave", "--from", "m1", "--to", to).code == 0, "nobody has that name")

      for name in ["n2", "n4"] { try await cluster.stop(name) }
      try await eventually("the links are gone") { try await first.peers().count(where: \.connected) == 2 }
      let refused = try await rialto("leave", "--from", "n3", "--to", to)
      #expect(refused.code == 2 && refused.errors.contains("no majority without n2"), "\(refused)")
      #expect(try await first.status().members.count == 5)

      try await cluster.start("n2", peers: ["n1"])
      try await expectWriters(cluster, ["n1", "n2", "n3", "n5"])
      for _ in 0..<2 {
        let done = try await rialto("leave", "--from", "n3", "--to", to)
        #expect(done.code == 0, "\(done)")
        try await eventually("two remain") { try await first.status().members.sorted() == ["n1", "n2"] }
      }
      try await expectMissing([], at: "n1", cluster)
    }
  }

  /// A departure that waited for a majority would remove the member at some later time.
  @Test func onlyAMajorityRemovesAMemberThatIsDown() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await expectMembers(cluster, cluster.names)
      for name in ["n3", "n2"] { try await cluster.stop(name) }
      let client = try await cluster.connect("n1")
      try await eventually("the links are gone") { try await client.peers().allSatisfy { !$0.connected } }
      let refused = try await rialto("leave", "n3", "--to", cluster.address("n1").description)
      #expect(refused.code == 1 && refused.errors.contains("only a majority"), "\(refused)")
      for name in ["n2", "n3"] { try await cluster.start(name, peers: ["n1"]) }
      try await expectWriters(cluster, cluster.names)
      #expect(try await cluster.connect("n3").status().origin == cluster.origin("n3").value)
    }
  }
}
