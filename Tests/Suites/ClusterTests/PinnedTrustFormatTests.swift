import Membership
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Provisioning
@testable import Server

/// The encoding and the limits of invitations and of handshake evidence never change.
@Suite(.takesTurns) struct PinnedTrustFormatTests {
  @Test func invitationsAndEvidence() throws {
    let keys = try [1, 2, 3].map { try #require(Ed25519(seed: Array(repeating: $0, count: 32))) }
    let genesis = try Genesis(members: [Genesis.Member(publicKey: keys[0].publicKey, name: "n1", token: StoreToken(4))])
    let grant = InvitationGrant(
      name: "n2", view: 5, expiry: 300, ticket: keys[1].publicKey, cluster: genesis.clusterID, by: keys[0])
    let introduction = Introduction(
      grant: grant, isSecure: true, genesis: genesis, members: [.init(key: keys[2].publicKey, address: "h:80")])
    let proof = JoinProof(grant, ticket: keys[1], for: keys[2].publicKey, cluster: genesis.clusterID)
    #expect(try Introduction(bytes: introduction.bytes) == introduction)
    #expect(try JoinProof(bytes: proof.bytes) == proof)
    var digest = FormatDigest()
    digest.add(introduction.bytes, alteredBytesMax: 300, decode: Introduction.init(bytes:))
    digest.add(proof.bytes, alteredBytesMax: 300, decode: JoinProof.init(bytes:))
    let evidence: [ClientEvidence] = [
      .account(key: "bot", code: genesis.clusterID), .node(keys[0].publicKey, proof.signature),
    ]
    for one in evidence { digest.add(one.bytes, decode: ClientEvidence.init(bytes:)) }
    #expect(digest.text == "bytes d91f0ee41494, verdicts da16d9f8afc1")
  }
}
