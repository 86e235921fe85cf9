import Primitives

/// Scans a stored log incrementally, origin by origin, and verifies each batch against the hash chain.
///
/// It finds corrupted and lost rows before they are needed. Disks lose sectors and pages, not single batches, so a hole
/// ends only at a proven batch: a batch whose bytes continue a hash that the author has signed. The first intact batch
/// after the damage may therefore be part of the hole.
public struct LogScrubber: Sendable {
  private static let placesMax = 64
  /// The cost of reading a row, in bytes. It limits a slice of many small batches.
  private static let rowBytes = 512
  /// A signature costs as much as hashing 30 kB. Each pass therefore checks the signature and columns of only one batch
  /// in this many, and the next pass picks others.
  package static let passesPerSignature: UInt64 = 8

  private var origins: [OriginIndex] = []
  private var cursor: Cursor?
  private let checksAll: Bool
  package var seam = Seam()
  /// Whole passes over the log.
  public private(set) var passes: UInt64 = 0
  /// Bytes of this pass so far.
  public private(set) var bytes: UInt64 = 0

  /// Whether the current or last pass has found damage that most passes would have missed: in a signature or a column.
  package private(set) var hasFoundRareDamage = false

  /// The position of the scan in one origin's log.
  private struct Cursor {
    /// End of the last row, as it is stored.
    var head: Head
    /// First sequence of the last row.
    var place: UInt64
    /// The last intact head, if a hole follows it.
    var hole: Head?
    /// Inside a hole, the last row without its bytes. Its signature is checked only if the next row links to it.
    var last: LogRow?

    /// The row at a place is a part of the hole, or not proven yet.
    mutating func lose(_ row: LogRow?, at place: BatchLocation) {
      self.place = place.firstSequence
      last = row
      last?.bytes = []
      head = row?.head ?? Head(sequence: place.firstSequence, hash: .zero)
    }
  }

  /// - Parameter checksAll: checks every batch's signature and columns in each pass. For the file of a stopped node.
  public init(checksAll: Bool = false) { self.checksAll = checksAll }

  /// Checks about `bytesMax` bytes of batches, and at least one batch. The next call continues from there.
  /// - Parameters:
  ///   - start: where an origin's log begins: its chain's start, or what is below it and not kept.
  ///   - end: up to where it is known to be stored; nil for an origin that is not known.
  ///   - isSigned: whether the author has signed the hash that is stored with a batch.
  /// - Returns: the holes, in order.
  /// - Throws: the source's error; start a new scrubber then.
  /// - Complexity: O(bytes).
  public mutating func step<Source: LogSource>(
    _ source: Source, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int, _ sha: SHA256
  ) throws(Source.Failure) -> [LogHole] {
    var holes: [LogHole] = []
    if origins.isEmpty {
      origins = try source.origins().reversed()
      hasFoundRareDamage = false
      if origins.isEmpty { return [] }
    }
    // Read the index again: since the last call the log may have been compacted or cut off.
    var places: [BatchLocation] = []
    var left = bytesMax
    while left > 0, let origin = origins.last {
      guard let last = end(origin) else {
        leave()
        continue
      }
      let begin = start(origin)
      var cursor = Cursor(head: begin, place: begin.sequence)
      if let saved = self.cursor, saved.place >= begin.sequence { cursor = saved }
      if places.isEmpty {
        places = try source.places(of: origin, after: cursor.place, max: Self.placesMax)
        places.reverse()
      }
      guard let place = places.last, place.firstSequence <= last.sequence else {
        if let hole = try hole(in: cursor, of: origin, before: last, source, begin, isSigned) { holes.append(hole) }
        places.removeAll()
        leave()
        continue
      }
      places.removeLast()
      let row = try source.row(place)
      left -= (row?.bytes.count ?? 0) + Self.rowBytes
      bytes += UInt64(row?.bytes.count ?? 0)
      if let row, row.hash != nil,
        seam(.storedRow, isProven(row, of: origin, at: place, after: cursor, isSigned, sha), with: cursor.hole != nil)
      {
        if let whole = cursor.hole {
          holes.append(
            LogHole(origin: origin, before: whole, through: place.firstSequence - 1, next: row, end: nil))
        }
        self.cursor = Cursor(head: row.head, place: row.firstSequence)
        continue
      }
      if cursor.hole == nil, row?.isLinked(to: cursor.head.hash, sha) == true { hasFoundRareDamage = true }
      // An altered batch can be relinked but not signed, so the hole may begin before the row where it shows.
      cursor.hole = try lastIntact(before: cursor, source, origin, begin, isSigned)
      cursor.lose(row, at: place)
      self.cursor = cursor
    }
    if origins.isEmpty {
      passes += 1
      bytes = 0
    }
    return holes
  }

  /// The hole at the end of a log; nil if there is none.
  private func hole<Source: LogSource>(
    in cursor: Cursor, of origin: OriginIndex, before last: Head, _ source: Source, _ begin: Head,
    _ isSigned: (OriginIndex, LogRow) -> Bool
  ) throws(Source.Failure) -> LogHole? {
    // The log may have been cut off behind the cursor.
    guard cursor.hole != nil || cursor.head != last && cursor.place <= last.sequence else { return nil }
    let whole = try lastIntact(before: cursor, source, origin, begin, isSigned)
    guard whole.sequence < last.sequence else { return nil }
    return LogHole(origin: origin, before: whole, through: last.sequence, next: nil, end: last.hash)
  }

  /// Whether a row is intact, as far as this pass checks. After damage, it must continue a hash that its author has
  /// signed.
  private func isProven(
    _ row: LogRow, of origin: OriginIndex, at place: BatchLocation, after cursor: Cursor,
    _ isSigned: (OriginIndex, LogRow) -> Bool, _ sha: SHA256
  ) -> Bool {
    guard place.firstSequence == cursor.head.sequence &+ 1, row.firstSequence == place.firstSequence,
      row.lastSequence >= row.firstSequence, row.signature != nil, row.isLinked(to: cursor.head.hash, sha)
    else { return false }
    if cursor.hole != nil, cursor.last.map({ isSigned(origin, $0) }) != true { return false }
    guard isDue(place) else { return true }
    switch row.verdict(in: origin, after: cursor.head.hash, at: place, sha) {
    case .intact, .unknown: return isSigned(origin, row)
    case .wrongColumn, .damaged: return false
    }
  }

  private func isDue(_ place: BatchLocation) -> Bool {
    checksAll || (place.firstSequence &+ passes) % Self.passesPerSignature == 0
  }

  /// Where the cursor's hole begins: after the last row up to the cursor that its author has signed.
  /// - Complexity: O(log batches) signatures.
  private func lastIntact<Source: LogSource>(
    before cursor: Cursor, _ source: Source, _ origin: OriginIndex, _ begin: Head,
    _ isSigned: (OriginIndex, LogRow) -> Bool
  ) throws(Source.Failure) -> Head {
    if let known = cursor.hole { return known }
    var whole = begin
    // Batches that begin at `low` or before are signed, those that begin after `high` are not.
    var low = begin.sequence
    var high = cursor.place
    while low < high {
      let middle = low + (high - low) / 2
      guard let place = try source.places(of: origin, after: middle, max: 1).first, place.firstSequence <= high else {
        high = middle
        continue
      }
      if let row = try source.row(place), row.hash != nil, isSigned(origin, row) {
        low = place.firstSequence
        whole = row.head
      } else {
        high = place.firstSequence - 1
      }
    }
    return whole
  }

  private mutating func leave() {
    origins.removeLast()
    cursor = nil
  }
}
