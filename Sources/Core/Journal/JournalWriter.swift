import Primitives

/// Chooses where in the journal each commit is written: in the pages after the previous commit, or at the start of a
/// free segment if the current segment is full.
///
/// No two commits share a page, because a power failure may corrupt the whole page that is being written. A segment is
/// overwritten once its commits are in the database tables: an fsync of already allocated blocks takes half as long as
/// an fsync of a growing file. Each commit MUST be durable before the next is written: see `JournalScan`.
package struct JournalWriter {
  package let id: UInt64
  private let segmentBytes: Int
  private let pageBytes: Int
  /// For each segment, the number of its last commit; nil if it is free.
  private var lastNumbers: [UInt64?] = [0]
  private var segment = 0
  private var offset = 0
  /// The number of the newest commit.
  package private(set) var number: UInt64 = 0
  private let sha = SHA256()

  /// - Parameters:
  ///   - segmentBytes: a commit that is longer has a segment for itself.
  ///   - pageBytes: the unit in which the disk is written.
  package init(id: UInt64, segmentBytes: Int, pageBytes: Int) {
    self.id = id
    self.segmentBytes = segmentBytes
    self.pageBytes = pageBytes
  }

  /// Segments that hold commits which are needed.
  package var segmentsInUse: Int { lastNumbers.count { $0 != nil } }

  /// - Returns: the frame's place, and the frame with zeros to the end of its last page. The kernel need not read a
  ///   page that is written whole.
  package mutating func frame(_ commit: JournalCommit) -> (place: JournalPosition, bytes: [UInt8]) {
    number += 1
    var bytes = JournalFrame.bytes(commit, id: id, number: number, sha, spareBytes: pageBytes)
    let byteCount = bytes.count
    bytes += repeatElement(0, count: (pageBytes - byteCount % pageBytes) % pageBytes)
    if offset > 0, offset + bytes.count > segmentBytes {
      segment = lastNumbers.firstIndex(of: nil) ?? lastNumbers.count
      if segment == lastNumbers.count { lastNumbers.append(nil) }
      offset = 0
    }
    let place = JournalPosition(number: number, segment: segment, offset: offset, byteCount: byteCount)
    lastNumbers[segment] = number
    offset += bytes.count
    return (place, bytes)
  }

  /// The tables have all commits through this one, durably.
  /// - Returns: the segments that become free by it.
  @discardableResult
  package mutating func release(through synced: UInt64) -> [Int] {
    let free = lastNumbers.indices.filter { $0 != segment && lastNumbers[$0] ?? .max <= synced }
    for segment in free { lastNumbers[segment] = nil }
    return free
  }
}
