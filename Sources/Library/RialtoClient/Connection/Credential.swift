/// The secret with which a client authenticates. The secret itself is never sent.
///
/// ```swift
/// let client = try await RialtoClient.connect(
///   to: address, account: AccountID(7), credential: Credential(key: "market-bot", secret: secret))
/// ```
///
/// A client with a credential connects only over TLS. Authentication is mutual: the node also proves that it knows the
/// secret, so nobody without the secret can impersonate the node.
public struct Credential: Sendable {
  package typealias Login = (key: String, secret: [UInt8])

  /// Why the node with this key must not be believed; nil if it may be.
  package typealias NodeCheck = @Sendable (PublicKey) -> Refusal?

  fileprivate enum Kind {
    case account(@Sendable () -> Login)
    case node(Ed25519, cluster: Hash256?, check: NodeCheck)
  }

  static let otherCluster = Refusal(
    .cluster, "this node is in another cluster than the node whose key was given: check the address and the key")

  fileprivate let kind: Kind

  /// Creates a credential from an account key.
  /// - Parameters:
  ///   - key: the key's name in the nodes' key file.
  ///   - secret: the key's secret, exactly as it is written in that file.
  public init(key: String, secret: String) { kind = .account { (key, Array(secret.utf8)) } }

  package init(_ key: AccountKey) { kind = .account { (key.key, key.secret) } }

  /// - Parameter current: called in every handshake, since the key may be rotated.
  package init(current: @escaping @Sendable () -> Login) { kind = .account(current) }

  /// A node's own key, which may do everything at the nodes of its cluster.
  /// - Parameters:
  ///   - cluster: the node's. With nil, only nodes that know the key as a member's admit it.
  ///   - expected: the key of the node that is dialled; nil accepts any key.
  package init(node: Ed25519, cluster: Hash256? = nil, expected: PublicKey? = nil) {
    self.init(node: node, cluster: cluster) { key in
      expected ?? key == key ? nil : Refusal(.notAMember, "another node listens there")
    }
  }

  /// - Parameter check: called in every handshake, once the node has proved its key.
  package init(node: Ed25519, cluster: Hash256?, check: @escaping NodeCheck) {
    kind = .node(node, cluster: cluster, check: check)
  }

  /// The only cluster in which it may be used, if that is known.
  var cluster: Hash256? { if case .node(_, let cluster, _) = kind { cluster } else { nil } }

  /// With the secret of this moment. A rotation must not come between the client's proof and its check of the node's.
  var forOneHandshake: Credential {
    guard case .account(let current) = kind else { return self }
    return Credential { [login = current()] in login }
  }

  /// The same credential for dialling another node. An account's secret proves any node that knows it.
  func expecting(_ peer: PublicKey) -> Credential {
    if case .node(let key, _, _) = kind { Credential(node: key, cluster: cluster, expected: peer) } else { self }
  }
}

extension Credential: CustomStringConvertible, CustomReflectable {
  public var description: String { "a credential" }
  public var customMirror: Mirror { Mirror(self, children: []) }
}

extension Credential: HandshakeGate {
  package func evidence(for peer: Hello, binding: Hash256) -> [UInt8] {
    switch kind {
    case .account(let current):
      let (key, secret) = current()
      return ClientEvidence.account(key: key, code: ClientEvidence.code(of: .client, secret, binding)).bytes
    case .node(let key, _, _):
      return ClientEvidence.node(key.publicKey, key.sign(ClientEvidence.message(of: .client, binding))).bytes
    }
  }

  package func examine(_ peer: Hello, _ evidence: [UInt8], binding: Hash256?) throws(Refusal) -> [UInt8] {
    guard binding != nil else { throw Refusal(.version, "a key is proved over TLS only") }
    guard cluster ?? peer.clusterID == peer.clusterID else { throw Self.otherCluster }
    if case .node(_, _, let check) = kind, case .member(let key, _, _) = peer.sender, let refusal = check(key) {
      throw refusal
    }
    return []
  }

  package func confirm(_ reply: [UInt8], of peer: Hello, binding: Hash256?) throws(Refusal) {
    guard case .account(let current) = kind else { return }
    guard let binding, reply.count == Hash256.byteCount,
      reply.withUnsafeBytes({ Hash256(bytes: $0) }).equalsInConstantTime(
        ClientEvidence.code(of: .member, current().secret, binding))
    else { throw Refusal(.badProof, "this node does not know the secret of the key: is it one of the cluster?") }
  }
}

/// The body of a client's proof frame in the handshake. An empty body presents no credential.
///
/// ```
/// 1 · name of the key prefixed · HMAC-SHA256 of the message, keyed with the secret
/// 2 · a node's public key · its signature of the message
/// message = "rialto.client.1" ‖ role of the prover u8 ‖ binding
/// ```
///
/// For kind 1, the node replies with the same HMAC, computed for its own role.
package enum ClientEvidence: Equatable, Sendable, ByteMessage {
  case account(key: String, code: Hash256)
  case node(PublicKey, Signature)

  package static func message(of role: PeerRole, _ binding: Hash256) -> [UInt8] {
    Array("rialto.client.1".utf8) + [role.rawValue] + binding.bytes
  }

  package static func code(of role: PeerRole, _ secret: [UInt8], _ binding: Hash256) -> Hash256 {
    HMAC(secret: secret).code(of: [message(of: role, binding)[...]])
  }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .account(let key, let code): writer.writeKind(1, key.clipped(utf8Max: AccountKey.nameBytesMax), code)
    case .node(let key, let signature): writer.writeKind(2, key, signature)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("kind of evidence") {
    case 1: self = try .account(key: reader.readText("key", max: AccountKey.nameBytesMax), code: reader.readField())
    case 2: self = try reader.readFields(ClientEvidence.node)
    default: throw .invalid(field: "kind of evidence")
    }
  }
}
