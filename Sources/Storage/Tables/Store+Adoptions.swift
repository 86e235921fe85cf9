import Primitives

extension StoreSchema {
  static let adoptionsTable = "adoptions"
  static let adoptionsSQL = """
    CREATE TABLE \(adoptionsTable) (            -- when the book adopted a version of the rules
      name TEXT PRIMARY KEY,
      stamp INTEGER NOT NULL
    ) WITHOUT ROWID
    """
}

extension Store {
  /// As `MatchingEngine.sharesSince`, at the position of the tables.
  package func sharesSince() throws(StoreError) -> Stamp? {
    try database.first("SELECT stamp FROM adoptions WHERE name = 'rules 4'") { $0.stamp(0) }
  }

  /// Only the first entry counts.
  /// - Precondition: in a transaction.
  func insert(sharesSince stamp: Stamp) throws(StoreError) {
    try database.run("INSERT OR IGNORE INTO adoptions VALUES ('rules 4', ?)", [stamp])
  }
}
