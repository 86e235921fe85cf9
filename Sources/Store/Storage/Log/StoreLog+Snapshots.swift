import EventLog
import Primitives

/// Snapshots, and the compaction of the log that they allow.
///
/// A snapshot is complete once it has a row in `snapshots`, which is written and synced after all its pieces. Pieces
/// without such a row are left over from a crash, and are dropped.
extension StoreLog {
  /// Writes some of a snapshot's pieces, without a sync: `finish` syncs them.
  /// - Parameter places: of the pieces.
  /// - Throws: `io` stops all writing.
  /// - Complexity: O(bytes).
  public func write(_ snapshot: Snapshot, pieces places: Range<Int>) throws(StoreError) {
    try file.writeUnsynced { try insert(snapshot, places) }
  }

  /// Completes a snapshot whose pieces are all written. `SnapshotInfo.kept` decides which older ones stay.
  /// - Throws: `io` stops all writing.
  /// - Complexity: O(bytes of what is dropped), and a sync.
  public func finish(_ snapshot: Snapshot) throws(StoreError) {
    var kept = reader.snapshots.filter { $0.number != snapshot.info.number } + [snapshot.info]
    kept.sort { $0.number < $1.number }
    kept = SnapshotInfo.kept(kept, audited: reader.audit.counts.entries)
    try file.write {
      try insertRow(snapshot)
      for info in reader.snapshots where !kept.contains(info) { try drop(info.number) }
    }
    reader.note(snapshots: kept)
    reader.forgetPages(of: snapshot.info)
  }

  /// The log's part of `Store.install`.
  /// - Precondition: in a transaction, as for the following. `beginAgain` follows it.
  func skip(to snapshot: Snapshot, ends: [(origin: OriginIndex, sequence: UInt64)]) throws(StoreError) {
    for end in ends { try setAside(end.origin, from: end.sequence + 1, .sealed) }
    for (index, base) in snapshot.bases.enumerated() where base.head.sequence > 0 {
      try rebase(OriginIndex(UInt32(index)), base)
    }
    for info in reader.snapshots { try drop(info.number) }
    try insert(snapshot, snapshot.pieceIndices)
    try insertRow(snapshot)
  }

  func setAllAside() throws(StoreError) {
    for origin in reader.heads.keys.sorted() { try setAside(origin, from: 1, .damaged) }
    for info in reader.snapshots { try drop(info.number) }
    try database.run("DELETE FROM log_base")
  }

  /// Reloads the cached state after a transaction that replaced everything.
  func beginAgain(with kept: [SnapshotInfo], _ checkpoints: CheckpointList) throws(StoreError) {
    reader.note(snapshots: kept)
    noteRows(checkpoints)
    try reader.loadBases()
    try reader.cover([])
  }

  /// Drops a damaged snapshot.
  public func drop(_ info: SnapshotInfo) throws(StoreError) {
    try file.write { try drop(info.number) }
    reader.note(snapshots: reader.snapshots.filter { $0 != info })
  }

  /// Drops batches that no restart needs: those below the oldest of at least two snapshots, once the history tables
  /// have them. The transaction is synced, so those tables are durable first.
  /// - Parameters:
  ///   - entries: how many of each origin's newest entries stay.
  ///   - unneeded: for each origin, the last entry that may be dropped; nil for no limit.
  ///   - stamp: batches with entries after this timestamp stay.
  ///   - batchesMax: the most batches that one call drops.
  /// - Returns: how many batches were dropped.
  /// - Throws: `io` stops all writing.
  public func compact(
    retaining entries: UInt64, of unneeded: [UInt64]? = nil, through stamp: Stamp = Stamp(.max), batchesMax: Int
  ) throws(StoreError) -> Int {
    guard reader.snapshots.count >= Limits.snapshotGenerations, let oldest = reader.snapshots.first,
      reader.audit.counts.entries >= oldest.entries
    else { return 0 }
    var truncations: [(origin: OriginIndex, base: LogBase, batches: Int)] = []
    var left = batchesMax
    for (index, base) in try reader.bases(of: oldest).enumerated() where left > 0 {
      let origin = OriginIndex(UInt32(index))
      let held = reader.heads[origin]?.sequence ?? 0
      let most = unneeded.map { index < $0.count ? $0[index] : 0 } ?? .max
      let limit = min(base.head.sequence, held - min(held, entries), most)
      guard limit > reader.logBases[origin]?.head.sequence ?? 0,
        let truncation = try lastBatches(of: origin, through: limit, stamp, batchesMax: left)
      else { continue }
      truncations.append((origin, truncation.base, truncation.batches))
      left -= truncation.batches
    }
    guard !truncations.isEmpty else { return 0 }
    try file.write { for truncation in truncations { try beginLog(of: truncation.origin, after: truncation.base) } }
    for truncation in truncations { reader.note(base: truncation.base, of: truncation.origin) }
    return batchesMax - left
  }

