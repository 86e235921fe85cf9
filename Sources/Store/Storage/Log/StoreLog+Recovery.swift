import EventLog
import Primitives

extension StoreLog {
  /// Reads and checks the whole log in order of (first timestamp, origin), as `LogRecovery` does.
  ///
  /// Only whole commits reach the file, so a bad row is damage, never a torn tail. A damaged batch and the rest of its
  /// log move into `void_log`, because peers have them. The rows of the node's own log stay.
  /// - Parameters:
  ///   - own: this node's current origin; nil if it has none yet.
  ///   - chainStart: returns `HashChain.start`.
  ///   - base: for each origin, the end of the snapshot; reading starts there.
  ///   - willCut: receives the damage before the rows move, after which no restart can see it. Its writes reach the
  ///     disk first. If it throws, the rows stay.
  ///   - body: may read from the store. If it throws, recovery ends and nothing is deleted.
  /// - Throws: `damagedOwnLog`; `unknownEntry` if a newer version wrote an intact batch; `corrupt`; `endedByCaller`
  ///   with the error of `body`, unless that is a `StoreError`.
  /// - Complexity: O(bytes); memory for 256 index entries per origin and one batch.
  public func recover(
    own: OriginIndex? = nil, willCut: ([LogDamage]) throws(StoreError) -> Void = { _ in },
    chainStart: (OriginIndex) -> Hash256, base: [LogBase] = [], _ body: (Batch) throws -> Void
  ) throws(StoreError) -> RecoveryReport {
    reader.noteChainStarts(chainStart)
    try reader.cover(base)
    var report: RecoveryReport
    do {
      report = try reader.readLog(own: own, chainStart: { reader.chainStarts[$0] ?? .zero }, base: base) { batch in
        try body(batch)
        return true
      }
    } catch {
      throw error as? StoreError ?? .endedByCaller(message: "\(error)")
    }
    guard !report.damages.isEmpty else { return report }
    try willCut(report.damages)
    try file.write {
      for damage in report.damages {
        let isEarly = reader.chainStarts[damage.origin] == .zero && damage.isAtChainStart
        try setAside(damage.origin, from: damage.sequence, isEarly ? .early : .damaged)
      }
    }
    try reader.loadHeads()
    report.areDamagedRowsDeleted = true
    return report
  }

  /// Fills a hole with batches, in one synced transaction. Damaged rows move into `void_log`; intact rows stay.
  /// - Returns: false if they do not fill it.
  public func repair(_ hole: LogHole, _ batches: [Batch]) throws(StoreError) -> Bool {
    guard hole.isFilled(by: batches, reader.sha), reader.heads[hole.origin]?.sequence ?? 0 >= hole.through,
      reader.base(of: hole.origin)?.head.sequence ?? 0 <= hole.before.sequence
    else { return false }
    var sound: Set<UInt64> = []
    for batch in batches
    where try reader.logRows(of: hole.origin, after: batch.firstSequence - 1, max: 1) == [LogRow(batch)] {
      sound.insert(batch.firstSequence)
    }
    try file.write {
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
    // The old last row may have had a different hash.
    if let last = batches.last, reader.heads[hole.origin]?.sequence == last.lastSequence {
      reader.note(head: last.head, of: hole.origin)
    }
    return true
  }
}
