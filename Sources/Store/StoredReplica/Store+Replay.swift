import EventLog
import Primitives
import Replica
import Storage

/// Store operations that need the replica's types, which the store does not know.
extension StoreReader {
  /// Decodes and verifies a snapshot of this store's cluster.
  package func contents(of snapshot: Snapshot) throws(CodecError) -> SnapshotContents {
    try SnapshotContents(snapshot.info, snapshot.bytes, cluster: identity.cluster, origins: Limits.originsMax)
  }

  /// Whether a repair of the book is unfinished, so that the history tables may hold wrong rows.
  package var isUnderRepair: Bool { (try? record(RecordKey.findings).map(FindingLog.init(bytes:)))?.openOfBook != nil }

  /// The newest timestamp that a commit has recorded as final. A backup's log may end before it.
  package var recordedFinal: Stamp {
    func stamp(_ key: String) -> Stamp {
      let value = try? record(key)?.withReader { (reader) throws(CodecError) in
        try reader.readFixed("stamp", as: UInt64.self)
      }
      return Stamp(value ?? 0)
    }
    return max(stamp(RecordKey.finalStamp), stamp(RecordKey.finalTransfer))
  }

  /// Whether a snapshot covers every entry that the log has dropped.
  package func isCovered(by snapshot: Snapshot) -> Bool {
    logBase.enumerated().allSatisfy { place, dropped in
      dropped == 0 || place < snapshot.bases.count && snapshot.bases[place].head.sequence >= dropped
    }
  }
}

extension StoreLog {
  /// Replaces the table of checkpoints and the record of the newest one.
  package func rewrite(_ checkpoints: CheckpointList) throws(StoreError) {
    let records = checkpoints.newest.map { [(key: RecordKey.checkpoint, value: $0.bytes)] } ?? []
    try commit(batches: [], records: records, checkpoints: checkpoints)
  }
}

extension SnapshotContents {
  package var historySeed: HistorySeed {
    let counts = HistoryCounts(entries: info.entries, orders: finalOrders, fills: finalFills)
    return HistorySeed(bases: bases, counts: counts, adminEntries: adminEntries, book: engine)
  }
}