  /// Restarts an origin's log after a hole that no peer can fill, at the oldest snapshot that covers the hole. Older
  /// snapshots are dropped, and the damaged rows move into `void_log`. Does nothing if the log already starts there.
  /// - Returns: false if there is no such snapshot, or the history tables have not reached it.
  /// - Throws: `io` stops all writing.
  public func beginLog(after hole: LogHole) throws(StoreError) -> Bool {
    let position = hole.origin.int
    if let base = reader.logBases[hole.origin], base.head.sequence >= hole.through { return true }
    for (index, info) in reader.snapshots.enumerated() where info.entries <= reader.audit.counts.entries {
      let bases = try reader.bases(of: info)
      guard position < bases.count, bases[position].head.sequence >= hole.through else { continue }
      let base = bases[position]
      try file.write {
        try setAside(hole.origin, from: hole.before.sequence + 1, through: hole.through, .damaged)
        try beginLog(of: hole.origin, after: base)
        for older in reader.snapshots[..<index] { try drop(older.number) }
      }
      reader.note(base: base, of: hole.origin)
      reader.note(snapshots: Array(reader.snapshots[index...]))
      return true
    }
    return false
  }

  /// Drops every batch that a snapshot covers, intact or not.
  /// - Precondition: the history tables have reached the snapshot.
  package func beginLogs(at info: SnapshotInfo) throws(StoreError) {
    let covered = try reader.bases(of: info)
    try file.write {
      for (index, base) in covered.enumerated() where base.head.sequence > 0 {
        try beginLog(of: OriginIndex(UInt32(index)), after: base)
      }
    }
    try reader.loadBases()
  }

  /// The last of an origin's first batches that end at or before `sequence` and `stamp`, and how many these are.
  private func lastBatches(
    of origin: OriginIndex, through sequence: UInt64, _ stamp: Stamp, batchesMax: Int
  ) throws(StoreError) -> (base: LogBase, batches: Int)? {
    let rows = try database.rows(
      """
      SELECT origin, last_sequence, hash, last_stamp FROM log
      WHERE origin = ? AND first_sequence <= ? ORDER BY first_sequence LIMIT ?
      """, [origin, Int64(clamping: sequence), batchesMax], StoreReader.base)
    let bases = rows.map(\.base).prefix { $0.map { $0.head.sequence <= sequence && $0.stamp <= stamp } ?? false }
    return bases.last?.map { ($0, bases.count) }
  }

  // MARK: Rows

  private func insert(_ snapshot: Snapshot, _ places: Range<Int>) throws(StoreError) {
    let insert = try database.statement(StoreSchema.snapshotPieces.insertOrReplace)
    for place in places { try insert.run([snapshot.info.number, place], blob: snapshot.piece(place)) }
  }

  private func insertRow(_ snapshot: Snapshot) throws(StoreError) {
    let info = snapshot.info
    try database.run(
      StoreSchema.snapshots.insertOrReplace,
      [info.number, info.checkpointHash, info.entries, info.byteCount, info.hash])
    for (index, base) in snapshot.bases.enumerated() where base.head.sequence > 0 {
      try database.run(
        StoreSchema.snapshotBases.insertOrReplace,
        [info.number, index, base.head.sequence, base.head.hash, base.stamp])
    }
  }

  private func drop(_ number: UInt64) throws(StoreError) {
    for table in ["snapshots", "snapshot_bases", "snapshot_pieces"] {
      try database.run("DELETE FROM \(table) WHERE number = ?", [number])
    }
  }

  /// Restarts an origin's log at the end of a snapshot, unless the log reaches that far.
  private func rebase(_ origin: OriginIndex, _ base: LogBase) throws(StoreError) {
    if let known = reader.logBases[origin], known.head.sequence >= base.head.sequence { return }
    let end = try database.first(
      "SELECT hash FROM log WHERE origin = ? AND last_sequence = ?", [origin, base.head.sequence]
    ) { $0.hash(0) }
    if end == base.head.hash { return }
    try beginLog(of: origin, after: base, through: .max)
  }

  /// Drops the batches of an origin that a snapshot covers.
  private func beginLog(of origin: OriginIndex, after base: LogBase, through last: UInt64? = nil) throws(StoreError) {
    // Tables without this row count as whole only while the log is.
    try database.run("INSERT OR IGNORE INTO history_start (id) VALUES (1)")
    try database.run(
      "DELETE FROM log WHERE origin = ? AND first_sequence <= ?",
      [origin, Int64(clamping: last ?? base.head.sequence)])
    try database.run(
      StoreSchema.logBase.insertOrReplace,
      [origin, base.head.sequence, base.head.hash, base.stamp])
  }

  /// - Returns: whether it has dropped `count` of them.
  func dropVoidBatches(through stamp: Stamp, _ count: Int) throws(StoreError) -> Bool {
    try database.run(
      "DELETE FROM void_log WHERE rowid IN (SELECT rowid FROM void_log WHERE last_stamp <= ? LIMIT ?)", [stamp, count])
    let dropped = database.changes
    guard dropped > 0 else { return false }
    try database.run(
      """
      DELETE FROM void_orders WHERE dot % \(PackedDot.originFactor) < coalesce(
        (SELECT min(first_sequence) FROM void_log WHERE origin = dot / \(PackedDot.originFactor)
          AND reason = \(VoidReason.sealed.rawValue)), \(PackedDot.originFactor))
      """)
    return dropped == count
  }
}
