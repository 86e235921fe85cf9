import EventLog
import Primitives

/// Reads a node's SQLite file: its log, protocol records, snapshots and history tables. It cannot change the file.
///
/// A reader caches a summary of the file in memory. The writers of a `Store` notify that store's reader of each commit.
/// A reader from `Store.openReadOnly` has its own connection, and reloads the summary instead.
/// - Important: used from one thread at a time.
public final class StoreReader {
  public var path: String { database.path }
  package var directory: String { String(path.dropLast(Store.fileName.count + 1)) }
  public let identity: StoreIdentity
  /// Last sequence and chain hash of every origin that has a batch here.
  public private(set) var heads: [OriginIndex: Head] = [:]
  /// The lowest possible head of each log: the end of the snapshot that the replica started from.
  private var covered: [OriginIndex: Head] = [:]
  /// Where each compacted log begins.
  private(set) var logBases: [OriginIndex: LogBase] = [:]
  /// Chain starts from recovery. They allow checking the first batch of an origin, too.
  private(set) var chainStarts: [OriginIndex: Hash256] = [:]
  /// Complete snapshots, oldest first.
  public private(set) var snapshots: [SnapshotInfo] = []
  private(set) var audit = HistoryState()
  /// The newest final sort key whose orders and fills are in the history tables.
  public var historyPosition: OrderKey { audit.position }
  /// Whether the file was opened with `holdingStill`.
  private(set) var isHeldStill = false
  /// The history tables that were derived again for comparison, if any.
  package var derived: ScratchHistory?
  /// The first error that reported damaged pages; nil if there was none.
  public var pageDamage: StoreError? { database.damage }
  /// Why commits may be missing that were in the journal when the file was opened.
  public private(set) var journalFault: StoreError?

  let database: SQLiteConnection
  /// Keeps a connection open that belongs to the writers; nil if the reader has its own.
  private let lender: AnyObject?
  var isReadOnly: Bool { lender == nil }
  /// False for a read-only file that only earlier versions have written.
  let countsPrevented: Bool
  /// SQLite's change counter at the last `beginReading`.
  private var dataVersion: Int64?
  var tape = TradesHasher()
  let sha = SHA256()

  init(_ database: SQLiteConnection, identity: StoreIdentity, lender: AnyObject?, countsPrevented: Bool = true) {
    (self.database, self.identity, self.lender, self.countsPrevented) = (database, identity, lender, countsPrevented)
  }

  deinit { close() }

  /// Every later call throws `closed`. The reader of a `Store` closes only with that store.
  public func close() {
    if isReadOnly { database.close() }
    derived = nil
  }

  // MARK: Transactions

  /// Lets `body` read the history tables in one transaction, isolated from what their node writes meanwhile.
  /// `historyPosition` and `counts()` describe the state that `body` reads.
  package func withTables<Value>(_ body: () throws -> Value) throws -> Value {
    try database.run("BEGIN")
    defer { try? database.run("ROLLBACK") }
    try loadHistoryState()
    return try body()
  }

  /// Begins a read transaction unless one is already open.
  /// - Returns: whether the caller must call `endReading`.
  func beginReadingIfNeeded() throws(StoreError) -> Bool {
    if database.isInTransaction { return false }
    try database.run("BEGIN")
    return true
  }

  /// Makes the reader see the file as it is now, until `endReading`.
  /// - Parameter writer: the writing store's progress, taken before this call.
  package func beginReading(behind writer: StoreProgress) throws(StoreError) {
    try database.run("BEGIN")
    chainStarts = writer.chainStarts
    let version = try database.integer("PRAGMA data_version")
    guard version != dataVersion else { return }
    try loadSnapshots()
    try loadHistoryState()
    dataVersion = version
  }

  package func endReading() { if database.isInTransaction { try? database.run("ROLLBACK") } }

  /// Makes the reader see the file as it is now, until it is closed. A running node cannot truncate its
  /// write-ahead log meanwhile.
  package func freeze() throws(StoreError) {
    try database.run("BEGIN")
    try load()
  }

  func holdStill() throws(StoreError) {
    try database.run("BEGIN")
    isHeldStill = true
  }

  /// Drops SQLite's page cache, so that the next reads come from the file.
  public func forgetPages() { database.releaseMemory() }

  // MARK: Commits on the same connection

  func note(head: Head, of origin: OriginIndex) { heads[origin] = head }
  func note(base: LogBase, of origin: OriginIndex) { logBases[origin] = base }
  func note(snapshots kept: [SnapshotInfo]) { snapshots = kept }
  func note(journalFault fault: StoreError?) { journalFault = fault }
  func noteChainStarts(_ start: (OriginIndex) -> Hash256) { for key in heads.keys { chainStarts[key] = start(key) } }
  func advanceAudit(to state: HistoryState) { audit = state }
  func forgetTradesHash() { tape = TradesHasher() }

  /// Call after a transaction that removed or replaced rows.
  func restartHistory(at state: HistoryState) {
    audit = state
    tape = TradesHasher()
  }

  // MARK: Loading the summary

  func load() throws(StoreError) {
    try refresh()
    try loadHistoryState()
  }

  /// Reads again which logs there are and where they begin: a file that a node writes meanwhile has more of them.
  /// - Complexity: O(origins) searches.
  public func refresh() throws(StoreError) {
    try loadSnapshots()
    try loadHeads()
  }

  /// Loads the list of snapshots and the bases of the logs.
  private func loadSnapshots() throws(StoreError) {
    snapshots = try database.rows("\(StoreSchema.snapshots.select) ORDER BY number") { row in
      guard let checkpoint = row.hash(1), let hash = row.hash(4) else { return nil }
      return SnapshotInfo(
        number: row.bits(0), checkpointHash: checkpoint, entries: row.bits(2), byteCount: row.bits(3), hash: hash)
    }.compactMap { $0 }
    try loadBases()
  }

  func loadBases() throws(StoreError) {
    var bases: [OriginIndex: LogBase] = [:]
    for (origin, base) in try database.rows(StoreSchema.logBase.select, [], Self.base) {
      guard let origin = UInt32(exactly: origin), let base else {
        throw database.corrupt("a row of table log_base is unreadable")
      }
      bases[OriginIndex(origin)] = base
    }
    logBases = bases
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

  func loadHistoryState() throws(StoreError) {
    let state = try database.first("SELECT stamp, origin, entries, orders, fills FROM audit_state") { row in
      UInt32(exactly: row.int(1)).map { origin in
        HistoryState(
          position: OrderKey(stamp: row.stamp(0), origin: OriginIndex(origin)),
          counts: HistoryCounts(entries: row.bits(2), orders: row.bits(3), fills: row.bits(4)))
      }
    }
    guard let state else { throw .damagedHistory(table: "audit_state", column: "origin") }
    audit = state
  }

  /// Lets each log continue from the end of the snapshot, even if the file has lost earlier batches. The scrubber finds
  /// those and has them fetched.
  package func cover(_ base: [LogBase]) throws(StoreError) {
    covered = [:]
    for (index, base) in base.enumerated() where base.head.sequence > 0 {
      covered[OriginIndex(UInt32(index))] = base.head
    }
    try loadHeads()
  }

  /// Tells the reader how each origin's chain starts, for callers that do not call `recover`.
  public func setChainStarts(_ starts: [Hash256]) {
    for (index, start) in starts.enumerated() { chainStarts[OriginIndex(UInt32(index))] = start }
  }
}
