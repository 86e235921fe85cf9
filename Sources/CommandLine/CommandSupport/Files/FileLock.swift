import Foundation

/// An exclusive lock between processes, held on a file.
///
/// The kernel releases the lock when the process ends, even after a crash. The file remains, and names the last holder.
package final class FileLock: @unchecked Sendable {
  private static let askAgainMicroseconds: UInt32 = 10_000
  private static let opensMax = 10
  private var descriptor: Int32 = -1

  /// Waits until nobody else has it.
  /// - Parameters:
  ///   - secondsMax: how long to wait for one holder; nil for things that are soon done.
  ///   - prepare: called before the file is opened, which may be more than once: somebody may remove it.
  ///   - onWait: called once if somebody else has the lock, with that process in words.
  /// - Throws: `CommandError` if there can be no such file, or the time is over; what `prepare` throws.
  package init(
    _ path: String, secondsMax: Int? = nil, prepare: () throws -> Void = {}, onWait: (String) -> Void = { _ in }
  ) throws {
    var holder: (words: String, since: ContinuousClock.Instant)?
    var opened = 0
    repeat {
      release()
      try prepare()
      opened += 1
      descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o644)
      // Its directory may have been removed since it was prepared.
      if descriptor < 0, errno == ENOENT, opened < Self.opensMax { continue }
      guard descriptor >= 0 else { throw Self.failure(path) }
      while flock(descriptor, LOCK_EX | LOCK_NB) != 0 {
        guard errno == EWOULDBLOCK || errno == EINTR else { throw Self.failure(path) }
        let owner = owner
        if holder == nil { onWait(owner) }
        let since = holder.flatMap { $0.words == owner ? $0.since : nil } ?? .now
        holder = (owner, since)
        if let secondsMax, since.duration(to: .now) > .seconds(secondsMax) {
          throw CommandError(
            "\(owner) has kept \(path) locked for \(secondsMax) s", advice: "Retry when that process has finished.")
        }
        usleep(Self.askAgainMicroseconds)
      }
    } while !isOf(path)
    let text = Array("`\(Program.commandLine.prefix(200))` (process \(getpid()))\n".utf8)
    // For messages only: a full disk does not matter.
    if ftruncate(descriptor, 0) == 0 { _ = pwrite(descriptor, text, text.count, 0) }
  }

  deinit { release() }

  package func release() {
    guard descriptor >= 0 else { return }
    // Unlocked, not only closed: a process that is being started has copies of all descriptors for a moment.
    _ = flock(descriptor, LOCK_UN)
    _ = close(descriptor)
    descriptor = -1
  }

  /// False once the file has been removed, or another one has its name.
  private func isOf(_ path: String) -> Bool {
    var (own, named) = (stat(), stat())
    return fstat(descriptor, &own) == 0 && stat(path, &named) == 0 && own.st_ino == named.st_ino
      && own.st_dev == named.st_dev
  }

  private var owner: String {
    var text = [UInt8](repeating: 0, count: 512)
    let count = pread(descriptor, &text, text.count, 0)
    return count > 1 ? String(decoding: text[..<(count - 1)], as: UTF8.self) : "another process"
  }

  private static func failure(_ path: String) -> CommandError {
    Files.failure("\(path) cannot be locked", advice: "Choose a writable directory.")
  }
}
