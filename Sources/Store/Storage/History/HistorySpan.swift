/// A range of order history that is older than `HistoryStart`, and is separated from it by a gap.
///
/// The gap appears when a node that has fallen far behind catches up from a snapshot. The span is the rows that the
/// history tables had at that time, and those rows may be the only copy in the cluster. An export reads them. A fetch
/// that fills the gap merges them with the rest of the history.
///
/// The orders that were open at its end move to `span_orders`, because its fills refer to them. Rows that may be wrong
/// form no span: those after the last checkpoint that matches the snapshot's, and during a repair those after the
/// oldest snapshot. `rialto verify` cannot check a span, since its log entries are gone.
package struct HistorySpan: Hashable, Sendable {
  /// The history tables have every fill and ended order after `first`, through `last`.
  package var first: HistoryMark
  package var last: HistoryMark
  /// How many orders had ended through `last`, since the first entry.
  package var endedOrders: UInt64

  /// Pruning has dropped its rows.
  package var isEmpty: Bool { first.stamp >= last.stamp }
}

extension StoreSchema {
  static let spansTable = "history_spans"
  static let spanOrdersTable = "span_orders"
  static let historySpans = TableSQL(spansTable, in: spansSQL)

  static let orderColumns = DerivedTable.orders.columns.joined(separator: ", ")

  static let spansSQL = """
    CREATE TABLE IF NOT EXISTS \(spansTable) (  -- before history_start, the tables have everything within these
      after_stamp INTEGER NOT NULL, after_fills INTEGER NOT NULL,
      stamp INTEGER PRIMARY KEY, fills INTEGER NOT NULL, ended_orders INTEGER NOT NULL
    );
    CREATE TABLE IF NOT EXISTS \(spanOrdersTable) (  -- orders that were open where a span ends
      dot INTEGER PRIMARY KEY, \(orderColumns)
    );
    -- Another program has emptied the history tables.
    CREATE TRIGGER IF NOT EXISTS spans_restarted AFTER UPDATE ON audit_state WHEN NEW.entries = 0 BEGIN
      DELETE FROM \(spansTable); DELETE FROM \(spanOrdersTable);
    END;
    """
}

extension StoreReader {
  /// Oldest first. Read them in the same transaction as the rows.
  package func historySpans() throws(StoreError) -> [HistorySpan] {
    if isReadOnly, try !StoreSchema.hasTable(StoreSchema.spansTable, database) { return [] }
    return try database.rows("\(StoreSchema.historySpans.select) ORDER BY stamp") { row in
      HistorySpan(
        first: HistoryMark(fills: row.bits(1), stamp: row.stamp(0)),
        last: HistoryMark(fills: row.bits(3), stamp: row.stamp(2)), endedOrders: row.bits(4))
    }
  }
}
