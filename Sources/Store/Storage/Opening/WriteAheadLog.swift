import Foundation

/// SQLite's write-ahead log: the file next to the database, to which SQLite writes its commits first.
enum WriteAheadLog {
  private static let headerBytes = 32
  private static let frameHeaderBytes = 24
  private static let framesAtOnce = 128

  /// Rewrites the log in place and syncs it, so that everything read from it afterwards is durable.
  ///
  /// After a failed sync the kernel may mark pages as written that never were, and a killed process may have written a
  /// commit without syncing it. The next start would read both as durable, and a sync alone does not fix the first
  /// case. Moving the log into the main file instead would have to wait for every reader, and a power cut could then
  /// leave old pages in the log that hide newer ones.
  /// - Important: nobody may write to the log meanwhile.
  /// - Returns: bytes written; 0 for a log that holds nothing.
  /// - Throws: `io`.
  /// - Complexity: O(bytes of the commits in it), about 32 MB at most, and one sync.
  @discardableResult
  static func settle(_ path: String) throws(StoreError) -> Int {
    // SQLite locks other files, so closing this one drops no lock.
    guard let file = RawFile.open(path, O_RDWR) else {
      if errno == ENOENT { return 0 }
      throw .system(path)
    }
    let header = try file.read(headerBytes, at: 0)
    guard header.count == headerBytes, header[0] == 0x37, header[1] == 0x7f else { return 0 }
    let pageBytes = header[8..<12].reduce(0) { $0 << 8 | Int($1) }
    // SQLite reads nothing of a log whose header is damaged either.
    guard (512...65_536).contains(pageBytes), pageBytes.nonzeroBitCount == 1 else { return 0 }
    try file.write(header[...], at: 0)
    let frameBytes = frameHeaderBytes + pageBytes
    var place = headerBytes
    while true {
      let piece = try file.read(framesAtOnce * frameBytes, at: place)
      // Frames of an earlier round, which follow, have another salt.
      var end = 0
      while end + frameBytes <= piece.count, piece[end + 8..<end + 16] == header[16..<24] { end += frameBytes }
      try file.write(piece[..<end], at: place)
      place += end
      guard end == framesAtOnce * frameBytes else { break }
    }
    try file.sync()
    return place
  }
}
