import Foundation

/// Files of releases up to 0.5.0 have transfers without numbers. They have every transfer, so the rows can be counted.
extension StoreSchema {
  static func hasTransferNumbers(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    try database.integer("SELECT 1 FROM sqlite_master WHERE name = 'transfers_by_number'") != nil
  }

  /// Runs before `RowChanges.sql`, which creates the triggers again.
  static func addTransferNumbers(_ database: SQLiteConnection) throws(StoreError) {
    if try !TableShape("transfers", in: database).columns.contains("number") {
      try database.execute("ALTER TABLE transfers ADD COLUMN number INTEGER")
      for event in ["inserting", "inserted", "updated", "deleted"] {
        try database.execute("DROP TRIGGER IF EXISTS transfers_\(event)")
      }
    }
    try sortingTransfers(database) { try database.execute(transferNumbersSQL) }
  }

  /// Runs `body` with its temporary files beside the node's file, if there is anything to sort.
  fileprivate static func sortingTransfers(_ database: SQLiteConnection, _ body: () throws -> Void) throws(StoreError) {
    do {
      guard try database.hasRows(in: "transfers") else { return try body() }
      try Store.withTemporaryFiles(in: URL(fileURLWithPath: database.path).deletingLastPathComponent().path, body)
    } catch {
      throw StoreError(error)
    }
  }
}

extension HistoryWriter {
  /// - Complexity: O(transfers) if any lacks its number.
  func numberTransfers() throws(StoreError) {
    guard try !reader.numbersTransfers() else { return }
    try file.write {
      try putBackChangedRows()
      try StoreSchema.sortingTransfers(database) { try database.run(Self.numberingSQL) }
    }
  }

  private static let numberingSQL = """
    UPDATE transfers SET number = counted.number
    FROM (SELECT dot, row_number() OVER (ORDER BY stamp, dot) AS number FROM transfers) counted
    WHERE transfers.dot = counted.dot AND transfers.number IS NULL
    """
}
