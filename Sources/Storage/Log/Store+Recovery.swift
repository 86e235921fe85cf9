import EventLog
import Primitives

extension Store {
  /// Reads the whole log back in order of (first stamp, origin), and checks every batch of it, as `LogRecovery` does.
  ///
  /// Only whole commits are filed, so a row that is not what was written is damage, never a torn tail. The damaged
  /// batch and everything after it of its origin is not delivered. Of other origins those rows are then moved into
  /// `void_log`, because peers have them and the log can only be continued where it is whole; of the own origin they
  /// stay.
  /// - Parameters:
  ///   - own: this node's present origin; nil if it has none yet.
  ///   - chainStart: hash with which an origin's chain starts; `HashChain.start`.
  ///   - base: by place, up to where a snapshot stands for the log: it is read from there on.
  ///   - willCut: is told what is damaged before rows are moved: after that no start sees that anything was there. What
  ///     it writes is on disk first. If it throws, they stay.
  ///   - body: may use the store for reading. If it throws, recovery ends and nothing is deleted.
  /// - Throws: `damagedOwnLog`; `unknownEntry` if an intact batch was written by a newer version; `corrupt`;
  ///   `endedByCaller` with what `body` threw, unless that is a `StoreError`.
  /// - Complexity: O(bytes + batches × log origins); memory for 256 places per origin and one batch.
  public func recover(
    own: OriginIndex? = nil, willCut: ([LogDamage]) throws(StoreError) -> Void = { _ in },
    chainStart: (OriginIndex) -> Hash256, base: [LogBase] = [], _ body: (Batch) throws -> Void
  ) throws(StoreError) -> RecoveryReport {
    for origin in heads.keys { chainStarts[origin] = chainStart(origin) }
    if !isReadOnly { try cover(base) }
    var report: RecoveryReport
    do throws(LogRecoveryError<StoreError>) {
      let starts = chainStarts
      var recovery = try LogRecovery(
        StoredLog(store: self), own: own, chainStart: { starts[$0] ?? .zero }, base: base, sha)
      while let batch = try recovery.next() { try deliver(batch, body) }
      report = recovery.report
    } catch {
      switch error {
      case .damagedOwnLog(let damage): throw .damagedOwnLog(damage)
      case .unknownEntry(let origin, let sequence, let detail):
        throw .unknownEntry(origin: origin, sequence: sequence, detail: detail)
      case .source(let error): throw error
      }
    }
    if !report.damages.isEmpty && !isReadOnly {
      try willCut(report.damages)
      try delete(report.damages)
      report.areDamagedRowsDeleted = true
    }
    return report
  }

  /// Logs go on from where the snapshot ends, even if the file has lost batches before that: the scrubber finds that
  /// they are gone, and has them fetched.
  package func cover(_ base: [LogBase]) throws(StoreError) {
    covered = [:]
    for (place, base) in base.enumerated() where base.head.sequence > 0 {
      covered[OriginIndex(UInt32(place))] = base.head
    }
    try loadHeads()
  }

  private func deliver(_ batch: Batch, _ body: (Batch) throws -> Void) throws(LogRecoveryError<StoreError>) {
    do {
      try body(batch)
    } catch let error as StoreError {
      throw .source(error)
    } catch {
      throw .source(.endedByCaller(message: "\(error)"))
    }
  }

  private func delete(_ damages: [LogDamage]) throws(StoreError) {
    try write {
      for damage in damages {
        let isEarly = chainStarts[damage.origin] == .zero && damage.sequence == 1 && damage.kind == .hashMismatch
        try setAside(damage.origin, from: damage.sequence, isEarly ? .early : .damaged)
      }
    }
    try loadHeads()
  }
}

