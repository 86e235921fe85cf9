/// The table `changed_rows`, which saves the original of each row that another program changes in the history tables.
///
/// SQL triggers fill the table. They fire for every program except a `Store`, so they cost a node nothing. With the
/// saved rows, the node can restore every changed row, even where its log has been compacted.
enum RowChanges {
  static let table = "changed_rows"

  static let sql =
    """
    CREATE TABLE IF NOT EXISTS \(table) (            -- derived rows as they were before another program changed them
      id INTEGER PRIMARY KEY,
      name TEXT NOT NULL,              -- of the table
      key INTEGER NOT NULL,
      row TEXT                         -- JSON, by column; nothing: there was no such row
    );

    """ + DerivedTable.all.map(triggers).joined() + """
      -- If a program also updates audit_state, the rows that it has written stay.
      CREATE TRIGGER IF NOT EXISTS audit_state_written AFTER UPDATE ON audit_state BEGIN DELETE FROM \(table); END;
      """

  private static func triggers(_ derived: DerivedTable) -> String {
    let (name, key) = (derived.name, derived.key)
    func row(_ source: String) -> String {
      "json_array(" + derived.sql.columns.map { "\(source).\($0)" }.joined(separator: ", ") + ")"
    }
    let columns = "INSERT INTO \(table) (name, key, row)"
    // Undone from the last to the first: what an insert or a new key has displaced comes back after its own row is
    // gone.
    let displaced = "\(columns) SELECT '\(name)', t.\(key), \(row("t")) FROM \(name) t WHERE t.\(key) = NEW.\(key)"
    return """
      CREATE TRIGGER IF NOT EXISTS \(name)_inserting BEFORE INSERT ON \(name) BEGIN \(displaced); END;
      CREATE TRIGGER IF NOT EXISTS \(name)_inserted AFTER INSERT ON \(name) BEGIN
        \(columns) VALUES ('\(name)', NEW.\(key), NULL);
      END;
      CREATE TRIGGER IF NOT EXISTS \(name)_updated BEFORE UPDATE ON \(name) BEGIN
        \(columns) VALUES ('\(name)', OLD.\(key), \(row("OLD")));
        \(displaced) AND NEW.\(key) <> OLD.\(key);
        \(columns) SELECT '\(name)', NEW.\(key), NULL WHERE NEW.\(key) <> OLD.\(key);
      END;
      CREATE TRIGGER IF NOT EXISTS \(name)_deleted BEFORE DELETE ON \(name) BEGIN
        \(columns) VALUES ('\(name)', OLD.\(key), \(row("OLD")));
      END;

      """
  }
}

extension HistoryWriter {
  /// Puts back what other programs have changed in the derived tables since the last call.
  /// - Returns: how many rows they had changed.
  /// - Throws: `locked` if another program is writing; then they are put back before the next write.
  /// - Complexity: one search if there is nothing.
  public func restoreChangedRows() throws(StoreError) -> Int {
    guard try reader.hasChangedRows() else { return 0 }
    var rows = 0
    try file.write { rows = try putBackChangedRows() }
    try reader.loadHistoryState()
    reader.forgetTradesHash()
    return rows
  }

  /// Runs `body` in an unsynced transaction, after putting back what other programs have changed.
  func writeOnRestoredRows(_ body: () throws -> Void) throws(StoreError) {
    try file.writeUnsynced {
      if try putBackChangedRows() > 0 { reader.forgetTradesHash() }
      try body()
    }
  }

  /// Restores the rows that other programs have changed. Call it in a transaction that writes to the history tables,
  /// because the next writes build on the original rows.
  @discardableResult
  func putBackChangedRows() throws(StoreError) -> Int {
    guard try reader.hasChangedRows() else { return 0 }
    let changes = try database.rows("SELECT name, key, row FROM \(RowChanges.table) ORDER BY id DESC") {
      // A balance's key is text.
      let key: any SQLiteValue = $0.isInteger(1) ? $0.int(1) as any SQLiteValue : $0.string(1)
      return (name: $0.string(0), key: key, row: $0.isNull(2) ? nil : $0.string(2))
    }
    for (name, key, row) in changes {
      guard let derived = DerivedTable.all.first(where: { $0.name == name }) else { continue }
      try database.run("DELETE FROM \(name) WHERE \(derived.key) = ?", [key])
      guard let row else { continue }
      let values = derived.sql.columns.indices.map { "json_extract(?1, '$[\($0)]')" }.joined(separator: ", ")
      try database.run("INSERT INTO \(name) (\(derived.sql.columnList)) VALUES (\(values))", [row])
    }
    try database.run("DELETE FROM \(RowChanges.table)")
    try index.noteState()
    return Set(changes.map { "\($0.name) \($0.key)" }).count
  }
}

extension StoreReader {
  package func hasChangedRows() throws(StoreError) -> Bool { try database.hasRows(in: RowChanges.table) }
}
