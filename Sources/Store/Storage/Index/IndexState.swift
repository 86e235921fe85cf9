import Primitives

/// The state of the index by account, stored as the single row of `index_state`. The other tables of the index are
/// invalid unless this row is intact.
struct IndexState {
  var keys = PostingKeys()
  /// The rows up to these keys have their postings. A build moves all three to `Int64.max`.
  var lastOrder: Int64
  var lastFill: Int64
  /// It is stored last, with a word of zeros after it. A shorter state was written by 0.7.0, whose postings of
  /// transfers have no tags, or by an earlier release, which has none.
  var lastTransfer: Int64

  var isComplete: Bool { PostingList.allCases.allSatisfy(isComplete) }

  func isComplete(_ list: PostingList) -> Bool {
    list == .transfers ? lastTransfer == .max : lastOrder == .max && lastFill == .max
  }

  static func read(from database: SQLiteConnection) throws(StoreError) -> IndexState? {
    guard try StoreSchema.hasIndexTables(database) else { return nil }
    return try database.first("SELECT state FROM index_state") { row in
      let end = 16 + 16 * PostingKeys.factorCount
      guard let bytes = IndexChecksum.removed(from: row.raw(0)), (end...end + 16).contains(bytes.count) else {
        return nil
      }
      let factors = stride(from: 16, to: end, by: 16).map {
        UInt128(bytes.word(at: $0)) | UInt128(bytes.word(at: $0 + 8)) << 64
      }
      return IndexState(
        keys: PostingKeys(factors: factors), lastOrder: bytes.word(at: 0).stored, lastFill: bytes.word(at: 8).stored,
        lastTransfer: bytes.count == end + 16 ? bytes.word(at: end).stored : 0)
    }
  }

  func write(to database: SQLiteConnection) throws(StoreError) {
    var writer = ByteWriter()
    for last in [lastOrder, lastFill] { writer.writeFixed(last) }
    for factor in keys.factors { writer.writeFixed(factor) }
    for word in [lastTransfer, 0] { writer.writeFixed(word) }
    try database.run("INSERT OR REPLACE INTO index_state VALUES (1, ?)", [IndexChecksum.appended(to: writer.bytes)])
  }
}

extension StoreSchema {
  private static let indexTables = ["index_state", "index_chunks", "index_blocks"]
  private static let countingIndexTablesSQL =
    "SELECT count(*) FROM sqlite_master WHERE " + indexTables.map { "name = '\($0)'" }.joined(separator: " OR ")

  static func hasIndexTables(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    try database.integer(countingIndexTablesSQL) == Int64(indexTables.count)
  }

  /// Creates the index's tables, or empties them. Triggers run only for other programs, and invalidate the index.
  static let emptyIndexSQL =
    """
    CREATE TABLE IF NOT EXISTS index_state (id INTEGER PRIMARY KEY CHECK (id = 1), state BLOB NOT NULL);
    CREATE TABLE IF NOT EXISTS index_chunks (
      id INTEGER PRIMARY KEY,
      list INTEGER NOT NULL,      -- 0 orders, 1 fills, 2 client order ids, 3 transfers
      due INTEGER,                -- pruned after this stamp; nothing for a block of the open chunk
      postings INTEGER NOT NULL,  -- in the chunk so far
      directory BLOB NOT NULL
    );
    CREATE INDEX IF NOT EXISTS index_chunks_by_list ON index_chunks (list, due);
    CREATE TABLE IF NOT EXISTS index_blocks (id INTEGER PRIMARY KEY, postings BLOB NOT NULL);
    CREATE TRIGGER IF NOT EXISTS index_voided BEFORE DELETE ON index_state BEGIN
      INSERT INTO \(RowChanges.table) (name, key) VALUES ('index_state', 1);
    END;
    """
    + indexTables.flatMap { table in
      ["insert", "update", "delete"].map {
        "CREATE TRIGGER IF NOT EXISTS \(table)_\($0) AFTER \($0) ON \(table) BEGIN DELETE FROM index_state; END;"
      } + ["DELETE FROM \(table);"]
    }.joined()
}
