import Foundation
import Membership
import Primitives
import RialtoClient

/// The information about a cluster that a new node needs to join it. It contains no secret.
///
/// ```
/// InvitationGrant · flags u8 (1 secure, 2 restored) · founders (public key · name · token u64)… ·
/// members (public key · address)… · [restored: Restore… · [the jumps of trade ids of the last restores…]]
/// ```
package struct Introduction: Hashable, Sendable {
  package struct Member: Hashable, Sendable {
    private static let addressBytesMax = 300

    package var key: PublicKey
    /// Empty if the inviter does not know it.
    var address: String

    package init(key: PublicKey, address: String) { (self.key, self.address) = (key, address) }
  }

  package var grant: InvitationGrant
  /// Whether the inviter is. The new node is the same.
  package var isSecure: Bool
  package var genesis: Genesis
  /// The members of the grant's view.
  package var members: [Member]

  package init(grant: InvitationGrant, isSecure: Bool, genesis: Genesis, members: [Member]) {
    (self.grant, self.isSecure, self.genesis, self.members) = (grant, isSecure, genesis, members)
  }

  package var addresses: [Address] { members.compactMap { Address($0.address) } }

  /// Whether it is for the same name in the same cluster, and from a later view.
  package func supersedes(_ other: Introduction) -> Bool {
    genesis == other.genesis && grant.name == other.grant.name && grant.view > other.grant.view
  }
}

extension Introduction: ByteRecord, ByteMessage {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    grant = try field(\.grant)
    let flags = try field.flags("flags", known: 3) { ($0.isSecure ? 1 : 0) | ($0.genesis.restores.isEmpty ? 0 : 2) }
    isSecure = flags & 1 != 0
    let founders = try field.list(\.genesis.members, "founders", max: Limits.membersMax)
    guard let genesis = try? Genesis(members: founders) else { throw .invalid(field: "founders") }
    self.genesis = genesis
    members = try field.list(\.members, "members", max: Limits.membersMax)
    guard flags & 2 != 0 else { return }
    self.genesis.restores = try field.list(\.genesis.restores, "restores", max: Limits.originsMax)
    try field.require(!self.genesis.restores.isEmpty, "restores")
    guard field.isReading ? field.reader.remaining > 0 : !self.genesis.tradeIDs.jumps.isEmpty else { return }
    let jumps = try field.list(\.genesis.tradeIDs.jumps, "jumps", max: self.genesis.restores.count)
    try field.require(!jumps.isEmpty, "jumps")
    for (index, jump) in zip(self.genesis.restores.indices.suffix(jumps.count), jumps) {
      self.genesis.restores[index].jump = jump
    }
  }
}

extension Introduction.Member: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(key: field(\.key), address: field.text(\.address, "address", max: Self.addressBytesMax))
  }
}

extension Genesis.Member: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      publicKey: field(\.publicKey), name: field.text(\.name, "name", max: Limits.nameBytesMax), token: field(\.token))
  }
}

/// The output of `rialto invite`. It is a secret until it is used or expires.
///
/// `rialto1:`, then in base64url: the seed of the ticket's key · `Introduction` · 4 bytes of the SHA-256 of both.
package struct Invitation: Sendable {
  package static let prefix = "rialto1:"
  private static let checkByteCount = 4

  private let seed: [UInt8]
  private let ticket: Ed25519
  package var introduction: Introduction

  /// Makes a ticket, and asks a member for a grant. The ticket's secret does not leave this process.
  package init(name: String, milliseconds: UInt64, from client: RialtoClient) async throws {
    try await self.init(from: client) { .invite(name: name, milliseconds: milliseconds, ticket: $0) }
  }

  /// - Parameters:
  ///   - given: the seed of the ticket; nil draws one.
  ///   - request: gets the ticket's public key.
  init(from client: RialtoClient, seed given: [UInt8]? = nil, _ request: (PublicKey) -> MemberRequest) async throws {
    seed = given ?? (0..<Ed25519.seedByteCount).map { _ in UInt8.random(in: .min ... .max) }
    guard let ticket = Ed25519(seed: seed) else { throw StartError("no key can be made") }
    self.ticket = ticket
    introduction = try Introduction(bytes: try await client.administer(request(ticket.publicKey)))
  }

  package var line: String {
    let bytes = seed + introduction.bytes
    let text = (bytes + Array(SHA256().hash(bytes).bytes.prefix(Self.checkByteCount))).base64
    return Self.prefix + text.compactMap { $0 == "=" ? nil : $0 == "+" ? "-" : $0 == "/" ? "_" : $0 }
  }

  /// - Parameter line: may have been wrapped on its way.
  /// - Returns: nil if it is none, or not whole.
  package init?(line: String) {
    let compact = line.filter { !$0.isWhitespace }
    guard compact.hasPrefix(Self.prefix) else { return nil }
    var text = String(compact.dropFirst(Self.prefix.count).map { $0 == "-" ? "+" : $0 == "_" ? "/" : $0 })
    text += String(repeating: "=", count: (4 - text.utf8.count % 4) % 4)
    guard let all = [UInt8](base64: text) else { return nil }
    let bytes = Array(all.dropLast(Self.checkByteCount))
    seed = Array(bytes.prefix(Ed25519.seedByteCount))
    guard SHA256().hash(bytes).bytes.prefix(Self.checkByteCount) == all.suffix(Self.checkByteCount),
      let ticket = Ed25519(seed: seed),
      let introduction = try? Introduction(bytes: Array(bytes.dropFirst(Ed25519.seedByteCount)))
    else { return nil }
    (self.ticket, self.introduction) = (ticket, introduction)
  }

  package func accepted(by node: PublicKey) -> AcceptedInvitation {
    let proof = JoinProof(introduction.grant, ticket: ticket, for: node, cluster: introduction.genesis.clusterID)
    return AcceptedInvitation(introduction: introduction, signature: proof.signature)
  }
}

