// Serves 0.1.0 and 0.3.0. They may open a file until it has version 12, and they name its indexes in their queries. So
// every file begins with these indexes, and keeps them until it has that version and a complete index by chunks.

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
    \(presentSQL)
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
    (
      name: "account_fills",
      sql: """
      DROP TRIGGER IF EXISTS main.fills_replaced;
      DROP TABLE main.account_fills; DROP TABLE IF EXISTS main.account_fills_state
      """
    ),
  ]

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

  /// Nil if the file lacks that table.
  var accountFills: AccountFills? {
    get throws(StoreError) {
      try StoreSchema.hasTable("account_fills", self) ? AccountFills(database: self) : nil
    }
  }
}

/// The table `account_fills`, which release 0.3.0 uses as its index of fills by account.
/// - Precondition: the caller has begun a transaction.
struct AccountFills {
  static let tables = ["account_fills", "account_fills_state"]

  let database: SQLiteConnection

  /// The fills `f` of account `?1` in instrument `?2`, and the column that sorts them; nil if the table lacks some.
  func source() throws(StoreError) -> (tables: String, number: String)? {
    guard try database.integer("SELECT 1 FROM account_fills_state JOIN audit_state USING (fills)") != nil else {
      return nil
    }
    return (
      "account_fills a CROSS JOIN fills f ON a.account = ?1 AND a.instrument = ?2 AND f.number = a.number", "a.number"
    )
  }

  /// Adds the fills that it lacks: new ones, or all that 0.1.0 has written.
  func catchUp(through last: UInt64) throws(StoreError) {
    var indexed = UInt64(clamping: try database.integer("SELECT fills FROM account_fills_state") ?? 0)
    guard indexed != last else { return }
    if indexed > last || indexed == 0 {
      try forget()
      indexed = 0
    }
    try add(after: Int64(clamping: indexed), through: .max)
    try skip(through: last)
  }

  func skip(through last: UInt64) throws(StoreError) {
    try database.run("INSERT OR REPLACE INTO account_fills_state (id, fills) VALUES (1, ?)", [last])
  }

  func add(after number: Int64, through last: Int64) throws(StoreError) {
    for side in ["maker", "taker"] {
      try database.run(
        """
        INSERT OR IGNORE INTO account_fills (account, instrument, number)
        SELECT o.account, f.instrument, f.number FROM fills f CROSS JOIN orders o ON o.dot = f.\(side)
        WHERE f.number > ? AND f.number <= ?
        """, [number, last])
    }
  }

  /// If the table was made again during a gap, it lacks the fills of the orders that were set aside.
  func addSpanOrders() throws(StoreError) {
    for side in ["maker", "taker"] {
      try database.run(
        """
        INSERT OR IGNORE INTO account_fills (account, instrument, number)
        SELECT o.account, f.instrument, f.number FROM span_orders o CROSS JOIN fills f ON f.\(side) = o.dot
        """)
    }
  }

  /// - Precondition: the fills and their orders are still there.
  func remove(_ numbers: ClosedRange<Int64>) throws(StoreError) {
    for side in ["maker", "taker"] {
      try database.run(
        """
        DELETE FROM account_fills WHERE (account, instrument, number) IN (
          SELECT o.account, f.instrument, f.number FROM fills f CROSS JOIN orders o ON o.dot = f.\(side)
          WHERE f.number BETWEEN ? AND ?)
        """, [numbers.lowerBound, numbers.upperBound])
    }
  }

  func forget() throws(StoreError) {
    for table in Self.tables { try database.run("DELETE FROM \(table)") }
  }
}
