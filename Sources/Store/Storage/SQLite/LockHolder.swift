import Foundation

/// The process that holds the write lock of an SQLite file.
struct LockHolder: CustomStringConvertible {
  var process: Int
  /// As the kernel has it; empty if it does not say.
  var name: String

  var description: String { name.isEmpty ? "process \(process)" : "process \(process) (\(name))" }

  /// Where SQLite locks the index of its write-ahead log for a writer, and its main file for one that wants it alone.
  private static let indexByte: UInt64 = 120
  private static let mainByte: UInt64 = 0x4000_0000

  /// The holder of a file's write lock; nil if there is none, or the kernel does not say.
  ///
  /// Looks at the kernel's list. To ask for a lock would mean to open and close the file, and this process would lose
  /// its own locks on it.
  static func find(_ path: String) -> LockHolder? {
    // The kernel gives its list in pieces, and leaves a line out if an earlier lock ends between two of them.
    for _ in 0..<4 { if let holder = look(path) { return holder } }
    return nil
  }

  /// Foundation would take the first piece for all of it.
  private static var locks: String {
    let file = open("/proc/locks", O_RDONLY | O_CLOEXEC)
    guard file >= 0 else { return "" }
    defer { close(file) }
    var (bytes, piece) = ([UInt8](), [UInt8](repeating: 0, count: 65_536))
    while case let count = read(file, &piece, 65_536), count > 0 { bytes += piece[..<count] }
    return String(decoding: bytes, as: UTF8.self)
  }

  private static func look(_ path: String) -> LockHolder? {
    let locks = locks
    for (part, byte) in [(path + "-shm", indexByte), (path, mainByte)] {
      var status = stat()
      guard stat(part, &status) == 0 else { continue }
      for line in locks.split(separator: "\n") {
        guard let process = holder(line, inode: UInt64(status.st_ino), byte: byte) else { continue }
        let name = (try? String(contentsOfFile: "/proc/\(process)/comm", encoding: .utf8)) ?? ""
        return LockHolder(process: process, name: name.trimmingCharacters(in: .whitespacesAndNewlines))
      }
    }
    return nil
  }

  /// - Parameter line: `2: POSIX  ADVISORY  WRITE 4212 00:2f:1835 120 120`; one that waits has `->` after its number.
  static func holder(_ line: Substring, inode: UInt64, byte: UInt64) -> Int? {
    let words = line.split(separator: " ")
    guard words.count == 8, words[1] == "POSIX", words[3] == "WRITE", let process = Int(words[4]), process > 0,
      words[5].split(separator: ":").last.flatMap({ UInt64($0) }) == inode, let first = UInt64(words[6]),
      first <= byte, UInt64(words[7]).map({ byte <= $0 }) ?? (words[7] == "EOF")
    else { return nil }
    return process
  }
}
