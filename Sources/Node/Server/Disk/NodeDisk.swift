import EventLog
import Gossip
import Journal
import Logging
import NIOCore
import Primitives
import ReadModel
import Replica
import RialtoClient
import Runtime
import Storage
import StoredReplica

/// The storage of a node: its journal and its SQLite file, as its runtime uses them. It reports failed writes to the
/// node, which decides how to react.
///
/// The sync thread appends commits to the journal. Another thread writes the SQLite file, and this type reads it. So
/// another program that holds the file's write lock delays only the history tables.
final class NodeDisk {
  /// Batches that are dropped from the log at once.
  private static let compactionBatches = 128
  /// If the database lags further behind the journal than this, the node is read-only until it has caught up.
  private static let journalBytesMax = 4 << 30
  private static let unfiledBatchesMax = 2_000_000
  /// How long a node waits for a small file, and for its files to close, unless a commit is in progress.
  private static let smallFileMilliseconds = 250
  private static let closeMilliseconds = 10_000
  /// Commits record the final timestamp at most this often, so that single orders do not pay for it.
  private static let finalStampInterval = TimeAmount.milliseconds(20)

  private(set) var journal: OpenJournal
  private var thread: HistoryThread
  /// The thread's progress at the last `poll`.
  private(set) var report: HistoryThread.Report
  private var replayFailure: String?
  private var reader: StoreReader
  /// Whether `reader` has a read transaction open.
  private var isReading = false
  private let configuration: NodeConfiguration
  private let loop: any EventLoop
  let syncer = JournalSyncer()
  /// A read model that waits until the journal has its entries.
  private var heldSave: (entries: UInt64, chore: HistoryThread.Chore)?
  /// The highest mark that was asked for.
  private var mark = FileMark.plain
  /// The value of `RecordKey.finalStamp`, and when a commit may write it again.
  private var recorded: (final: Stamp, nextWrite: NIODeadline)
  private var isTruncating: () -> Bool = { false }
  private var isReadOnly: () -> Bool = { false }
  private var onFailure: (String, any Error) -> Void = { _, _ in }
  /// Returns nil while the read model is still being copied.
  private var readModel: () -> ReadModelImage? = { nil }
  private var logger: Logger { configuration.logger }

  init(_ store: Store, _ configuration: NodeConfiguration, loop: any EventLoop) throws(StoreError) {
    self.configuration = configuration
    self.loop = loop
    recorded = (store.reader.recordedFinal, .now())
    do throws(StoreError) {
      (journal, reader, thread) = try Self.begin(store, configuration)
    } catch {
      syncer.thread.end()
      throw error
    }
    report = thread.takeReport()
    poll()
  }

  private static func begin(
    _ store: Store, _ configuration: NodeConfiguration
  ) throws(StoreError) -> (OpenJournal, StoreReader, HistoryThread) {
    let journal = try store.log.beginJournal(reserves: configuration.reservesJournal)
    return (journal, try Store.openReadOnly(directory: configuration.dataDirectory), HistoryThread(store))
  }

  /// - Parameters:
  ///   - readModel: the node's read model, which is saved with each snapshot.
  ///   - isTruncating: whether the replica has truncated a log that is still complete in the journal.
  ///   - onFailure: called for every failed write, except those of the history thread.
  func connect(
    readModel: @escaping () -> ReadModelImage?, isTruncating: @escaping () -> Bool, isReadOnly: @escaping () -> Bool,
    onFailure: @escaping (String, any Error) -> Void
  ) {
    (self.readModel, self.isTruncating, self.isReadOnly, self.onFailure) = (
      readModel, isTruncating, isReadOnly, onFailure
    )
  }

  /// Replaces a damaged file.
  func replace(by make: () throws -> Store) throws {
    _ = finishCommit(waiting: nil)
    closeStores(waiting: nil)
    (journal, reader, thread) = try Self.begin(try make(), configuration)
    thread.require(mark)
    poll()
  }

  /// Gives up on a commit that is stalled: nothing in it was acknowledged.
  /// - Parameter rest: final entries that the history tables may lack.
  func close(writing rest: HistoryBacklog? = nil) {
    // The loop may be gone when it ends.
    syncer.onLateEnd = {}
    _ = finishCommit(waiting: Int(SyncThread.stalledMilliseconds))
    closeStores(waiting: syncer.isBusy ? 0 : Self.closeMilliseconds, writing: rest)
    syncer.thread.end()
  }

