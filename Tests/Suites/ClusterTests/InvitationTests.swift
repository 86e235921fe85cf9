import Foundation
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// Which nodes a secure cluster admits.
@Suite(.takesTurns, .endsIfItHangs) struct InvitationTests {
  @Test func aNodeWithoutAnInvitationIsRefusedAndEnds() async throws {
    try await withSecureCluster(1) { cluster in
      #expect(try await cluster.knock(as: "stranger") == Denial.noInvitation.refusal)
      try await cluster.startSecure("stranger")
      #expect(try await cluster.waitUntilStopped("stranger")?.contains("rialto invite") == true)
    }
  }

  @Test func evenAMemberIsRefusedWithoutTLS() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startSecure("n1")
      await #expect(throws: Denial.plainNode.refusal) { _ = try await cluster.rawMember("n2", to: "n1") }
      #expect(try await cluster.knock(as: "n2") == nil)
    }
  }

  @Test func anInvitationIsGoodForOneNodeAtAnyMember() async throws {
    try await withSecureCluster(2) { cluster in
      let invitation = try #require(Invitation(line: try await cluster.invite("n3", by: "n2").line))
      #expect(try await cluster.knock(as: "other", with: invitation) == nil)
      try await cluster.startSecure("n3", invitation: invitation)
      try await cluster.waitForMembers(["n1", "n2", "n3"])
      #expect(try await cluster.knock(as: "other", with: invitation) == Denial.usedInvitation.refusal)
      try await cluster.stop("n3")
      #expect(try await cluster.knock(as: "n3") == nil, "a member needs none")
    }
  }

  @Test func anOldInvitationIsRefused() async throws {
    try await withSecureCluster(1) { cluster in
      let invitation = try await cluster.invite("n2", milliseconds: 0)
      #expect(try await cluster.knock(as: "n2", with: invitation) == Denial.expiredInvitation.refusal)
    }
  }

  @Test func nobodyJoinsUnderAnotherName() async throws {
    try await withSecureCluster(1) { cluster in
      try await cluster.startSecure("n3", invitation: cluster.invite("n2"))
      let client = try await cluster.administrator()
      let status = try await eventually("it is refused, or has joined") {
        let status = try await client.status()
        return status.refusals["other_name"] != 0 || status.members.count > 1 ? status : nil
      }
      #expect(status.members == ["n1"])
    }
  }

  @Test func nobodyMakesOrChangesAnInvitation() async throws {
    try await withSecureCluster(1) { cluster in
      let good = try await cluster.invite("n2")
      let grant = good.introduction.grant
      var (renamed, prolonged, ownMade) = (good, good, good)
      renamed.introduction.grant.name = "n3"
      prolonged.introduction.grant.expiry += 1
      ownMade.introduction.grant = InvitationGrant(
        name: "n2", view: 0, expiry: grant.expiry, ticket: grant.ticket, cluster: cluster.genesis.clusterID,
        by: cluster.key("stranger"))
      for invitation in [renamed, prolonged, ownMade] {
        #expect(try await cluster.knock(as: "n2", with: invitation) == Denial.falseInvitation.refusal)
      }
      // Every node that n2 has dialled has seen this.
      let seen = ShownEvidence(bytes: good.accepted(by: cluster.key("n2").publicKey).proof.bytes)
      #expect(try await cluster.knock(cluster.memberHandshake("thief"), gate: seen) == Denial.falseInvitation.refusal)
    }
  }

  @Test func aNewNodeBelievesOnlyItsCluster() async throws {
    try await withSecureCluster(1) { cluster in
      try await cluster.start("impostor", follows: true)
      try await cluster.startSecure("n2", peers: ["impostor"], invitation: cluster.invite("n2"))
      try await cluster.waitForRefusal(.noInvitation, at: "n2")
    }
  }

  @Test func aLineIsWholeOrNone() async throws {
    try await withSecureCluster(1) { cluster in
      let line = Array(try await cluster.invite("n2").line)
      let wrapped = String(line[..<70] + "\r\n  " + line[70...] + "\n")
      #expect(Invitation(line: wrapped)?.line == String(line))
      for end in line.indices { #expect(Invitation(line: String(line[..<end])) == nil) }
      // The last character has bits that mean nothing.
      for index in line.indices.dropLast() {
        var changed = line
        changed[index] = changed[index] == "A" ? "B" : "A"
        #expect(Invitation(line: String(changed)) == nil)
      }
    }
  }

  @Test func anExpelledMemberDoesNotComeBack() async throws {
    try await withSecureCluster(5) { cluster in
      let given = try await cluster.invite("friend", by: "n4")
      try await cluster.stop("n3")
      try await cluster.waitForWriters(["n1", "n2", "n4", "n5"])
      try await cluster.administrator().administer(.expel(name: "n4"))
      try await cluster.waitForWriters(["n1", "n2", "n5"])
      #expect(try await cluster.administrator().status().members.sorted() == ["n1", "n2", "n3", "n5"])
      #expect(try await cluster.waitUntilStopped("n4")?.contains("was expelled") == true)
      // One remembers it over a restart, one was told, and one was down.
      try await cluster.stop("n1")
      try await cluster.startSecure("n1", peers: [])
      #expect(try await cluster.knock(as: "n4") == Denial.expelled.refusal)
      try await cluster.startSecure("n3", peers: ["n1", "n2"])
      try await cluster.waitForMembers(["n1", "n2", "n3", "n5"], at: "n3")
      for name in ["n1", "n2", "n3"] {
        #expect(try await cluster.knock(as: "n4", at: name) == Denial.expelled.refusal)
        #expect(try await cluster.knock(as: "friend", at: name, with: given) == Denial.falseInvitation.refusal)
      }
      #expect(try await cluster.knock(as: "n4", with: cluster.invite("again")) == Denial.expelled.refusal)
      await #expect(throws: ClientError.refused(Denial.expelled.refusal)) {
        _ = try await cluster.connect("n1", with: Credential(node: cluster.key("n4")))
      }
    }
  }

  @Test(arguments: [true, false]) func formerMembersAreListedAndExpelled(byName: Bool) async throws {
    try await withSecureCluster(3) { cluster in
      await #expect(throws: ClientError.self, "it is running") { _ = try await cluster.invite("n3") }
      try await cluster.stop("n3")
      try await cluster.waitForWriters(["n1", "n2"])
      let invitation = try await cluster.invite("n3")
      try await cluster.start(
        "successor", peers: ["n1"],
        configure: {
          ($0.name, $0.isSecure, $0.invitation) = ("n3", true, invitation.accepted(by: $0.key.publicKey))
        })
      try await cluster.waitForMembers(["n1", "n2", "n3"])
      let client = try await cluster.administrator()
      let former = try #require(try await client.status().formerMembers)
      #expect(former == [FormerMember(name: "n3", id: cluster.key("n3").publicKey.nodeID.hash.prefix(12))])
      try await client.administer(.expel(name: byName ? "n3" : former[0].id))
      #expect(try await cluster.knock(as: "n3") == Denial.expelled.refusal)
      try await cluster.waitForMembers(byName ? ["n1", "n2"] : ["n1", "n2", "n3"])
      #expect(try await client.status().formerMembers == [])
    }
  }

  @Test func anExpelledObserverLosesItsInvitation() async throws {
    try await withSecureCluster(1) { cluster in
      let invitation = try await cluster.invite("observer")
      try await cluster.start(
        "observer", peers: ["n1"], follows: true,
        configure: {
          ($0.isSecure, $0.invitation) = (true, invitation.accepted(by: $0.key.publicKey))
        })
      let client = try await cluster.administrator()
      _ = try await eventually("it is connected") {
        try? await client.administer(.expel(name: "observer"))
      }
      #expect(try await cluster.knock(as: "observer", with: invitation) == Denial.expelled.refusal)
      #expect(try await cluster.knock(as: "another key", with: invitation) == Denial.usedInvitation.refusal)
    }
  }

  @Test func nobodyIsExpelledIfTheRestWouldStop() async throws {
    try await withSecureCluster(2) { cluster in
      let error = await #expect(throws: ClientError.self) {
        try await cluster.administrator().administer(.expel(name: "n2"))
      }
      #expect(error?.description.contains("no majority") == true)
      try await cluster.waitForMembers(["n1", "n2"])
    }
  }
}
