import CSQLite
import Foundation

/// An SQLite error, before it is mapped to a `StoreError`.
struct SQLiteFailure: Error {
  /// Extended result code.
  let code: Int32
  let message: String
  /// `errno` of the file operation that failed; 0 if it is not known.
  var systemError: Int32 = 0

  // Extended codes, which are sums that Swift does not import.
  static let syncFailed = SQLITE_IOERR | 4 << 8
  private static let directorySyncFailed = SQLITE_IOERR | 5 << 8
  private static let indexCannotGrow = SQLITE_IOERR | 19 << 8

  /// There is no room for more, whatever ran out: SQLite says so itself only of a write that fails with `ENOSPC`.
  var isFull: Bool {
    switch code & 0xff {
    case SQLITE_FULL: true
    // The index of the write-ahead log, which is no data, cannot grow: where the log itself has room, a full disk shows
    // here first.
    case SQLITE_IOERR: code == Self.indexCannotGrow || Self.isFull(systemError: systemError)
    default: false
    }
  }

  /// A full disk, a quota, or the largest size that a file may have.
  static func isFull(systemError: Int32) -> Bool { [ENOSPC, EDQUOT, EFBIG].contains(systemError) }

  /// A sync failed: the kernel may have dropped what was written before.
  var isOfSync: Bool { code == Self.syncFailed || code == Self.directorySyncFailed }

  func asStoreError(path: String) -> StoreError {
    if isFull { return .full(path: path) }
    switch code & 0xff {
    case SQLITE_NOTADB: return .notADatabase(path: path)
    case SQLITE_CORRUPT: return .corrupt(path: path, message: message)
    case SQLITE_BUSY, SQLITE_LOCKED: return .locked(path: path, by: LockHolder.find(path)?.description)
    case SQLITE_IOERR, SQLITE_READONLY, SQLITE_CANTOPEN, SQLITE_NOMEM, SQLITE_PERM:
      let reason = systemError == 0 ? message : "\(message): \(String(cString: strerror(systemError)))"
      return .io(path: path, code: code, message: reason)
    default: return .sqlite(code: code, message: message)
    }
  }
}

extension SQLiteFailure {
  /// The error of the last call on a connection.
  init(connection: OpaquePointer?) {
    self.init(code: sqlite3_extended_errcode(connection), message: String(cString: sqlite3_errmsg(connection)))
    if let connection, code & 0xff == SQLITE_IOERR { systemError = rialto_sqlite_system_error(connection) }
  }
}

extension StoreError {
  /// Wraps an error that was thrown inside a query or a transaction.
  init(_ error: any Error) { self = error as? StoreError ?? .sqlite(code: SQLITE_ERROR, message: "\(error)") }

  /// The error for a system call that failed with `errno`.
  static func system(_ path: String, _ number: Int32 = errno) -> StoreError {
    SQLiteFailure.isFull(systemError: number)
      ? .full(path: path) : .io(path: path, code: number, message: String(cString: strerror(number)))
  }
}