  /// On the sync thread, so that the directory stays locked until the last write to the journal has ended.
  private func closeStores(waiting milliseconds: Int?, writing rest: HistoryBacklog? = nil) {
    endReading()
    reader.close()
    heldSave = nil
    let closing = syncer.thread.start { [thread, isIdle = !syncer.isBusy] in
      thread.end(hasAllCommits: isIdle, writing: rest)
    }
    if syncer.thread.wait(for: closing, milliseconds: milliseconds) == true { return }
    logger.notice("the newest commits stay in the journal until the next start")
  }

  /// Writes a small file of the data directory. On a slow disk this returns first, and a failure is only logged.
  func writeSmallFile(_ body: @escaping @Sendable () throws(StartError) -> Void) throws(StartError) {
    let job = syncer.thread.start { () -> Result<Void, StartError> in
      do throws(StartError) { return .success(try body()) } catch { return .failure(error) }
    }
    let log: @Sendable (Result<Void, StartError>) -> Void = { [logger] result in
      if case .failure(let error) = result { logger.error("\(error)") }
    }
    try syncer.thread.wait(for: job, milliseconds: syncer.isBusy ? 0 : Self.smallFileMilliseconds, whenLate: log)?.get()
  }

  // MARK: Commits

  var commits: CommitTimes { syncer.times }

  /// Collects the result of the commit in progress, if there is one.
  /// - Parameter milliseconds: how long to wait; nil to wait indefinitely.
  func finishCommit(waiting milliseconds: Int?) -> DiskProgress {
    do throws(StoreError) {
      if let write = try syncer.finish(waiting: milliseconds) { thread.add(journal.finish(write)) }
    } catch {
      onFailure("cannot write the log", error)
      return .failed
    }
    return syncer.isBusy ? .inFlight : .durable
  }

  // MARK: The history tables

  /// A lower bound of their progress.
  var history: StoreProgress { report.history }
  /// Whether they have every commit.
  var isFiled: Bool { history.filed == journal.number }
  /// Whether they know every void entry.
  var hasFiledTruncations: Bool { !isTruncating() && history.filed >= journal.lastTruncation }
  var isJournalFull: Bool { journal.byteCount > Self.journalBytesMax || journal.batchCount > Self.unfiledBatchesMax }
  /// The first page damage that any reader or writer has met.
  var pageDamage: StoreError? { reader.pageDamage ?? history.pageDamage }

  /// Fetches the thread's progress, unless a read transaction still shows an earlier state of the file.
  func poll() {
    guard !isReading else { return }
    report = thread.takeReport()
    replayFailure = report.replayFailure ?? replayFailure
    journal.advance(to: report.history) { syncer.thread.start($0) }
  }

  /// Gives the history thread work that can wait. Saving snapshots and the read model takes priority.
  /// - Returns: false if other work is waiting.
  func offerUpkeep(_ chore: @escaping HistoryThread.Chore) -> Bool { heldSave == nil && thread.offer(chore) }

  /// Whether `tables` shows the result of all work that was offered.
  func hasReportedChores() -> Bool {
    poll()
    return !isReading && !report.hasChore
  }

  func takeReplayFailure() -> String? { replayFailure.take() }

  func wake(_ audit: HistoryThread.Audit, onProgress: (@Sendable () -> Void)?) {
    thread.wake(audit, onProgress: onProgress)
    report.isAwake = true
  }

  func reader(for _: Admission) -> StoreReader { store }

  var path: String { reader.path }
  /// Where the history tables begin; nil if that cannot be read.
  var historyStart: HistoryStart? { try? store.historyStart() }
  /// The newest rows that a gap separates from the rest of the history tables.
  var olderHistory: HistorySpan? { try? store.historySpans().last }

  /// Undoes other programs' changes to the history tables, also those made during a stop. A read-only node cannot.
  func restoreChangedRows() {
    guard !isReadOnly(), (try? store.hasChangedRows()) == true else { return }
    let rows = ifUnlocked("cannot write the history tables") { (store) throws(StoreError) in
      try store.history.restoreChangedRows()
    }
    guard let rows, rows > 0 else { return }
    logger.warning("another program had changed \(rows.counted("row")) of the history tables; all are restored")
  }

