import Foundation

/// An advisory lock on a file next to the database, held as long as the store is open.
///
/// SQLite's exclusive locking mode is not used, because it would also lock out a user of `sqlite3`. The kernel releases
/// the lock however the process exits. The lock file is never deleted.
package final class StoreLock {
  private static let triesMax = 10
  private var descriptor: Int32

  /// - Throws: `StoreError.inUse` if the lock is held; `notWritable` if there can be no file.
  init(path: String, protecting database: String) throws(StoreError) {
    descriptor = Foundation.open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
    guard descriptor >= 0 else {
      let number = errno
      if SQLiteFailure.isFull(systemError: number) { throw .full(path: path) }
      throw .notWritable(path: path, reason: String(cString: strerror(number)))
    }
    var tries = 0
    while flock(descriptor, LOCK_EX | LOCK_NB) != 0 {
      let reason = errno
      if reason == EINTR { continue }
      // `isHeld` takes the lock for a moment.
      if reason == EWOULDBLOCK, tries < Self.triesMax {
        tries += 1
        usleep(2_000)
        continue
      }
      release()
      if reason == EWOULDBLOCK { throw .inUse(path: database) }
      throw .notWritable(path: path, reason: String(cString: strerror(reason)))
    }
  }

  /// Whether a store has it now.
  package static func isHeld(_ path: String) -> Bool {
    let descriptor = Foundation.open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return false }
    defer { _ = Foundation.close(descriptor) }
    guard flock(descriptor, LOCK_SH | LOCK_NB) == 0 else { return errno == EWOULDBLOCK }
    _ = flock(descriptor, LOCK_UN)
    return false
  }

  deinit { release() }

  func release() {
    guard descriptor >= 0 else { return }
    // Unlocked, not only closed: a process that is being started has copies of all descriptors for a moment.
    _ = flock(descriptor, LOCK_UN)
    _ = Foundation.close(descriptor)
    descriptor = -1
  }
}
