import EventLog
import Journal
import Primitives

extension Store {
  // MARK: Writing

  /// Appends batches and puts protocol records, in one transaction that is on disk when this returns.
  ///
  /// It bypasses the journal, so it is for start-up and for stopped nodes. An empty commit syncs nothing.
  /// - Parameters:
  ///   - batches: each follows its origin's head, or the batch of that origin before it here.
  ///   - ends: after which sequence an origin's log ends for ever; what is beyond moves into the table `void_log`,
  ///     after the batches are written.
  ///   - records: a key's newest value replaces the one before.
  ///   - checkpoints: replace the stored ones; nil leaves them unchanged.
  /// - Throws: `gap` before anything is written; `io` if the disk is full or failed: stop the process, and do not try
  ///   again, for after a failed sync the kernel may have dropped what it could not write. All writing stops.
  /// - Complexity: O(bytes) plus one sync.
  public func commit(
    batches: [Batch], ends: [(origin: OriginIndex, sequence: UInt64)] = [],
    records: [(key: String, value: [UInt8])] = [], checkpoints: CheckpointList? = nil
  ) throws(StoreError) {
    let commit = JournalCommit(batches: batches, ends: ends, records: records, checkpoints: checkpoints)
    if commit.isEmpty { return }
    try commit.checkFollows { heads[$0]?.sequence ?? 0 }
    try raiseMark(to: FileMark(batches))
    try write { try insert([commit]) }
    try inserted([commit])
  }

  /// Call in a transaction, and call `inserted` after it.
  func insert(_ commits: [JournalCommit]) throws(StoreError) {
    for commit in commits {
      try insert(commit.rows)
      for end in commit.ends { try setAside(end.origin, from: end.sequence + 1, .sealed) }
      for record in commit.records { try put(record.key, record.value) }
    }
    if let checkpoints = commits.compactMap(\.checkpoints).last { try replace(with: checkpoints) }
  }

  func inserted(_ commits: [JournalCommit]) throws(StoreError) {
    for commit in commits { for row in commit.rows { heads[row.originIndex] = row.head } }
    if let checkpoints = commits.compactMap(\.checkpoints).last { noteRows(checkpoints) }
    if commits.contains(where: { !$0.ends.isEmpty }) { try loadHeads() }
  }

  func put(_ key: String, _ value: [UInt8]) throws(StoreError) {
    try database.run(
      "INSERT OR REPLACE INTO records (key, value, hash) VALUES (?, ?, ?)", [key, value, recordHash(key, value)])
  }

  /// Deletes a protocol record.
  package func removeRecord(_ key: String) throws(StoreError) {
    try write { try database.run("DELETE FROM records WHERE key = ?", [key]) }
  }

  private static let insertRowSQL = "INSERT INTO log (\(LogRow.columns)) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)"

  func insert(_ rows: [LogRow]) throws(StoreError) {
    if rows.isEmpty { return }
    let insert = try database.statement(Self.insertRowSQL)
    for row in rows {
      try insert.run(
        [
          row.origin, row.firstSequence, row.lastSequence, row.firstStamp, row.lastStamp, row.view,
          row.hash ?? [UInt8](), row.signature?.bytes ?? [],
        ], blob: row.bytes)
    }
  }

  /// Why rows are kept in `void_log`.
  enum VoidReason: Int64 {
    /// The origin was sealed before them.
    case sealed = 1
    /// They, or an earlier row, are damaged.
    case damaged = 2
    /// No stored view admitted their origin at a start, so they could not be checked.
    case early = 3
  }

  /// Moves an origin's rows from `sequence` on into `void_log`, where they remain as evidence.
  func setAside(
    _ origin: OriginIndex, from sequence: UInt64, through last: UInt64 = .max, _ reason: VoidReason
  ) throws(StoreError) {
    let rows = "FROM log WHERE origin = ?1 AND first_sequence BETWEEN ?2 AND ?3"
    let range: [any SQLiteValue] = [origin, Int64(clamping: sequence), Int64(clamping: last)]
    let copying = "INSERT INTO void_log (\(LogRow.columns), reason) SELECT \(LogRow.columns), ?4 \(rows)"
    try database.run(copying, range + [reason.rawValue])
    if reason == .sealed, database.changes > 0 { try nameVoidOrders(of: origin, from: sequence) }
    try database.run("DELETE \(rows)", range)
  }

  // MARK: Reading

  /// The newest value of a protocol record; nil if it was never written.
  /// - Throws: `damagedRecord` if it is not what was written.
  public func record(_ key: String) throws(StoreError) -> [UInt8]? {
    try database.first("SELECT value, hash FROM records WHERE key = ?", [key]) { row in
      let value = row.bytes(0)
      guard row.hash(1) == recordHash(key, value) else { throw StoreError.damagedRecord(key: key) }
      return value
    }
  }

  private func recordHash(_ key: String, _ value: [UInt8]) -> Hash256 {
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
    // Only `recover` tells the store how a chain starts. Without it, the receiver checks the first batch.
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

  /// Reads the heads of all origins.
  /// - Complexity: O(origins × log batches).
  func loadHeads() throws(StoreError) {
    // A fully compacted log has only its base.
    var heads = logBases.mapValues(\.head)
    // One search an origin, in one statement: a node may write meanwhile.
    let newest = try database.rows(
      """
      WITH RECURSIVE origins (origin) AS (
        SELECT min(origin) FROM log
        UNION ALL
        SELECT (SELECT min(origin) FROM log WHERE origin > o.origin) FROM origins o WHERE o.origin IS NOT NULL)
      SELECT o.origin, l.last_sequence, l.hash FROM origins o LEFT JOIN log l ON l.rowid = (
        SELECT rowid FROM log WHERE origin = o.origin ORDER BY first_sequence DESC LIMIT 1)
      WHERE o.origin IS NOT NULL
      """
    ) {
      // An invalid hash damages only one batch. Reading the log finds it.
      (origin: $0.int(0), head: $0.isNull(1) ? nil : Head(sequence: $0.bits(1), hash: $0.hash(2) ?? .zero))
    }
    for (origin, head) in newest {
      guard let index = UInt32(exactly: origin), let head else {
        throw database.corrupt("the newest row of origin \(origin) in table log is unreadable")
      }
      heads[OriginIndex(index)] = head
    }
    for (origin, head) in covered where heads[origin]?.sequence ?? 0 <= head.sequence { heads[origin] = head }
    self.heads = heads
  }
}

extension JournalCommit {
  /// - Parameter end: last sequence of an origin's log.
  /// - Throws: `gap` unless every batch starts where its log ends.
  func checkFollows(_ end: (OriginIndex) -> UInt64) throws(StoreError) {
    var ends: [OriginIndex: UInt64] = [:]
    for row in rows {
      let origin = row.originIndex
      let expected = (ends[origin] ?? end(origin)) + 1
      guard row.firstSequence == expected else {
        throw .gap(origin: origin, expected: expected, found: row.firstSequence)
      }
      ends[origin] = row.lastSequence
    }
  }
}

extension LogRow {
  /// The columns of `log` and `void_log`, in the order in which rows are read and inserted.
  static let columns = "origin, first_sequence, last_sequence, first_stamp, last_stamp, view, hash, signature, bytes"

  init(_ row: SQLiteStatement) {
    self.init(
      origin: row.int(0), firstSequence: row.bits(1), lastSequence: row.bits(2), firstStamp: row.stamp(3),
      lastStamp: row.stamp(4), view: row.bits(5), hash: row.hash(6), signature: Signature(bytes: row.bytes(7)),
      bytes: row.bytes(8))
  }
}
