import Primitives

/// A point in the order history: a timestamp, and the number of fills up to and including that timestamp.
package struct HistoryMark: Hashable, Sendable {
  package var fills: UInt64 = 0
  package var stamp = Stamp.zero

  /// Before the first entry.
  static let start = HistoryMark()
}

/// The phases in which a node fetches older order history from another member, in the order in which they run.
enum HistoryPart: UInt8, CaseIterable, Sendable, ByteCodable {
  /// The true rows of the orders that a snapshot gave.
  case seededOrders
  case orders, quoteOrders, fills, fillFees, rejections, instrumentChanges, cancelAfters
  /// The fetched fills are compared with the node's own checkpoints. No peer is asked.
  case checks
}

/// The position of a row within its `HistoryPart`.
///
/// Only closed orders use `stamp` and `entry`, because they are sorted by the entries that closed them.
struct HistoryCursor: Hashable, Comparable, Sendable {
  var stamp: Int64 = 0
  var entry: Int64 = 0
  /// An entry id, or the number of a fill or a checkpoint.
  var key: Int64 = 0

  static func < (left: Self, right: Self) -> Bool {
    (left.stamp, left.entry, left.key) < (right.stamp, right.entry, right.key)
  }
}

/// The progress of a fetch of older order history. It is saved with each page, so the fetch resumes after a restart.
struct HistoryFetch: Hashable, Sendable {
  var part: HistoryPart
  var after = HistoryCursor()
  /// Where the history will begin: every page so far was whole after this point.
  var reaches = HistoryMark.start
}

/// A request to another member for one page of rows from its history tables.
package struct HistoryRequest: Hashable, Sendable {
  /// The space for order ids, so that a request fits into a client's query. The ids are delta-encoded.
  static let dotBytesMax = 900

  var part: HistoryPart
  var after: HistoryCursor
  /// Rows after this timestamp are requested, up to where the history of the requesting node begins.
  var since: Stamp
  package var through: HistoryMark
  /// For `seededOrders`: the orders, ascending.
  var dots: [Int64] = []
}

/// One page of a fetch of order history: rows of one table, with their values as they are stored.
package struct HistoryPage: Hashable, Sendable {
  /// A page ends with the row that passes this size.
  static let bytesTarget = 200_000
  static let textBytesMax = 1_024
  private static let columnsMax = 64
  private static let gatheredPagesMax = 32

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
  /// The key, then `DerivedTable.columns`; for an order also its `AttachedRows`.
  var rows: [[Value]] = []
}

extension HistoryPage {
  /// Gets consecutive pages of a member, and joins them into one answer to `request`.
  ///
  /// A transaction rewrites every page of the file that it touches, and the orders of one answer lie all over their
  /// table. So few long transactions write far less than many short ones.
  /// - Parameter rowsMax: it asks for no further page once it has this many rows.
  /// - Throws: only if the first page fails.
  package static func gather(
    _ request: HistoryRequest, rowsMax: Int, _ ask: (HistoryRequest) async throws -> HistoryPage
  ) async throws -> HistoryPage {
    var (whole, request) = (try await ask(request), request)
    for _ in 1..<gatheredPagesMax where request.part != .seededOrders {
      guard whole.rows.count < rowsMax, let next = whole.next else { break }
      request.after = next
      // If the member has pruned meanwhile, the fetch must note that between two answers.
      guard let page = try? await ask(request), page.begins == whole.begins else { break }
      whole.rows += page.rows
      whole.next = page.next
    }
    return whole
  }
}

// MARK: - Bytes. `docs/internals/wire.md` has the layouts.

extension FieldCoder {
  /// Numbers and timestamps must be small enough that SQLite's integers hold them and their successors.
  fileprivate mutating func number(_ get: (Record) -> UInt64) throws(CodecError) -> UInt64 {
    try varint(get, "number or stamp", in: 0...UInt64(Int64.max) - 1)
  }
}

extension HistoryMark: ByteRecord {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(fills: field.number(\.fills), stamp: Stamp(field.number(\.stamp.value)))
  }
}

extension HistoryCursor: ByteRecord {
  init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(stamp: field(\.stamp), entry: field(\.entry), key: field(\.key))
  }
}

extension HistoryFetch: ByteRecord, ByteMessage {
  init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(part: field(\.part), after: field(\.after), reaches: field(\.reaches))
  }
}

extension HistoryRequest: ByteRecord, ByteMessage {
  private var distances: [Int64] { zip(dots, [0] + dots).map { $0 &- $1 } }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      part: field(\.part), after: field(\.after), since: Stamp(field.number(\.since.value)), through: field(\.through))
    for step in try field.list(\.distances, "dots", max: Self.dotBytesMax) { dots.append((dots.last ?? 0) &+ step) }
  }
}

extension HistoryPage: ByteRecord, ByteMessage {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(begins: field(\.begins), position: Stamp(field.number(\.position.value)), next: field(\.next))
    func row(_ reader: inout ByteReader) throws(CodecError) -> [Value] {
      try reader.readList("columns", max: Self.columnsMax)
    }
    rows = try field.isReading ? field.reader.readList("rows", max: Self.bytesTarget, row) : field.write(\.rows)
  }
}

extension HistoryPage.Value: ByteCodable {
  func write(to writer: inout ByteWriter) {
    switch self {
    case .null: writer.write(0)
    case .integer(let value): writer.writeKind(1, value)
    case .text(let text): writer.writeKind(2, text)
    }
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readVarint("type of value", max: 2) {
    case 0: self = .null
    case 1: self = .integer(try reader.readField())
    default: self = .text(try reader.readPrefixed("text", max: HistoryPage.textBytesMax))
    }
  }
}
