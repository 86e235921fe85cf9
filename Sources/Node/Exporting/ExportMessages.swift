import Formats
import Primitives
import RialtoClient

package enum ExportTable: UInt8, CaseIterable, Sendable, ByteCodable {
  case fills = 1
  case orders = 2
  case transfers = 3
  case admin = 4
}

/// The output format of an export. The raw value also identifies a set of columns. A change of columns needs a new
/// value, so that an export gets the same text from nodes of different versions.
package enum ExportFormat: UInt8, CaseIterable, Sendable, ByteCodable {
  case jsonl = 1
  case csv = 2
}

/// A cursor that identifies a row: `1234@9f3c01ab`, or `1234` if the row was written before protocol version 4 and
/// before any restore.
///
/// Another cluster gives the same numbers to different rows, and so may a cluster that was restored or set back. The
/// tag after `@` tells such rows apart: see `ExportLineage`.
package struct ExportCursor: Hashable, Sendable, ByteRecord, CustomStringConvertible {
  static let tagDigits = 8

  /// From 1, without gaps; 0 is the start.
  package var number: UInt64
  /// Hexadecimal digits; or empty.
  var tag: String

  package init(number: UInt64, tag: String = "") { (self.number, self.tag) = (number, tag) }

  package init?(_ text: String) {
    let parts = text.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts[0].utf8.allSatisfy("0123456789".utf8.contains), let number = Int64(parts[0]) else { return nil }
    self.init(number: UInt64(number), tag: parts.count == 2 ? String(parts[1]) : "")
    guard parts.count == 1 || Self.isTag(tag) else { return nil }
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    number = try field.varint(\.number, "number", in: 0...UInt64(Int64.max))
    tag = try field.text(\.tag, "tag", max: Self.tagDigits)
    try field.require(tag.isEmpty || Self.isTag(tag), "tag")
  }

  private static func isTag(_ text: String) -> Bool {
    text.utf8.count == tagDigits && text.utf8.allSatisfy("0123456789abcdef".utf8.contains)
  }

  package var description: String { tag.isEmpty ? "\(number)" : "\(number)@\(tag)" }
}

/// The number of a row, with its key in the history tables. It saves a node the search for an order or a transfer, and
/// shows whether the row is still there. It is valid at every node of the cluster.
package struct ExportMark: Hashable, Sendable, ByteRecord {
  var number: UInt64
  var stamp: Int64
  var entry: Int64
  var dot: Int64

  init(number: UInt64, stamp: Int64, entry: Int64, dot: Int64) {
    (self.number, self.stamp, self.entry, self.dot) = (number, stamp, entry, dot)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(number: field(\.number), stamp: field(\.stamp), entry: field(\.entry), dot: field(\.dot))
  }

  var time: Stamp { Stamp(UInt64(clamping: stamp)) }
  /// False if the key is only the end of a timestamp, because the node lacked the row.
  var isRow: Bool { entry != .max }
}

/// A request for the rows after a cursor. A node keeps no state between two requests.
package struct ExportQuery: Hashable, Sendable, ByteRecord, ByteMessage {
  package var table: ExportTable
  var format: ExportFormat
  package var after: ExportCursor
  /// From the last answer.
  package var mark: ExportMark?
  /// Whether an order may lack what a snapshot does not hold.
  var allowsIncomplete: Bool
  /// Whether orders get the further columns of take-profits, trailing stops and lists.
  package var addsProtection = false

  package init(_ table: ExportTable, _ format: ExportFormat, after: ExportCursor, allowsIncomplete: Bool = false) {
    (self.table, self.format, self.after, self.allowsIncomplete) = (table, format, after, allowsIncomplete)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let (table, code) = try (field(\.table), field(\.formatCode))
    let isWide = table == .orders && code > Self.protectionOffset
    guard let format = ExportFormat(rawValue: isWide ? code - Self.protectionOffset : code) else {
      throw .unknown(field: "format", value: UInt64(code))
    }
    try self.init(table, format, after: field(\.after), allowsIncomplete: field(\.allowsIncomplete))
    (mark, addsProtection) = (try field(\.mark), isWide)
  }

  private static let protectionOffset: UInt8 = 2
  /// The further columns are formats of their own.
  private var formatCode: UInt8 { format.rawValue + (addsProtection ? Self.protectionOffset : 0) }
}

