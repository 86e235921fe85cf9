import EventLog
import Primitives

/// Snapshots, and the compaction of the log that they allow.
///
/// A snapshot is complete once it has a row in `snapshots`, which is written and synced after all its pieces. Pieces
/// without such a row are left over from a crash, and are dropped.
extension Store {
  // MARK: Writing

  /// Writes some of a snapshot's pieces, without a sync: `finish` syncs them.
  /// - Parameter places: of the pieces.
  /// - Throws: `io` stops all writing.
  /// - Complexity: O(bytes).
  public func write(_ snapshot: Snapshot, pieces places: Range<Int>) throws(StoreError) {
    try writeUnsynced { try insert(snapshot, places) }
  }

  /// Completes a snapshot whose pieces are all written. `SnapshotInfo.kept` decides which older ones stay.
  /// - Throws: `io` stops all writing.
  /// - Complexity: O(bytes of what is dropped), and a sync.
  public func finish(_ snapshot: Snapshot) throws(StoreError) {
    var kept = snapshots.filter { $0.number != snapshot.info.number } + [snapshot.info]
    kept.sort { $0.number < $1.number }
    kept = SnapshotInfo.kept(kept, audited: audit.counts.entries)
    try write {
      try insertRow(snapshot)
      for info in snapshots where !kept.contains(info) { try drop(info.number) }
    }
    snapshots = kept
  }

