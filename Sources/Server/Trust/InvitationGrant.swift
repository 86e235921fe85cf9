import EventLog
import Membership
import Primitives
import RialtoClient

/// A member's signed permission for the holder of a ticket to join, once, under one name.
///
/// ```
/// name · view · expiry · ticket's public key · inviter's public key · signature
/// signed: "rialto.warrant.1" ‖ cluster id ‖ all before the signature
/// ```
package struct InvitationGrant: Hashable, Sendable {
  package var name: String
  /// The view in which it was issued. It counts as used once a later view has admitted that name.
  var view: UInt64
  /// Milliseconds since 1970.
  package var expiry: UInt64
  var ticket: PublicKey
  var inviter: PublicKey
  private var signature: Signature

  init(name: String, view: UInt64, expiry: UInt64, ticket: PublicKey, cluster: Hash256, by key: Ed25519) {
    (self.name, self.view, self.expiry, self.ticket, inviter) = (name, view, expiry, ticket, key.publicKey)
    // It is no part of the message, and must have a value before that can be made.
    signature = key.sign([])
    signature = key.sign(message(cluster))
  }

  func isSigned(cluster: Hash256, _ signatures: Ed25519) -> Bool {
    signatures.isValid(signature, of: message(cluster), by: inviter)
  }

  private func message(_ cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.warrant.1", cluster: cluster)
    writeTerms(to: &writer)
    return writer.bytes
  }

  private func writeTerms(to writer: inout ByteWriter) {
    writer.writeText(name)
    writer.writeVarint(view)
    writer.writeVarint(expiry)
    writer.write(ticket.bytes)
    writer.write(inviter.bytes)
  }

  func write(to writer: inout ByteWriter) {
    writeTerms(to: &writer)
    writer.write(signature.bytes)
  }

  init(_ reader: inout ByteReader) throws(CodecError) {
    name = try reader.readText("name", max: Limits.nameBytesMax)
    view = try reader.readVarint("view")
    expiry = try reader.readVarint("expiry")
    ticket = try reader.readPublicKey()
    inviter = try reader.readPublicKey()
    signature = try reader.readSignature()
  }
}

/// An invited node sends this in its handshakes: `InvitationGrant · the ticket's signature`.
///
/// The ticket signs `"rialto.pass.1" ‖ cluster id ‖ the node's public key`. So a proof is no secret:
/// another node cannot use it.
struct JoinProof: Hashable, Sendable {
  var grant: InvitationGrant
  let signature: Signature

  init(_ grant: InvitationGrant, ticket: Ed25519, for node: PublicKey, cluster: Hash256) {
    self.grant = grant
    signature = ticket.sign(Self.message(node, cluster))
  }

  func isFor(_ node: PublicKey, cluster: Hash256, _ signatures: Ed25519) -> Bool {
    signatures.isValid(signature, of: Self.message(node, cluster), by: grant.ticket)
  }

  private static func message(_ node: PublicKey, _ cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.pass.1", cluster: cluster)
    writer.write(node.bytes)
    return writer.bytes
  }

  var bytes: [UInt8] {
    var writer = ByteWriter()
    grant.write(to: &writer)
    writer.write(signature.bytes)
    return writer.bytes
  }

  init(_ grant: InvitationGrant, signature: Signature) { (self.grant, self.signature) = (grant, signature) }

  init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      JoinProof(try InvitationGrant(&reader), signature: try reader.readSignature())
    }
  }
}
