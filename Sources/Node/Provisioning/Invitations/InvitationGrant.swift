import Primitives

/// A member's signed permission to join once, under one name. It is granted to the holder of a ticket, which is the key
/// pair in an invitation.
///
/// ```
/// name · view · expiry · ticket's public key · inviter's public key · signature
/// signed: "rialto.warrant.1" ‖ cluster id ‖ all before the signature
/// ```
package struct InvitationGrant: Hashable, Sendable, ByteRecord {
  package var name: String
  /// The view in which it was issued. It counts as used once a later view has admitted that name.
  package var view: UInt64
  /// Milliseconds since 1970; see `isForObserver` for 0.
  package var expiry: UInt64
  package var ticket: PublicKey
  package var inviter: PublicKey
  private var signature: Signature

  package init(name: String, view: UInt64, expiry: UInt64, ticket: PublicKey, cluster: Hash256, by key: Ed25519) {
    (self.name, self.view, self.expiry, self.ticket, inviter) = (name, view, expiry, ticket, key.publicKey)
    // It is no part of the message, and must have a value before that can be made.
    signature = key.sign([])
    signature = key.sign(message(cluster))
  }

  /// It admits no member, and has no time of its own: it is valid where the ticket is that of a cluster secret.
  package var isForObserver: Bool { expiry == 0 }

  package func isSigned(cluster: Hash256, _ signatures: Ed25519) -> Bool {
    signatures.isValid(signature, of: message(cluster), by: inviter)
  }

  private func message(_ cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.warrant.1", cluster: cluster)
    writer.writeFields(name, view, expiry, ticket, inviter)
    return writer.bytes
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    name = try field.text(\.name, "name", max: Limits.nameBytesMax)
    (view, expiry) = try (field(\.view), field(\.expiry))
    (ticket, inviter, signature) = try (field(\.ticket), field(\.inviter), field(\.signature))
  }
}

/// The proof of an invitation, which an invited node sends in its handshakes: `InvitationGrant · the ticket's
/// signature`.
///
/// The ticket signs `"rialto.pass.1" ‖ cluster id ‖ the node's public key`. So a proof need not be secret: another node
/// cannot use it.
package struct JoinProof: Hashable, Sendable, ByteRecord, ByteMessage {
  package var grant: InvitationGrant
  let signature: Signature

  init(_ grant: InvitationGrant, ticket: Ed25519, for node: PublicKey, cluster: Hash256) {
    self.grant = grant
    signature = ticket.sign(Self.message(node, cluster))
  }

  package func isFor(_ node: PublicKey, cluster: Hash256, _ signatures: Ed25519) -> Bool {
    signatures.isValid(signature, of: Self.message(node, cluster), by: grant.ticket)
  }

  private static func message(_ node: PublicKey, _ cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.pass.1", cluster: cluster)
    writer.write(node.bytes)
    return writer.bytes
  }

  init(_ grant: InvitationGrant, signature: Signature) { (self.grant, self.signature) = (grant, signature) }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.grant), signature: field(\.signature))
  }
}
