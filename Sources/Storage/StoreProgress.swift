import EventLog
import Primitives

/// How far a store that writes has come, for other threads.
package struct StoreProgress: Sendable {
  /// The newest commit of the journal that the tables have, and the newest that no power cut takes from them.
  package internal(set) var filed: UInt64 = 0
  var synced: UInt64 = 0
  /// Of what is filed.
  package internal(set) var heads: [OriginIndex: Head] = [:]
  package internal(set) var snapshots: [SnapshotInfo] = []
  package internal(set) var auditPosition = OrderKey.zero
  package internal(set) var counts = AuditCounts()
  /// Of the fills through `auditPosition`; nil until somebody has asked for it.
  package internal(set) var tradesHash: Hash256?
  package internal(set) var pageDamage: StoreError?
  var chainStarts: [OriginIndex: Hash256] = [:]
  /// Length of the write-ahead log after the last commit, and how much of it a reader keeps there.
  package internal(set) var walBytes: UInt64 = 0
  package internal(set) var walHeldBytes: UInt64 = 0
}

extension Store {
  /// - Complexity: O(new fills × log orders), once `tradesHash` has been called.
  package func progress() -> StoreProgress {
    let trades = tape.state == nil ? nil : try? tradesHash().hash
    return StoreProgress(
      filed: journal?.mark.filed ?? 0, synced: journal?.synced ?? 0, heads: heads, snapshots: snapshots,
      auditPosition: auditPosition, counts: counts(), tradesHash: trades, pageDamage: pageDamage,
      chainStarts: chainStarts, walBytes: UInt64(checkpointer?.pages ?? 0) * UInt64(Self.pageBytes),
      walHeldBytes: UInt64(checkpointer?.heldPages ?? 0) * UInt64(Self.pageBytes))
  }

  /// Makes a store that only reads see the file as it is now, until `endReading`.
  /// - Parameter writer: of the store that writes, taken before this call.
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
