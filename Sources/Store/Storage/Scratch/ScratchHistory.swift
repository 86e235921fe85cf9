import EventLog
import Foundation
import OrderBook
import Primitives

/// A second set of history tables, in a temporary directory. The directory is deleted when the last reference is
/// released.
///
/// A verification derives these tables from the log, and compares them with the node's own tables.
public final class ScratchHistory {
  let store: Store
  /// The number of fills before the first derived one.
  private(set) var firstFill: UInt64 = 0
  /// Likewise for transfers.
  private(set) var firstTransfer = 0
  private(set) var startsFromSnapshot = false
  /// Smaller than a node's, so that the memory of a check soon stops growing with the history.
  private static let cacheKilobytes = min(16_384, Store.cacheKilobytes)

  /// - Throws: `notWritable` if there is no room for temporary files; they grow as large as a node's tables.
  init() throws(StoreError) {
    let identity = StoreIdentity(cluster: .zero, node: NodeID(.zero))
    store = try Store.open(directory: ScratchLocation.path("rialto-derived"), identity: identity, isScratch: true)
    try store.file.database.execute("PRAGMA cache_size = -\(Self.cacheKilobytes)")
    // Nobody asks these tables about an account.
    try store.file.writeUnsynced { [store] in while try StoreSchema.dropOlderIndex(store.file.database) {} }
    try store.file.database.execute("CREATE TABLE derived_from (origin INTEGER PRIMARY KEY, sequence INTEGER NOT NULL)")
  }

  deinit {
    store.close()
    try? FileManager.default.removeItem(atPath: store.reader.directory)
  }

  public var counts: HistoryCounts { store.reader.counts() }

  /// As `StoreReader.balances`.
  public func balances() throws(StoreError) -> [Balance] { try store.reader.balances() }

  /// Starts the empty tables from a snapshot; earlier history stays unknown.
  public func begin(from seed: HistorySeed) throws(StoreError) {
    try store.file.writeUnsynced { try store.history.insert(seed) }
    store.reader.restartHistory(at: seed.state)
    startsFromSnapshot = true
    (firstFill, firstTransfer) = (seed.counts.fills, seed.money.transfers?.start ?? 0)
    for (index, base) in seed.bases.enumerated() where base.head.sequence > 0 {
      try store.file.database.run(
        "INSERT INTO derived_from (origin, sequence) VALUES (?, ?)", [index, base.head.sequence])
    }
  }

  /// As `HistoryWriter.writeHistory`.
  public func write(_ run: AppliedRun) throws(StoreError) { try store.history.writeHistory(run) }
}

extension StoreReader {
  /// The scratch database in which the history tables are derived again for comparison. The first call creates it,
  /// because few readers need it.
  /// - Returns: nil unless the file was opened with `holdingStill`.
  package func scratchHistory() throws(StoreError) -> ScratchHistory? {
    guard isHeldStill, database.isOpen, derived == nil else { return derived }
    let scratch = try ScratchHistory()
    // A comparison finds each row by its key.
    for index in [
      "orders_by_end", "orders_still_open", "fills_by_maker", "fills_by_taker", "fills_by_instrument",
      "transfers_by_stamp",
    ] { try scratch.store.file.writeUnsynced { try scratch.store.file.database.execute("DROP INDEX \(index)") } }
    // The open transaction sees the attached file as it is when it first reads from it.
    try database.attach(scratch.store.reader.path, as: "derived")
    derived = scratch
    return scratch
  }
}
