import CSQLite
import EventLog
import Foundation
import Journal
import Measuring
import Primitives
import Storage

/// Measures writing the log to disk, with Rialto's store and with a bare SQLite table. It counts the CPU time of the
/// whole process, which excludes waiting for the disk.
struct StageDisk {
  let batches: [Batch]
  let directory: String

  private func place(_ name: String) -> String { "\(directory)/stage-\(name)-\(getpid())" }

  /// Commits them all, some at once, and files them.
  func store() throws -> UInt64 {
    let path = place("log")
    defer { Self.remove(path) }
    let store = try Self.open(path)
    defer { store.close() }
    let journal = try store.log.beginJournal(reserves: true)
    var places: [JournalPosition] = []
    let start = CPUTime.ofProcess()
    for first in stride(from: 0, to: batches.count, by: CostReport.commitBatches) {
      let some = Array(batches.dropFirst(first).prefix(CostReport.commitBatches))
      places.append(try journal.append(JournalCommit(batches: some)))
    }
    try store.log.file(places)
    return CPUTime.ofProcess() - start
  }

  static func open(_ path: String) throws(StoreError) -> Store {
    try Store.open(directory: path, identity: StoreIdentity(cluster: .zero, node: NodeID(.zero)))
  }

  static func remove(_ path: String) { try? FileManager.default.removeItem(atPath: path) }

  /// Inserts a blob for each batch into a table of nothing else, in transactions of the same size.
  func insert() throws -> UInt64 {
    let path = place("bare")
    defer { for end in ["", "-wal", "-shm"] { unlink(path + end) } }
    var database: OpaquePointer?
    guard sqlite3_open(path, &database) == SQLITE_OK, let database else { throw BenchError("\(path): cannot be made") }
    defer { sqlite3_close(database) }
    func check(_ code: Int32, is expected: Int32 = SQLITE_OK) throws {
      if code != expected { throw BenchError("\(path): \(String(cString: sqlite3_errmsg(database)))") }
    }
    func run(_ sql: String) throws { try check(sqlite3_exec(database, sql, nil, nil, nil)) }
    try run(
      """
      PRAGMA page_size = 8192; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
      PRAGMA wal_autocheckpoint = 4000; CREATE TABLE log (number INTEGER PRIMARY KEY, bytes BLOB)
      """)
    var statement: OpaquePointer?
    try check(sqlite3_prepare_v2(database, "INSERT INTO log (bytes) VALUES (?)", -1, &statement, nil))
    defer { sqlite3_finalize(statement) }
    let start = CPUTime.ofProcess()
    for first in stride(from: 0, to: batches.count, by: CostReport.commitBatches) {
      try run("BEGIN")
      for batch in batches[first..<min(batches.count, first + CostReport.commitBatches)] {
        let code = batch.bytes.withUnsafeBytes { raw in
          sqlite3_bind_blob(statement, 1, raw.baseAddress, Int32(raw.count), nil)
          return sqlite3_step(statement)
        }
        try check(code, is: SQLITE_DONE)
        sqlite3_reset(statement)
      }
      try run("COMMIT")
    }
    return CPUTime.ofProcess() - start
  }
}
