import Primitives

/// The exported rows that a repair of the book has changed.
public struct CorrectedRows: Hashable, Sendable, ByteRecord {
  package struct Row: Hashable, Sendable, ByteRecord {
    package enum Change: UInt8, Sendable, ByteCodable {
      case changed = 1
      case added = 2
      case removed = 3
    }

    private static let textBytesMax = 1_024

    /// As `rialto export` names it.
    package let table: String
    /// The number of a fill or an admin entry; the id of an order or a transfer.
    package let id: String
    package let change: Change

    package init(table: String, id: String, _ change: Change) {
      (self.table, self.id, self.change) = (table, id, change)
    }

    package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      table = try field.text(\.table, "table", max: Self.textBytesMax)
      id = try field.text(\.id, "row", max: Self.textBytesMax)
      change = try field(\.change)
    }
  }

  /// Each of the four tables names its own oldest rows, because a reader must export it again from there.
  package static let rowsPerTableMax = 4

  package var rows: [Row] = []
  package var total: UInt64 = 0

  public init() {}

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    total = try field(\.total)
    rows = try field.list(\.rows, "rows", max: 4 * Self.rowsPerTableMax)
  }
}
