import EventLog
import Gossip
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Runtime
import Storage

/// A node's file, as its runtime uses it. What cannot be written is told to the node, which decides.
///
/// Another program may hold the file's write lock for a while: a shell, a browser of databases, a backup. The node goes
/// on meanwhile: it answers reads, keeps its links, sends heartbeats. Commits wait, and with them all that waits for
/// them.
package final class NodeDisk {
  /// A lock that others hold for longer is logged: nearly all are gone before.
  private static let noticeMilliseconds: Int64 = 500
  /// Batches that are dropped from the log at once.
  private static let compactionBatches = 128

  /// Another program's lock.
  private struct Lock {
    var since: NIODeadline
    var isLogged = false
  }

  private(set) var store: Store
  private var lock: Lock?
  private let logger: Logger
  private(set) var commits = CommitFigures()
  /// Told of every failed write but those that a lock delays.
  var onFailure: (_ what: String, StoreError) -> Void = { _, _ in }

  init(_ store: Store, logger: Logger) {
    self.store = store
    self.logger = logger
  }

  /// Another file has taken the place of a damaged one.
  func replace(by make: () throws -> Store) throws {
    store.close()
    store = try make()
    try store.beginMovingLog()
  }

  // MARK: The lock

  /// Whether another program is known to hold the write lock.
  var isLocked: Bool { lock != nil }
  /// For how long it has been held; nil if it is not, or not long enough to say so.
  var lockMilliseconds: Int64? { lock.flatMap { $0.isLogged ? Self.milliseconds(since: $0.since) : nil } }

  private static func milliseconds(since start: NIODeadline) -> Int64 { (.now() - start).nanoseconds / 1_000_000 }

  func noteLock(_ error: StoreError) {
    var lock = lock ?? Lock(since: .now())
    if !lock.isLogged, Self.milliseconds(since: lock.since) >= Self.noticeMilliseconds {
      lock.isLogged = true
      logger.warning(
        "\(error). Until then reads are answered, and orders refused after \(WaitingOrders.seconds) s")
    }
    self.lock = lock
  }

  /// Writes, unless another program holds the lock: then nothing is written, and the same may be tried again.
  /// - Returns: whether it was written.
  func attempt(_ what: String, _ body: (Store) throws(StoreError) -> Void) -> Bool {
    let transactions = store.transactions
    do throws(StoreError) {
      try store.withoutWaiting { () throws(StoreError) in try body(store) }
    } catch {
      if error.isLocked { noteLock(error) } else { onFailure(what, error) }
      return false
    }
    // Perhaps there was nothing to write.
    guard store.transactions > transactions else { return true }
    if let lock, lock.isLogged {
      logger.notice(
        "the file can be written to again", metadata: ["after_ms": "\(Self.milliseconds(since: lock.since))"])
    }
    lock = nil
    return true
  }

  /// Takes the write lock for the commit that follows.
  func reserve() -> Bool {
    attempt("the log cannot be written") { (store) throws(StoreError) in try store.reserve() }
  }

  /// If nothing was to be written after all.
  func release() {
    do throws(StoreError) { try store.release() } catch { onFailure("the log cannot be written", error) }
  }

  /// Looks whether another program's lock is gone.
  func isFree() -> Bool {
    attempt("the log cannot be written") { (store) throws(StoreError) in
      try store.reserve()
      try store.release()
    }
  }
}

extension StoredLogReader: LogReader {}

extension NodeDisk: Disk {
  // MARK: At a start

  package func record(_ key: String) throws -> [UInt8]? { try store.record(key) }

  package func keep(_ records: [(key: String, value: [UInt8])], removing keys: [String]) throws {
    if !records.isEmpty { try store.commit(batches: [], records: records) }
    for key in keys { try store.removeRecord(key) }
  }

  package var snapshots: [SnapshotInfo] { store.snapshots }
  package func snapshot(_ info: SnapshotInfo) throws -> Snapshot { try store.snapshot(info) }
  package func drop(_ info: SnapshotInfo) throws { try store.drop(info) }
  package var isCompacted: Bool { !store.logBase.isEmpty }
  package func forgetLog() throws { try store.forgetLog() }
  package var historyKey: OrderKey { store.auditPosition }
  package var historyEntries: UInt64 { store.counts().entries }

  package func recover(
    own: OriginIndex?, from bases: [LogBase], chainStart: (OriginIndex) -> Hash256,
    willCut: ([LogDamage]) throws -> Void, _ body: (Batch) throws -> Void
  ) throws -> RecoveryReport {
    try store.recover(
      own: own,
      willCut: { damages throws(StoreError) in
        do { try willCut(damages) } catch { throw error as? StoreError ?? .endedByCaller(message: "\(error)") }
      }, chainStart: chainStart, base: bases, body)
  }

  package func voidBatches(
    of origin: OriginIndex, from first: UInt64, through last: UInt64, chainStart: Hash256
  ) throws -> [Batch] {
    try store.voidBatches(of: origin, from: first, through: last)
  }

  /// Of orders the tables know the newest dot. Fills and attestations are no orders: of these they know the last entry.
  package func lostEnds(besides holes: [LogHole]) -> [LogHole] {
    var lost: [LogHole] = []
    for origin in store.heads.keys.sorted() where !holes.contains(where: { $0.origin == origin }) {
      // Tables that cannot be read say nothing; the entries are fetched all the same.
      guard let head = store.heads[origin], let known = try? store.newestOrder(of: origin), known > head.sequence
      else { continue }
      lost.append(LogHole(origin: origin, before: head, through: known, next: nil, end: nil))
    }
    let newest = store.auditPosition.origin
    if holes.isEmpty, lost.isEmpty, let head = store.heads[newest], (try? store.holdsNewestAudited()) == false {
      lost.append(LogHole(origin: newest, before: head, through: head.sequence + 1, next: nil, end: nil))
    }
    return lost
  }

