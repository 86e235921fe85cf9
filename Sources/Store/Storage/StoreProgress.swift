import EventLog
import Primitives

/// A summary of what the store has written so far, for other threads to read.
package struct StoreProgress: Sendable {
  /// The newest journal commit that the database holds, and the newest one that is also synced there.
  package internal(set) var filed: UInt64 = 0
  var synced: UInt64 = 0
  /// Covers filed commits only.
  package internal(set) var heads: [OriginIndex: Head] = [:]
  package internal(set) var snapshots: [SnapshotInfo] = []
  package internal(set) var historyPosition = OrderKey.zero
  package internal(set) var counts = HistoryCounts()
  /// Changes whenever fills or their orders are rewritten.
  package internal(set) var tradesEdition: UInt64 = 0
  package internal(set) var pageDamage: StoreError?
  var chainStarts: [OriginIndex: Hash256] = [:]
  /// Length of the write-ahead log after the last commit, and how much of it a reader keeps there.
  package internal(set) var walBytes: UInt64 = 0
  package internal(set) var walHeldBytes: UInt64 = 0
  /// Whether `HistoryWriter.extendIndex` has work to do.
  package internal(set) var isIndexing = false
}

extension StoreProgress {
  package init(_ store: Store) { self.init(store.file, store.reader, store.log.journal, store.history.index) }

  init(_ file: StoreFile, _ reader: StoreReader, _ journal: StoreLog.JournalFiler?, _ index: IndexWriter) {
    self.init(
      filed: journal?.mark.filed ?? 0, synced: journal?.synced ?? 0, heads: reader.heads, snapshots: reader.snapshots,
      historyPosition: reader.historyPosition, counts: reader.counts(), tradesEdition: reader.tape.edition,
      pageDamage: reader.pageDamage, chainStarts: reader.chainStarts,
      walBytes: UInt64(file.checkpointer?.pages ?? 0) * UInt64(Store.pageBytes),
      walHeldBytes: UInt64(file.checkpointer?.heldPages ?? 0) * UInt64(Store.pageBytes), isIndexing: index.isIndexing)
  }
}
