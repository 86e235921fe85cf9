import CSQLite
import Foundation

extension Store {
  /// Opens a node's file for reading, with all commits of its write-ahead log. It needs no permission to write.
  ///
  /// Even a reader of SQLite creates the files `-wal` and `-shm` if they are missing. Where that is not allowed, this
  /// does without them, and so without locks. A running node always has both files.
  static func openForReading(in directory: String) throws(StoreError) -> SQLiteConnection {
    let path = directory + "/" + fileName
    guard access(path, F_OK) == 0 else {
      throw errno == EACCES ? .notReadable(path: directory) : .missing(path: path)
    }
    for part in ["", "-wal", "-shm"].map({ path + $0 }) where access(part, F_OK) == 0 && access(part, R_OK) != 0 {
      throw .notReadable(path: part)
    }
    let (hasLog, hasIndex) = (access(path + "-wal", F_OK) == 0, access(path + "-shm", F_OK) == 0)
    // New files would get the permissions of a write-protected database, and keep its node from starting later.
    let mayCreate = access(directory, W_OK) == 0 && access(path, W_OK) == 0
    let database: SQLiteConnection
    if hasLog && hasIndex || mayCreate {
      database = try SQLiteConnection(path, flags: SQLITE_OPEN_READONLY)
    } else if hasLog {
      // In exclusive mode, SQLite keeps the log's index in memory. A read-only file cannot take that mode's lock.
      database = try SQLiteConnection(path, options: "vfs=unix-none", flags: SQLITE_OPEN_READONLY)
      _ = rialto_sqlite_no_checkpoint_on_close(database.handle)
      try database.execute("PRAGMA main.locking_mode = EXCLUSIVE")
    } else {
      // This ignores any log.
      database = try SQLiteConnection(path, options: "immutable=1", flags: SQLITE_OPEN_READONLY)
    }
    // SQLite opens the file when it first reads from it.
    _ = try database.integer("SELECT count(*) FROM sqlite_master")
    return database
  }
}
