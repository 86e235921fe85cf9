import EventLog
import Primitives
import Storage
import StoredReplica

extension NodeFile {
  /// Drops the log before the newest intact snapshot that the history tables have reached, and all snapshots that a
  /// start could then no longer use. Other nodes that join this file's node begin from that snapshot. It closes this
  /// file.
  /// - Parameter directory: this file's directory, which no other store has open.
  /// - Returns: that snapshot; nil if there is none, in which case nothing has changed.
  package func dropLogBeforeSnapshot(in directory: String) throws -> SnapshotInfo? {
    let sound = try store.snapshots.filter { try isSound(store.snapshot($0)) }
    let entries = store.counts().entries
    store.close()
    guard let base = sound.last(where: { $0.entries <= entries }) else { return nil }
    let writer = try Store.open(directory: directory, identity: store.identity)
    defer { writer.close(checkpointingWAL: true) }
    for info in writer.reader.snapshots where info.number < base.number || !sound.contains(info) {
      try writer.log.drop(info)
    }
    try writer.log.beginLogs(at: base)
    return base
  }

  private func isSound(_ snapshot: Snapshot) -> Bool {
    guard snapshot.isIntact, store.isCovered(by: snapshot) else { return false }
    do {
      let contents = try store.contents(of: snapshot)
      return contents.bases == snapshot.bases
    } catch {
      return false
    }
  }
}
