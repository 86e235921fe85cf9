import EventLog
import Primitives

/// Reads records, batches and snapshots.
extension StoreReader {
  /// The newest value of a protocol record; nil if it was never written.
  /// - Throws: `damagedRecord` if it is not what was written.
  public func record(_ key: String) throws(StoreError) -> [UInt8]? {
    try database.first("SELECT value, hash FROM records WHERE key = ?", [key]) { row in
      let value = row.bytes(0)
      guard row.hash(1) == recordHash(key, value) else { throw StoreError.damagedRecord(key: key) }
      return value
    }
  }

  func recordHash(_ key: String, _ value: [UInt8]) -> Hash256 {
    sha.begin()
    sha.update(Array(key.utf8))
    sha.update([0])
    sha.update(value)
    return sha.finish()
  }

  /// Whole batches of one origin, for peers that lack them, each checked against its stored hash.
  /// - Parameters:
  ///   - sequence: the first batch is the one that holds it.
  ///   - through: none that starts later; nil means up to the head.
  ///   - bytesMax: of canonical bytes in all; the first batch comes even if it is larger.
  /// - Throws: `damagedBatch` if a batch is not what was written.
  /// - Complexity: O(log batches + bytes returned).
  public func batches(
    of origin: OriginIndex, from sequence: UInt64, through: UInt64? = nil, bytesMax: Int
  ) throws(StoreError) -> [SealedBatch] {
    let select = try database.statement(
      """
      SELECT \(LogRow.columns) FROM log
      WHERE origin = ?1 AND first_sequence <= ?3 AND first_sequence >= (
        SELECT coalesce(max(first_sequence), 0) FROM log WHERE origin = ?1 AND first_sequence <= ?2)
      ORDER BY first_sequence
      """, [origin, Int64(clamping: sequence), Int64(clamping: through ?? .max)])
    defer { select.reset() }
    var result: [SealedBatch] = []
    var bytes = 0
    var previous: Hash256?
    while try select.step() {
      let row = LogRow(select)
      if row.lastSequence < sequence { continue }
      bytes += row.bytes.count
      if !result.isEmpty && bytes > bytesMax { break }
      if result.isEmpty { previous = try hashBefore(origin, row.firstSequence) }
      result.append(try sealed(row, of: origin, after: previous))
      previous = row.hash
    }
    return result
  }

  private func sealed(
    _ row: LogRow, of origin: OriginIndex, after previous: Hash256?
  ) throws(StoreError) -> SealedBatch {
    func damage(_ kind: LogDamage.Kind) -> StoreError {
      .damagedBatch(LogDamage(origin: origin, sequence: row.firstSequence, kind: kind))
    }
    guard row.hash != nil, let sealed = row.sealed else { throw damage(.column("hash, signature")) }
    // The store learns the start of a hash chain only from `recover`. Without it, the receiver checks the first batch.
    if let previous, !row.isLinked(to: previous, sha) { throw damage(.hashMismatch) }
    return sealed
  }

  func hashBefore(_ origin: OriginIndex, _ first: UInt64) throws(StoreError) -> Hash256? {
    if first <= 1 { return chainStarts[origin] }
    let before = try database.first(
      """
      SELECT last_sequence, hash FROM log
      WHERE origin = ? AND first_sequence < ? ORDER BY first_sequence DESC LIMIT 1
      """,
      [origin, Int64(clamping: first)]
    ) { (sequence: $0.bits(0), hash: $0.hash(1)) }
    if let before, before.sequence == first - 1 { return before.hash }
    return logBases[origin].flatMap { $0.head.sequence == first - 1 ? $0.head.hash : nil }
  }

  /// Where an origin's stored entries begin; nil if the log is not compacted.
  public func base(of origin: OriginIndex) -> LogBase? { logBases[origin] }

  /// By place in the register, up to which sequence entries are not kept; without trailing zeros.
  public var logBase: [UInt64] {
    guard let last = logBases.keys.max() else { return [] }
    return (0...last.int).map { logBases[OriginIndex(UInt32($0))]?.head.sequence ?? 0 }
  }

