import EventLog
import Primitives
import Replica

/// Snapshots, and the compaction of the log below them. Each change is a transaction of its own.
extension SimulatedDisk {
  private struct NoSuchSnapshot: Error {}

  package var snapshots: [SnapshotInfo] { storedSnapshots.map(\.info) }
  package var isCompacted: Bool { !bases.isEmpty }

  package func snapshot(_ info: SnapshotInfo) throws -> Snapshot {
    guard let snapshot = storedSnapshots.first(where: { $0.info == info }) else { throw NoSuchSnapshot() }
    return snapshot
  }

  /// Empty if the piece is not there.
  package func piece(of info: SnapshotInfo, at offset: UInt64) -> [UInt8]? {
    (try? snapshot(info))?.piece(Int(offset) / Limits.snapshotPieceBytes) ?? []
  }

  /// `finish` stores all pieces at once.
  package func write(_ snapshot: Snapshot, pieces: Range<Int>) -> Bool { !isFull }

  package func finish(_ snapshot: Snapshot) -> Bool {
    guard !isFull else { return false }
    storedSnapshots.removeAll { $0.info.number == snapshot.info.number }
    storedSnapshots.append(snapshot)
    storedSnapshots.sort { $0.info.number < $1.info.number }
    let kept = SnapshotInfo.kept(snapshots, audited: history.entries)
    storedSnapshots.removeAll { !kept.contains($0.info) }
    return true
  }

  package func drop(_ info: SnapshotInfo) { storedSnapshots.removeAll { $0.info == info } }

  package func dropSnapshots(after number: UInt64) -> Bool {
    storedSnapshots.removeAll { $0.info.number > number }
    return true
  }

  package func install(
    _ snapshot: Snapshot, _ contents: consuming SnapshotContents, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])]
  ) -> Bool {
    precondition(pending == nil, "a snapshot is installed between commits")
    seal(ends)
    for (index, base) in snapshot.bases.enumerated() {
      let origin = OriginIndex(UInt32(index))
      guard base.head.sequence > bases[origin]?.head.sequence ?? 0,
        rows(of: origin).first(where: { $0.lastSequence == base.head.sequence })?.hash != base.head.hash
      else { continue }
      if index < logs.count { logs[index].removeAll() }
      bases[origin] = base
    }
    storedSnapshots = [snapshot]
    checkpoints = contents.checkpoints
    let newest = snapshot.bases.map(\.stamp).max() ?? .zero
    history = (OrderKey(stamp: newest, origin: OriginIndex(UInt32(Limits.originsMax - 1))), snapshot.info.entries)
    keep(records, removing: [])
    return true
  }

  package func compact(retaining entries: UInt64, of unneeded: [UInt64]) {
    guard storedSnapshots.count >= Limits.snapshotGenerations, let oldest = storedSnapshots.first,
      history.entries >= oldest.info.entries
    else { return }
    for (index, base) in oldest.bases.enumerated() where index < min(logs.count, unneeded.count) {
      let held = logs[index].last?.lastSequence ?? 0
      let limit = min(base.head.sequence, held - min(held, entries), unneeded[index])
      guard let base = lastBase(of: index, through: limit) else { continue }
      begin(OriginIndex(UInt32(index)), at: base)
    }
  }

  package func beginLog(after hole: LogHole) -> Bool? {
    let index = hole.origin.int
    if bases[hole.origin]?.head.sequence ?? 0 >= hole.through { return true }
    let first = storedSnapshots.firstIndex {
      index < $0.bases.count && $0.bases[index].head.sequence >= hole.through && $0.info.entries <= history.entries
    }
    guard let first, let base = lastBase(of: index, through: storedSnapshots[first].bases[index].head.sequence),
      base.head.sequence >= hole.through
    else { return false }
    storedSnapshots.removeSubrange(..<first)
    setAside(hole.origin) { $0.lastSequence <= hole.through }
    begin(hole.origin, at: base)
    return true
  }

  /// The end of the last row at or below a sequence.
  private func lastBase(of index: Int, through sequence: UInt64) -> LogBase? {
    guard let last = logs[index].last(where: { $0.lastSequence <= sequence }), let hash = last.hash else { return nil }
    return LogBase(head: Head(sequence: last.lastSequence, hash: hash), stamp: last.lastStamp)
  }

  private func begin(_ origin: OriginIndex, at base: LogBase) {
    bases[origin] = base
    logs[origin.int].removeAll { $0.lastSequence <= base.head.sequence }
  }
}
