import Primitives

/// Reads all rows of a node's file as of one point in time, in pieces of bounded size.
///
/// It omits the `JournalMark`, the index by account, and any tables and columns that users have added.
package final class TableDump {
  package enum Part {
    /// The rows that follow belong to this table.
    case table(TableShape)
    /// As `RowCodec` writes them.
    case rows([UInt8])
  }

  /// A run ends with the row that makes it this long.
  private static let runBytes = 64 << 10

  private let store: StoreReader
  private let logEnd: Stamp?
  private var tables: ArraySlice<TableShape>
  private var current: (select: SQLiteStatement, columns: Int)?

  /// - Parameter logEnd: later batches are left out; nil takes all.
  package init(_ store: StoreReader, logThrough logEnd: Stamp?) throws(StoreError) {
    (self.store, self.logEnd) = (store, logEnd)
    tables = try TableShape.ofNewFile()[...]
  }

  /// - Returns: nil after the last one.
  package func next() throws(StoreError) -> Part? {
    if let rows = try nextRows() { return .rows(rows) }
    while let known = tables.popFirst() {
      // The file of an earlier version lacks some tables and columns.
      let found = try TableShape(known.name, in: store.database).columns
      let table = TableShape(name: known.name, columns: known.columns.filter(found.contains))
      if table.columns.isEmpty || StoreSchema.accountFillsTables.contains(table.name) { continue }
      let sql = "SELECT \(table.columnList) FROM \(table.name) NOT INDEXED WHERE \(condition(table.name))"
      current = (try store.database.statement(sql), table.columns.count)
      return .table(table)
    }
    return nil
  }

  private func condition(_ table: String) -> String {
    if table == "log", let logEnd { return "first_stamp <= \(logEnd.stored)" }
    return table == "records" ? "key <> '\(JournalMark.key)'" : "1"
  }

  private func nextRows() throws(StoreError) -> [UInt8]? {
    guard let (select, columns) = current else { return nil }
    var codec = RowCodec(columns: columns)
    var writer = ByteWriter(reserving: 2 * Self.runBytes)
    while writer.count < Self.runBytes {
      guard try select.step() else {
        select.reset()
        current = nil
        break
      }
      codec.write(select, to: &writer)
    }
    return writer.count > 0 ? writer.bytes : nil
  }
}
