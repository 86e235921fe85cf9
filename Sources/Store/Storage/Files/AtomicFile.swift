import Foundation

/// A file that appears with its whole content or not at all.
///
/// The data goes to an unnamed draft, so a killed process leaves nothing behind. On a file system without unnamed
/// files, such as NFS, the draft's name ends in `.partial`.
package final class AtomicFile {
  /// Linux's `O_TMPFILE`, which Swift does not see.
  private static let unnamed: Int32 = 0o20_000_000 | O_DIRECTORY

  private let path: String
  private let directory: String
  /// An unnamed draft has this name only during `commit`.
  private let draftName: String
  private var isNamed: Bool
  /// The draft, open for writing.
  package let descriptor: Int32

  package init(_ path: String, mode: mode_t) throws(FileError) {
    let directory = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
    let draftName = "\(path).\(UInt32.random(in: 0 ... .max)).partial"
    let canBeNamed = access("/proc/self/fd", F_OK) == 0
    let unnamed = canBeNamed ? open(directory, O_WRONLY | Self.unnamed | O_CLOEXEC, mode) : -1
    let descriptor = unnamed >= 0 ? unnamed : open(draftName, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode)
    guard descriptor >= 0 else { throw .last }
    (self.path, self.directory, self.draftName, self.descriptor) = (path, directory, draftName, descriptor)
    isNamed = unnamed < 0
  }

  deinit {
    close(descriptor)
    if isNamed { unlink(draftName) }
  }

  /// Where the bytes so far can be read before `commit`.
  package var draftPath: String { isNamed ? draftName : "/proc/self/fd/\(descriptor)" }

  /// Puts the file in its place. Its content and its name are durable on return.
  /// - Throws: `EEXIST` if a file has the name and `replacing` is false. That file stays as it is.
  package func commit(replacing: Bool) throws(FileError) {
    guard fsync(descriptor) == 0, isNamed || linkat(AT_FDCWD, draftPath, AT_FDCWD, draftName, AT_SYMLINK_FOLLOW) == 0
    else { throw .last }
    isNamed = true
    if !replacing, link(draftName, path) == 0 {
      unlink(draftName)
    } else {
      // The link also fails on a file system without hard links.
      guard replacing || errno != EEXIST && access(path, F_OK) != 0 else { throw FileError(code: EEXIST) }
      guard rename(draftName, path) == 0 else { throw .last }
    }
    isNamed = false
    try Self.sync(directory: directory)
  }

  /// Makes the names in a directory durable.
  static func sync(directory: String) throws(FileError) {
    let descriptor = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    // A directory that we may not read, such as another user's parent directory, cannot be synced.
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    guard fsync(descriptor) == 0 || errno == EINVAL else { throw .last }
  }
}
