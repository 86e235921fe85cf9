import Glibc
import Primitives
import Provisioning

package enum Files {
  /// For files of keys, invitations and scenarios.
  private static let textBytesMax = 32 << 20
  /// Memory for a line of such a text while it is split.
  private static let lineBytes = 128
  /// Linux follows no longer chain of symbolic links.
  private static let linksMax = 40

  /// The whole content of `path`, or of stdin for `-`; unpacked, if it is a zip archive or a gzip file.
  /// - Throws: also if it has more than `bytesMax`, or does not fit into memory.
  package static func read(_ path: String, bytesMax: Int = .max) throws -> [UInt8] {
    let file = try LargeFile(path)
    guard file.size <= bytesMax else { throw file.tooLong(bytesMax) }
    var bytes: [UInt8] = []
    try AvailableMemory.reserve(file.size, in: &bytes, "\(file.name) has \(file.size.byteText)")
    try file.read(bytesMax: bytesMax) { piece in
      let before = bytes.count
      try AvailableMemory.reserve(before + piece.count, in: &bytes, "\(file.name) has more than \(before.byteText)")
      bytes += piece
    }
    return bytes
  }

  /// The same as text: without a byte order mark, and with one kind of line end.
  package static func readText(_ path: String) throws -> String {
    let bytes = try read(path, bytesMax: textBytesMax)
    let lines = bytes.count { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
    try AvailableMemory.require(8 * bytes.count + lines * lineBytes, "\(path) has \(bytes.count.byteText)")
    // CR LF is one character.
    return SavedText.string(bytes).split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }
      .joined(separator: "\n")
  }

  /// Fails when nobody reads any more.
  package static func writeToStdout(_ bytes: [UInt8]) throws {
    guard write(bytes, to: STDOUT_FILENO) == 0 else { throw failure("cannot write stdout") }
  }

  /// - Returns: the system's error; 0 if all was written.
  package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32 {
    SecretFile.write(bytes, to: descriptor) ? 0 : errno
  }

  /// The path without symbolic links; as it is, if it leads nowhere.
  static func resolved(_ path: String) -> String {
    guard let real = realpath(path, nil) else { return path }
    defer { free(real) }
    return String(cString: real)
  }

  /// The descriptor that a path leads to, as `/dev/stdout` and `/dev/fd/3` do; `-` is stdout.
  /// - Returns: also whether it is this process's; nil if the path names a file by its folder.
  package static func descriptor(at path: String) -> (number: Int32, isOwn: Bool)? {
    if path == "-" { return (STDOUT_FILENO, true) }
    var path = path.hasPrefix("/") ? path : "./" + path
    var target = [CChar](repeating: 0, count: Int(PATH_MAX))
    for _ in 0..<linksMax {
      let count = readlink(path, &target, Int(PATH_MAX))
      guard count > 0, let slash = path.lastIndex(of: "/") else { return nil }
      let folder = resolved(String(path[...slash]))
      if folder.hasPrefix("/proc/"), folder.hasSuffix("/fd"), let number = Int32(path[slash...].dropFirst()) {
        return (number, folder.hasPrefix(resolved("/proc/self") + "/"))
      }
      let next = String(decoding: target[..<count].map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
      path = next.hasPrefix("/") ? next : folder + "/" + next
    }
    return nil
  }

  package static func isStdout(_ path: String) -> Bool {
    descriptor(at: path).map { $0 == (STDOUT_FILENO, true) } ?? false
  }

  /// The last system call's error in words, after `what`.
  package static func failure(_ what: String, advice: String? = nil) -> CommandError {
    CommandError("\(what): \(String(cString: strerror(errno)))", advice: advice)
  }
}
