import EventLog
import OrderBook
import Primitives

/// Queries for comparing this file with another. Their answers stay short, however large the file is.
extension StoreReader {
  /// The run of an origin's batches with a first timestamp after `after` and a last timestamp of at most `through`.
  /// - Parameter isDerived: recompute the hash as `derivedPlaces` does, starting from the stored hash before the run.
  /// - Returns: nil if there is no such batch. `firstSequence` is that of the first batch of the run.
  /// - Complexity: O(batches of the origin) steps in the index; if derived, O(bytes of the run).
  public func run(
    of origin: OriginIndex, after: Stamp, through: Stamp, isDerived: Bool
  ) throws(StoreError) -> LogPosition? {
    let ends = try database.rows(
      """
      SELECT first_sequence FROM log INDEXED BY log_by_origin
      WHERE origin = ? AND first_stamp <= ? ORDER BY first_sequence DESC LIMIT 2
      """, [origin, Int64(clamping: through.value)]
    ) { $0.bits(0) }
    for end in ends {
      let last = try database.first(
        "SELECT last_sequence, last_stamp, hash FROM log WHERE origin = ? AND first_sequence = ?",
        [origin, Int64(clamping: end)]
      ) { $0.stamp(1) <= through ? (sequence: $0.bits(0), stamp: $0.stamp(1), hash: $0.hash(2)) : nil }
      guard let last else { continue }
      guard last.stamp > after, let hash = last.hash else { return nil }
      let first = try database.first(
        """
        SELECT count(*), min(first_sequence) FROM log INDEXED BY log_by_origin
        WHERE origin = ? AND first_sequence <= ? AND first_stamp > ?
        """, [origin, Int64(clamping: end), Int64(clamping: after.value)]
      ) { $0.bits(0) > 0 ? (batches: $0.bits(0), sequence: $0.bits(1)) : nil }
      guard let first else { return nil }
      var place = LogPosition(
        origin: origin, firstSequence: first.sequence, lastSequence: last.sequence, batches: first.batches, hash: hash)
      if isDerived {
        let derived = try derivedPlaces(of: origin, after: first.sequence - 1, hash: nil, at: [last.sequence])[0]
        place.hash = derived?.hash ?? .zero
        place.lastSequence = derived?.lastSequence ?? last.sequence
      }
      return place
    }
    return nil
  }

  /// The batches that hold certain sequences of an origin; nil where there is none.
  /// - Parameters:
  ///   - after: batches are counted from here.
  ///   - sequences: rising.
  /// - Complexity: O(batches between) steps in the index.
  public func places(
    of origin: OriginIndex, after: UInt64, at sequences: [UInt64]
  ) throws(StoreError) -> [LogPosition?] {
    var counted: UInt64 = 0
    var countedThrough = after
    var places: [LogPosition?] = []
    for sequence in sequences {
      var place = try database.first(
        """
        SELECT first_sequence, last_sequence, hash FROM log
        WHERE origin = ? AND first_sequence <= ? ORDER BY first_sequence DESC LIMIT 1
        """, [origin, Int64(clamping: sequence)]
      ) { row -> LogPosition? in
        guard row.bits(1) >= sequence, let hash = row.hash(2) else { return nil }
        return LogPosition(
          origin: origin, firstSequence: row.bits(0), lastSequence: row.bits(1), batches: 0, hash: hash)
      }
      if let first = place?.firstSequence {
        let between = try database.integer(
          """
          SELECT count(*) FROM log INDEXED BY log_by_origin
          WHERE origin = ? AND first_sequence > ? AND first_sequence <= ?
          """, [origin, Int64(clamping: countedThrough), Int64(clamping: first)])
        counted += UInt64(between ?? 0)
        countedThrough = max(countedThrough, first)
        place?.batches = counted
      }
      places.append(place)
    }
    return places
  }

