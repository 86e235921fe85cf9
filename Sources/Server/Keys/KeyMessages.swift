import OrderBook
import Primitives
import RialtoClient

/// The records that have changed at one process after a serial number: `through · is last u8 · records`.
package struct KeyPage: Hashable, Sendable, ByteMessage {
  /// So many of the longest records fit a client's frame.
  static let recordsMax = 512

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

/// From member to member, in a frame of the type `SharedKeyExchange.frameType`.
enum KeyMessage: Hashable, Sendable, ByteMessage {
  /// 1: the sender trusts the receiver, and wants its records.
  case follow
  /// 2: `is current u8 · page`.
  case page(isCurrent: Bool, KeyPage)
  /// 3: the sender has on disk all that a last page has covered.
  case stored(through: UInt64)
  /// 4: the pages so far were of an intact copy.
  case intact

  func write(to writer: inout ByteWriter) {
    switch self {
    case .follow: writer.write(UInt8(1))
    case .page(let isCurrent, let page): writer.writeKind(2, isCurrent, page)
    case .stored(let through): writer.writeKind(3, through)
    case .intact: writer.write(UInt8(4))
    }
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("kind") {
    case 1: self = .follow
    case 2: self = try .page(isCurrent: reader.readField(), reader.readField())
    case 3: self = .stored(through: try reader.readField())
    case 4: self = .intact
    default: throw .invalid(field: "kind")
    }
  }
}

/// An administrator's or a gateway's request: `kind u8 · …`.
package enum KeyRequest: Hashable, Sendable, ByteMessage {
  /// 1. The node makes key and secret, so a client that has reached a false node gives nothing away.
  case add(label: String, AccountID, AccountKey.Scopes, comment: String, [LimitChange])
  /// 2.
  case remove(key: String)
  /// 3.
  case limit(AccountID, [LimitChange])
  /// 4. The answer is a `KeyPage`; that of the others is a `KeyOutcome`.
  /// - Parameter waits: if nothing is new, the node answers at the next change, or after a second.
  case changes(after: UInt64, waits: Bool)

  /// Ends the text with which a node that keeps no keys refuses. Commands of 0.3.0 look for it.
  package static let unsupportedEnding = "only the members of a secure cluster keep account keys"

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .add(let label, let account, let scopes, let comment, let limits):
      writer.writeKind(1, label, account.value, scopes.rawValue, comment, limits)
    case .remove(let key): writer.writeKind(2, key)
    case .limit(let account, let limits): writer.writeKind(3, account.value, limits)
    case .changes(let serial, let waits): writer.writeKind(4, serial, waits)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    let limitsMax = LimitChange.Kind.allCases.count
    switch try reader.readByte("kind") {
    case 1:
      let label = try reader.readWord("label", max: AccountKey.labelBytesMax)
      guard AccountKey.isLabel(label) else { throw .invalid(field: "label") }
      self = try .add(
        label: label, AccountID(reader.readVarint("account")), reader.readScopes(),
        comment: reader.readText("comment", max: KeyRecord.commentBytesMax), reader.readList("limits", max: limitsMax))
    case 2: self = .remove(key: try reader.readWord("key", max: AccountKey.nameBytesMax))
    case 3: self = try .limit(AccountID(reader.readVarint("account")), reader.readList("limits", max: limitsMax))
    case 4: self = try .changes(after: reader.readField(), waits: reader.readField())
    default: throw .invalid(field: "kind")
    }
  }
}

/// The result of a change, and how far it has spread: `record, if any · limits · members`.
package struct KeyOutcome: Hashable, Sendable, ByteMessage {
  package enum Progress: UInt8, Sendable, ByteCodable {
    /// It has the change on disk.
    case stored = 0
    case notConnected = 1
    /// It runs an earlier version, or without `--secure`.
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

    package func write(to writer: inout ByteWriter) { writer.writeFields(name, progress) }
  }

  /// The key that was added.
  let record: KeyRecord?
  /// The account's limits after the change.
  let changes: [LimitChange]
  /// All members of the view.
  package let members: [Member]

  package var key: AccountKey? { if case .key(let key, _, _)? = record { key } else { nil } }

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
