import EventLog
import Journal
import Primitives

/// Writes the part of a node's file that cannot be derived: batches, records, snapshots and checkpoints.
public final class StoreLog {
  let file: StoreFile
  let reader: StoreReader
  /// A new mark may change the file's kind of index.
  let index: IndexWriter
  var database: SQLiteConnection { file.database }
  /// The journal that is being filed.
  var journal: JournalFiler?
  /// Number and hash of the rows in `checkpoints`, ascending. A damaged row has a hash of zeros.
  var checkpointRows: [(number: UInt64, hash: Hash256)] = []

  init(_ file: StoreFile, _ reader: StoreReader, _ index: IndexWriter) {
    (self.file, self.reader, self.index) = (file, reader, index)
  }

  /// Loads the checkpoints, and drops the pieces of unfinished snapshots.
  func load() throws(StoreError) {
    try file.write {
      try database.run("DELETE FROM snapshot_pieces WHERE number NOT IN (SELECT number FROM snapshots)")
    }
    try loadCheckpoints()
  }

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
    try commit.checkFollows { reader.heads[$0]?.sequence ?? 0 }
    try raiseMark(to: FileMark(batches))
    try file.write { try insert([commit]) }
    try inserted([commit])
  }

  /// Call in a transaction, and call `inserted` after it.
  func insert(_ commits: [JournalCommit]) throws(StoreError) {
    var rows: [LogRow] = []
    for commit in commits {
      rows += commit.rows
      if !commit.ends.isEmpty { try insert(exchange(&rows, with: [])) }
      for end in commit.ends { try setAside(end.origin, from: end.sequence + 1, .sealed) }
      for record in commit.records { try put(record.key, record.value) }
    }
    try insert(rows)
    if let checkpoints = commits.compactMap(\.checkpoints).last { try replace(with: checkpoints) }
  }

  func inserted(_ commits: [JournalCommit]) throws(StoreError) {
    for commit in commits { for row in commit.rows { reader.note(head: row.head, of: row.originIndex) } }
    if let checkpoints = commits.compactMap(\.checkpoints).last { noteRows(checkpoints) }
    if commits.contains(where: { !$0.ends.isEmpty }) { try reader.loadHeads() }
  }

  func put(_ key: String, _ value: [UInt8]) throws(StoreError) {
    try database.run(StoreSchema.records.insertOrReplace, [key, value, reader.recordHash(key, value)])
  }

  /// Deletes a protocol record.
  package func removeRecord(_ key: String) throws(StoreError) {
    try file.write { try database.run("DELETE FROM records WHERE key = ?", [key]) }
  }

  /// - Precondition: in a transaction.
  func insert(_ rows: [LogRow]) throws(StoreError) {
    try Self.newRows.run(rows.count, in: database) { place, new in
      let (row, none) = (rows[place], UnsafeRawBufferPointer(start: nil, count: 0))
      new.put(row.origin, row.firstSequence.stored, row.lastSequence.stored, row.firstStamp.stored)
      new.put(row.lastStamp.stored)
      new.put(row.view.stored)
      if let hash = row.hash { hash.withBytes { new.put(blob: $0) } } else { new.put(blob: none) }
      if let signature = row.signature { signature.withBytes { new.put(blob: $0) } } else { new.put(blob: none) }
      row.bytes.withUnsafeBytes { new.put(blob: $0) }
    }
  }

  private static let newRows = BulkStatement(into: "log", LogRow.columns)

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

  /// Writes down the client order ids of orders that were just cut off, in the transaction that does it.
  /// - Complexity: O(bytes of the tail).
  func nameVoidOrders(of origin: OriginIndex, from first: UInt64) throws(StoreError) {
    for batch in LogRow.voidBatches(try reader.sealedRows(of: origin, from: first), after: nil, reader.sha) {
      for (index, entry) in batch.entries.enumerated() {
        guard case .command(.order(let order)) = entry.payload, !order.clientOrderID.isNone else { continue }
        let dot = Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64(index))
        try database.run(StoreSchema.voidOrders.insertOrReplace, [order.account, order.clientOrderID, dot])
      }
    }
  }
}

extension JournalCommit {
  /// - Parameter end: last sequence of an origin's log.
  /// - Throws: `gap` unless every batch starts where its log ends.
  func checkFollows(_ end: (OriginIndex) -> UInt64) throws(StoreError) {
    // Only for commits of several rows: an empty dictionary costs nothing.
    var ends: [OriginIndex: UInt64] = [:]
    for row in rows {
      let origin = row.originIndex
      let expected = (ends[origin] ?? end(origin)) + 1
      guard row.firstSequence == expected else {
        throw .gap(origin: origin, expected: expected, found: row.firstSequence)
      }
      if rows.count > 1 { ends[origin] = row.lastSequence }
    }
  }
}

extension LogRow {
  /// The columns of `log` and `void_log`, in the order in which rows are read and inserted.
  static let columns = StoreSchema.log.columnList

  init(_ row: SQLiteStatement) {
    self.init(
      origin: row.int(0), firstSequence: row.bits(1), lastSequence: row.bits(2), firstStamp: row.stamp(3),
      lastStamp: row.stamp(4), view: row.bits(5), hash: row.hash(6), signature: Signature(raw: row.raw(7)),
      bytes: row.bytes(8))
  }
}

/// The reason why rows were moved from the log to the table `void_log`.
enum VoidReason: Int64 {
  /// The origin was sealed before them.
  case sealed = 1
  /// They, or an earlier row, are damaged.
  case damaged = 2
  /// No stored view admitted their origin at a start, so they could not be checked.
  case early = 3
}