  /// Damages the file, for a demonstration.
  func inject<Value>(_ fault: (FaultInjector) throws -> Value) throws -> Value { try withFile { try fault($0.faults) } }

  /// The file, for reading. It shows one consistent state until the loop's current task ends.
  fileprivate var store: StoreReader {
    guard !isReading else { return reader }
    poll()
    isReading = true
    loop.assumeIsolated().execute { [self] in endReading() }
    // A failure here recurs in the read that follows.
    try? reader.beginReading(behind: history)
    return reader
  }

  /// The log, whether it is filed or not.
  private var log: WholeLog { WholeLog(store, journal) }

  private func endReading() {
    guard isReading else { return }
    isReading = false
    reader.endReading()
  }

  /// The file, for writing on the loop. This blocks the node, so use it only for rare work.
  /// - Parameter filing: files every commit first, and waits a few seconds for another program's lock if necessary.
  private func withFile<Value>(filing: Bool = true, _ body: (Store) throws -> Value) throws -> Value {
    if filing { _ = finishCommit(waiting: nil) }
    endReading()
    defer {
      endReading()
      poll()
    }
    return try thread.borrow(filing: filing, body)
  }

  /// Writes at once or not at all.
  /// - Returns: nil if another program holds the lock, the disk is stalled, or the write has failed.
  private func ifUnlocked<Value>(_ failure: String, _ body: (Store) throws(StoreError) -> Value) -> Value? {
    guard !syncer.thread.isStalled else { return nil }
    do {
      return try withFile(filing: false) { store in
        try store.file.withoutWaiting { () throws(StoreError) in try body(store) }
      }
    } catch {
      if (error as? StoreError)?.isLocked != true { onFailure(failure, error) }
      return nil
    }
  }

  /// Marks the file at once if that needs no wait. Otherwise the thread does, before it files more: peers would drop
  /// a node whose loop waits for a long run, or for another program's lock.
  func raiseMark(to wanted: FileMark) {
    guard wanted > mark else { return }
    mark = wanted
    thread.require(wanted)
    poll()
    guard !report.isAwake else { return }
    _ = ifUnlocked("cannot write the log") { (store) throws(StoreError) in try store.log.raiseMark(to: wanted) }
  }

  /// Whether the database has every journal commit, and no other program holds the write lock.
  /// Records in the file that its node is secure. If the file is locked, the next start does.
  func markSecure() {
    _ = ifUnlocked("cannot write the log") { (store) throws(StoreError) in try store.file.mark(isSecure: true) }
  }

  func isUnlocked() -> Bool {
    finishCommit(waiting: 0) == .durable && isFiled && report.lock == nil
      && ifUnlocked("cannot write the log") { (store) throws(StoreError) in try store.file.checkUnlocked() } != nil
  }

  /// Drops the saved read model, if that is possible at once.
  func forgetReadModel() {
    heldSave = nil
    _ = ifUnlocked("cannot delete the saved read model") { (store) throws(StoreError) in
      try store.history.forgetReadModel()
    }
  }

  func forgetHistory() {
    heldSave = nil
    try? withFile(filing: false) { _ in thread.forgetHistory() }
  }

  private func attempt<Value>(_ body: (Store) throws -> Value) -> Value? {
    do {
      return try withFile(body)
    } catch {
      onFailure("cannot write the log", error)
      return nil
    }
  }
}

/// Reads a node's log while the node continues its other work.
struct NodeLogReader: LogReader {
  fileprivate let disk: NodeDisk
  fileprivate var recovery: LogRecovery<WholeLog>

  mutating func next() throws -> Batch? {
    // The journal and the database must show the same state.
    _ = disk.store
    return try recovery.next()
  }

  var damages: [LogDamage] { recovery.report.damages }
}

extension NodeDisk: Disk {
  // MARK: At a start

  func record(_ key: String) throws -> [UInt8]? { try withFile { try $0.reader.record(key) } }

