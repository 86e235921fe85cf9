import CSQLite
import Foundation

/// A connection to an SQLite file. It runs everything on the caller's thread, one call at a time.
///
/// It prepares each statement once and caches it. SQLite itself prepares a statement again after a schema change.
final class SQLiteConnection {
  /// How long a call waits while another program holds a lock.
  static let busyMilliseconds: CInt = 5_000

  let path: String
  /// Nil once the connection is closed.
  private(set) var handle: OpaquePointer?
  /// The first damage to the file that a call has met.
  private(set) var damage: StoreError?
  private var statements: [String: SQLiteStatement] = [:]
  private var limitsBursts = false
  private let usesURIs: Bool

  /// Reads nothing yet: the file may turn out to be no database.
  /// - Parameters:
  ///   - options: the query of an SQLite URI.
  ///   - flags: without `SQLITE_OPEN_CREATE` the file must exist.
  init(_ path: String, options: String? = nil, flags: CInt = SQLITE_OPEN_READWRITE) throws(StoreError) {
    (self.path, usesURIs) = (path, options != nil)
    let all = flags | SQLITE_OPEN_NOMUTEX | (usesURIs ? SQLITE_OPEN_URI : 0)
    let name = options.map { Self.uri(path, $0) } ?? path
    // SQLite would create a file that all users can read. Its write-ahead log gets the mode of this one.
    if flags & SQLITE_OPEN_CREATE != 0 { _ = RawFile.open(path, O_WRONLY | O_CREAT | O_EXCL) }
    guard sqlite3_open_v2(name, &handle, all, nil) == SQLITE_OK else { throw failure() }
    wait(milliseconds: Self.busyMilliseconds)
  }

  private static func uri(_ path: String, _ options: String) -> String {
    "file:\(path.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? path)?\(options)"
  }

  /// Attaches a file with the usual locks, whatever the options of the main file.
  func attach(_ path: String, as name: String) throws(StoreError) {
    try run("ATTACH DATABASE ? AS \(name)", [usesURIs ? Self.uri(path, "vfs=unix") : path])
  }

  deinit { close() }

  var isOpen: Bool { handle != nil }

  /// Rolls back any open transaction. Every later call throws `closed`.
  func close() {
    statements = [:]
    // A failure here loses nothing: what was committed is in the write-ahead log.
    sqlite3_close_v2(handle)
    handle = nil
  }

  /// Sets how long calls wait while another program holds a lock.
  func wait(milliseconds: CInt) {
    if let handle { sqlite3_busy_timeout(handle, milliseconds) }
  }

  /// Frees the cached pages that are not in use.
  func releaseMemory() {
    if let handle { sqlite3_db_release_memory(handle) }
  }

  // MARK: Failures

  /// The error of the call that has just failed.
  func failure() -> StoreError { noting(SQLiteFailure(connection: handle).asStoreError(path: path)) }

  /// Records that the file holds something that no version writes.
  func corrupt(_ message: String) -> StoreError { noting(.corrupt(path: path, message: message)) }

  private func noting(_ error: StoreError) -> StoreError {
    if case .corrupt = error { damage = damage ?? error }
    return error
  }

  // MARK: Statements

  /// Runs statements that take no values and are not worth keeping.
  func execute(_ sql: String) throws(StoreError) {
    guard isOpen else { throw .closed }
    guard sqlite3_exec(handle, sql, nil, nil, nil) == SQLITE_OK else { throw failure() }
  }

  /// The compiled statement, bound to `values`. A caller that steps through its rows must reset it.
  func statement(_ sql: String, _ values: [any SQLiteValue] = []) throws(StoreError) -> SQLiteStatement {
    let statement: SQLiteStatement
    if let known = statements[sql] {
      statement = known
    } else {
      statement = try SQLiteStatement(sql, self)
      statements[sql] = statement
    }
    statement.bind(values)
    return statement
  }

  func run(_ sql: String, _ values: [any SQLiteValue] = []) throws(StoreError) { try statement(sql).run(values) }

  /// All rows of the result.
  func rows<Value>(
    _ sql: String, _ values: [any SQLiteValue] = [], _ read: (SQLiteStatement) throws -> Value
  ) throws(StoreError) -> [Value] {
    let row = try statement(sql, values)
    defer { row.reset() }
    do {
      var result: [Value] = []
      while try row.step() { result.append(try read(row)) }
      return result
    } catch {
      throw StoreError(error)
    }
  }

  /// The first row of the result; nil if there is none, or `read` makes nothing of it.
  func first<Value>(
    _ sql: String, _ values: [any SQLiteValue] = [], _ read: (SQLiteStatement) throws -> Value?
  ) throws(StoreError) -> Value? {
    let row = try statement(sql, values)
    defer { row.reset() }
    do {
      return try row.step() ? try read(row) : nil
    } catch {
      throw StoreError(error)
    }
  }

  /// The first column of the first row; nil if there is none, or it is NULL.
  func integer(_ sql: String, _ values: [any SQLiteValue] = []) throws(StoreError) -> Int64? {
    try first(sql, values) { $0.isNull(0) ? nil : $0.int(0) }
  }

  func string(_ sql: String, _ values: [any SQLiteValue] = []) throws(StoreError) -> String? {
    try first(sql, values) { $0.isNull(0) ? nil : $0.string(0) }
  }

  func hasRows(in table: String) throws(StoreError) -> Bool { try integer("SELECT 1 FROM \(table) LIMIT 1") != nil }

  /// How many rows the last statement has inserted, changed or deleted.
  var changes: Int { Int(sqlite3_changes(handle)) }

  // MARK: Transactions

  var isInTransaction: Bool { handle != nil && sqlite3_get_autocommit(handle) == 0 }

  /// Runs `body` in a transaction that holds the write lock from its start.
  func transaction(_ body: () throws -> Void) throws(StoreError) {
    try run("BEGIN IMMEDIATE")
    try commit(after: body)
  }

  /// Runs `body` in the open transaction, and commits it. If either fails, it rolls back.
  func commit(after body: () throws -> Void) throws(StoreError) {
    do {
      try body()
      try run("COMMIT")
    } catch {
      // SQLite may have rolled back by itself; then this fails, and nothing is left to do.
      try? run("ROLLBACK")
      throw StoreError(error)
    }
  }

  /// Moves the write-ahead log into the main file, and empties it.
  func checkpointWAL() throws(StoreError) {
    guard isOpen else { throw .closed }
    guard sqlite3_wal_checkpoint_v2(handle, "main", SQLITE_CHECKPOINT_TRUNCATE, nil, nil) == SQLITE_OK else {
      throw failure()
    }
  }

  // MARK: Settings

  /// Gives the main file and the write-ahead log a `BurstLimit`. Call it after a transaction, which opens both.
  func limitBursts() {
    guard isOpen, !exchange(&limitsBursts, with: true) else { return }
    for request in [SQLITE_FCNTL_FILE_POINTER, SQLITE_FCNTL_JOURNAL_POINTER] {
      var file: UnsafeMutablePointer<sqlite3_file>?
      sqlite3_file_control(handle, "main", request, &file)
      BurstLimit.apply(to: file)
    }
  }

  /// Sets what others rely on and reads it back: SQLite does not say when a setting does not take.
  func set(_ name: String, _ value: String, reads expected: String) throws(StoreError) {
    try execute("PRAGMA \(name) = \(value)")
    let found = try setting(name)
    guard found == expected else { throw .settingRefused(name: name, found: found, expected: expected) }
  }

  func setting(_ name: String) throws(StoreError) -> String { try string("PRAGMA \(name)") ?? "nothing" }
}
