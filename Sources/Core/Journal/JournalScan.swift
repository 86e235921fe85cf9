import Primitives

/// Scans the journal after a crash for commits that have not reached the database tables.
///
/// A commit is written only after the previous commit is durable. So only the newest commit can be torn; it was never
/// acknowledged, and is skipped. If an intact commit follows a damaged one, the disk has lost acknowledged data.
///
/// The loss of only the newest synced commits looks like a torn write. Only peers can reveal it: see `AckCheck`.
package struct JournalScan {
  private let id: UInt64
  private let filed: UInt64
  private var found: [JournalPosition] = []
  private let sha = SHA256()

  /// - Parameter filed: the newest commit that the database tables contain.
  package init(id: UInt64, after filed: UInt64) {
    self.id = id
    self.filed = filed
  }

  /// Looks at every byte outside of sound frames: damage may have hit a length.
  /// - Complexity: O(bytes).
  package mutating func read(segment: Int, _ bytes: UnsafeRawBufferPointer) {
    var mark = ByteWriter(reserving: 8)
    mark.writeFixed(id)
    let first = mark.bytes.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) }
    var offset = 0
    while offset + JournalFrame.overheadBytes <= bytes.count {
      guard bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self) == first,
        let frame = JournalFrame.find(
          in: UnsafeRawBufferPointer(rebasing: bytes[offset...]), id: id, after: max(filed, 1) - 1, sha)
      else {
        offset += 1
        continue
      }
      found.append(JournalPosition(number: frame.number, segment: segment, offset: offset, byteCount: frame.byteCount))
      offset += frame.byteCount
    }
  }

  /// Whether the journal reaches as far as the database tables. The newest commit is never overwritten, so a journal
  /// that ends earlier was removed, truncated or replaced.
  package var reachesHistory: Bool { filed == 0 || !found.isEmpty }

  /// Call this after reading all segments.
  /// - Returns: the commits that follow those in the database tables without a gap; and the first lost commit, if later
  ///   ones exist.
  package func finish() -> (places: [JournalPosition], lost: UInt64?) {
    var places: [JournalPosition] = []
    for place in found.sorted(by: { $0.number < $1.number }) {
      let next = filed + UInt64(places.count) + 1
      if place.number > next { return (places, next) }
      if place.number == next { places.append(place) }
    }
    return (places, nil)
  }
}
