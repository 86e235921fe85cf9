import EventLog
import Primitives

/// The progress of the writing store, for other threads.
package struct StoreProgress: Sendable {
  /// The newest journal commit that the tables hold, and the newest of those that is synced.
  package internal(set) var filed: UInt64 = 0
  var synced: UInt64 = 0
  /// Covers filed commits only.
  package internal(set) var heads: [OriginIndex: Head] = [:]
  package internal(set) var snapshots: [SnapshotInfo] = []
  package internal(set) var auditPosition = OrderKey.zero
  package internal(set) var counts = AuditCounts()
  /// Changes whenever fills or their orders are rewritten.
  package internal(set) var tradesEdition: UInt64 = 0
  package internal(set) var pageDamage: StoreError?
  var chainStarts: [OriginIndex: Hash256] = [:]
  /// Length of the write-ahead log after the last commit, and how much of it a reader keeps there.
  package internal(set) var walBytes: UInt64 = 0
  package internal(set) var walHeldBytes: UInt64 = 0
  /// Whether `Store.extendIndex` has work to do.
  package internal(set) var isIndexing = false
}

extension Store {
  package func progress() -> StoreProgress {
    StoreProgress(
      filed: journal?.mark.filed ?? 0, synced: journal?.synced ?? 0, heads: heads, snapshots: snapshots,
      auditPosition: auditPosition, counts: counts(), tradesEdition: tape.edition, pageDamage: pageDamage,
      chainStarts: chainStarts, walBytes: UInt64(checkpointer?.pages ?? 0) * UInt64(Self.pageBytes),
      walHeldBytes: UInt64(checkpointer?.heldPages ?? 0) * UInt64(Self.pageBytes), isIndexing: isIndexing)
  }

  /// Makes a store that only reads see the file as it is now, until `endReading`.
  /// - Parameter writer: the writing store's progress, taken before this call.
  package func beginReading(behind writer: StoreProgress) throws(StoreError) {
    try database.run("BEGIN")
    chainStarts = writer.chainStarts
    let version = try database.integer("PRAGMA data_version")
    guard version != dataVersion else { return }
    try loadSnapshots()
    try loadAuditState()
    dataVersion = version
  }

  package func endReading() { if database.isInTransaction { try? database.run("ROLLBACK") } }
}
