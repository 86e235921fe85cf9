import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// The rights that a node keeps after its membership of a secure cluster has ended.
@Suite(.takesTurns, .endsIfItHangs) struct FormerMemberTests {
  private func expectNoClientRights(of name: String, _ cluster: TestCluster) async {
    await #expect(throws: ClientError.refused(Denial.formerMemberKey.refusal)) {
      _ = try await cluster.connect("n1", with: Credential(node: cluster.key(name)))
    }
  }

  /// Starts two members, of which n1 removes a silent member after a moment, and a third that it has invited.
  private func withImpatientCluster(_ body: (TestCluster) async throws -> Void) async throws {
    try await withCluster(2) { cluster in
      try await cluster.start(
        "n1",
        configure: { ($0.isSecure, $0.writers.removeAfterMicroseconds, $0.writers.membersMin) = (true, 1_000_000, 2) })
      try await cluster.startSecure("n2")
      try await cluster.waitForMembers(["n1", "n2"])
      try await cluster.startSecure("n3", invitation: cluster.invite("n3"))
      try await cluster.waitForMembers(["n1", "n2", "n3"])
      try await cluster.stop("n3")
      try await cluster.waitForMembers(["n1", "n2"])
      try await body(cluster)
    }
  }

  @Test func aMemberThatHasLeftReturnsOnlyWithANewInvitation() async throws {
    try await withSecureCluster(1) { cluster in
      let first = try await cluster.invite("n2")
      try await cluster.startSecure("n2", invitation: first)
      try await cluster.waitForMembers(["n1", "n2"])
      let session = try await cluster.connect("n1", with: Credential(node: cluster.key("n2")))
      let parting = try await cluster.invite("friend", by: "n2")
      try await cluster.administrator("n2").leaveCluster()
      _ = try await cluster.waitUntilStopped("n2")
      try await eventually("its key's connection is closed") { !session.isConnected }
      #expect(try await cluster.knock(as: "n2") == Denial.departed.refusal)

      await expectNoClientRights(of: "n2", cluster)
      #expect(try await cluster.knock(as: "n2", with: first) == Denial.departed.refusal)
      #expect(try await cluster.knock(as: "friend", with: parting) == Denial.falseInvitation.refusal)
      try await cluster.startSecure("n2", invitation: first)
      #expect(try await cluster.waitUntilStopped("n2")?.contains("new invitation") == true)

      try await cluster.startSecure("n2", invitation: cluster.invite("n2"))
      try await cluster.waitForMembers(["n1", "n2"])
      #expect(try await cluster.connect("n1", with: Credential(node: cluster.key("n2"))).status().ready)
    }
  }

  /// A node may learn of the view without it before the others do. Its mark then names one of their writers.
  @Test func theMarkOfAMemberThatHasJustJoinedCounts() async throws {
    try await withSecureCluster(1) { cluster in
      try await cluster.startSecure("n2", invitation: cluster.invite("n2"))
      try await cluster.waitForWriters(["n1", "n2"])
      let (server, key) = (try cluster.server("n2"), cluster.key("n2").publicKey)
      try await server.loop.submit {
        server.members.receive(expelled: [server.access.roster.departureMark(of: key)].compactMap(\.self), from: nil)
      }.get()
      try await eventually("n1 has the mark") { cluster.log.count("a node has left or is expelled") == 2 }
    }
  }

  /// Breaks the node's links just before it sends its departure mark.
  private func loseDepartureMark(of name: String, _ cluster: TestCluster) throws {
    let server = try cluster.server(name)
    cluster.log.on("this node has left the cluster") { [weak server] in
      for (_, link) in server?.links.all ?? [] { link.abort(reason: "broken by the test") }
    }
  }

  @Test func aLostDepartureMarkIsSentAgainToASecureMember() async throws {
    try await withSecureCluster(2) { cluster in
      try loseDepartureMark(of: "n2", cluster)
      try await cluster.administrator("n2").leavePatiently()
      #expect(try await cluster.waitUntilStopped("n2") == nil)
      #expect(try await cluster.knock(as: "n2") == Denial.departed.refusal)
    }
  }

  @Test func aLostDepartureMarkIsSentAgainToAnOpenMember() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startMarket()
      try loseDepartureMark(of: "n2", cluster)
      try await cluster.connect("n2").leavePatiently()
      #expect(try await cluster.waitUntilStopped("n2") == nil)
      let status = try await cluster.connect("n1").status()
      #expect(status.members == ["n1"] && status.dropped.isEmpty)
    }
  }

  @Test func aDepartureThatNobodyConfirmsIsReported() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startMarket()
      let (server, other) = (try cluster.server("n2"), cluster.key("n1").publicKey.nodeID)
      cluster.log.on("this node has left the cluster") { [weak server] in
        server?.links.cut([CutLink(node: other, direction: .both)])
      }
      let error = await #expect(throws: ClientError.self) { try await cluster.connect("n2").leavePatiently() }
      #expect(error?.description.contains("no member has confirmed its departure; run `rialto leave NAME`") == true)
      #expect(try await cluster.waitUntilStopped("n2") == nil)

      let member = try await cluster.connect("n1")
      #expect(try await member.status().dropped.map(\.name) == ["n2"])
      try await member.administer(.leave(name: "n2"))
      #expect(try await member.status().dropped.isEmpty)
    }
  }

  @Test func aMemberThatWasRemovedWhileDownStaysOut() async throws {
    try await withSecureCluster(3) { cluster in
      try await cluster.stop("n3")
      try await cluster.waitForWriters(["n1", "n2"])
      try await cluster.administrator().administer(.leave(name: "n3"))
      try await cluster.waitForMembers(["n1", "n2"])
      // The refusal outlasts a restart.
      try await cluster.stop("n1")
      try await cluster.startSecure("n1", peers: ["n2"])
      await expectNoClientRights(of: "n3", cluster)
      try await cluster.startSecure("n3")
      #expect(try await cluster.waitUntilStopped("n3")?.contains("has left or was replaced") == true)
    }
  }

  @Test func aMemberThatWasRemovedForItsSilenceReturnsByItself() async throws {
    try await withImpatientCluster { cluster in
      await expectNoClientRights(of: "n3", cluster)
      try await cluster.startSecure("n3")
      try await cluster.waitForMembers(["n1", "n2", "n3"])
    }
  }

  @Test func aSilentMemberIsShutOutOnceItIsReplaced() async throws {
    try await withImpatientCluster { cluster in
      let invitation = try await cluster.invite("n3")
      try await cluster.start(
        "successor", peers: ["n1"],
        configure: {
          ($0.name, $0.isSecure, $0.invitation) = ("n3", true, invitation.accepted(by: $0.key.publicKey))
        })
      try await cluster.waitForMembers(["n1", "n2", "n3"])
      #expect(try await cluster.knock(as: "n3") == Denial.departed.refusal)
      await expectNoClientRights(of: "n3", cluster)
    }
  }
}
