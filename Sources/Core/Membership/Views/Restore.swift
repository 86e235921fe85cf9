import EventLog
import Primitives

/// The record of a restore, which founds a new cluster on the log of an earlier cluster.
///
/// The log is not changed, so all of it can still be verified. One node forces a view in which it is the only member.
/// - Source: `docs/internals/views.md`, rule 38.
public struct Restore: Hashable, Sendable {
  /// The key of the origins that a restore skips. Nobody holds it.
  static let skippedKey: PublicKey = {
    guard let key = PublicKey(bytes: Array("rialto: a restore skipped this. ".utf8)) else {
      preconditionFailure("the text is as long as a key")
    }
    return key
  }()

  /// The founder of the new cluster.
  public let publicKey: PublicKey
  public let name: String
  /// The founder's first origin. All lower ones belong to earlier clusters, or are skipped.
  public let origin: OriginIndex
  /// The earlier cluster's history is complete up to this timestamp.
  public let completeThrough: Stamp
  /// The earlier cluster's entries have timestamps up to this one, and the new cluster's have later ones.
  public let floor: Stamp
  /// Nil if a release before 0.8.0 has restored the cluster. It is not in this record's own bytes.
  package var jump: TradeIDs.Jump?

  public init(publicKey: PublicKey, name: String, origin: OriginIndex, completeThrough: Stamp, floor: Stamp) {
    (self.publicKey, self.name, self.origin) = (publicKey, name, origin)
    (self.completeThrough, self.floor) = (completeThrough, floor)
  }

  /// `SHA-256("rialto.restore.1" ‖ the id before ‖ key ‖ name prefixed ‖ origin varint ‖ both stamps ‖ jump)`.
  /// A release that does not know the jump derives another id, so it cannot join.
  func clusterID(after previous: Hash256) -> Hash256 {
    var writer = ByteWriter(signing: "rialto.restore.1", cluster: previous)
    writer.writeFields(self)
    jump?.write(to: &writer)
    return SHA256().hash(writer.bytes)
  }
}

extension Restore: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      publicKey: field(\.publicKey), name: field.text(\.name, "name", max: Limits.nameBytesMax),
      origin: field.viewOrigin(\.origin), completeThrough: field(\.completeThrough), floor: field(\.floor))
  }
}

extension Genesis {
  /// Names this cluster in handshakes and invitations. Each restore changes it.
  public var clusterID: Hash256 { restores.reduce(logID) { $1.clusterID(after: $0) } }

  /// The ids of the clusters whose log this one continues, oldest first.
  public var earlierClusterIDs: [Hash256] {
    Array(restores.reduce(into: [logID]) { $0.append($1.clusterID(after: $0[$0.count - 1])) }.dropLast())
  }

  /// Lower origins are not of this cluster.
  public var firstOrigin: OriginIndex { restores.last?.origin ?? OriginIndex(0) }

  /// The name under which this key has founded the cluster; nil if it has not.
  public func founderName(of key: PublicKey) -> String? {
    guard let restore = restores.last else { return members.first { $0.publicKey == key }?.name }
    return restore.publicKey == key ? restore.name : nil
  }

  /// Whether a disk with these records is of this cluster, and not of an earlier or later one with the same log.
  public func owns(_ records: ViewRecords) -> Bool {
    let value = records.view.value
    guard value.number > 0 else { return restores.isEmpty || records.identity == nil }
    let founders = zip(value.origins, value.origins.dropFirst()).filter { $0.isSkipped && !$1.isSkipped }
    return founders.map(\.1.publicKey) == restores.map(\.publicKey)
  }
}

extension RegisteredOrigin {
  /// Whether a restore has skipped this place, since the earlier cluster may have used it.
  public var isSkipped: Bool { publicKey == Restore.skippedKey }
}

extension Decision {
  /// The first view of a restored cluster. It seals every origin, and the founder alone signs it.
  /// - Parameters:
  ///   - heads: where each origin's log ends, by place.
  ///   - founder: the key that `restore` names.
  /// - Returns: nil unless the restore skips an origin, and its own is within the limit.
  public init?(
    _ restore: Restore, after last: ViewValue, heads: (OriginIndex) -> Head, token: StoreToken,
    logID: Hash256, founder: any Signatures
  ) {
    // A joiner in view 0 accepts electors that it does not know only if it has missed a view.
    let number = last.number + 2
    guard restore.origin.int > last.origins.count, restore.origin.int < ViewLimits.admissionsMax,
      number < ViewLimits.numberMax
    else { return nil }
    // The archive is made again: a backup may end before a base in it.
    var table = OriginTable(origins: last.origins, base: last.origins.indices.map { heads(OriginIndex(UInt32($0))) })
    func admit(_ key: PublicKey, name: String) {
      let origin = Origin(node: key.nodeID, incarnation: UInt32(number))
      table.admit(RegisteredOrigin(origin: origin, publicKey: key, name: name), base: Head(sequence: 0, hash: .zero))
    }
    while table.count < restore.origin.int { admit(Restore.skippedKey, name: "") }
    admit(restore.publicKey, name: restore.name)
    table.archive { $0 != restore.origin }
    let value = ViewValue(
      number: number, members: [ViewMember(origin: restore.origin, token: token)], table: table, floor: restore.floor,
      checkpoint: nil, writers: nil, rules: .assumed)
    let vote = Self.voteBytes(
      cluster: logID, view: number - 1, ballot: .none, electors: [restore.origin], valueHash: value.hash)
    self.init(
      value: value, electors: [restore.origin], ballot: .none,
      certificate: Certificate(votes: [Certificate.Vote(member: restore.origin, signature: founder.sign(vote))]))
  }
}
