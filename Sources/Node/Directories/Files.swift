import Glibc
import Provisioning

package enum Files {
  /// Linux follows no longer chain of symbolic links.
  private static let linksMax = 40

  /// Fails when nobody reads any more.
  package static func writeToStdout(_ bytes: [UInt8]) throws {
    guard write(bytes, to: STDOUT_FILENO) == 0 else { throw failure("cannot write stdout") }
  }

  /// - Returns: the system's error; 0 if all was written.
  package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32 {
    SecretFile.write(bytes, to: descriptor) ? 0 : errno
  }

  /// The path without symbolic links; as it is, if it leads nowhere.
  package static func resolved(_ path: String) -> String {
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
