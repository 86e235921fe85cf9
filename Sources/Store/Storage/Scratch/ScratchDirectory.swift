import Foundation

/// A private directory for the temporary files of one process.
///
/// The process holds a lock in the directory, and the kernel releases that lock however the process exits. So an
/// unlocked directory was left by a dead process, and the next process removes it.
final class ScratchDirectory: Sendable {
  private static let prefix = "rialto-scratch-"
  private static let lockName = "lock"
  /// Another process may take a new directory for a leftover before it is locked.
  private static let attemptsMax = 10

  let path: String
  private let lock: FileLock

  /// Removes this user's leftovers in `parent`, and creates a directory there.
  /// - Returns: nil if `parent` cannot be written, or has no locks.
  static func create(in parent: String) -> ScratchDirectory? {
    try? FileManager.default.createDirectory(
      atPath: parent, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    for name in names(in: parent) where name.hasPrefix(prefix) {
      ScratchDirectory(locking: "\(parent)/\(name)")?.remove()
    }
    for _ in 0..<attemptsMax {
      let path = "\(parent)/\(prefix)\(String(UInt64.random(in: 0 ... .max), radix: 16))"
      guard mkdir(path, 0o700) == 0 else { return nil }
      if let directory = ScratchDirectory(locking: path) { return directory }
      try? FileManager.default.removeItem(atPath: path)
    }
    return nil
  }

  /// Fails if it is in use, is a link, or belongs to another user.
  private init?(locking path: String) {
    var status = stat()
    guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid() else { return nil }
    let lockPath = "\(path)/\(Self.lockName)"
    guard let lock = try? FileLock(opening: lockPath, flags: O_RDWR | O_CREAT | O_NOFOLLOW, mode: 0o600),
      (try? lock.tryLock()) == true, lock.isAt(lockPath)
    else { return nil }
    (self.path, self.lock) = (path, lock)
  }

  /// The lock goes last, so that no other process can own the directory while its files are removed.
  func remove() {
    for name in Self.names(in: path).filter({ $0 != Self.lockName }) + [Self.lockName] {
      try? FileManager.default.removeItem(atPath: "\(path)/\(name)")
    }
    rmdir(path)
  }

  private static func names(in path: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
  }
}
