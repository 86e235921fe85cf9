import Primitives

/// Goes over a stored log in slices, origin by origin, and holds each batch's bytes against the hash chain.
///
/// What somebody else writes into a file, or does not keep, is found before it is needed. Disks lose sectors and pages,
/// not single batches. So a hole ends only at a batch that is proven: its bytes continue a hash that the author has
/// signed. One sound batch after the damage may be part of the hole for that.
public struct LogScrubber: Sendable {
  private static let placesMax = 64
  /// What it costs to fetch a batch, as so many bytes of it: a log may consist of small ones.
  private static let rowBytes = 512
  /// A signature costs as much as 30 kB of hashing. So in each pass one batch in so many is held against its author's
  /// signature and its columns, and another one in the next pass.
  private static let passesPerSignature: UInt64 = 8

  private var origins: [OriginIndex] = []
  private var cursor: Cursor?
  private let checksAll: Bool
  package var seam = Seam()
  /// Whole passes over the log.
  public private(set) var passes: UInt64 = 0
  /// Bytes of this pass so far.
  public private(set) var bytes: UInt64 = 0

  /// Where the pass stands in one log.
  private struct Cursor {
    /// End of the last row, as it is stored.
    var head: Head
    /// First sequence of the last row.
    var place: UInt64
    /// The last head that is as it was written, if what comes after it is not.
    var hole: Head?
    /// In a hole, the last row without its bytes: whether its author has signed it is asked only if the next one
    /// continues it.
    var last: LogRow?

    /// The row at a place is a part of the hole, or not proven yet.
    mutating func lose(_ row: LogRow?, at place: LogPlace) {
      self.place = place.firstSequence
      last = row
      last?.bytes = []
      head = row?.head ?? Head(sequence: place.firstSequence, hash: .zero)
    }
  }

  /// - Parameter checksAll: holds every batch against its signature and its columns in each pass. For a file that is
  ///   not in use.
  public init(checksAll: Bool = false) { self.checksAll = checksAll }

  /// Looks at batches of about `bytesMax` bytes, fewer if they are small, at one batch at least, and goes on from there
  /// the next time.
  /// - Parameters:
  ///   - start: where an origin's log begins: its chain's start, or what is below it and not kept.
  ///   - end: up to where it is known to be stored; nil for an origin that is not known.
  ///   - isSigned: whether the author has signed the hash that is stored with a batch.
  /// - Returns: what is damaged, in order.
  /// - Throws: what the source throws; begin anew then.
  /// - Complexity: O(bytes).
  public mutating func step<Source: LogSource>(
    _ source: Source, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int, _ sha: SHA256
  ) throws(Source.Failure) -> [LogHole] {
    var holes: [LogHole] = []
    if origins.isEmpty {
      origins = try source.origins().reversed()
      if origins.isEmpty { return [] }
    }
    // Read anew: since the last call the beginning may have been dropped, or the end cut off.
    var places: [LogPlace] = []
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
        places = try source.places(of: origin, after: cursor.place, max: Self.placesMax).reversed()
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

  /// What is damaged still at the end of a log; nil if nothing is.
  private func hole<Source: LogSource>(
    in cursor: Cursor, of origin: OriginIndex, before last: Head, _ source: Source, _ begin: Head,
    _ isSigned: (OriginIndex, LogRow) -> Bool
  ) throws(Source.Failure) -> LogHole? {
    // What was passed may have been cut off since.
    guard cursor.hole != nil || cursor.head != last && cursor.place <= last.sequence else { return nil }
    let whole = try lastIntact(before: cursor, source, origin, begin, isSigned)
    guard whole.sequence < last.sequence else { return nil }
    return LogHole(origin: origin, before: whole, through: last.sequence, next: nil, end: last.hash)
  }

  /// Whether a row is as it was written, as far as this pass looks; after damage, only by a hash that its author has
  /// signed.
  private func isProven(
    _ row: LogRow, of origin: OriginIndex, at place: LogPlace, after cursor: Cursor,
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

  private func isDue(_ place: LogPlace) -> Bool {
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
