/// Supports the files of 0.1.0: they lack the money tables and the indexes for exports, and files of commit 46244c0
/// also lack the column `prevented`. They and the files of 0.3.0 lack `laterTables`. `complete` adds the missing parts,
/// and a reader works without them.
extension StoreSchema {
  /// Whether the table `orders` has the column `prevented`, which came later than the others.
  static func countsPrevented(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    try database.integer("SELECT count(*) FROM pragma_table_info('orders') WHERE name = 'prevented'") != 0
  }

  static let addingPreventedSQL = "ALTER TABLE orders ADD COLUMN \(preventedSQL)"

  /// Runs before `RowChanges.sql` if `orders` has just got the column `prevented`. The noted changes are kept.
  static let wideningChangedRowsSQL =
    DerivedTable.all.flatMap { derived in
      ["inserting", "inserted", "updated", "deleted"].map { "DROP TRIGGER IF EXISTS \(derived.name)_\($0);" }
    }.joined() + """
      DROP TRIGGER IF EXISTS audit_state_written;
      UPDATE \(RowChanges.table) SET row = json_insert(row, '$[#]', 0) WHERE name = 'orders' AND row IS NOT NULL;
      """

  static func missingLaterTables(_ database: SQLiteConnection) throws(StoreError) -> [(name: String, sql: String)] {
    var missing: [(name: String, sql: String)] = []
    for table in laterTables where try !hasTable(table.name, database) { missing.append(table) }
    return missing
  }

  /// Creates empty temporary tables in place of those that an earlier version's file lacks, so that a reader finds
  /// them.
  static func shadowMissingTables(_ database: SQLiteConnection) throws(StoreError) {
    for (table, sql) in [("balances", moneySQL)] + laterTables where try !hasTable(table, database) {
      try database.execute(sql.replacing("CREATE TABLE", with: "CREATE TEMP TABLE"))
    }
  }

  /// Earlier versions made symbols unique, but a delisted one may be defined again. SQLite cannot drop a constraint,
  /// so the table is made again. Its triggers go with it.
  static let freeingSymbolsSQL = """
    CREATE TEMP TABLE kept_instruments AS SELECT \(instrumentColumns) FROM instruments;
    DROP TABLE instruments;
    \(instrumentsSQL)
    INSERT INTO instruments (\(instrumentColumns)) SELECT * FROM kept_instruments;
    DROP TABLE kept_instruments
    """

  private static let instrumentColumns = DerivedTable.instruments.sql.columnList
}
