import EventLog
import Primitives

/// Counts the orders and transfers in a node's file. It starts with the counts of the history tables, and then reads
/// the rest of the log in small steps.
package struct CommandTally {
  private static let batchesAtOnce = 64

  package private(set) var orders: UInt64
  /// A duplicate transfer is counted again while the history tables lack it.
  package private(set) var transfers: UInt64
  private let store: StoreReader
  private let logEnd: Stamp
  /// For each log that is left, the sequence after which its next batch begins.
  private var places: [(origin: OriginIndex, after: UInt64)] = []

  package init(_ store: StoreReader, logThrough logEnd: Stamp) throws(StoreError) {
    (self.store, self.logEnd) = (store, logEnd)
    orders = store.counts().orders
    transfers = try store.total(of: .transfers)
    for origin in store.origins() {
      places.append((origin, max(try store.lastBatch(of: origin, through: store.historyPosition.stamp).first, 1) - 1))
    }
  }

  /// - Returns: false if everything is counted.
  package mutating func step() throws(StoreError) -> Bool {
    guard let (origin, after) = places.popLast() else { return false }
    let rows = try store.logRows(of: origin, after: after, max: Self.batchesAtOnce).prefix { $0.firstStamp <= logEnd }
    if rows.count == Self.batchesAtOnce, let last = rows.last { places.append((origin, last.firstSequence)) }
    for row in rows {
      // Damage is a matter for verification.
      guard let sealed = row.sealed, let batch = try? Batch.decode(sealed, previous: .zero, store.sha) else { continue }
      for entry in batch.entries where OrderKey(stamp: entry.stamp, origin: origin) > store.historyPosition {
        if case .command(.order) = entry.payload { orders += 1 }
        if case .command(.transfer) = entry.payload { transfers += 1 }
      }
    }
    return true
  }
}
