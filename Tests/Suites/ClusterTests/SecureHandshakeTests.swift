import Primitives
import RialtoClient
import Synchronization
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// A handshake proof is valid for only one key and one TLS session.
@Suite(.takesTurns, .endsIfItHangs) struct SecureHandshakeTests {
  private static let key = AccountKey.test("bot", account: 9, [.read, .trade])

  /// Presents one public key, but signs with a different key.
  private struct Pretender: Signatures {
    let publicKey: PublicKey
    let own: Ed25519

    func sign(_ message: [UInt8]) -> Signature { own.sign(message) }
    func isValid(_ signature: Signature, of message: [UInt8], by key: PublicKey) -> Bool { true }
  }

  private func withFirstOfTwo(_ body: (TestCluster) async throws -> Void) async throws {
    try await withCluster(2) { cluster in
      try await cluster.startSecure("n1", keys: [Self.key])
      try await body(cluster)
    }
  }

  private func member(_ cluster: TestCluster, signingAs signer: String) -> Handshake {
    Handshake.member(
      clusterID: cluster.genesis.clusterID, boot: 1, listenAddress: nil, nonce: Hello.newNonce(),
      signatures: Pretender(publicKey: cluster.key("n2").publicKey, own: cluster.key(signer)), admits: { _ in true })
  }

  @Test func aRotationDuringTheHandshakeDoesNotFailIt() async throws {
    try await withSecureCluster(1, keys: [Self.key]) { cluster throws in
      let isRotated = Atomic(false)
      let rotating = Credential {
        (Self.key.key, isRotated.exchange(true, ordering: .relaxed) ? Array("the next secret".utf8) : Self.key.secret)
      }
      #expect(try await cluster.connect("n1", with: rotating, account: 9).status().name == "n1")
    }
  }

  /// Somebody in between has a session with each side, so the two sides see different bindings.
  @Test func somebodyInBetweenIsNoticedByBothSides() async throws {
    try await withFirstOfTwo { cluster throws in
      let other = try await RawConnection(to: cluster.address("n1")).beginTLS()
      #expect(try await cluster.knock(cluster.clientHandshake(), binding: other)?.text.contains("ends TLS") == true)
      #expect(try await cluster.knock(member(cluster, signingAs: "n2"), binding: other)?.code == .badProof)
      try await cluster.waitForRefusal(.proof)
    }
  }

  @Test func aMembersKeyWithAnotherSignatureIsRefused() async throws {
    try await withFirstOfTwo { cluster throws in
      #expect(try await cluster.knock(member(cluster, signingAs: "stranger"))?.code == .badProof)
      #expect(try await cluster.knock(member(cluster, signingAs: "n2")) == nil)
      let claim = ClientEvidence.node(cluster.key("n2").publicKey, cluster.key("stranger").sign([]))
      #expect(
        try await cluster.knock(cluster.clientHandshake(), gate: ShownEvidence(bytes: claim.bytes))
          == Denial.wrongKey.refusal)
    }
  }

  @Test(arguments: ["member", "account", "node as client"]) func aRecordedHandshakeIsRefused(_ who: String) async throws
  {
    try await withFirstOfTwo { cluster throws in
      var handshake = who == "member" ? cluster.memberHandshake("n2") : cluster.clientHandshake()
      if who != "member" {
        handshake.gate = who == "account" ? Credential(Self.key) : Credential(node: cluster.key("n2"))
      }
      let (first, second) = try (RawConnection(to: cluster.address("n1")), RawConnection(to: cluster.address("n1")))
      handshake.binding = try await first.beginTLS()
      let recorded = try await first.shake(handshake)
      _ = try await second.beginTLS()
      for (type, body) in recorded { second.send(type: type, body) }
      let last = try await second.find("a welcome or a refusal") { frame in
        HandshakeFrame(rawValue: frame.type).flatMap { $0 == .welcome || $0 == .refusal ? $0 : nil }
      }
      #expect(last == .refusal)
    }
  }

  @Test func aClientBelievesOnlyANodeThatKnowsItsSecret() throws {
    let (credential, binding) = (Credential(Self.key), SHA256().hash([1]))
    let hello = Hello(clusterID: .zero, nonce: Hello.newNonce(), sender: .client(account: 0, name: ""))
    try credential.confirm(
      ClientEvidence.code(of: .member, Self.key.secret, binding).bytes, of: hello, binding: binding)
    // The second is what the client has sent itself.
    for reply in [[], ClientEvidence.code(of: .client, Self.key.secret, binding).bytes] {
      #expect(throws: Refusal.self) { try credential.confirm(reply, of: hello, binding: binding) }
    }
  }

  @Test func noEvidenceBreaksANode() async throws {
    try await withFirstOfTwo { cluster throws in
      var generator = SeededGenerator(seed: 1)
      for round in 0..<60 {
        let noise = (0..<Int.random(in: 0...300, using: &generator)).map { _ in
          UInt8.random(in: 0...40, using: &generator)
        }
        let handshake = round % 2 == 0 ? cluster.clientHandshake() : cluster.memberHandshake("stranger")
        #expect(try await cluster.knock(handshake, gate: ShownEvidence(bytes: [UInt8(round % 3)] + noise)) != nil)
      }
    }
  }
}