  package func restoreCheckpoints(_ list: CheckpointList) throws {
    if try store.checkpoints().isEmpty { try store.commit(batches: [], checkpoints: list) }
  }

  // MARK: While the node runs

  package func write(_ write: DiskWrite) -> DiskProgress {
    let started = NIODeadline.now()
    let isWritten = attempt("the log cannot be written") { (store) throws(StoreError) in
      try store.commit(
        batches: write.batches, ends: write.ends, records: write.records, checkpoints: write.checkpoints)
    }
    guard isWritten else { return .blocked }
    commits.add(microseconds: UInt64((NIODeadline.now() - started).nanoseconds / 1000))
    return .durable
  }

  package func base(of origin: OriginIndex) -> LogBase? { store.base(of: origin) }
  package func end(of origin: OriginIndex) -> UInt64 { store.heads[origin]?.sequence ?? 0 }

  package func soundBatches(_ range: LogRange, chainStart: Hash256, bytesMax: Int) -> [SealedBatch] {
    do throws(StoreError) {
      return try store.soundBatches(
        of: range.origin, from: range.from, through: range.through, bytesMax: bytesMax)
    } catch {
      logger.error("the log cannot be read: \(error)")
      return []
    }
  }

  package func reader(from bases: [LogBase], chainStart: @escaping (OriginIndex) -> Hash256) throws -> StoredLogReader {
    try StoredLogReader(store, chainStart: chainStart, base: bases)
  }

  package func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) -> [LogHole]? {
    do throws(StoreError) {
      // A disk that has lost a page says so only if it is read.
      if scrubber.bytes == 0 { try store.forgetPages() }
      return try store.scrub(&scrubber, start: start, isSigned: isSigned, bytesMax: bytesMax)
    } catch {
      if case .corrupt = error {
        onFailure("the log cannot be read", error)
      } else {
        logger.error("the stored log cannot be read: \(error)")
      }
      return nil
    }
  }

  package func mend(_ hole: LogHole, _ batches: [Batch]) -> Bool? {
    attempt { (store) throws(StoreError) in try store.mend(hole, batches) }
  }

  package func beginLog(after hole: LogHole) -> Bool? {
    attempt { (store) throws(StoreError) in try store.beginLog(after: hole) }
  }

  /// Waits for the lock if it must: this is rare.
  private func attempt<Value>(_ body: (Store) throws(StoreError) -> Value) -> Value? {
    do throws(StoreError) {
      return try body(store)
    } catch {
      onFailure("the log cannot be written", error)
      return nil
    }
  }

  // MARK: Snapshots

  package func piece(of info: SnapshotInfo, at offset: UInt64) -> [UInt8]? {
    do throws(StoreError) {
      return try store.piece(of: info, at: offset)
    } catch {
      logger.error("a snapshot cannot be read: \(error)")
      return nil
    }
  }

  package func write(_ snapshot: Snapshot, pieces: Range<Int>) -> Bool {
    attempt("a snapshot cannot be written") { (store) throws(StoreError) in try store.write(snapshot, pieces: pieces) }
  }

  package func finish(_ snapshot: Snapshot) -> Bool {
    attempt("a snapshot cannot be written") { (store) throws(StoreError) in try store.finish(snapshot) }
  }

  package func dropSnapshots(after number: UInt64) -> Bool {
    attempt { (store) throws(StoreError) -> Void in
      for info in store.snapshots where info.number > number { try store.drop(info) }
    } != nil
  }

  package func install(
    _ snapshot: Snapshot, _ contents: consuming SnapshotContents, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])]
  ) -> Bool {
    let counts = AuditCounts(
      entries: snapshot.info.entries, orders: contents.finalOrders, fills: contents.finalFills)
    let (instruments, open, checkpoints) = (contents.instruments, contents.openOrders, contents.checkpoints)
    return attempt { (store) throws(StoreError) -> Void in
      try store.install(
        snapshot, ends: ends, records: records, counts: counts, instruments: instruments, open: open,
        checkpoints: checkpoints)
    } != nil
  }

  package func compact(retaining entries: UInt64, of unneeded: [UInt64]) {
    _ = attempt("the log cannot be compacted") { (store) throws(StoreError) in
      let dropped = try store.compact(retaining: entries, of: unneeded, batchesMax: Self.compactionBatches)
      if dropped > 0 { logger.debug("log compacted", metadata: ["batches": "\(dropped)"]) }
    }
  }
}

/// How long commits took.
struct CommitFigures {
  private(set) var count: UInt64 = 0
  private(set) var lastMicroseconds: UInt64 = 0
  private(set) var all = DurationCounts()
  private var recent: [UInt64] = []
  private var next = 0
  private static let recentMax = 1_024

  mutating func add(microseconds: UInt64) {
    count += 1
    lastMicroseconds = microseconds
    all.add(microseconds: microseconds)
    if recent.count < Self.recentMax { recent.append(microseconds) } else { recent[next] = microseconds }
    next = (next + 1) % Self.recentMax
  }

  /// Of the last commits, at `share` per mille.
  func microseconds(perMille share: Int) -> UInt64 {
    guard !recent.isEmpty else { return 0 }
    let sorted = recent.sorted()
    return sorted[min(sorted.count - 1, sorted.count * share / 1000)]
  }
}
