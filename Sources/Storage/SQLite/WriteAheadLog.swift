import Foundation

/// The file beside the main one that commits are written to first.
enum WriteAheadLog {
  private static let headerBytes = 32
  private static let frameHeaderBytes = 24
  private static let framesAtOnce = 128

  /// Writes what the log holds over itself and syncs it: what is read from it afterwards is on disk.
  ///
  /// After a failed sync the kernel may keep pages as written that never were, and a process that was killed may have
  /// written a commit and not synced it. Both are read at the next start as if they were safe, and a sync alone has
  /// nothing to do for the first. Moving the log into the main file instead would have to wait for everybody who looks
  /// at the file, and a power cut in between could leave old pages in the log that hide newer ones.
  /// - Important: nobody may write to the log meanwhile.
  /// - Returns: bytes written; 0 for a log that holds nothing.
  /// - Throws: `io`.
  /// - Complexity: O(bytes of the commits in it), about 32 MB at most, and one sync.
  @discardableResult
  static func settle(_ path: String) throws(StoreError) -> Int {
    let descriptor = open(path, O_RDWR | O_CLOEXEC)
    guard descriptor >= 0 else {
      if errno == ENOENT { return 0 }
      throw failure(path)
    }
    // SQLite's locks are on other files, so this lets none go.
    defer { _ = close(descriptor) }
    let header = try read(descriptor, headerBytes, at: 0, path)
    guard header.count == headerBytes, header[0] == 0x37, header[1] == 0x7f else { return 0 }
    let pageBytes = header[8..<12].reduce(0) { $0 << 8 | Int($1) }
    // SQLite reads nothing of a log whose header is damaged either.
    guard (512...65_536).contains(pageBytes), pageBytes.nonzeroBitCount == 1 else { return 0 }
    try write(descriptor, header[...], at: 0, path)
    let frameBytes = frameHeaderBytes + pageBytes
    var place = headerBytes
    while true {
      let piece = try read(descriptor, framesAtOnce * frameBytes, at: place, path)
      // Frames of an earlier round, which follow, have another salt.
      var end = 0
      while end + frameBytes <= piece.count, piece[end + 8..<end + 16] == header[16..<24] { end += frameBytes }
      try write(descriptor, piece[..<end], at: place, path)
      place += end
      guard end == framesAtOnce * frameBytes else { break }
    }
    guard fdatasync(descriptor) == 0 else { throw failure(path) }
    return place
  }

  private static func read(
    _ descriptor: Int32, _ count: Int, at place: Int, _ path: String
  ) throws(StoreError) -> [UInt8] {
    var bytes = [UInt8](repeating: 0, count: count)
    let found = pread(descriptor, &bytes, count, off_t(place))
    guard found >= 0 else { throw failure(path) }
    bytes.removeLast(count - found)
    return bytes
  }

  private static func write(
    _ descriptor: Int32, _ bytes: ArraySlice<UInt8>, at place: Int, _ path: String
  ) throws(StoreError) {
    var written = 0
    while written < bytes.count {
      let count = bytes.withUnsafeBytes {
        pwrite(descriptor, $0.baseAddress! + written, $0.count - written, off_t(place + written))
      }
      guard count > 0 else { throw failure(path) }
      written += count
    }
  }

  private static func failure(_ path: String) -> StoreError { .system(path) }
}