extension Store {
  /// Goes on with a scrub of the stored log.
  /// - Parameters:
  ///   - start: where an origin's log begins.
  ///   - isSigned: whether the author has signed a batch.
  ///   - bytesMax: about so much is read, a batch at least.
  /// - Throws: `StoreError` if the store cannot be read.
  public func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) throws(StoreError) -> [LogHole] {
    // In one transaction: the file is locked once, not for each row.
    let isReading = !database.isInTransaction
    if isReading { try database.run("BEGIN") }
    defer { if isReading { try? database.run("COMMIT") } }
    return try scrubber.step(
      StoredLog(store: self), start: start, end: { heads[$0] }, isSigned: isSigned, bytesMax: bytesMax, sha)
  }

  /// Puts batches where a part of the log is damaged, if they fill it, in one transaction that is on disk when this
  /// returns. What is there moves into `void_log`, but for rows that are as they must be.
  /// - Returns: false if they do not fill it.
  public func mend(_ hole: LogHole, _ batches: [Batch]) throws(StoreError) -> Bool {
    guard hole.isFilled(by: batches, sha), heads[hole.origin]?.sequence ?? 0 >= hole.through,
      base(of: hole.origin)?.head.sequence ?? 0 <= hole.before.sequence
    else { return false }
    var sound: Set<UInt64> = []
    for batch in batches where try logRows(of: hole.origin, after: batch.firstSequence - 1, max: 1) == [LogRow(batch)] {
      sound.insert(batch.firstSequence)
    }
    try write {
      // From one sound row to the next.
      var first = hole.before.sequence + 1
      for batch in batches where sound.contains(batch.firstSequence) {
        if batch.firstSequence > first {
          try setAside(hole.origin, from: first, through: batch.firstSequence - 1, .damaged)
        }
        first = batch.lastSequence + 1
      }
      if hole.through >= first { try setAside(hole.origin, from: first, through: hole.through, .damaged) }
      try insert(batches.filter { !sound.contains($0.firstSequence) }.map { LogRow($0) })
    }
    // At the end of a log, what was there may have had another hash.
    if let last = batches.last, heads[hole.origin]?.sequence == last.lastSequence {
      heads[hole.origin] = Head(sequence: last.lastSequence, hash: last.hash)
    }
    return true
  }
}

/// Reads the stored log beside other work, a batch at a time, checked as `Store.recover` does. Nothing is deleted.
///
/// What is appended while it reads may be read or not; what it has begun with MUST NOT change.
public struct StoredLogReader {
  private var recovery: LogRecovery<StoredLog>

  /// - Parameters:
  ///   - chainStart: hash with which an origin's chain starts.
  ///   - base: by place, after which head an origin's log is read.
  /// - Throws: `StoreError` if the store cannot be read.
  public init(
    _ store: Store, chainStart: (OriginIndex) -> Hash256, base: [LogBase]
  ) throws(LogRecoveryError<StoreError>) {
    recovery = try LogRecovery(StoredLog(store: store), chainStart: chainStart, base: base)
  }

  /// The next intact batch in order of (first stamp, origin); nil when there is none left.
  /// - Throws: what could not be read, or is of a newer version; then the reading has ended.
  public mutating func next() throws(LogRecoveryError<StoreError>) -> Batch? { try recovery.next() }

  /// What is damaged, as far as was read.
  public var damages: [LogDamage] { recovery.report.damages }
}

/// The table `log` as a recovery reads it.
struct StoredLog: LogSource {
  let store: Store

  func origins() throws(StoreError) -> [OriginIndex] { store.heads.keys.sorted() }

  func places(of origin: OriginIndex, after sequence: UInt64, max: Int) throws(StoreError) -> [LogPlace] {
    try store.database.rows(
      """
      SELECT rowid, first_sequence, first_stamp FROM log INDEXED BY log_by_origin
      WHERE origin = ?1 AND first_sequence > ?2 ORDER BY first_sequence LIMIT ?3
      """, [origin, Int64(clamping: sequence), max]
    ) { LogPlace(row: $0.int(0), firstSequence: $0.bits(1), firstStamp: $0.stamp(2)) }
  }

  func row(_ place: LogPlace) throws(StoreError) -> LogRow? {
    try store.database.first("SELECT \(LogRow.columns) FROM log WHERE rowid = ?", [place.row]) { LogRow($0) }
  }

  func extent(of origin: OriginIndex, from sequence: UInt64) throws(StoreError) -> (batches: Int, entries: UInt64) {
    try store.database.first(
      """
      SELECT count(*), coalesce(max(last_sequence) - ?2 + 1, 0) FROM log WHERE origin = ?1 AND first_sequence >= ?2
      """, [origin, Int64(clamping: sequence)]
    ) { (Int($0.int(0)), UInt64(clamping: $0.int(1))) } ?? (0, 0)
  }
}
