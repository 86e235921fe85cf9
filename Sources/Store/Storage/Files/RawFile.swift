import Foundation

/// An open file that is read and written at explicit offsets. It is closed when its last reference is released.
///
/// Closing any descriptor of a file releases all of this process's SQLite locks on that file.
final class RawFile {
  private let path: String
  private let descriptor: Int32
  private let inode: ino_t

  /// - Returns: nil if the file cannot be opened; `errno` says why.
  static func open(_ path: String, _ flags: Int32) -> RawFile? {
    let descriptor = Foundation.open(path, flags | O_CLOEXEC, 0o600)
    return descriptor < 0 ? nil : RawFile(path, descriptor)
  }

  private init(_ path: String, _ descriptor: Int32) {
    var status = stat()
    fstat(descriptor, &status)
    (self.path, self.descriptor, inode) = (path, descriptor, status.st_ino)
  }

  deinit { _ = close(descriptor) }

  var length: Int { Int(lseek(descriptor, 0, SEEK_END)) }

  /// Returns fewer bytes only at the end of the file.
  func read(_ count: Int, at offset: Int) throws(StoreError) -> [UInt8] {
    var failure: StoreError?
    let bytes = [UInt8](unsafeUninitializedCapacity: count) { room, filled in
      while filled < count, failure == nil {
        let found = pread(descriptor, room.baseAddress?.advanced(by: filled), count - filled, off_t(offset + filled))
        if found == 0 { break }
        if found < 0, errno != EINTR { failure = .system(path) }
        filled += max(found, 0)
      }
    }
    if let failure { throw failure }
    return bytes
  }

  func write(_ bytes: ArraySlice<UInt8>, at offset: Int) throws(StoreError) {
    var written = 0
    while written < bytes.count {
      let count = bytes.dropFirst(written).withUnsafeBytes {
        pwrite(descriptor, $0.baseAddress, $0.count, off_t(offset + written))
      }
      guard count > 0 || count < 0 && errno == EINTR else { throw .system(path) }
      written += max(count, 0)
    }
  }

  func sync() throws(StoreError) {
    guard fdatasync(descriptor) == 0 else { throw .system(path) }
  }

  /// A file that was removed still takes writes and syncs, but nobody can read them again.
  /// - Throws: `missing` if its path leads to no file, or to another one.
  func checkPresence() throws(StoreError) {
    var status = stat()
    let isGone = stat(path, &status) == 0 ? status.st_ino != inode : errno == ENOENT || errno == ENOTDIR
    if isGone { throw .missing(path: path) }
  }
}
