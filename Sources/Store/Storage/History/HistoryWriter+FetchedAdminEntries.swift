import OrderBook
import Primitives

extension HistoryWriter {
  /// Stores consecutive rows of another member, newest first. It never replaces a row.
  /// - Returns: false, and stores nothing, unless they fit between the rows of this file.
  package func adopt(_ fetched: [AdminEntry]) throws(StoreError) -> Bool {
    guard let newest = fetched.first, let oldest = fetched.last else { return false }
    var isStored = false
    try writeOnRestoredRows {
      guard oldest.number > 0, try newest.number <= reader.adminCount(), newest.stamp <= reader.audit.position.stamp,
        zip(fetched, fetched.dropFirst()).allSatisfy({ $0.number == $1.number &+ 1 })
      else { return }
      let all =
        try reader.adminEntries(from: oldest.number, count: 1) + fetched
        + reader.adminEntries(downFrom: oldest.number - 1, count: 1)
      guard zip(all, all.dropFirst()).allSatisfy({ $0.number > $1.number && $0.key > $1.key }),
        Set(fetched.map(\.entry)).count == fetched.count
      else { return }
      for dot in fetched.map(\.entry) {
        guard PackedDot.canEncode(dot), try database.integer("SELECT 1 FROM admin_entries WHERE dot = ?", [dot]) == nil
        else { return }
      }
      try insert(adminEntries: fetched)
      isStored = true
    }
    return isStored
  }
}

extension AdminEntry {
  fileprivate var key: OrderKey { OrderKey(stamp: stamp, origin: entry.origin) }
}
