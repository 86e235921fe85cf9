import EventLog
import Primitives

/// Keeps the exported rows that a rewind removes, to name those that come back changed.
///
/// They are in the file, so they outlast a restart. Their tables exist only during a repair.
extension StoreReader {
  /// The range of order history that the first rewind of a repair has removed from the history tables.
  struct FormerSpan {
    let after: HistoryMark
    let last: OrderKey
    let entries: UInt64
  }

  func formerSpan() throws(StoreError) -> FormerSpan {
    let span = try database.first("SELECT * FROM former_span") { row in
      FormerSpan(
        after: HistoryMark(fills: row.bits(0), stamp: row.stamp(1)),
        last: OrderKey(stamp: row.stamp(2), origin: OriginIndex(UInt32(clamping: row.int(3)))), entries: row.bits(4))
    }
    guard let span else { throw .damagedHistory(table: "former_span", column: "stamp") }
    return span
  }

  /// - Precondition: the history tables have been derived again, up to their earlier position.
  package func correctedRows() throws(StoreError) -> CorrectedRows {
    var corrected = CorrectedRows()
    for (name, rows) in StoreReader.exportedRows(in: try formerSpan()) {
      let found = try database.rows(
        """
        SELECT id, count(*), max(is_new), count(*) OVER () FROM (
          SELECT key, id, stamp, content, 0 AS is_new FROM former_rows WHERE name = '\(name)'
          UNION ALL SELECT *, 1 FROM (\(rows)))
        GROUP BY key HAVING count(*) = 1 OR min(content) <> max(content) ORDER BY min(stamp), key LIMIT ?
        """, [CorrectedRows.rowsPerTableMax]
      ) { row in
        let change: CorrectedRows.Row.Change = row.int(1) > 1 ? .changed : row.int(2) == 1 ? .added : .removed
        return (row: CorrectedRows.Row(table: name, id: row.string(0), change), total: row.bits(3))
      }
      corrected.rows += found.map(\.row)
      corrected.total += found.first?.total ?? 0
    }
    return corrected
  }

  /// For each export, SQL that selects a row's key, its id, its timestamp, and the columns that depend on the book.
  fileprivate static func exportedRows(in span: FormerSpan) -> [(name: String, sql: String)] {
    func isWithin(_ stamp: String, _ entry: String) -> String {
      "\(stamp) > \(span.after.stamp.stored) AND (\(stamp), \(entry) / \(PackedDot.originFactor)) "
        + "<= (\(span.last.stamp.stored), \(span.last.origin.value))"
    }
    let fills = """
      SELECT number, number, stamp, json_array(stamp, maker, taker, taker_side, price, quantity, maker_fee, taker_fee,
        maker_rate, taker_rate)
      FROM fills LEFT JOIN fill_fees USING (number)
      WHERE number > \(span.after.fills) AND stamp <= \(span.last.stamp.stored)
      """
    let orders = """
      SELECT dot, \(StoreSchema.dot("dot")), o.changed_stamp, json_array(o.changed_stamp, client_order_id, price,
        quantity, triggered, filled, status, reason, held, tracking)
      FROM orders o LEFT JOIN order_protection USING (dot)
      WHERE status > 2 AND \(isWithin("o.changed_stamp", "changed_by"))
      """
    let isOfEntry = isWithin("stamp", "dot")
    return [
      ("fills", fills), ("orders", orders),
      ("transfers", "SELECT dot, \(StoreSchema.printable("id")), stamp, reason FROM transfers WHERE \(isOfEntry)"),
      ("admin", "SELECT dot, number, stamp, json_array(symbol, terms, reason) FROM admin_entries WHERE \(isOfEntry)"),
    ]
  }
}

extension HistoryWriter {
  /// - Precondition: in a transaction.
  func keepFormerRows(after start: HistoryState) throws(StoreError) {
    if try StoreSchema.hasTable("former_span", database) { return }
    try database.execute(
      """
      CREATE TABLE former_span (after_fills, after_stamp, stamp, origin, entries);
      CREATE TABLE former_rows (name, key, id, stamp, content);
      CREATE TABLE reopened_orders (dot INTEGER PRIMARY KEY, was_resized INTEGER NOT NULL)
      """)
    try database.run(
      "INSERT INTO former_span SELECT ?, ?, stamp, origin, entries FROM audit_state",
      [start.counts.fills, start.position.stamp])
    for (name, rows) in StoreReader.exportedRows(in: try reader.formerSpan()) {
      try database.execute("INSERT INTO former_rows SELECT '\(name)', * FROM (\(rows))")
    }
  }

  package func endRewind() throws(StoreError) { try file.write { try dropFormerRows() } }

  /// - Precondition: in a transaction.
  func dropFormerRows() throws(StoreError) {
    for table in ["former_span", "former_rows", "reopened_orders"] {
      try database.execute("DROP TABLE IF EXISTS \(table)")
    }
  }
}
