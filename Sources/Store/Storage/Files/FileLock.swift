import Foundation

/// An advisory lock between processes, held on a file or a directory.
///
/// The kernel releases the lock however the process exits.
package final class FileLock: @unchecked Sendable {
  /// The open file; -1 after `release`.
  package private(set) var descriptor: Int32

  /// Opens the file, without locking it.
  package init(opening path: String, flags: Int32 = O_RDWR | O_CREAT, mode: mode_t = 0o644) throws(FileError) {
    descriptor = open(path, flags | O_CLOEXEC, mode)
    guard descriptor >= 0 else { throw .last }
  }

  deinit { release() }

  /// Whether a process has the exclusive lock now. The check takes a shared lock for a moment.
  package static func isHeld(_ path: String) -> Bool {
    (try? FileLock(opening: path, flags: O_RDONLY).tryLock(isShared: true)) == false
  }

  /// Waits until it has the lock.
  package func lock(isShared: Bool = false) throws(FileError) { _ = try apply(isShared ? LOCK_SH : LOCK_EX) }

  /// - Returns: false if somebody else has the lock.
  package func tryLock(isShared: Bool = false) throws(FileError) -> Bool {
    try apply((isShared ? LOCK_SH : LOCK_EX) | LOCK_NB)
  }

  /// False once the file has been removed, or another one has its name.
  package func isAt(_ path: String) -> Bool {
    var (own, named) = (stat(), stat())
    return fstat(descriptor, &own) == 0 && stat(path, &named) == 0 && own.st_ino == named.st_ino
      && own.st_dev == named.st_dev
  }

  package func release() {
    guard descriptor >= 0 else { return }
    // Closing is not enough: a child process that is being started has copies of all descriptors for a moment.
    _ = try? apply(LOCK_UN)
    _ = close(descriptor)
    descriptor = -1
  }

  private func apply(_ operation: Int32) throws(FileError) -> Bool {
    while flock(descriptor, operation) != 0 {
      if errno == EWOULDBLOCK { return false }
      guard errno == EINTR else { throw .last }
    }
    return true
  }
}
