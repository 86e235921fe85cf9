import EventLog
import Gossip
import Primitives
import Replica
import Runtime
import Testing

/// A fake disk that consists of plain arrays, which tests may change. It does not verify the data that it returns.
final class ListDisk: Disk {
  /// In the order in which they were written.
  var log: [Batch] = []
  private var void: [Batch] = []
  var stored: [(key: String, value: [UInt8])] = []
  var kept: [Snapshot] = []
  /// By origin, entries that are no longer kept as entries.
  var compacted: [UInt64] = []
  /// The snapshot that it was told to start from.
  var installed: (snapshot: Snapshot, records: [(key: String, value: [UInt8])])?

  var takesPieces: (Range<Int>) -> Bool = { _ in true }
  /// Whether this snapshot is written by now.
  var hasWritten: (Snapshot) -> Bool = { _ in true }

  struct Reader: LogReader {
    var rest: [Batch]
    var damages: [LogDamage] { [] }
    mutating func next() -> Batch? { rest.isEmpty ? nil : rest.removeFirst() }
  }

  /// In the order in which they are applied.
  func batches(above bases: [LogBase]) -> [Batch] {
    log.filter { $0.origin.int >= bases.count || $0.firstSequence > bases[$0.origin.int].head.sequence }
      .sorted { $0.firstKey < $1.firstKey }
  }

  // MARK: At a start

  func record(_ key: String) -> [UInt8]? { stored.last { $0.key == key }?.value }
  func keep(_ records: [(key: String, value: [UInt8])], removing keys: [String]) {
    stored += records
    stored.removeAll { keys.contains($0.key) }
  }
  var snapshots: [SnapshotInfo] { kept.map(\.info) }
  func snapshot(_ info: SnapshotInfo) throws -> Snapshot { try #require(kept.first { $0.info == info }) }
  func drop(_ info: SnapshotInfo) { kept.removeAll { $0.info == info } }
  var isCompacted: Bool { false }
  func forgetLog() { log = [] }
  var historyKey: OrderKey { .zero }
  /// So it starts from any snapshot that it has.
  var historyEntries: UInt64 { startsFromSnapshot ? .max : 0 }
  var startsFromSnapshot = false

  func recover(
    own: OriginIndex?, from bases: [LogBase], chainStart: (OriginIndex) -> Hash256,
    willCut: ([LogDamage]) throws -> Void, _ body: (Batch) throws -> Void
  ) throws -> RecoveryReport {
    try batches(above: bases).forEach(body)
    return RecoveryReport()
  }

  func voidBatches(of origin: OriginIndex, from: UInt64, through: UInt64, chainStart: Hash256) -> [Batch] {
    void.filter { $0.origin == origin && (from...through).contains($0.firstSequence) }
  }

  func lostEnds(besides holes: [LogHole]) -> [LogHole] { [] }
  func restoreCheckpoints(_ list: CheckpointList) {}

  // MARK: While the node runs

  func write(_ write: DiskWrite) -> DiskProgress {
    log += write.batches
    for end in write.ends {
      func isCut(_ batch: Batch) -> Bool { batch.origin == end.origin && batch.lastSequence > end.sequence }
      void += log.filter(isCut)
      log.removeAll(where: isCut)
    }
    stored += write.records
    return .durable
  }

  func base(of origin: OriginIndex) -> LogBase? {
    guard origin.int < compacted.count else { return nil }
    return LogBase(head: Head(sequence: compacted[origin.int], hash: .zero), stamp: .zero)
  }

  func end(of origin: OriginIndex) -> UInt64 { log.last { $0.origin == origin }?.lastSequence ?? 0 }

  func soundBatches(_ range: LogRange, chainStart: Hash256, bytesMax: Int) -> [SealedBatch] {
    var next = range.from
    var found: [SealedBatch] = []
    for batch in log where batch.origin == range.origin && batch.firstSequence == next {
      guard next <= range.through else { break }
      found.append(batch.sealed)
      next = batch.lastSequence + 1
    }
    return found
  }

  func reader(from bases: [LogBase], chainStart: @escaping (OriginIndex) -> Hash256) -> Reader {
    Reader(rest: batches(above: bases))
  }

  func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, end: (OriginIndex) -> Head?,
    isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) -> [LogHole]? { [] }

  func repair(_ hole: LogHole, _ batches: [Batch]) -> Bool? { false }
  func beginLog(after hole: LogHole) -> Bool? { false }

  // MARK: Snapshots

  func piece(of info: SnapshotInfo, at offset: UInt64) -> [UInt8]? {
    let pieces = kept.first { $0.info == info }?.pieces ?? []
    let index = Int(offset) / Limits.snapshotPieceBytes
    return index < pieces.count ? pieces[index] : []
  }

  func write(_ snapshot: Snapshot, pieces: Range<Int>) -> Bool { takesPieces(pieces) }

  func finish(_ snapshot: Snapshot) -> Bool {
    guard hasWritten(snapshot) else { return false }
    kept = (kept + [snapshot]).suffix(Limits.snapshotGenerations)
    return true
  }

  func dropSnapshots(after number: UInt64) -> Bool {
    kept.removeAll { $0.info.number > number }
    return true
  }

  func install(
    _ snapshot: Snapshot, _ contents: consuming SnapshotContents, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])]
  ) -> Bool {
    installed = (snapshot, records)
    return true
  }

  func compact(retaining entries: UInt64, of unneeded: [UInt64]) {}
}
