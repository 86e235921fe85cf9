import Glibc
import Storage

/// A file that a command writes, as an `AtomicFile`.
///
/// A path that is not a regular file (a pipe), or that names an open file (`/dev/stdout`), is written directly;
/// `-` is stdout.
package final class OutputFile {
  private let path: String
  /// Nil if it is written directly.
  private let draft: AtomicFile?
  private let descriptor: Int32

  /// Fails here rather than after the work, if the file cannot be written.
  package convenience init(_ path: String) throws { try self.init(path, isSecret: false) }

  /// - Parameter isSecret: only its owner may read it.
  package init(_ path: String, isSecret: Bool) throws {
    var status = stat()
    let exists = stat(path, &status) == 0
    // `/dev/stdout` may lead to a regular file, which somebody else holds open: never put another in its place.
    let borrowed = Files.descriptor(at: path)
    var draft: AtomicFile?
    let descriptor: Int32
    do throws(FileError) {
      if let borrowed, borrowed.isOwn, [STDOUT_FILENO, STDERR_FILENO].contains(borrowed.number) {
        // Opened again, it would be written from its start.
        descriptor = dup(borrowed.number)
      } else if borrowed != nil || exists && status.st_mode & S_IFMT != S_IFREG {
        descriptor = open(path, O_WRONLY | O_APPEND | O_CLOEXEC)
      } else {
        // A link stays a link, to the new content.
        let file = try AtomicFile(exists ? Files.resolved(path) : path, mode: isSecret ? 0o600 : 0o666)
        (draft, descriptor) = (file, file.descriptor)
        if exists, !isSecret { fchmod(descriptor, status.st_mode & 0o777) }
      }
      guard descriptor >= 0 else { throw .last }
    } catch {
      throw CommandError("cannot write \(path): \(error)", advice: "give a path in an existing, writable folder")
    }
    (self.path, self.draft, self.descriptor) = (path == "-" ? "stdout" : path, draft, descriptor)
  }

  deinit { if draft == nil { close(descriptor) } }

  package static func write(_ bytes: [UInt8], to path: String) throws {
    let file = try OutputFile(path)
    try file.write(bytes)
    try file.commit()
  }

  package func write(_ bytes: [UInt8]) throws {
    guard Files.write(bytes, to: descriptor) == 0 else { throw Files.failure("cannot write \(path)") }
  }

  /// Where the bytes so far can be read before `commit`; nil if it is written directly.
  package var draftPath: String? { draft?.draftPath }

  /// Writes the bytes so far to the disk.
  package func sync() throws {
    guard draft == nil || fdatasync(descriptor) == 0 else { throw Files.failure("cannot write \(path)") }
  }

  /// Puts the file in its place; nothing may be written after it.
  /// - Parameter replacing: false fails if a file has the name by now.
  package func commit(replacing: Bool = true) throws {
    do throws(FileError) {
      try draft?.commit(replacing: replacing)
    } catch {
      throw CommandError("cannot write \(path): \(error)")
    }
  }
}
