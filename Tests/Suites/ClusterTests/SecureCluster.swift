import Primitives
import RialtoClient
import Testing
import Wire

@testable import Provisioning
@testable import Server

extension AccountKey {
  static func test(_ name: String, account: UInt64, _ scopes: Scopes, _ limits: AccountLimits = .init()) -> AccountKey {
    AccountKey(
      key: name, secret: Array("secret of \(name)".utf8), account: AccountID(account), scopes: scopes, limits: limits)
  }
}

extension AccountPublicKey {
  /// RSA with 4,096 bits, all of them set.
  static func longest() throws -> AccountPublicKey {
    let der = [UInt8](hex: "3082020a0282020100" + String(repeating: "ff", count: 512) + "0203010001") ?? []
    return try AccountPublicKey(pem: "-----BEGIN RSA PUBLIC KEY-----\n\(der.base64)\n-----END RSA PUBLIC KEY-----")
  }
}

/// Presents the same evidence to every peer, and accepts every peer's evidence.
struct ShownEvidence: HandshakeGate {
  var bytes: [UInt8] = []

  func evidence(for peer: Hello, binding: Hash256) -> [UInt8] { bytes }
  func examine(_ peer: Hello, _ evidence: [UInt8], binding: Hash256?) -> [UInt8] { [] }
  func confirm(_ reply: [UInt8], of peer: Hello, binding: Hash256?) {}
}

extension TestCluster {
  func startSecure(
    _ name: String, peers: [String] = ["n1"], keys: [AccountKey]? = nil, invitation: Invitation? = nil
  ) async throws {
    try await start(
      name, peers: peers.filter { $0 != name }, isDemo: false,
      configure: {
        $0.isSecure = true
        $0.keys = keys
        $0.invitation = invitation?.accepted(by: $0.key.publicKey)
      })
  }

  func connect(_ name: String, with credential: Credential?, account: UInt64 = 1) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: address(name), account: AccountID(account), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds, credential: credential)
  }

  func administrator(_ name: String = "n1") async throws -> RialtoClient {
    try await connect(name, with: Credential(node: key(name)))
  }

  func invite(_ name: String, by member: String = "n1", milliseconds: UInt64 = 3_600_000) async throws -> Invitation {
    try await Invitation(name: name, milliseconds: milliseconds, from: administrator(member))
  }

  func waitForMembers(_ names: [String], at node: String = "n1") async throws {
    let client = try await administrator(node)
    try await eventually("the members are \(names)") {
      let status = try await client.status()
      return status.members.sorted() == names && status.writers.sorted() == names && status.ready
        && status.peers.allSatisfy(\.connected)
    }
  }

  func waitForWriters(_ names: [String]) async throws {
    let client = try await administrator()
    try await eventually("the writers are \(names), and no other member is linked") {
      let status = try await client.status()
      return status.writers.sorted() == names && status.peers.allSatisfy { $0.connected == names.contains($0.name) }
    }
  }

  func waitForRefusal(_ reason: Denial.Reason, at node: String = "n1") async throws {
    let client = try await administrator(node)
    try await eventually("a refusal for \(reason)") { try await client.status().refusals[reason.rawValue] ?? 0 > 0 }
  }

  /// Shakes hands with a node over TLS.
  /// - Returns: nil if it is let in.
  func knock(
    _ handshake: Handshake, at target: String = "n1", gate: any HandshakeGate = ShownEvidence(), binding: Hash256? = nil
  ) async throws -> Refusal? {
    let raw = try RawConnection(to: address(target))
    let own = try await raw.beginTLS()
    var handshake = handshake
    (handshake.binding, handshake.gate) = (binding ?? own, gate)
    do {
      try await raw.shake(handshake)
      return nil
    } catch let refusal as Refusal {
      return refusal
    }
  }

  /// As a node with the key of this name.
  func knock(as name: String, at target: String = "n1", with invitation: Invitation? = nil) async throws -> Refusal? {
    let evidence = invitation?.accepted(by: key(name).publicKey).proof.bytes ?? []
    return try await knock(memberHandshake(name), at: target, gate: ShownEvidence(bytes: evidence))
  }
}

/// Runs `body` once all members of a secure cluster are connected.
func withSecureCluster(
  _ count: Int, keys: [AccountKey]? = nil, _ body: (TestCluster) async throws -> Void
) async throws {
  try await withCluster(count) { cluster in
    for name in cluster.names { try await cluster.startSecure(name, keys: keys) }
    try await cluster.waitForMembers(cluster.names)
    try await body(cluster)
  }
}
