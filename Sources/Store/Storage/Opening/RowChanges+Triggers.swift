extension RowChanges {
  static let sql =
    """
    CREATE TABLE IF NOT EXISTS \(table) (            -- derived rows as they were before another program changed them
      id INTEGER PRIMARY KEY,
      name TEXT NOT NULL,              -- of the table
      key INTEGER NOT NULL,
      row TEXT                         -- JSON, by column; nothing: there was no such row
    );

    """ + DerivedTable.all.map(triggers).joined() + """
      -- A node of an earlier version has written rows and says so here: they are as they should be.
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
