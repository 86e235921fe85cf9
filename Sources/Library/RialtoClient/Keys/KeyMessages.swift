/// A page of the key records that have changed in one process since a given serial number: `through · is last u8 ·
/// records`.
package struct KeyPage: Hashable, Sendable, ByteMessage {
  /// This many of the longest records fit in a client's frame.
  static let recordsMax = 256

  /// The serial number to continue from. It means nothing to another process.
  package let through: UInt64
  /// With this page, the receiver has everything that the sender had.
  package let isLast: Bool
  package let records: [KeyRecord]

  package func write(to writer: inout ByteWriter) { writer.writeFields(through, isLast, records) }
}

extension KeyPage {
  package init(from reader: inout ByteReader) throws(CodecError) {
    (through, isLast) = (try reader.readField(), try reader.readField())
    records = try reader.readList("records", max: Self.recordsMax)
  }
}

/// A key-management request from an admin or a gateway: `kind u8 · …`.
///
/// A gateway appends the `caller`: the admin on whose behalf it sends the request.
package enum KeyRequest: Equatable, Sendable, ByteMessage {
  /// 1, or 5 with a public key. The node makes key and secret, so a client gives nothing away to a false node.
  ///
  /// With a seed, `7 · seed` comes first. The key's name then follows from the seed, so a copy adds no second key.
  case add(
    label: String, AccountID, AccountKey.Scopes, comment: String, [LimitChange], publicKey: AccountPublicKey? = nil,
    caller: KeyName? = nil, seed: Hash256? = nil)
  /// 2.
  case remove(key: String, caller: KeyName? = nil)
  /// 3.
  case limit(AccountID, [LimitChange])
  /// 4. The answer is a `KeyPage`; that of the kinds above is a `KeyOutcome`.
  /// - Parameter waits: if nothing is new, the node answers at the next change, or after a second.
  case changes(after: UInt64, waits: Bool)
  /// 6, or 9 for the records of one account. The answer is a `KeyPage` without removals.
  case inForce(after: UInt64, of: AccountID? = nil)
  /// 8. The answer is a `KeyOutcome`.
  case confirm(key: String)

  fileprivate static let seededKind: UInt8 = 7

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .add(let label, let account, let scopes, let comment, let limits, let publicKey, let caller, let seed):
      if let seed { writer.writeKind(Self.seededKind, seed) }
      writer.writeKind(publicKey == nil ? 1 : 5, label, account.value, scopes.rawValue, comment, limits)
      if let publicKey { writer.writePrefixed(publicKey.der) }
      caller?.write(to: &writer)
    case .remove(let key, let caller):
      writer.writeKind(2, key)
      caller?.write(to: &writer)
    case .limit(let account, let limits): writer.writeKind(3, account.value, limits)
    case .changes(let serial, let waits): writer.writeKind(4, serial, waits)
    case .inForce(let serial, nil): writer.writeKind(6, serial)
    case .inForce(let serial, let account?): writer.writeKind(9, serial, account.value)
    case .confirm(let key): writer.writeKind(8, key)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    let limitsMax = LimitChange.Kind.allCases.count
    var kind = try reader.readByte("kind")
    var seed: Hash256?
    if kind == Self.seededKind {
      (seed, kind) = try (reader.readHash("seed"), reader.readByte("kind"))
      guard kind == 1 || kind == 5 else { throw .invalid(field: "kind") }
    }
    switch kind {
    case 1, 5:
      let label = try reader.readWord("label", max: AccountKey.labelBytesMax)
      guard AccountKey.isLabel(label) else { throw .invalid(field: "label") }
      self = try .add(
        label: label, AccountID(reader.readVarint("account")), reader.readScopes(),
        comment: reader.readText("comment", max: KeyRecord.commentBytesMax), reader.readList("limits", max: limitsMax),
        publicKey: kind == 5 ? reader.readAccountPublicKey() : nil,
        caller: reader.remaining > 0 ? KeyName(from: &reader) : nil, seed: seed)
    case 2:
      self = try .remove(
        key: reader.readWord("key", max: AccountKey.nameBytesMax),
        caller: reader.remaining > 0 ? KeyName(from: &reader) : nil)
    case 3: self = try .limit(AccountID(reader.readVarint("account")), reader.readList("limits", max: limitsMax))
    case 4: self = try .changes(after: reader.readField(), waits: reader.readField())
    case 6: self = try .inForce(after: reader.readField())
    case 8: self = try .confirm(key: reader.readWord("key", max: AccountKey.nameBytesMax))
    case 9: self = try .inForce(after: reader.readField(), of: AccountID(reader.readVarint("account")))
    default: throw .invalid(field: "kind")
    }
  }

  /// The first value of an addition or removal that no node would take, and the rule that it breaks.
  package var flaw: (field: String, rule: String)? {
    switch self {
    case .add(let label, _, let scopes, let comment, let limits, _, _, _):
      guard AccountKey.isLabel(label) else { return ("label", "must be 1 to 64 of the characters A-Z a-z 0-9 - _ .") }
      guard scopes.isValid else { return ("scopes", "must be one or more of read, orders, trade and admin") }
      guard comment.utf8.count <= KeyRecord.commentBytesMax, !comment.contains(where: \.isNewline) else {
        return ("comment", "must be one line of at most \(KeyRecord.commentBytesMax) bytes")
      }
      let wrong = limits.first { !(1...LimitChange.valueMax).contains($0.value ?? 1) }
      return wrong.map { ("\($0.kind)", "must be between 1 and \(LimitChange.valueMax.grouped)") }
    case .remove(let key, _), .confirm(let key):
      let isWord = (1...AccountKey.nameBytesMax).contains(key.utf8.count) && key.utf8.allSatisfy { $0 > 32 && $0 < 127 }
      return isWord ? nil : ("key", "must be a key as the list of keys shows it")
    case .limit, .changes, .inForce: return nil
    }
  }
}

