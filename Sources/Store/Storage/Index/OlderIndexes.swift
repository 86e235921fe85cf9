/// The SQL indexes of files before version 12. Such a file keeps them until its index by chunks is complete.
///
/// A new file gets them too, and drops them at once. That puts its tables on the same pages as in the files of earlier
/// releases, which `DamagedFile` relies on.
extension StoreSchema {
  /// Fits both `orders_open` and its successor: SQLite uses a partial index only if the query repeats its condition.
  static let isOpenSQL = "status < 3 AND status IN (0, 1, 2)"

  static let olderIndexesSQL = """
    CREATE INDEX orders_by_client ON orders (account, client_order_id) WHERE client_order_id IS NOT NULL;
    CREATE INDEX orders_open ON orders (account) WHERE status IN (0, 1, 2);
    """

  /// The indexes that 0.3.0 has added.
  static let olderAccountsSQL = """
    CREATE INDEX IF NOT EXISTS orders_by_account ON orders (account, instrument, stamp);
    CREATE TABLE IF NOT EXISTS account_fills (  -- each fill once for each account that is a side of it
      account INTEGER NOT NULL, instrument INTEGER NOT NULL, number INTEGER NOT NULL,
      PRIMARY KEY (account, instrument, number)
    ) WITHOUT ROWID;
    CREATE TABLE IF NOT EXISTS account_fills_state (
      id INTEGER PRIMARY KEY CHECK (id = 1),
      fills INTEGER NOT NULL            -- account_fills has the fills through this number
    );
    \(readModelSQL)
    -- Triggers run for other programs and earlier versions only. After them the index is made again.
    CREATE TRIGGER IF NOT EXISTS fills_replaced AFTER DELETE ON fills BEGIN
      DELETE FROM account_fills_state; DELETE FROM present_pieces;
    END;
    """
    + ["INSERT", "UPDATE", "DELETE"].map {
      """
      CREATE TRIGGER IF NOT EXISTS account_fills_\($0.lowercased()) AFTER \($0) ON account_fills BEGIN
        INSERT INTO \(RowChanges.table) (name, key) SELECT 'account_fills', 0 FROM account_fills_state;
        DELETE FROM account_fills_state;
      END;
      """
    }.joined()

  /// With `main`, because a salvage has attached a file with the same names.
  private static let removals = [
    (name: "orders_by_client", sql: "DROP INDEX main.orders_by_client"),
    (name: "orders_by_account", sql: "DROP INDEX main.orders_by_account"),
    (name: "orders_open", sql: "DROP INDEX main.orders_open; \(openOrdersSQL)"),
    (name: "account_fills", sql: droppingAccountFillsSQL),
  ]

  static let accountFillsTables = ["account_fills", "account_fills_state"]

  private static let droppingAccountFillsSQL = """
    DROP TRIGGER IF EXISTS main.fills_replaced;
    DROP TABLE main.account_fills; DROP TABLE IF EXISTS main.account_fills_state
    """

  /// SQLite keeps the other indexes up to date, but nothing writes this table.
  static func dropAccountFills(of file: StoreFile) throws(StoreError) {
    guard try hasTable("account_fills", file.database) else { return }
    try file.write { try file.database.execute(droppingAccountFillsSQL) }
  }

  fileprivate static func nextRemoval(_ database: SQLiteConnection) throws(StoreError) -> String? {
    let names = try database.rows("SELECT name FROM sqlite_master") { $0.string(0) }
    return removals.first { names.contains($0.name) }?.sql
  }

  /// Drops one of them.
  /// - Returns: false if none was left.
  /// - Complexity: O(rows): SQLite cannot drop or create an index in parts.
  static func dropOlderIndex(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    guard let sql = try nextRemoval(database) else { return false }
    try database.execute(sql)
    return true
  }
}

extension SQLiteConnection {
  func hasOlderIndexes() throws(StoreError) -> Bool { try StoreSchema.nextRemoval(self) != nil }
}
