import EventLog
import Gossip
import Membership
import Primitives
import Replica
import Runtime

/// One machine's disk, simulated in memory, with injectable faults.
///
/// A commit is atomic. If its sync never returns, `SimulatedJournal` decides whether the commit was stored.
package final class SimulatedDisk: Disk {
  /// Each origin's batches in order, by its place in the register.
  var logs: [[LogRow]] = []
  /// Where each compacted log begins.
  var bases: [OriginIndex: LogBase] = [:]
  /// Oldest first.
  var storedSnapshots: [Snapshot] = []
  /// Rows that were set aside, such as those beyond the end of a sealed log.
  var void: [LogRow] = []
  var checkpoints = CheckpointList()
  private var recordByKey: [String: [UInt8]] = [:]
  private var hasNewView = false
  private var lastView: ViewValue?
  /// How far the history tables are written. They lag behind the log.
  var history: (key: OrderKey, entries: UInt64) = (.zero, 0)

  var isFull = false
  var isUnreadable = false
  var failsNextSync = false
  /// Added to each sync, in microseconds.
  package var slowness: UInt64 = 0

  /// Takes over each write. Without it, every write is durable at once.
  package var onWrite: ((DiskWrite) -> DiskProgress)?
  /// The commit whose sync has not ended yet, and the history that it takes along.
  var pending: DiskWrite?
  var pendingHistory: (key: OrderKey, entries: UInt64)?
  let sha = SHA256()

  package init() {}

  // MARK: Commits

  package func write(_ write: DiskWrite) -> DiskProgress {
    if let onWrite { return onWrite(write) }
    pending = write
    sync()
    return .durable
  }

  /// Makes the pending commit durable.
  func sync() {
    guard let write = pending else { return }
    for batch in write.batches {
      while logs.count <= batch.origin.int { logs.append([]) }
      logs[batch.origin.int].append(LogRow(batch))
    }
    seal(write.ends)
    keep(write.records, removing: [])
    if write.final > knownFinal {
      var record = ByteWriter()
      record.writeFixed(write.final.value)
      keep([(RecordKey.finalStamp, record.bytes)], removing: [])
    }
    if let list = write.checkpoints { checkpoints = list }
    if let pendingHistory { history = pendingHistory }
    forgetUnsynced()
  }

  func forgetUnsynced() { (pending, pendingHistory) = (nil, nil) }

  func seal(_ ends: [(origin: OriginIndex, sequence: UInt64)]) {
    for (origin, sequence) in ends where origin.int < logs.count { setAside(origin) { $0.lastSequence > sequence } }
  }

  func setAside(_ origin: OriginIndex, where isMeant: (LogRow) -> Bool) {
    void += logs[origin.int].filter(isMeant)
    logs[origin.int].removeAll(where: isMeant)
  }

  // MARK: Records

  package func record(_ key: String) -> [UInt8]? { recordByKey[key] }

  package func keep(_ records: [(key: String, value: [UInt8])], removing keys: [String]) {
    for (key, value) in records {
      if key == ViewRecord.Key.view.rawValue { hasNewView = true }
      recordByKey[key] = value
    }
    for key in keys { recordByKey[key] = nil }
  }

  func viewRecord(_ key: ViewRecord.Key) -> ViewRecord? {
    record(key.rawValue).flatMap { try? ViewRecord(key: key, stored: $0) }
  }

  /// A record that holds one fixed-width number.
  func number<Number: FixedWidthInteger>(_ key: String) -> Number? {
    try? record(key)?.withReader { (reader) throws(CodecError) in try reader.readFixed("record") }
  }

  /// What a restore takes as final.
  var knownFinal: Stamp { max(history.key.stamp, Stamp(number(RecordKey.finalStamp) ?? 0)) }

  /// The view that was written since the last call, if one was.
  func takeNewView() -> ViewValue? {
    defer { hasNewView = false }
    guard hasNewView else { return nil }
    lastView = try? Decision.stored(after: lastView, record)?.value
    return lastView
  }

  /// Whether this disk's member has promised to change a view.
  func hasPromised(in view: UInt64) -> Bool {
    if case .promise(let promise)? = viewRecord(.promise) { promise.view == view } else { false }
  }

  /// The member that this disk belongs to.
  func identity(genesis: Genesis, publicKey: PublicKey) -> ViewMember? {
    guard case .store(let token)? = viewRecord(.store) else { return nil }
    if case .identity(let member)? = viewRecord(.identity) { return member }
    return ViewRecords(store: token, genesis: Decision(genesis: genesis), publicKey: publicKey).identity
  }

  // MARK: Recovery

  package var historyKey: OrderKey { history.key }
  package var historyEntries: UInt64 { history.entries }

  package func recover(
    own: OriginIndex?, from bases: [LogBase], chainStart: (OriginIndex) -> Hash256,
    willCut: ([LogDamage]) throws -> Void, _ body: (Batch) throws -> Void
  ) throws -> RecoveryReport {
    var recovery = try LogRecovery(Rows(logs: logs), own: own, chainStart: chainStart, base: bases, sha)
    while let batch = try recovery.next() { try body(batch) }
    let report = recovery.report
    if !report.damages.isEmpty { try willCut(report.damages) }
    for damage in report.damages { logs[damage.origin.int].removeAll { $0.firstSequence >= damage.sequence } }
    return report
  }

  package func voidBatches(
    of origin: OriginIndex, from first: UInt64, through last: UInt64, chainStart: Hash256
  ) -> [Batch] {
    let rows = void.filter { $0.origin == Int64(origin.value) && $0.firstSequence >= first && $0.lastSequence <= last }
    return LogRow.voidBatches(rows, after: hash(before: first, of: origin, chainStart), sha)
  }

  /// The chain's hash before a void tail; nil if that part of the log is not kept.
  private func hash(before first: UInt64, of origin: OriginIndex, _ chainStart: Hash256) -> Hash256? {
    if first == 1 { return chainStart }
    if let end = rows(of: origin).last, end.lastSequence == first - 1 { return end.hash }
    return bases[origin].flatMap { $0.head.sequence == first - 1 ? $0.head.hash : nil }
  }

  /// Whether an entry was set aside because its log was sealed before it.
  func hasVoid(_ dot: Dot) -> Bool {
    void.contains {
      $0.origin == Int64(dot.origin.value) && $0.firstSequence <= dot.sequence && dot.sequence <= $0.lastSequence
    }
  }

  /// Rows vanish here only while a process runs, and never the last one.
  package func lostEnds(besides holes: [LogHole]) -> [LogHole] { [] }

  package func restoreCheckpoints(_ list: CheckpointList) {
    if checkpoints.newest == nil { checkpoints = list }
  }

  package func forgetLog() {
    void += logs.flatMap { $0 }
    (logs, bases, storedSnapshots) = ([], [:], [])
    checkpoints = CheckpointList()
    history = (.zero, 0)
  }

  // MARK: The log

  func rows(of origin: OriginIndex) -> [LogRow] { origin.int < logs.count ? logs[origin.int] : [] }

  package func base(of origin: OriginIndex) -> LogBase? { bases[origin] }

  package func end(of origin: OriginIndex) -> UInt64 {
    // Checkers ask at every step, and `last` would copy the row.
    let count = origin.int < logs.count ? logs[origin.int].count : 0
    return max(count > 0 ? logs[origin.int][count - 1].lastSequence : 0, bases[origin]?.head.sequence ?? 0)
  }

  /// The batches of a range, up to the first one that does not match its stored hash.
  package func soundBatches(_ range: LogRange, chainStart: Hash256, bytesMax: Int) -> [SealedBatch] {
    guard !isUnreadable else { return [] }
    let rows = rows(of: range.origin)
    var found: [SealedBatch] = []
    var bytes = 0
    for index in rows.leadingCount(where: { $0.lastSequence < range.from })..<rows.count {
      let row = rows[index]
      guard row.firstSequence <= range.through, let hash = row.hash, let signature = row.signature else { break }
      bytes += row.bytes.count
      if !found.isEmpty, bytes > bytesMax { break }
      let previous = index == 0 ? bases[range.origin]?.head.hash ?? chainStart : rows[index - 1].hash ?? .zero
      guard HashChain.link(previous: previous, bytes: row.bytes, sha) == hash else { break }
      found.append(SealedBatch(bytes: row.bytes, view: row.view, signature: signature))
    }
    return found
  }

  /// The reader sees the disk as it is now.
  package func reader(
    from bases: [LogBase], chainStart: @escaping (OriginIndex) -> Hash256
  ) throws -> LogRecovery<Rows> {
    try LogRecovery(Rows(logs: logs), chainStart: chainStart, base: bases, sha)
  }

  package func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) -> [LogHole]? {
    guard !isUnreadable else { return [] }
    return scrubber.step(Rows(logs: logs), start: start, end: end, isSigned: isSigned, bytesMax: bytesMax, sha)
  }

  package func repair(_ hole: LogHole, _ batches: [Batch]) -> Bool? {
    guard hole.origin.int < logs.count, hole.isFilled(by: batches, sha),
      bases[hole.origin]?.head.sequence ?? 0 <= hole.before.sequence
    else { return false }
    setAside(hole.origin) { $0.firstSequence > hole.before.sequence && $0.firstSequence <= hole.through }
    let place = logs[hole.origin.int].leadingCount { $0.firstSequence <= hole.through }
    logs[hole.origin.int].insert(contentsOf: batches.map { LogRow($0) }, at: place)
    return true
  }

  /// The stored logs at one point in time.
  package struct Rows: LogSource {
    let logs: [[LogRow]]

    package func origins() throws(Never) -> [OriginIndex] {
      logs.indices.filter { !logs[$0].isEmpty }.map { OriginIndex(UInt32($0)) }
    }

    package func places(of origin: OriginIndex, after sequence: UInt64, max: Int) throws(Never) -> [BatchLocation] {
      let rows = logs[origin.int]
      let low = rows.leadingCount { $0.firstSequence <= sequence }
      return (low..<min(rows.count, low + max)).map {
        BatchLocation(
          row: Int64($0) << 16 | Int64(origin.value), firstSequence: rows[$0].firstSequence,
          firstStamp: rows[$0].firstStamp)
      }
    }

    package func row(_ place: BatchLocation) throws(Never) -> LogRow? {
      logs[Int(place.row & 0xFFFF)][Int(place.row >> 16)]
    }

    package func extent(of origin: OriginIndex, from sequence: UInt64) throws(Never) -> (batches: Int, entries: UInt64)
    {
      let lost = logs[origin.int].filter { $0.firstSequence >= sequence }
      guard let last = lost.last else { return (0, 0) }
      return (lost.count, last.lastSequence - sequence + 1)
    }
  }
}

extension LogRecovery: LogReader where Source == SimulatedDisk.Rows {
  package var damages: [LogDamage] { report.damages }
}
