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
  /// As `MatchingEngine.quotasSince`, at the position of the history tables.
  package func quotasSince() throws(StoreError) -> Stamp? { try adoption(ofVersion: 4) }
  /// The same for `MatchingEngine.version6Since`.
  package func version6Since() throws(StoreError) -> Stamp? { try adoption(ofVersion: 6) }

  private func adoption(ofVersion version: Int) throws(StoreError) -> Stamp? {
    try database.first("SELECT stamp FROM adoptions WHERE name = ?", ["rules \(version)"]) { $0.stamp(0) }
  }
}

extension HistoryWriter {
  func insert(quotasSince stamp: Stamp) throws(StoreError) { try insert(adoption: stamp, ofVersion: 4) }
  func insert(version6Since stamp: Stamp) throws(StoreError) { try insert(adoption: stamp, ofVersion: 6) }

  /// Only the earliest entry counts.
  /// - Precondition: in a transaction.
  private func insert(adoption stamp: Stamp, ofVersion version: Int) throws(StoreError) {
    try database.run(
      "INSERT INTO adoptions VALUES (?1, ?2) ON CONFLICT (name) DO UPDATE SET stamp = min(stamp, ?2)",
      ["rules \(version)", stamp])
  }
}
