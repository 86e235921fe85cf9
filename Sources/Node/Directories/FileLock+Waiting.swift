import Foundation
import Storage

extension FileLock {
  private static let askAgainMicroseconds: UInt32 = 10_000
  private static let opensMax = 10

  /// Waits for the exclusive lock of a lock file. The file remains, and names the last holder.
  /// - Parameters:
  ///   - secondsMax: how long to wait for one holder; nil for things that are soon done.
  ///   - prepare: called before the file is opened, which may be more than once: somebody may remove it.
  ///   - onWait: called once if somebody else has the lock, with that process in words.
  /// - Throws: `CommandError` if there can be no such file, or the time is over; what `prepare` throws.
  package static func acquire(
    _ path: String, secondsMax: Int? = nil, prepare: () throws -> Void = {}, onWait: (String) -> Void = { _ in }
  ) throws -> FileLock {
    var holder: (words: String, since: ContinuousClock.Instant)?
    var opened = 0
    while true {
      try prepare()
      opened += 1
      do {
        let lock = try FileLock(opening: path)
        while try !lock.tryLock() {
          let owner = lock.owner
          if holder == nil { onWait(owner) }
          let since = holder.flatMap { $0.words == owner ? $0.since : nil } ?? .now
          holder = (owner, since)
          if let secondsMax, since.duration(to: .now) > .seconds(secondsMax) {
            throw CommandError(
              "\(owner) has kept \(path) locked for \(secondsMax) s", advice: "Retry when that process has finished.")
          }
          usleep(askAgainMicroseconds)
        }
        guard lock.isAt(path) else { continue }
        lock.recordOwner()
        return lock
      } catch let error as FileError {
        // Its directory may have been removed since it was prepared.
        if error.code == ENOENT, opened < opensMax { continue }
        throw CommandError("\(path) cannot be locked: \(error)", advice: "Choose a writable directory.")
      }
    }
  }

  /// For messages only, so a full disk does not matter.
  private func recordOwner() {
    // The value of `--join` is a secret.
    let arguments = CommandLine.arguments.dropFirst().prefix { !$0.hasPrefix("--join") }
    let name = ProcessInfo.processInfo.processName
    // The arguments of somebody else's program may hold any secret.
    let command = name.hasPrefix("rialto") ? (["rialto"] + arguments).joined(separator: " ") : name
    let text = Array("`\(command.prefix(200))` (process \(getpid()))\n".utf8)
    if ftruncate(descriptor, 0) == 0 { _ = pwrite(descriptor, text, text.count, 0) }
  }

  private var owner: String {
    var text = [UInt8](repeating: 0, count: 512)
    let count = pread(descriptor, &text, text.count, 0)
    return count > 1 ? String(decoding: text[..<(count - 1)], as: UTF8.self) : "another process"
  }
}