  func keep(_ records: [(key: String, value: [UInt8])], removing keys: [String]) throws {
    try withFile { store in
      try store.log.commit(batches: [], records: records)
      for key in keys { try store.log.removeRecord(key) }
    }
  }

  var snapshots: [SnapshotInfo] { history.snapshots }
  func snapshot(_ info: SnapshotInfo) throws -> Snapshot { try store.snapshot(info) }
  func drop(_ info: SnapshotInfo) throws { try withFile { try $0.log.drop(info) } }
  var isCompacted: Bool { !store.logBase.isEmpty }
  func forgetLog() throws { try withFile { try $0.forgetLog() } }
  var historyKey: OrderKey { history.historyPosition }
  var historyEntries: UInt64 { history.counts.entries }

  func recover(
    own: OriginIndex?, from bases: [LogBase], chainStart: (OriginIndex) -> Hash256,
    willCut: ([LogDamage]) throws -> Void, _ body: (Batch) throws -> Void
  ) throws -> RecoveryReport {
    try withFile { store in
      try store.log.recover(
        own: own,
        willCut: { damages throws(StoreError) in
          do { try willCut(damages) } catch { throw error as? StoreError ?? .endedByCaller(message: "\(error)") }
        }, chainStart: chainStart, base: bases, body)
    }
  }

  func voidBatches(
    of origin: OriginIndex, from first: UInt64, through last: UInt64, chainStart: Hash256
  ) throws -> [Batch] {
    try withFile { try $0.reader.voidBatches(of: origin, from: first, through: last) }
  }

  /// The history tables know each origin's newest order. For other kinds of entries they know only the very last one.
  func lostEnds(besides holes: [LogHole]) -> [LogHole] {
    let (store, heads) = (store, history.heads)
    var lost: [LogHole] = []
    for origin in heads.keys.sorted() where !holes.contains(where: { $0.origin == origin }) {
      // Tables that cannot be read say nothing; the entries are fetched all the same.
      guard let head = heads[origin], let known = try? store.newestOrder(of: origin), known > head.sequence
      else { continue }
      lost.append(LogHole(origin: origin, before: head, through: known, next: nil, end: nil))
    }
    let newest = store.historyPosition.origin
    if holes.isEmpty, lost.isEmpty, let head = heads[newest], (try? store.holdsNewestAudited()) == false {
      lost.append(LogHole(origin: newest, before: head, through: head.sequence + 1, next: nil, end: nil))
    }
    return lost
  }

  func restoreCheckpoints(_ list: CheckpointList) throws {
    try withFile { if try $0.reader.checkpoints().isEmpty { try $0.log.commit(batches: [], checkpoints: list) } }
  }

  // MARK: While the node runs

  func write(_ write: DiskWrite) -> DiskProgress {
    var records = write.records
    if !write.batches.isEmpty, write.final > recorded.final, .now() >= recorded.nextWrite {
      recorded = (write.final, .now() + Self.finalStampInterval)
      var record = ByteWriter(reserving: 8)
      record.writeFixed(write.final.value)
      records.append((RecordKey.finalStamp, record.bytes))
    }
    let commit = JournalCommit(
      batches: write.batches, ends: write.ends, records: records, checkpoints: write.checkpoints)
    if commit.isEmpty { return .durable }
    raiseMark(to: FileMark(write.batches))
    do throws(StoreError) {
      syncer.begin(try journal.begin(commit))
    } catch {
      onFailure("cannot write the log", error)
      return .failed
    }
    return finishCommit(waiting: syncer.patienceMilliseconds)
  }

  func base(of origin: OriginIndex) -> LogBase? { store.base(of: origin) }
  func end(of origin: OriginIndex) -> UInt64 { journal.end(of: origin) }

  func soundBatches(_ range: LogRange, chainStart: Hash256, bytesMax: Int) -> [SealedBatch] {
    do throws(StoreError) {
      return try log.soundBatches(of: range.origin, from: range.from, through: range.through, bytesMax: bytesMax)
    } catch {
      logger.error("cannot read the log: \(error)")
      return []
    }
  }

  func reader(from bases: [LogBase], chainStart: @escaping (OriginIndex) -> Hash256) throws -> NodeLogReader {
    NodeLogReader(disk: self, recovery: try LogRecovery(log, chainStart: chainStart, base: bases))
  }

