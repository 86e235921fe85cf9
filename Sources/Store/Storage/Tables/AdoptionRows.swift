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

extension StoreReader {
  /// As `MatchingEngine.sharesSince`, at the position of the history tables.
  package func sharesSince() throws(StoreError) -> Stamp? {
    try database.first("SELECT stamp FROM adoptions WHERE name = 'rules 4'") { $0.stamp(0) }
  }
}

extension TableWriter {
  /// Only the earliest entry counts.
  /// - Precondition: in a transaction.
  func insert(sharesSince stamp: Stamp) throws(StoreError) {
    try database.run(
      "INSERT INTO adoptions VALUES ('rules 4', ?1) ON CONFLICT (name) DO UPDATE SET stamp = min(stamp, ?1)", [stamp])
  }
}
