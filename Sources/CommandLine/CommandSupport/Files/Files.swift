import Flow
import Glibc
import Primitives
import Provisioning

package enum Files {
  private static let chunkBytes = 1 << 20
  /// For files of keys, invitations and scenarios.
  private static let textBytesMax = 32 << 20
  /// Memory for a line of such a text while it is split.
  private static let lineBytes = 128
  /// Linux follows no longer chain of symbolic links.
  private static let linksMax = 40
  private static let readAdvice = "give the path of a readable file, or - for stdin"

  /// The whole content of `path`, or of stdin for `-`.
  /// - Throws: also if it has more than `bytesMax`, or does not fit into memory.
  package static func read(_ path: String, bytesMax: Int = .max) throws -> [UInt8] {
    guard path != "-" else { return try readAll(STDIN_FILENO, name: "stdin", bytesMax: bytesMax) }
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw failure("cannot read \(path)", advice: readAdvice) }
    defer { close(descriptor) }
    return try readAll(descriptor, name: path, bytesMax: bytesMax)
  }

  /// A file that a person may have written or packed: unpacked if it is packed with gzip.
  package static func readSaved(_ path: String, bytesMax: Int = .max) throws -> [UInt8] {
    let bytes = try read(path, bytesMax: bytesMax)
    guard Deflate.isGzip(bytes) else { return bytes }
    let name = path == "-" ? "stdin" : path
    var (rest, out) = (bytes[...], [UInt8]())
    try Deflate.unpack(name, isGzip: true) {
      defer { rest = rest.dropFirst(chunkBytes) }
      return Array(rest.prefix(chunkBytes))
    } take: { piece in
      let before = out.count
      guard before + piece.count <= bytesMax else { throw tooLong(name, bytesMax: bytesMax) }
      try AvailableMemory.reserve(before + piece.count, in: &out, "\(name) unpacks to more than \(before.byteText)")
      out += piece
    }
    return out
  }

  /// The same as text: without a byte order mark, and with one kind of line end.
  package static func readText(_ path: String) throws -> String {
    let bytes = try readSaved(path, bytesMax: textBytesMax)
    let lines = bytes.count { $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r") }
    try AvailableMemory.require(8 * bytes.count + lines * lineBytes, "\(path) has \(bytes.count.byteText)")
    do throws(FlowFileError) {
      return try FlowText.lines(bytes).joined(separator: "\n")
    } catch {
      throw CommandError("\(path): \(error.reason)")
    }
  }

  static func tooLong(_ name: String, bytesMax: Int) -> CommandError {
    CommandError(
      "\(name) has more than \(bytesMax >> 20) MiB, the limit for a file of this kind", advice: "is it the right file?")
  }

  private static func readAll(_ descriptor: Int32, name: String, bytesMax: Int) throws -> [UInt8] {
    var bytes: [UInt8] = []
    var status = stat()
    if fstat(descriptor, &status) == 0, status.st_size > 0 {
      guard status.st_size <= bytesMax else { throw tooLong(name, bytesMax: bytesMax) }
      try AvailableMemory.reserve(Int(status.st_size), in: &bytes, "\(name) has \(Int(status.st_size).byteText)")
    }
    let chunk = UnsafeMutableRawBufferPointer.allocate(byteCount: chunkBytes, alignment: 16)
    defer { chunk.deallocate() }
    while true {
      let count = Glibc.read(descriptor, chunk.baseAddress, chunk.count)
      if count == 0 { return bytes }
      if count < 0 {
        if errno == EINTR { continue }
        throw failure("cannot read \(name)", advice: readAdvice)
      }
      let before = bytes.count
      guard before + count <= bytesMax else { throw tooLong(name, bytesMax: bytesMax) }
      try AvailableMemory.reserve(before + count, in: &bytes, "\(name) has more than \(before.byteText)")
      bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: chunk[..<count]))
    }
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
