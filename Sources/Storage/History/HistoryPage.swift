import Primitives

/// A point in history: a stamp, and the number of fills up to and including it.
package struct HistoryMark: Hashable, Sendable {
  package var fills: UInt64 = 0
  package var stamp = Stamp.zero

  /// Before the first entry.
  static let start = HistoryMark()
}

/// The steps of a fetch of older history, in their order.
package enum HistoryPart: UInt8, CaseIterable, Sendable {
  /// The true rows of the orders that a snapshot gave.
  case seededOrders
  case orders, quoteOrders, fills, fillFees, rejections, instrumentChanges, cancelAfters
  /// The fetched fills are compared with the node's own checkpoints. No peer is asked.
  case checks
}

/// The place of a row within its part. Only ended orders, which come in the order of their ends, use the first two.
package struct HistoryCursor: Hashable, Comparable, Sendable {
  var stamp: Int64 = 0
  var entry: Int64 = 0
  /// A dot, or the number of a fill or a checkpoint.
  var key: Int64 = 0

  package static func < (left: Self, right: Self) -> Bool {
    (left.stamp, left.entry, left.key) < (right.stamp, right.entry, right.key)
  }
}

/// How far a fetch has come. It is saved with each page, so a restart continues it.
struct HistoryFetch: Hashable, Sendable {
  var part: HistoryPart
  var after = HistoryCursor()
  /// Where the history will begin: every page so far was whole after this point.
  var reaches = HistoryMark.start
}

/// Asks another member for a page of its rows.
package struct HistoryRequest: Hashable, Sendable {
  /// The room for dots, so that a request fits into a client's question. Each takes its distance from the one before.
  static let dotBytesMax = 900

  var part: HistoryPart
  var after: HistoryCursor
  /// Rows after this stamp are wanted, up to where the history of the asking node begins.
  var since: Stamp
  package var through: HistoryMark
  /// For `seededOrders`: the orders, ascending.
  var dots: [Int64] = []
}

/// Rows of one table, as they are stored.
package struct HistoryPage: Hashable, Sendable {
  /// A page ends with the row that passes this size.
  static let bytesTarget = 200_000
  static let textBytesMax = 1_024
  private static let columnsMax: UInt64 = 64

  enum Value: Hashable, Sendable {
    case null
    case integer(Int64)
    case text([UInt8])
  }

  /// The page is whole after this point: the later of the request's `since` and the start of the member's history.
  var begins: HistoryMark
  /// How far the member's tables go.
  var position: Stamp
  /// Where the next page continues; nil after the last one.
  var next: HistoryCursor?
  /// The key, then `DerivedTable.columns`.
  var rows: [[Value]] = []
}

// MARK: - Bytes. `docs/internals/history.md` has the layouts.

extension HistoryFetch {
  var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(part.rawValue)
    writer.write(after)
    writer.write(reaches)
    return writer.bytes
  }

  init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      HistoryFetch(part: try reader.readPart(), after: try reader.readCursor(), reaches: try reader.readMark())
    }
  }
}

extension HistoryRequest {
  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(part.rawValue)
    writer.write(after)
    writer.writeVarint(since.value)
    writer.write(through)
    writer.writeVarint(UInt64(dots.count))
    for (before, dot) in zip([0] + dots, dots) { writer.writeSigned(dot &- before) }
    return writer.bytes
  }

  package init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      var request = HistoryRequest(
        part: try reader.readPart(), after: try reader.readCursor(), since: try reader.readStamp(),
        through: try reader.readMark())
      for _ in 0..<(try reader.readVarint("dots", max: UInt64(Self.dotBytesMax))) {
        request.dots.append((request.dots.last ?? 0) &+ (try reader.readSigned("dot")))
      }
      return request
    }
  }
}

extension HistoryPage {
  package var bytes: [UInt8] {
    var writer = ByteWriter()
    writer.write(begins)
    writer.writeVarint(position.value)
    writer.write(next == nil ? 0 : 1)
    if let next { writer.write(next) }
    writer.writeVarint(UInt64(rows.count))
    for row in rows {
      writer.writeVarint(UInt64(row.count))
      for value in row {
        switch value {
        case .null: writer.write(0)
        case .integer(let value):
          writer.write(1)
          writer.writeSigned(value)
        case .text(let text):
          writer.write(2)
          writer.writePrefixed(text)
        }
      }
    }
    return writer.bytes
  }

  package init(bytes: [UInt8]) throws(CodecError) {
    self = try bytes.decode { (reader) throws(CodecError) in
      var page = HistoryPage(begins: try reader.readMark(), position: try reader.readStamp())
      if try reader.readVarint("has next", max: 1) == 1 { page.next = try reader.readCursor() }
      for _ in 0..<(try reader.readVarint("rows", max: UInt64(Self.bytesTarget))) {
        var row: [Value] = []
        for _ in 0..<(try reader.readVarint("columns", max: Self.columnsMax)) {
          switch try reader.readVarint("type of value", max: 2) {
          case 0: row.append(.null)
          case 1: row.append(.integer(try reader.readSigned("integer")))
          default: row.append(.text(try reader.readPrefixed("text", max: Self.textBytesMax)))
          }
        }
        page.rows.append(row)
      }
      return page
    }
  }
}

extension ByteWriter {
  fileprivate mutating func write(_ cursor: HistoryCursor) {
    for value in [cursor.stamp, cursor.entry, cursor.key] { writeSigned(value) }
  }

  fileprivate mutating func write(_ mark: HistoryMark) {
    writeVarint(mark.fills)
    writeVarint(mark.stamp.value)
  }
}

extension ByteReader {
  /// Numbers and stamps stay below this, so that SQLite's integers hold them and their successors.
  private static var numberMax: UInt64 { UInt64(Int64.max) - 1 }

  fileprivate mutating func readPart() throws(CodecError) -> HistoryPart {
    guard let part = HistoryPart(rawValue: try readByte("part")) else { throw .invalid(field: "part") }
    return part
  }

  fileprivate mutating func readCursor() throws(CodecError) -> HistoryCursor {
    HistoryCursor(stamp: try readSigned("cursor"), entry: try readSigned("cursor"), key: try readSigned("cursor"))
  }

  fileprivate mutating func readStamp() throws(CodecError) -> Stamp {
    Stamp(try readVarint("stamp", max: Self.numberMax))
  }

  fileprivate mutating func readMark() throws(CodecError) -> HistoryMark {
    HistoryMark(fills: try readVarint("fills", max: Self.numberMax), stamp: try readStamp())
  }
}