/// One page of an export: the next rows, which may be none.
package struct ExportPage: Hashable, Sendable, ByteRecord {
  /// A page takes no further row once it is this long. A row is far shorter than the rest of a frame.
  static let textBytesTarget = ClientLimits.inspectionBytesMax - 8_192

  /// Whole lines.
  package var text = ""
  /// The cursor and the mark for the next request.
  package var last: ExportCursor
  package var mark: ExportMark?
  /// Whether the node has further rows ready.
  package var hasMore = false
  /// No further row has a timestamp at or below this one.
  package var completeThrough = Stamp.zero
  /// The timestamp of the node's newest final entry.
  package var finalStamp = Stamp.zero
  /// Why the cluster may be ahead of this node for long; empty if the node keeps up.
  package var stall = ""
  /// A warning of rows that the export may lack, such as admin entries before row 1. Other pages end without it.
  package var omission = ""

  init(last: ExportCursor, mark: ExportMark?) { (self.last, self.mark) = (last, mark) }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(last: field(\.last), mark: field(\.mark))
    (hasMore, completeThrough, finalStamp) = try (field(\.hasMore), field(\.completeThrough), field(\.finalStamp))
    stall = try field.text(\.stall, "stall", max: Limits.reasonBytesMax)
    text = try field.text(\.text, "rows", max: ClientLimits.inspectionBytesMax)
    try field.require(RowWriter.isLines(text), "rows")
    guard field.isReading ? field.reader.remaining > 0 : !field.write(\.omission, using: { _, _ in }).isEmpty else {
      return
    }
    omission = try field.text(\.omission, "omission", max: Limits.reasonBytesMax)
    try field.require(!omission.isEmpty, "omission")
  }
}

/// The answer to an `ExportQuery`: `kind u8 · fields`.
package enum ExportAnswer: Hashable, Sendable, ByteMessage {
  case page(ExportPage)
  /// The node has searched this far for the cursor. Ask again with the mark.
  case searching(ExportMark)
  /// The node's tables have not reached the cursor, and lack final entries.
  case behind
  /// The cursor is beyond the node's last row.
  case beyond(rows: UInt64)
  /// The node does not have the next row. It has the rows after this cursor and timestamp.
  case begins(after: ExportCursor, Stamp)
  /// The node knows the next order only from a snapshot.
  case incomplete(Dot)
  /// The cursor belongs to another history than this cluster's. The two histories agree through this timestamp, which
  /// is nil if the node knows of no restore or set-back that explains the cursor.
  case diverged(Stamp?)

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .page(let page): writer.writeKind(1, page)
    case .searching(let mark): writer.writeKind(2, mark)
    case .behind: writer.writeKind(3)
    case .beyond(let rows): writer.writeKind(4, rows)
    case .begins(let cursor, let stamp): writer.writeKind(5, cursor, stamp)
    case .incomplete(let order): writer.writeKind(6, order)
    case .diverged(let stamp): writer.writeKind(7, stamp)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("export answer") {
    case 1: self = .page(try reader.readField())
    case 2: self = .searching(try reader.readField())
    case 3: self = .behind
    case 4: self = .beyond(rows: try reader.readField())
    case 5: self = try .begins(after: reader.readField(), reader.readField())
    case 6: self = .incomplete(try reader.readField())
    case 7: self = .diverged(try reader.readField())
    case let kind: throw .unknown(field: "export answer", value: UInt64(kind))
    }
  }
}