  func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) -> [LogHole]? {
    do throws(StoreError) {
      // A lost page shows only when it is read from disk, not from the cache.
      if scrubber.bytes == 0 { reader.forgetPages() }
      return try log.scrub(&scrubber, start: start, isSigned: isSigned, bytesMax: bytesMax)
    } catch {
      if error.needsSalvage {
        onFailure("cannot read the log", error)
      } else {
        logger.error("cannot read the stored log: \(error)")
      }
      return nil
    }
  }

  func repair(_ hole: LogHole, _ batches: [Batch]) -> Bool? { attempt { try $0.log.repair(hole, batches) } }
  func beginLog(after hole: LogHole) -> Bool? { attempt { try $0.log.beginLog(after: hole) } }

  // MARK: Snapshots

  func piece(of info: SnapshotInfo, at offset: UInt64) -> [UInt8]? {
    do throws(StoreError) {
      return try store.piece(of: info, at: offset)
    } catch {
      logger.error("cannot read a snapshot: \(error)")
      return nil
    }
  }

  func write(_ snapshot: Snapshot, pieces: Range<Int>) -> Bool {
    thread.offer { (store) throws(StoreError) in try store.log.write(snapshot, pieces: pieces) }
  }

  /// False until the thread has done it.
  func finish(_ snapshot: Snapshot) -> Bool {
    poll()
    if snapshots.contains(snapshot.info) { return true }
    guard heldSave == nil, !report.hasChore, let readModel = readModel() else { return false }
    hold(readModel) { (store) throws(StoreError) in
      guard !store.reader.snapshots.contains(snapshot.info) else { return }
      // A restart begins with both, and needs a read model that is not older than the snapshot.
      try store.history.saveReadModel(readModel.bytes)
      try store.log.finish(snapshot)
    }
    return false
  }

  /// - Returns: false if another read model waits, or this one is still being copied; then the caller tries again.
  func saveReadModel() -> Bool {
    guard heldSave == nil, let readModel = readModel() else { return false }
    hold(readModel) { (store) throws(StoreError) in try store.history.saveReadModel(readModel.bytes) }
    return true
  }

  private func hold(_ readModel: ReadModelImage, _ chore: @escaping HistoryThread.Chore) {
    heldSave = (readModel.entries, chore)
  }

  /// Passes a read model on to the thread once it is not ahead of the journal.
  func releaseSave(storedEntries: UInt64) {
    guard let (entries, chore) = heldSave, entries <= storedEntries, thread.offer(chore) else { return }
    heldSave = nil
    report.hasChore = true
  }

  func dropSnapshots(after number: UInt64) -> Bool {
    heldSave = nil
    return attempt { store -> Void in
      for info in store.reader.snapshots where info.number > number { try store.log.drop(info) }
    } != nil
  }

  func install(
    _ snapshot: Snapshot, _ contents: consuming SnapshotContents, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])]
  ) -> Bool {
    let (seed, checkpoints) = (contents.historySeed, contents.checkpoints)
    let mark = FileMark(contents.engine)
    return attempt { store -> Void in
      try store.log.raiseMark(to: mark)
      thread.forgetHistory()
      try store.install(
        snapshot, ends: ends, records: records, seed: seed, checkpoints: checkpoints,
        isBookWrong: store.reader.isUnderRepair)
    } != nil
  }

  func compact(retaining entries: UInt64, of unneeded: [UInt64]) {
    _ = thread.offer { [logger] (store) throws(StoreError) in
      let dropped = try store.log.compact(retaining: entries, of: unneeded, batchesMax: Self.compactionBatches)
      if dropped > 0 { logger.debug("log compacted", metadata: ["batches": "\(dropped)"]) }
    }
  }
}

extension NodeDisk: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    (status.journalBytes, status.journalLag) = (journal.writtenBytes, journal.number - history.filed)
    status.walBytes = history.walBytes
    status.syncMilliseconds = syncer.busyMilliseconds
    status.fsyncP50Microseconds = commits.microseconds(perMille: 500)
    status.fsyncP99Microseconds = commits.microseconds(perMille: 990)
    status.latencies.sync = commits.all
  }
}