  /// Reads a complete snapshot. The caller checks its hash.
  /// - Complexity: O(bytes).
  public func snapshot(_ info: SnapshotInfo) throws(StoreError) -> Snapshot {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(min(Int(clamping: info.byteCount), Limits.snapshotBytesMax))
    _ = try database.rows("SELECT bytes FROM snapshot_pieces WHERE number = ? ORDER BY place", [info.number]) {
      bytes += $0.bytes(0)
    }
    forgetPages(of: info)
    return Snapshot(info: info, bases: try bases(of: info), pieces: [bytes])
  }

  /// Empties the page cache if a snapshot has filled much of it. Nobody reads those pages again.
  func forgetPages(of info: SnapshotInfo) {
    if info.byteCount >= Store.cacheKilobytes * 1_024 / 4 { forgetPages() }
  }

  /// One piece of a snapshot; empty if it is not here.
  public func piece(of info: SnapshotInfo, at offset: UInt64) throws(StoreError) -> [UInt8] {
    guard snapshots.contains(info) else { return [] }
    return try database.first(
      "SELECT bytes FROM snapshot_pieces WHERE number = ? AND place = ?",
      [info.number, offset / UInt64(Limits.snapshotPieceBytes)]
    ) { $0.bytes(0) } ?? []
  }

  /// The end of each log that a snapshot covers, according to its rows.
  public func bases(of info: SnapshotInfo) throws(StoreError) -> [LogBase] {
    let rows = try database.rows(
      "SELECT origin, sequence, hash, stamp FROM snapshot_bases WHERE number = ? ORDER BY origin", [info.number],
      Self.base)
    var bases: [LogBase] = []
    for (origin, base) in rows {
      guard let base, origin < Limits.originsMax else {
        throw database.corrupt("snapshot \(info.number) names no log")
      }
      while bases.count < origin { bases.append(.start) }
      bases.append(base)
    }
    return bases
  }

  /// Columns: origin, sequence number, hash, timestamp.
  static func base(_ row: SQLiteStatement) -> (origin: Int64, base: LogBase?) {
    (row.int(0), row.hash(2).map { LogBase(head: Head(sequence: row.bits(1), hash: $0), stamp: row.stamp(3)) })
  }

  /// Rows of an origin's log, by first sequence number, without checking their contents.
  /// - Parameters:
  ///   - sequence: only rows whose first sequence number is above this are returned.
  ///   - max: the most rows to return.
  /// - Complexity: O(log batches + bytes).
  public func logRows(
    of origin: OriginIndex, after sequence: UInt64, max: Int
  ) throws(StoreError) -> [LogRow] {
    try database.rows(
      "SELECT \(LogRow.columns) FROM log WHERE origin = ? AND first_sequence > ? ORDER BY first_sequence LIMIT ?",
      [origin, Int64(clamping: sequence), max]
    ) { LogRow($0) }
  }

  /// Like `batches`, but returns the batches before a damaged one: together with a peer's they may complete a log.
  public func soundBatches(
    of origin: OriginIndex, from sequence: UInt64, through: UInt64? = nil, bytesMax: Int
  ) throws(StoreError) -> [SealedBatch] {
    do throws(StoreError) {
      return try batches(of: origin, from: sequence, through: through, bytesMax: bytesMax)
    } catch {
      guard case .damagedBatch(let damage) = error, damage.sequence > sequence else { throw error }
      return try batches(of: origin, from: sequence, through: damage.sequence - 1, bytesMax: bytesMax)
    }
  }

  /// The first and the last sequence number of an origin's last batch that begins at or before a timestamp. Without
  /// such a batch, both are where the stored log begins.
  /// - Complexity: O(later batches).
  package func lastBatch(
    of origin: OriginIndex, through stamp: Stamp
  ) throws(StoreError) -> (first: UInt64, last: UInt64) {
    let base = logBases[origin]?.head.sequence ?? 0
    return try database.first(
      """
      SELECT first_sequence, last_sequence FROM log
      WHERE origin = ? AND first_stamp <= ? ORDER BY first_sequence DESC LIMIT 1
      """, [origin, Int64(clamping: stamp.value)]
    ) { ($0.bits(0), $0.bits(1)) } ?? (base, base)
  }
}
