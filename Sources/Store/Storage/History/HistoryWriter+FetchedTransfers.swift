import OrderBook
import Primitives

extension HistoryWriter {
  /// Searches the table for missing rows, whatever has removed them. It indexes all transfers again if their postings
  /// do not add up.
  /// - Returns: the gaps, newest first.
  /// - Complexity: O(transfers).
  package func findTransferGaps() throws(StoreError) -> [ClosedRange<UInt64>] {
    if try reader.missingTransfers() != reader.transferGaps() { try writeOnRestoredRows { try noteTransferGaps() } }
    if try reader.miscountsTransferPostings() { try writeOnRestoredRows { try index.restartTransfers() } }
    return try reader.transferGaps()
  }

  /// Stores consecutive rows of another member, newest first. It never replaces a row.
  /// - Returns: false, and stores nothing, unless they lie in a gap and fit between the rows of this file.
  package func adopt(_ fetched: [NumberedTransfer]) throws(StoreError) -> Bool {
    guard let newest = fetched.first, let oldest = fetched.last else { return false }
    var isStored = false
    try writeOnRestoredRows {
      guard let gap = try reader.transferGaps().first(where: { $0.contains(newest.number) }),
        gap.contains(oldest.number), zip(fetched, fetched.dropFirst()).allSatisfy({ $0.number == $1.number &+ 1 })
      else { return }
      let all =
        try reader.transfers(from: gap.upperBound + 1, count: 1) + fetched
        + reader.transfers(downFrom: gap.lowerBound - 1, count: 1)
      guard zip(all, all.dropFirst()).allSatisfy({ $0.record.key > $1.record.key }),
        Set(fetched.map(\.record.entry)).count == fetched.count
      else { return }
      for dot in fetched.map(\.record.entry) {
        guard PackedDot.canEncode(dot), try database.integer("SELECT 1 FROM transfers WHERE dot = ?", [dot]) == nil
        else { return }
      }
      try insert(fetched.reversed())
      try database.run("DELETE FROM \(StoreSchema.transferGapsTable) WHERE last = ?", [gap.upperBound])
      for rest in gap.gaps(around: oldest.number...newest.number) { try insert(transferGap: rest) }
      isStored = true
    }
    return isStored
  }
}

extension ClosedRange<UInt64> {
  /// What remains of a gap once these numbers in it are filled, newest first.
  package func gaps(around filled: Self) -> [Self] {
    (filled.upperBound < upperBound ? [filled.upperBound + 1...upperBound] : [])
      + (lowerBound < filled.lowerBound ? [lowerBound...filled.lowerBound - 1] : [])
  }
}
