import EventLog
import Gossip
import Membership
import Primitives
import Replica
import Runtime

/// A disk that is none: for simulations, tests and measurements of what lies above it.
package final class MemoryDisk {
  package var contents = SimulatedDisk()
  /// Takes each write; without it all is durable at once.
  package var write: ((DiskWrite) -> DiskProgress)?
  private let sha = SHA256()

  package init() {}
}

extension MemoryDisk: Disk {
  // MARK: At a start

  package func record(_ key: String) -> [UInt8]? { contents.record(key) }

  package func keep(_ records: [(key: String, value: [UInt8])], removing keys: [String]) {
    for (key, value) in records { contents.putNow(key, value) }
    for key in keys { contents.removeRecord(key) }
  }

  package var snapshots: [SnapshotInfo] { contents.snapshots.map(\.info) }

  package func snapshot(_ info: SnapshotInfo) throws -> Snapshot {
    guard let snapshot = contents.snapshots.first(where: { $0.info == info }) else { throw SimulatedDiskError() }
    return snapshot
  }

  package func drop(_ info: SnapshotInfo) { contents.drop(info) }
  package var isCompacted: Bool { contents.isCompacted }
  package func forgetLog() { contents.forgetLog() }
  package var historyKey: OrderKey { contents.auditPosition }
  package var historyEntries: UInt64 { contents.auditEntries }

  package func recover(
    own: OriginIndex?, from bases: [LogBase], chainStart: (OriginIndex) -> Hash256,
    willCut: ([LogDamage]) throws -> Void, _ body: (Batch) throws -> Void
  ) throws -> RecoveryReport {
    var recovery = try LogRecovery(contents, own: own, chainStart: chainStart, base: bases, sha)
    while let batch = try recovery.next() { try body(batch) }
    let report = recovery.report
    if !report.damages.isEmpty { try willCut(report.damages) }
    for damage in report.damages { contents.cut(damage.origin.int, from: damage.sequence) }
    return report
  }

  package func voidBatches(
    of origin: OriginIndex, from first: UInt64, through last: UInt64, chainStart: Hash256
  ) -> [Batch] {
    contents.voidBatches(of: origin, from: first, through: last, chainStart: chainStart, sha)
  }

  /// Rows vanish here only while a process runs, and never the last one.
  package func lostEnds(besides holes: [LogHole]) -> [LogHole] { [] }

  package func restoreCheckpoints(_ list: CheckpointList) {
    if contents.checkpoints.newest == nil { contents.set(list) }
  }

  // MARK: While the node runs

  package func write(_ write: DiskWrite) -> DiskProgress {
    if let take = self.write { return take(write) }
    contents.begin(write)
    contents.sync()
    return .durable
  }

  package func base(of origin: OriginIndex) -> LogBase? {
    let base = contents.base(of: origin)
    return base.head.sequence > 0 ? base : nil
  }

  package func end(of origin: OriginIndex) -> UInt64 { contents.entries(of: origin) }

  package func soundBatches(_ range: LogRange, chainStart: Hash256, bytesMax: Int) -> [SealedBatch] {
    guard !contents.isUnreadable else { return [] }
    return contents.batches(
      range.from...range.through, of: range.origin.int, chainStart: chainStart, bytesMax: bytesMax, sha)
  }

  /// It reads the disk as it is now.
  package func reader(
    from bases: [LogBase], chainStart: @escaping (OriginIndex) -> Hash256
  ) throws -> LogRecovery<SimulatedDisk> {
    try LogRecovery(contents, chainStart: chainStart, base: bases, sha)
  }

  package func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) -> [LogHole]? {
    guard !contents.isUnreadable else { return [] }
    return scrubber.step(contents, start: start, end: end, isSigned: isSigned, bytesMax: bytesMax, sha)
  }

  package func repair(_ hole: LogHole, _ batches: [Batch]) -> Bool? { contents.repair(hole, batches, sha) }
  package func beginLog(after hole: LogHole) -> Bool? { contents.beginLog(after: hole) }

  // MARK: Snapshots

  package func piece(of info: SnapshotInfo, at offset: UInt64) -> [UInt8]? { contents.piece(of: info, at: offset) }
  /// All of it comes with `finish`.
  package func write(_ snapshot: Snapshot, pieces: Range<Int>) -> Bool { !contents.isFull }

  package func finish(_ snapshot: Snapshot) -> Bool {
    guard !contents.isFull else { return false }
    contents.keep(snapshot)
    return true
  }

  package func dropSnapshots(after number: UInt64) -> Bool {
    contents.snapshots.removeAll { $0.info.number > number }
    return true
  }

  package func install(
    _ snapshot: Snapshot, _ state: consuming SnapshotContents, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])]
  ) -> Bool {
    contents.install(snapshot, ends: ends, records: records, checkpoints: state.checkpoints)
    return true
  }

  package func compact(retaining entries: UInt64, of unneeded: [UInt64]) {
    contents.compact(retaining: entries, of: unneeded)
  }
}

extension LogRecovery: LogReader where Source == SimulatedDisk {
  package var damages: [LogDamage] { report.damages }
}

struct SimulatedDiskError: Error, CustomStringConvertible {
  var description: String { "no such snapshot" }
}
