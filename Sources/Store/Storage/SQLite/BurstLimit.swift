import CSQLite

/// Makes SQLite fsync one of its open files each time it has written `bytesMax` bytes to that file.
///
/// An fsync of the journal has to wait for everything else that the disk is writing. By default, SQLite syncs a WAL
/// checkpoint only at its end, and after a long read transaction that checkpoint may write gigabytes. If an fsync
/// fails, the write that triggered it fails too.
enum BurstLimit {
  static let bytesMax = 2 << 20

  private struct Methods {
    /// Comes first, so the file's pointer to its methods also leads to the other fields.
    var limited: sqlite3_io_methods
    let plain: sqlite3_io_methods
    var unsyncedBytes = 0

    static func of(_ file: UnsafeMutablePointer<sqlite3_file>?) -> UnsafeMutablePointer<Methods>? {
      UnsafeMutableRawPointer(mutating: file?.pointee.pMethods)?.assumingMemoryBound(to: Methods.self)
    }
  }

  /// Wraps the file's methods until it is closed. Call it at most once for a file.
  static func apply(to file: UnsafeMutablePointer<sqlite3_file>?) {
    guard let file, let plain = file.pointee.pMethods?.pointee else { return }
    var limited = plain
    limited.xSync = { file, flags in
      guard let methods = Methods.of(file) else { return SQLITE_MISUSE }
      methods.pointee.unsyncedBytes = 0
      return methods.pointee.plain.xSync(file, flags)
    }
    limited.xWrite = { file, bytes, count, offset in
      guard let methods = Methods.of(file) else { return SQLITE_MISUSE }
      if methods.pointee.unsyncedBytes + Int(count) > BurstLimit.bytesMax {
        let code = methods.pointee.limited.xSync(file, SQLITE_SYNC_NORMAL)
        guard code == SQLITE_OK else { return code }
      }
      methods.pointee.unsyncedBytes += Int(count)
      return methods.pointee.plain.xWrite(file, bytes, count, offset)
    }
    limited.xClose = { file in
      guard let methods = Methods.of(file) else { return SQLITE_MISUSE }
      defer { methods.deallocate() }
      return methods.pointee.plain.xClose(file)
    }
    let methods = UnsafeMutablePointer<Methods>.allocate(capacity: 1)
    methods.initialize(to: Methods(limited: limited, plain: plain))
    file.pointee.pMethods = UnsafeRawPointer(methods).assumingMemoryBound(to: sqlite3_io_methods.self)
  }
}
