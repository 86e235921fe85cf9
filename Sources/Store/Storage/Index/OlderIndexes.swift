/// The SQL indexes that the index by chunks replaces: those of orders and fills in files before version 12, and those
/// of transfers in the files of 0.6.0 and earlier. A file keeps them until its index by chunks is complete.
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

  static let olderTransferListsSQL = TransferList.allCases.map { list in
    """
    CREATE INDEX \(list.olderIndex) ON transfers (\(list.owner), stamp)
      WHERE \(list.condition) AND \(list.owner) NOT NULL;
    """
  }.joined()

  static let olderTransferIDsSQL = "CREATE INDEX transfers_by_id ON transfers (id, \(idOwnerSQL));"

  /// Its statement names `main`, because a salvage has attached a file with the same names.
  typealias Removal = (name: String, sql: String)

  static let olderOrderIndexes: [Removal] = [
    (name: "orders_by_client", sql: "DROP INDEX main.orders_by_client"),
    (name: "orders_by_account", sql: "DROP INDEX main.orders_by_account"),
    (name: "orders_open", sql: "DROP INDEX main.orders_open; \(openOrdersSQL)"),
    (name: "account_fills", sql: droppingAccountFillsSQL),
  ]

  static let olderTransferIndexes: [Removal] = (TransferList.allCases.map(\.olderIndex) + ["transfers_by_id"]).map {
    ($0, "DROP INDEX main.\($0)")
  }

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

  fileprivate static func nextRemoval(
    of removals: [Removal] = olderOrderIndexes + olderTransferIndexes, _ database: SQLiteConnection
  ) throws(StoreError) -> String? {
    let names = try database.rows("SELECT name FROM sqlite_master") { $0.string(0) }
    return removals.first { names.contains($0.name) }?.sql
  }

  static func drop(_ removals: [Removal], in database: SQLiteConnection) throws(StoreError) {
    while let sql = try nextRemoval(of: removals, database) { try database.execute(sql) }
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

extension TransferList {
  fileprivate var olderIndex: String {
    switch self {
    case .deposits: "transfers_deposits"
    case .withdrawals: "transfers_withdrawals"
    case .paymentsIn: "transfers_payments_in"
    case .paymentsOut: "transfers_payments_out"
    case .rejected: "transfers_rejected"
    }
  }
}
