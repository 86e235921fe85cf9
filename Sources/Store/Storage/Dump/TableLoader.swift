import CSQLite
import Foundation
import Primitives

/// Builds a node's file from the parts of a `TableDump`. The file is renamed to its final name only when it is
/// complete.
///
/// The loader uses this release's own schema, and runs no SQL from the dump. It builds the indexes last, by sorting. So
/// its time grows almost linearly with the number of rows, and its memory use does not grow.
package final class TableLoader {
  /// The page cache, and the memory for sorting.
  private static let cacheKilobytes = 8_192

  private let directory: String
  private let identity: StoreIdentity
  private let database: SQLiteConnection
  private let known: [TableShape]
  private let indexes: [(name: String, sql: String)]
  private var current: (insert: BulkStatement, columns: Int)?

  /// - Parameter directory: exists, and has no node's file.
  package init(directory: String, identity: StoreIdentity, mark: FileMark) throws(StoreError) {
    (self.directory, self.identity) = (directory, identity)
    let path = directory + "/" + Store.fileName
    guard access(path, F_OK) != 0 else { throw .notWritable(path: path, reason: "it exists already") }
    unlink(path + ".partial")
    known = try TableShape.ofNewFile()
    database = try SQLiteConnection(path + ".partial", flags: SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)
    indexes = try Self.begin(database, identity: identity, mark: mark)
  }

  /// Creates the tables without their indexes, and begins the single transaction.
  private static func begin(
    _ database: SQLiteConnection, identity: StoreIdentity, mark: FileMark
  ) throws(StoreError) -> [(name: String, sql: String)] {
    try StoreSchema.check(database, identity: identity)
    // Nothing is ever rolled back: a file that fails is discarded.
    try database.execute(
      "PRAGMA journal_mode = OFF; PRAGMA synchronous = FULL; PRAGMA cache_size = -\(Self.cacheKilobytes)")
    _ = rialto_sqlite_no_triggers(database.handle)
    try StoreSchema.complete(database, identity: identity)
    if mark >= .shares { while try StoreSchema.dropOlderIndex(database) {} }
    let indexes = try database.rows("SELECT name, sql FROM sqlite_master WHERE type = 'index' AND sql NOT NULL") {
      (name: $0.string(0), sql: $0.string(1))
    }
    try database.run("BEGIN")
    for index in indexes { try database.execute("DROP INDEX \(index.name)") }
    if let format = mark.format { try database.execute("PRAGMA user_version = \(format)") }
    return indexes
  }

  deinit {
    database.close()
    unlink(database.path)
  }

  /// - Throws: `CodecError` if the part does not fit this version's tables; `StoreError`.
  package func add(_ part: TableDump.Part) throws {
    switch part {
    case .table(let table):
      guard let own = known.first(where: { $0.name == table.name }), !table.columns.isEmpty,
        table.columns == own.columns.filter(table.columns.contains), try StoreSchema.hasTable(table.name, database)
      else { throw CodecError.invalid(field: "table or column") }
      try database.execute("DELETE FROM \(table.name)")
      current = (BulkStatement(into: table.name, table.columnList), table.columns.count)
    case .rows(let bytes):
      guard let (insert, columns) = current else { throw CodecError.invalid(field: "rows without a table") }
      try bytes.withUnsafeBytes { try RowCodec.load($0, columns: columns, with: insert, into: database) }
    }
  }

  /// Builds the indexes, syncs the file and gives it its final name.
  /// - Parameter progress: called before each index, with the number of indexes built and their total.
  package func finish(isSecure: Bool, progress: (Int, Int) -> Void) throws(StoreError) {
    for (position, index) in indexes.enumerated() {
      progress(position, indexes.count)
      try database.execute(index.sql)
    }
    try database.run("COMMIT")
    database.close()
    let path = directory + "/" + Store.fileName
    guard rename(database.path, path) == 0 else { throw .system(path) }
    let store = try Store.open(directory: directory, identity: identity)
    defer { store.close(checkpointingWAL: true) }
    try store.history.completeIndex()
    try store.file.mark(isSecure: isSecure)
  }
}
