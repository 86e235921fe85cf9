import EventLog
import Primitives

/// Replaces the log, the history tables or the owner of a file.
extension Store {
  /// Installs a snapshot that was fetched from peers, in one synced transaction.
  ///
  /// A log that reaches the end of the snapshot stays. Any other log is deleted and restarts where the snapshot ends.
  /// Rows beyond the end of a sealed log move into `void_log`. The history tables continue from `seed`, and keep their
  /// older rows as a `HistorySpan`.
  /// - Parameters:
  ///   - ends: the sequence number after which an origin's log ends permanently.
  ///   - checkpoints: the snapshot's checkpoints, which replace the stored ones.
  /// - Throws: `io` stops all writing.
  public func install(
    _ snapshot: Snapshot, ends: [(origin: OriginIndex, sequence: UInt64)],
    records: [(key: String, value: [UInt8])], seed: HistorySeed, checkpoints: CheckpointList, isBookWrong: Bool = false
  ) throws(StoreError) {
    try file.write {
      try log.skip(to: snapshot, ends: ends)
      for record in records { try log.put(record.key, record.value) }
      try history.skipHistory(to: seed, checkpoints, isBookWrong: isBookWrong)
      try log.replace(with: checkpoints)
    }
    reader.restartHistory(at: seed.state)
    try log.beginAgain(with: [snapshot.info], checkpoints)
  }

  /// Moves the whole log into `void_log` and empties the history tables. A compacted log is useless without its
  /// snapshot.
  /// - Throws: `io` stops all writing.
  public func forgetLog() throws(StoreError) {
    try file.write {
      try log.setAllAside()
      try history.deleteHistoryRows()
      try log.replace(with: CheckpointList())
    }
    reader.restartHistory(at: HistoryState())
    try log.beginAgain(with: [], CheckpointList())
  }

  /// Gives the file to another node, and closes the store.
  /// - Parameters:
  ///   - records: are written after `removing` is deleted.
  package func handOver(
    to node: NodeID, removing keys: [String], records: [(key: String, value: [UInt8])]
  ) throws(StoreError) {
    try file.write {
      for key in keys { try file.database.run("DELETE FROM records WHERE key = ?", [key]) }
      for record in records { try log.put(record.key, record.value) }
      try file.database.run("UPDATE identity SET value = ? WHERE name = 'node'", [node.description])
    }
    try file.database.checkpointWAL()
    close()
  }
}