  /// Like `places`, but computes the hashes from each row's bytes and its other columns. The sequences come from the
  /// bytes.
  /// - Parameter hash: of the chain at `after`; nil for the stored one.
  /// - Complexity: O(bytes between).
  public func derivedPlaces(
    of origin: OriginIndex, after: UInt64, hash: Hash256?, at sequences: [UInt64]
  ) throws(StoreError) -> [LogPosition?] {
    guard let last = sequences.last else { return [] }
    let rows = try database.statement(
      "SELECT \(LogRow.columns) FROM log WHERE origin = ? AND first_sequence > ? AND first_sequence <= ? "
        + "ORDER BY first_sequence", [origin, Int64(clamping: after), Int64(clamping: last)])
    defer { rows.reset() }
    var chain = hash ?? .zero
    if hash == nil, let stored = try hashBefore(origin, after + 1) { chain = stored }
    var places = [LogPosition?](repeating: nil, count: sequences.count)
    var next = 0
    var batches: UInt64 = 0
    var writer = ByteWriter(reserving: 256)
    while try rows.step() {
      batches += 1
      let bytes = rows.bytes(8)
      writer.bytes.removeAll(keepingCapacity: true)
      writer.write(HashChain.link(previous: chain, bytes: bytes, sha))
      for column in [2, 3, 4, 5] as [CInt] { writer.writeFixed(rows.int(column)) }
      for column in [6, 7] as [CInt] { writer.writePrefixed(rows.bytes(column)) }
      chain = sha.hash(writer.bytes)
      let place = LogPosition(
        origin: origin, firstSequence: rows.bits(1), lastSequence: Self.lastSequence(bytes) ?? rows.bits(2),
        batches: batches,
        hash: chain)
      while next < sequences.count, sequences[next] < place.firstSequence { next += 1 }
      while next < sequences.count, sequences[next] <= place.lastSequence {
        places[next] = place
        next += 1
      }
    }
    return places
  }

  /// As the bytes of a batch have it; nil if they cannot be read.
  private static func lastSequence(_ bytes: [UInt8]) -> UInt64? {
    guard let header = try? BatchHeader(canonicalBytes: bytes), header.count > 0 else { return nil }
    return header.lastSequence
  }

  /// The batch that holds a sequence, as it is stored, and the hash of the chain before it; nil if there is none.
  ///
  /// Nothing of it is checked.
  public func storedBatch(
    of origin: OriginIndex, at sequence: UInt64
  ) throws(StoreError) -> (row: LogRow, previous: Hash256)? {
    let row = try database.first(
      "SELECT \(LogRow.columns) FROM log WHERE origin = ? AND first_sequence <= ? ORDER BY first_sequence DESC LIMIT 1",
      [origin, Int64(clamping: sequence)]
    ) { LogRow($0) }
    // The row's columns and its bytes may disagree.
    guard let row, max(row.lastSequence, Self.lastSequence(row.bytes) ?? 0) >= sequence else { return nil }
    return (row, try hashBefore(origin, row.firstSequence) ?? .zero)
  }

  /// Where the kept part of the log begins: the latest timestamp among the entries that a snapshot replaces; zero if
  /// the whole log is kept.
  public var logBegins: Stamp { logBases.values.map(\.stamp).max() ?? .zero }

  // MARK: Tables

  /// The highest number of a stored fill, regardless of the stored count of fills; 0 if there is none.
  public func newestFill() throws(StoreError) -> UInt64 {
    UInt64(clamping: try database.integer("SELECT max(number) FROM fills") ?? 0)
  }

  /// Fills from a number on, oldest first.
  public func fills(from number: UInt64, count: Int) throws(StoreError) -> [StoredFill] {
    try fills("WHERE number >= ? ORDER BY number LIMIT ?", [Int64(clamping: number), count])
  }

  /// Hashes over the content of the fills after `after`, up to each of certain numbers; nil beyond the last fill.
  /// - Complexity: O(fills between).
  public func fillHashes(after: UInt64, at numbers: [UInt64]) throws(StoreError) -> [Hash256?] {
    guard let last = numbers.last else { return [] }
    let row = try database.statement(
      "SELECT \(StoredFill.columns) FROM fills WHERE number > ? AND number <= ? ORDER BY number",
      [Int64(clamping: after), Int64(clamping: last)])
    defer { row.reset() }
    var hashes = [Hash256?](repeating: nil, count: numbers.count)
    var running = Hash256.zero
    var next = 0
    var writer = ByteWriter(reserving: 96)
    while try row.step() {
      writer.bytes.removeAll(keepingCapacity: true)
      writer.write(running)
      // Every version hashes the instrument first.
      writer.writeFixed(row.int(7))
      for column in 1...6 { writer.writeFixed(row.int(CInt(column))) }
      running = sha.hash(writer.bytes)
      while next < numbers.count, numbers[next] <= row.bits(0) {
        if numbers[next] == row.bits(0) { hashes[next] = running }
        next += 1
      }
    }
    return hashes
  }

  /// Every order that is open or pending, oldest first.
  /// - Complexity: O(open orders).
  package func openOrders() throws(StoreError) -> [OrderState] {
    try orders("WHERE \(StoreSchema.isOpenSQL) ORDER BY stamp, dot LIMIT ?1", max: .max)
  }
}
