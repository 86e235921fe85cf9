import Primitives

/// Checks which node a file belongs to, and creates its missing tables.
extension StoreSchema {
  /// Checks that the file is ours, or empty.
  ///
  /// Looks before it touches: neither page size nor journal mode of somebody else's database is changed.
  static func check(_ database: SQLiteConnection, identity: StoreIdentity) throws(StoreError) {
    if try isEmpty(database) {
      // Only before the first table; auto-vacuum would cost a map of pointers.
      return try database.execute("PRAGMA page_size = \(Store.pageBytes); PRAGMA auto_vacuum = NONE")
    }
    let found = try readIdentity(database, supported: identity.formatVersion)
    guard found.cluster == identity.cluster else {
      throw .otherCluster(path: database.path, found: found.cluster, expected: identity.cluster)
    }
    guard found.node == identity.node else {
      throw .otherNode(path: database.path, found: found.node, expected: identity.node)
    }
  }

  /// Creates the tables of a new file that passed `check`, and adds what files of earlier versions lack.
  ///
  /// It uses one transaction, so an interrupted first start leaves an empty file or a complete one.
  static func complete(_ database: SQLiteConnection, identity: StoreIdentity) throws(StoreError) {
    let isNew = try isEmpty(database)
    let notesChanges = try hasTable(RowChanges.table, database)
    let countsPrevented = try countsPrevented(database)
    let keepsReadModel = try hasTable("present_pieces", database)
    let keepsMoney = try hasTable("balances", database)
    let hasIndexes = try ![hasExportIndexes(database), hasTransferNumbers(database)].contains(false)
    let marksHistory = try hasTable(spansTable, database)
    let missing = try missingLaterTables(database)
    if notesChanges && countsPrevented && keepsReadModel && keepsMoney && hasIndexes && marksHistory && missing.isEmpty
    {
      return
    }
    try database.transaction {
      if isNew {
        try makeTables(database, identity: identity)
      } else if !countsPrevented {
        try database.execute(addingPreventedSQL)
      }
      try database.execute(isNew ? olderAccountsSQL : readModelSQL)
      if !keepsMoney {
        if !isNew { try database.execute(freeingSymbolsSQL) }
        try database.execute(moneySQL)
      }
      try database.execute(exportSQL)
      if isNew { try database.execute(olderTransferListsSQL) }
      try database.execute(historySQL)
      try database.execute(spansSQL)
      for table in missing { try database.execute(table.sql) }
      try addTransferNumbers(database)
      if isNew { try database.execute(olderTransferIDsSQL) }
      if notesChanges && !countsPrevented { try database.execute(wideningChangedRowsSQL) }
      try database.execute(RowChanges.sql)
    }
  }

  /// The history tables that the files of 0.3.0 lack.
  static let laterTables: [(name: String, sql: String)] = [
    (DerivedTable.accountTerms.name, accountTermsSQL), (DerivedTable.instrumentTerms.name, instrumentTermsSQL),
    (DerivedTable.adminEntries.name, adminEntriesSQL), (DerivedTable.adminCount.name, adminCountSQL),
    (adoptionsTable, adoptionsSQL), (DerivedTable.protection.name, protectionSQL), (DerivedTable.lists.name, listsSQL),
    (DerivedTable.renamedOrders.name, renamedOrdersSQL), (transferGapsTable, transferGapsSQL),
  ]

  private static func makeTables(_ database: SQLiteConnection, identity: StoreIdentity) throws(StoreError) {
    for sql in [logSQL, voidSQL, snapshotSQL, checkpointsSQL, orderHistorySQL] {
      try database.execute(sql)
    }
    try database.run(
      "INSERT INTO identity (name, value) VALUES ('cluster', ?), ('node', ?)",
      [identity.cluster.description, identity.node.description])
    // Nothing reads this table. It keeps the later tables on the pages where `DamagedFile` expects them.
    try database.execute(
      """
      CREATE TABLE IF NOT EXISTS \(migrationsTable) (identifier TEXT NOT NULL PRIMARY KEY);
      INSERT INTO \(migrationsTable) VALUES ('format 8');
      PRAGMA application_id = \(Store.applicationID); PRAGMA user_version = 8
      """)
  }

  /// - Parameter supported: newest format that may be read.
  static func readIdentity(
    _ database: SQLiteConnection, supported: Int = Store.formatVersion
  ) throws(StoreError) -> StoreIdentity {
    let path = database.path
    if try isEmpty(database) { throw .unfinished(path: path) }
    let application = Int32(truncatingIfNeeded: try database.integer("PRAGMA application_id") ?? 0)
    guard application == Store.applicationID else { throw .otherProgram(path: path, applicationID: application) }
    let stored = Int(try database.integer("PRAGMA user_version") ?? 0)
    let version = (Store.journalFormat...Store.version8Format).contains(stored) ? Store.formatVersion : stored
    guard version >= Store.oldestFormat else {
      throw .olderFormat(path: path, found: version, needed: Store.oldestFormat)
    }
    guard version <= supported else {
      let newest = supported == Store.formatVersion ? Store.version8Format : supported
      throw .newerFormat(path: path, found: version, supported: newest)
    }
    func value(_ name: String) throws(StoreError) -> Hash256 {
      let text = try database.string("SELECT value FROM identity WHERE name = ?", [name])
      guard let hash = Hash256(hex: text ?? "") else { throw database.corrupt("no \(name) in table identity") }
      return hash
    }
    return StoreIdentity(cluster: try value("cluster"), node: NodeID(try value("node")), formatVersion: version)
  }

  private static let migrationsTable = "grdb_migrations"

  /// Whether the file is empty. Earlier versions created a table of migrations in a separate commit, before the other
  /// tables. An interrupted first start leaves that table without rows.
  private static func isEmpty(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    let others = "SELECT count(*) FROM sqlite_master WHERE tbl_name <> '\(migrationsTable)'"
    guard try database.integer(others) == 0, try database.integer("PRAGMA application_id") == 0 else { return false }
    guard try hasTable(migrationsTable, database) else { return true }
    return try database.integer("SELECT count(*) FROM \(migrationsTable)") == 0
  }
}
