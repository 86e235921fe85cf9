import EventLog
import Primitives
import Storage
import StoredReplica

extension NodeFile {
  /// Drops the log before the newest sound snapshot that the tables have reached, and all snapshots that no start could
  /// use then. Other nodes join such a file's node from that snapshot. It closes this file.
  /// - Parameter directory: of this file, which no other store has open.
  /// - Returns: that snapshot; nil if there is none, and nothing has changed.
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
    guard SHA256().hash(snapshot.bytes) == snapshot.info.hash, store.isCovered(by: snapshot) else { return false }
    do {
      let contents = try store.contents(of: snapshot)
      return contents.bases == snapshot.bases
    } catch {
      return false
    }
  }
}