  /// Installs a snapshot that was fetched from peers, in one synced transaction.
  ///
  /// A log that reaches the end of the snapshot stays. Any other log is deleted and restarts where the snapshot ends.
  /// Rows beyond the end of a sealed log move into `void_log`. The audit tables continue from `seed`, and keep
  /// their older rows as a `HistorySpan`.
  /// - Parameters:
  ///   - ends: after which sequence an origin's log ends for ever.
  ///   - checkpoints: the snapshot's; they replace the stored ones.
  /// - Throws: `io` stops all writing.
  public func install(
    _ snapshot: Snapshot, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])], seed: AuditSeed, checkpoints: CheckpointList, isBookWrong: Bool = false
  ) throws(StoreError) {
    try write {
      for end in ends { try setAside(end.origin, from: end.sequence + 1, .sealed) }
      for (place, base) in snapshot.bases.enumerated() where base.head.sequence > 0 {
        try rebase(OriginIndex(UInt32(place)), base)
      }
      for info in snapshots { try drop(info.number) }
      try insert(snapshot, snapshot.pieces.indices)
      try insertRow(snapshot)
      for record in records { try put(record.key, record.value) }
      try skipTables(to: seed, checkpoints, isBookWrong: isBookWrong)
      try replace(with: checkpoints)
    }
    try beginAgain(with: [snapshot.info], seed.state, checkpoints)
  }

  /// Moves the whole log into `void_log` and empties the audit tables. A compacted log is useless without its snapshot.
  /// - Throws: `io` stops all writing.
  public func forgetLog() throws(StoreError) {
    try write {
      for origin in heads.keys.sorted() { try setAside(origin, from: 1, .damaged) }
      for info in snapshots { try drop(info.number) }
      try database.run("DELETE FROM log_base")
      try deleteAuditRows()
      try replace(with: CheckpointList())
    }
    try beginAgain(with: [], AuditState(), CheckpointList())
  }

  /// Reloads the cached state after a transaction that replaced everything.
  private func beginAgain(
    with kept: [SnapshotInfo], _ state: AuditState, _ checkpoints: CheckpointList
  ) throws(StoreError) {
    snapshots = kept
    restartAudit(at: state)
    noteRows(checkpoints)
    covered = [:]
    try loadBases()
    try loadHeads()
  }

  /// Drops a damaged snapshot.
  public func drop(_ info: SnapshotInfo) throws(StoreError) {
    try write { try drop(info.number) }
    snapshots.removeAll { $0 == info }
  }

  /// Drops batches that no restart needs: those below the oldest of at least two snapshots, once the audit tables have
  /// them. The transaction is synced, so the tables are durable first.
  /// - Parameters:
  ///   - entries: how many of each origin's newest entries stay.
  ///   - unneeded: for each origin, the last entry that may be dropped; nil for no limit.
  ///   - batchesMax: the most that one call drops.
  /// - Returns: how many were dropped.
  /// - Throws: `io` stops all writing.
  public func compact(
    retaining entries: UInt64, of unneeded: [UInt64]? = nil, batchesMax: Int
  ) throws(StoreError) -> Int {
    try compact(retaining: entries, of: unneeded, through: Stamp(.max), batchesMax: batchesMax)
  }

  /// - Parameter stamp: batches with later entries stay.
  func compact(
    retaining entries: UInt64, of unneeded: [UInt64]?, through stamp: Stamp, batchesMax: Int
  ) throws(StoreError) -> Int {
    guard snapshots.count >= Limits.snapshotGenerations, let oldest = snapshots.first,
      audit.counts.entries >= oldest.entries
    else { return 0 }
    var cuts: [(origin: OriginIndex, base: LogBase, batches: Int)] = []
    var left = batchesMax
    for (place, base) in try bases(of: oldest).enumerated() where left > 0 {
      let origin = OriginIndex(UInt32(place))
      let held = heads[origin]?.sequence ?? 0
      let most = unneeded.map { place < $0.count ? $0[place] : 0 } ?? .max
      let limit = min(base.head.sequence, held - min(held, entries), most)
      guard limit > logBases[origin]?.head.sequence ?? 0,
        let cut = try lastBatches(of: origin, through: limit, stamp, batchesMax: left)
      else { continue }
      cuts.append((origin, cut.base, cut.batches))
      left -= cut.batches
    }
    guard !cuts.isEmpty else { return 0 }
    try write { for cut in cuts { try beginLog(of: cut.origin, after: cut.base) } }
    for cut in cuts { logBases[cut.origin] = cut.base }
    return batchesMax - left
  }

  /// Restarts an origin's log after a hole that no peer can fill, at the oldest snapshot that covers the hole. Older
  /// snapshots are dropped, and the damaged rows move into `void_log`. Does nothing if the log already starts there.
  /// - Returns: false if there is no such snapshot, or the audit tables have not reached it.
  /// - Throws: `io` stops all writing.
  public func beginLog(after hole: LogHole) throws(StoreError) -> Bool {
    let place = hole.origin.int
    if let base = logBases[hole.origin], base.head.sequence >= hole.through { return true }
    for (index, info) in snapshots.enumerated() where info.entries <= audit.counts.entries {
      let bases = try bases(of: info)
      guard place < bases.count, bases[place].head.sequence >= hole.through else { continue }
      let base = bases[place]
      try write {
        try setAside(hole.origin, from: hole.before.sequence + 1, through: hole.through, .damaged)
        try beginLog(of: hole.origin, after: base)
        for older in snapshots[..<index] { try drop(older.number) }
      }
      logBases[hole.origin] = base
      snapshots.removeSubrange(..<index)
      return true
    }
    return false
  }

  /// Drops every batch that a snapshot covers, sound or not.
  /// - Precondition: the audit tables have reached it.
  package func beginLogs(at info: SnapshotInfo) throws(StoreError) {
    let covered = try bases(of: info)
    try write {
      for (place, base) in covered.enumerated() where base.head.sequence > 0 {
        try beginLog(of: OriginIndex(UInt32(place)), after: base)
      }
    }
    try loadBases()
  }

  // MARK: Reading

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
    let pieces = try database.rows("SELECT bytes FROM snapshot_pieces WHERE number = ? ORDER BY place", [info.number]) {
      $0.bytes(0)
    }
    return Snapshot(info: info, bases: try bases(of: info), pieces: pieces)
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

  /// Columns: origin, sequence, hash, stamp.
  private static func base(_ row: SQLiteStatement) -> (origin: Int64, base: LogBase?) {
    (row.int(0), row.hash(2).map { LogBase(head: Head(sequence: row.bits(1), hash: $0), stamp: row.stamp(3)) })
  }

  /// The last of an origin's first batches that end at or before `sequence` and `stamp`, and how many these are.
  private func lastBatches(
    of origin: OriginIndex, through sequence: UInt64, _ stamp: Stamp, batchesMax: Int
  ) throws(StoreError) -> (base: LogBase, batches: Int)? {
    let rows = try database.rows(
      """
      SELECT origin, last_sequence, hash, last_stamp FROM log
      WHERE origin = ? AND first_sequence <= ? ORDER BY first_sequence LIMIT ?
      """, [origin, Int64(clamping: sequence), batchesMax], Self.base)
    let bases = rows.map(\.base).prefix { $0.map { $0.head.sequence <= sequence && $0.stamp <= stamp } ?? false }
    return bases.last?.map { ($0, bases.count) }
  }

  // MARK: Opening

  /// Loads the list of snapshots and the bases of the logs, and drops orphaned pieces.
  func loadSnapshots() throws(StoreError) {
    snapshots = try database.rows(
      "SELECT number, checkpoint_hash, entries, bytes, hash FROM snapshots ORDER BY number"
    ) { row in
      guard let checkpoint = row.hash(1), let hash = row.hash(4) else { return nil }
      return SnapshotInfo(
        number: row.bits(0), checkpointHash: checkpoint, entries: row.bits(2), byteCount: row.bits(3), hash: hash)
    }.compactMap { $0 }
    try loadBases()
    guard !isReadOnly else { return }
    try write { try database.run("DELETE FROM snapshot_pieces WHERE number NOT IN (SELECT number FROM snapshots)") }
  }

  private func loadBases() throws(StoreError) {
    var bases: [OriginIndex: LogBase] = [:]
    for (origin, base) in try database.rows("SELECT origin, sequence, hash, stamp FROM log_base", [], Self.base) {
      guard let origin = UInt32(exactly: origin), let base else {
        throw database.corrupt("a row of table log_base is unreadable")
      }
      bases[OriginIndex(origin)] = base
    }
    logBases = bases
  }

  // MARK: Rows

  private func insert(_ snapshot: Snapshot, _ places: Range<Int>) throws(StoreError) {
    let insert = try database.statement(
      "INSERT OR REPLACE INTO snapshot_pieces (number, place, bytes) VALUES (?, ?, ?)")
    for place in places { try insert.run([snapshot.info.number, place], blob: snapshot.pieces[place]) }
  }

  private func insertRow(_ snapshot: Snapshot) throws(StoreError) {
    let info = snapshot.info
    try database.run(
      "INSERT OR REPLACE INTO snapshots (number, checkpoint_hash, entries, bytes, hash) VALUES (?, ?, ?, ?, ?)",
      [info.number, info.checkpointHash, info.entries, info.byteCount, info.hash])
    for (place, base) in snapshot.bases.enumerated() where base.head.sequence > 0 {
      try database.run(
        "INSERT OR REPLACE INTO snapshot_bases (number, origin, sequence, hash, stamp) VALUES (?, ?, ?, ?, ?)",
        [info.number, place, base.head.sequence, base.head.hash, base.stamp])
    }
  }

  private func drop(_ number: UInt64) throws(StoreError) {
    for table in ["snapshots", "snapshot_bases", "snapshot_pieces"] {
      try database.run("DELETE FROM \(table) WHERE number = ?", [number])
    }
  }

  /// Restarts an origin's log at the end of a snapshot, unless the log reaches that far.
  private func rebase(_ origin: OriginIndex, _ base: LogBase) throws(StoreError) {
    if let known = logBases[origin], known.head.sequence >= base.head.sequence { return }
    let end = try database.first(
      "SELECT hash FROM log WHERE origin = ? AND last_sequence = ?", [origin, base.head.sequence]
    ) { $0.hash(0) }
    if end == base.head.hash { return }
    try beginLog(of: origin, after: base, through: .max)
  }

  /// Drops the batches of an origin that a snapshot covers.
  private func beginLog(of origin: OriginIndex, after base: LogBase, through last: UInt64? = nil) throws(StoreError) {
    try keepHistoryStart()
    try database.run(
      "DELETE FROM log WHERE origin = ? AND first_sequence <= ?",
      [origin, Int64(clamping: last ?? base.head.sequence)])
    try database.run(
      "INSERT OR REPLACE INTO log_base (origin, sequence, hash, stamp) VALUES (?, ?, ?, ?)",
      [origin, base.head.sequence, base.head.hash, base.stamp])
  }
}
