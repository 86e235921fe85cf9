import Foundation
import TestSupport
import Testing

@testable import Storage

/// Another program changes the history tables that are derived from the log.
@Suite(.takesTurns) struct RowChangesTests {
  private func stored() throws -> (TemporaryDirectory, Store) {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    try store.history.writeHistory(History(seed: 5).run(entries: 300))
    return (directory, store)
  }

  @Test(arguments: [
    "UPDATE orders SET price = price + 1", "UPDATE orders SET client_order_id = 'mine', status = 3 WHERE rowid % 2 = 0",
    "UPDATE fills SET quantity = 1, number = number + 1000 WHERE number > 3", "UPDATE fills SET number = -number",
    "UPDATE instruments SET symbol = 'DOGE', tick_scale = 9", "DELETE FROM orders",
    "DELETE FROM fills WHERE number = 2",
    "DELETE FROM rejections; DELETE FROM instruments",
    "INSERT INTO fills VALUES (NULL, 1, 2, 0, 3, 4, 5, 6); UPDATE fills SET price = 8",
    "INSERT OR REPLACE INTO fills VALUES (1, 1, 2, 0, 3, 4, 5, 6), (2, 1, 2, 0, 3, 4, 5, 6)",
    "UPDATE orders SET open = 7; DELETE FROM orders WHERE rowid % 3 = 0; UPDATE orders SET open = 8",
  ])
  func rowsAreAsTheyWereAgain(sql: String) throws {
    let (directory, store) = try stored()
    let before = try store.historyDump()
    let trades = try store.reader.tradesHash()
    try directory.tamper(sql)
    #expect(try store.historyDump() != before)
    #expect(try store.history.restoreChangedRows() > 0)
    #expect(try store.historyDump() == before)
    #expect(try store.reader.tradesHash() == trades)
    #expect(try store.history.restoreChangedRows() == 0)
    // The same of a node that is stopped.
    store.close()
    try directory.tamper(sql)
    let again = try directory.open()
    #expect(try again.history.restoreChangedRows() > 0)
    #expect(try again.historyDump() == before)
  }

  @Test func whatIsWrittenNextStandsOnWhatTheRowsWere() throws {
    var history = History(seed: 6)
    let runs = [history.next(entries: 200), history.next(entries: 200)]
    let untouched = try TemporaryDirectory().open()
    for run in runs { try untouched.history.writeHistory(run) }
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    try store.history.writeHistory(runs[0])
    try directory.tamper("UPDATE orders SET filled = filled + 5, status = 1; DELETE FROM fills")
    try store.history.writeHistory(runs[1])
    #expect(try store.historyDump() == untouched.historyDump())
    #expect(try store.reader.tradesHash() == untouched.reader.tradesHash())
    #expect(try store.history.restoreChangedRows() == 0)
  }

  /// A file that an earlier version made gets what notes changes, and the views of today.
  @Test func anEarlierFileIsCompleted() throws {
    let (directory, store) = try stored()
    let before = try store.historyDump()
    store.close()
    let triggers = ["inserting", "inserted", "updated", "deleted"].flatMap { event in
      DerivedTable.all.map { "DROP TRIGGER \($0.name)_\(event);" }
    }
    try directory.tamper(
      triggers.joined()
        + """
        DROP TRIGGER audit_state_written; DROP TABLE changed_rows; DROP VIEW orders_readable;
        CREATE VIEW orders_readable AS SELECT 1 AS id
        """)
    let again = try directory.open()
    #expect(try again.historyDump() == before)
    try directory.tamper("UPDATE orders SET price = 1")
    #expect(try again.history.restoreChangedRows() > 0)
    #expect(try again.historyDump() == before)
    let named = "SELECT count(*) FROM orders_readable WHERE status IS NOT NULL"
    #expect(try again.file.database.integer(named) ?? 0 > 0)
  }
}
