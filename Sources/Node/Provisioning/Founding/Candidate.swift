import Membership
import Primitives

/// The message in which an empty node (one that has no cluster yet) describes itself to other nodes.
///
/// ```
/// public key · name · token u64 · expected varint · signed list (public key · name · token u64)…
/// ```
struct Candidate: Hashable, Sendable, ByteRecord, ByteMessage {
  private static let tag = Array("rialto.founding.1".utf8)

  var member: Genesis.Member
  /// Its `--expect`; 0 if it only joins.
  var expected: Int
  /// The one member list that it has signed under its token.
  var list: Genesis?

  init(_ member: Genesis.Member, expected: Int, list: Genesis? = nil) {
    (self.member, self.expected, self.list) = (member, expected, list)
  }

  init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let member = try field(\.member)
    try field.require(!member.name.isEmpty && member.token != .none, "member")
    let expected = try field.varint(\.expected, "expected", in: 0...Limits.membersMax)
    let members = try field.list({ $0.list?.members ?? [] }, "member list", max: Limits.membersMax)
    let list = try? Genesis(members: members)
    try field.require(members.isEmpty || list?.members == members && members.contains(member), "member list")
    self.init(member, expected: expected, list: list)
  }

  /// As it is sent and stored: `signature · Candidate`. The node signs `"rialto.founding.1" ‖ Candidate`.
  func signed(by key: Ed25519) -> [UInt8] { key.sign(Self.tag + bytes).bytes + bytes }

  /// - Parameter signatures: used only to check.
  /// - Returns: nil unless the key that it names has signed it.
  init?(signed: [UInt8], _ signatures: Ed25519) {
    let body = Array(signed.dropFirst(Signature.byteCount))
    guard let signature = Signature(bytes: Array(signed.prefix(Signature.byteCount))),
      let candidate = try? Candidate(bytes: body),
      signatures.isValid(signature, of: Self.tag + body, by: candidate.member.publicKey)
    else { return nil }
    self = candidate
  }
}