extension Query {
  /// The query as a node before protocol version 8 can read it.
  var withoutKeySeed: Query {
    guard case .keys(let bytes) = self, bytes.first == KeyRequest.seededKind else { return self }
    return .keys(Array(bytes.dropFirst(1 + Hash256.byteCount)))
  }
}

extension RequestRefusal {
  package static let repeatedKey = RequestRefusal(.malformed, "an earlier copy of this request has added the key")
}

/// The result of a key change, and the members to which it has been replicated: `record, if any · limits · members`.
package struct KeyOutcome: Equatable, Sendable, ByteMessage {
  package enum Progress: UInt8, Sendable, ByteCodable {
    /// It has the change on disk.
    case stored = 0
    case notConnected = 1
    /// It runs with `--insecure`.
    case notSharing = 2
    /// It is connected, and has not confirmed the change in time.
    case unconfirmed = 3
    /// The node that answers cannot write its file.
    case cannotStore = 4
    /// It has started without a readable file, and has not compared with enough members since.
    case notIntact = 5
  }

  package struct Member: Hashable, Sendable, ByteEncodable {
    package let name: String
    package let progress: Progress

    package init(name: String, progress: Progress) { (self.name, self.progress) = (name, progress) }

    package func write(to writer: inout ByteWriter) { writer.writeFields(name, progress) }
  }

  /// The key that was added.
  let record: KeyRecord?
  /// The account's limits after the change.
  let changes: [LimitChange]
  /// All members of the view.
  package let members: [Member]

  package init(record: KeyRecord?, changes: [LimitChange], members: [Member]) {
    (self.record, self.changes, self.members) = (record, changes, members)
  }

  /// With the limits of its account.
  package var key: AccountKey? {
    guard case .key(var key, _, _)? = record else { return nil }
    key.limits = limits
    return key
  }

  package var listed: ListedKey? { record.flatMap { ListedKey($0) { _ in limits } } }

  package var limits: AccountLimits {
    changes.reduce(into: AccountLimits()) { $0[keyPath: $1.kind.path] = $1.value }
  }

  package var isStoredByMajority: Bool { members.count { $0.progress == .stored } > members.count / 2 }

  package func write(to writer: inout ByteWriter) { writer.writeFields(record, changes, members) }
}

extension KeyOutcome {
  package init(from reader: inout ByteReader) throws(CodecError) {
    record = try reader.readField()
    changes = try reader.readList("limits", max: LimitChange.Kind.allCases.count)
    members = try reader.readList("members", max: Limits.originsMax) { (reader) throws(CodecError) in
      Member(name: try reader.readText("name", max: Limits.nameBytesMax), progress: try reader.readField())
    }
  }
}