/// A node's record of its invitation. The file has the `JoinProof`'s signature and the `Introduction`, in hexadecimal.
package struct AcceptedInvitation: Hashable, Sendable {
  private static let fileName = "invitation"

  package var introduction: Introduction
  let signature: Signature

  package var proof: JoinProof { JoinProof(introduction.grant, signature: signature) }

  package func save(in directory: String) throws(StartError) {
    try SecretFile.replace(directory + "/" + Self.fileName, (signature.bytes + introduction.bytes).hex + "\n")
  }

  /// - Returns: nil if there is no such file.
  package static func load(from directory: String) throws(StartError) -> AcceptedInvitation? {
    let path = directory + "/" + fileName
    guard FileManager.default.fileExists(atPath: path) else { return nil }
    guard let data = try TextFile.read(path), let bytes = [UInt8](hex: TextFile.trimmed(data)),
      let signature = Signature(bytes: Array(bytes.prefix(Signature.byteCount))),
      let introduction = try? Introduction(bytes: Array(bytes.dropFirst(Signature.byteCount)))
    else { throw StartError("\(path) is damaged or cannot be read; start with --join and a new invitation") }
    return AcceptedInvitation(introduction: introduction, signature: signature)
  }
}

/// An administrator's request to a member: `kind u8 · name · …`.
package enum MemberRequest: Hashable, Sendable {
  /// 1: `milliseconds · the ticket's public key`. The answer is an `Introduction`.
  case invite(name: String, milliseconds: UInt64, ticket: PublicKey)
  /// 2. The answer is the byte 1 if the member has a cluster secret, and else empty.
  case expel(name: String)
  /// 3: a node that is down has left for good. The answer is empty.
  case leave(name: String)
  /// 4: like 1, and then `the node's public key`. A node asks for its own invitation, an observer for 0 ms.
  case join(name: String, milliseconds: UInt64, ticket: PublicKey, node: PublicKey)

  /// Ten years.
  package static let millisecondsMax: UInt64 = 3_650 * 86_400_000

  var bytes: [UInt8] {
    var writer = ByteWriter()
    switch self {
    case .invite(let name, let milliseconds, let ticket): writer.writeKind(1, name, milliseconds, ticket)
    case .expel(let name): writer.writeKind(2, name)
    case .leave(let name): writer.writeKind(3, name)
    case .join(let name, let milliseconds, let ticket, let node): writer.writeKind(4, name, milliseconds, ticket, node)
    }
    return writer.bytes
  }

  package init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      let (kind, name) = (try reader.readByte("kind"), try reader.readText("name", max: Limits.nameBytesMax))
      switch kind {
      case 1 where !name.isEmpty:
        return .invite(
          name: name, milliseconds: try reader.readVarint("time", max: Self.millisecondsMax),
          ticket: try reader.readPublicKey())
      case 2: return .expel(name: name)
      case 3: return .leave(name: name)
      case 4 where !name.isEmpty:
        return .join(
          name: name, milliseconds: try reader.readVarint("time", max: Self.millisecondsMax),
          ticket: try reader.readPublicKey(), node: try reader.readPublicKey())
      default: throw .invalid(field: "kind")
      }
    }
  }
}

extension RialtoClient {
  /// - Returns: the bytes of the answer.
  @discardableResult
  package func administer(_ request: MemberRequest) async throws(ClientError) -> [UInt8] {
    try await record(.members(request.bytes))
  }
}
