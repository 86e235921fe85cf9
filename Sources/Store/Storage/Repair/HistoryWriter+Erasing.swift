import EventLog
import Primitives

/// Deletes derived rows, so that they can be derived again.
extension HistoryWriter {
  /// Empties the history tables, so that they can be written again from the log.
  public func eraseHistory() throws(StoreError) {
    try file.writeUnsynced { try deleteHistoryRows() }
    reader.restartHistory(at: HistoryState())
  }

  /// - Parameter kept: admin entries and transfers up to this timestamp stay, since no snapshot has all of them.
  /// - Precondition: in a transaction.
  func deleteHistoryRows(keepingNumberedRowsThrough kept: Stamp? = nil) throws(StoreError) {
    for table in DerivedTable.all.map(\.name) + [RowChanges.table, StoreSchema.transferGapsTable] {
      if let kept, table == DerivedTable.adminEntries.name || table == DerivedTable.transfers.name {
        try database.run("DELETE FROM \(table) WHERE stamp > ?", [kept])
      } else {
        try database.run("DELETE FROM \(table)")
      }
    }
    try index.restart()
    try forgetHistoryStart()
    try dropReadModel()
    try writeState(HistoryState())
  }

  /// Rolls tables that have lost rows back to a snapshot; the log supplies the rest. Older rows stay.
  /// - Throws: `io` stops all writing.
  package func resumeHistory(from seed: HistorySeed) throws(StoreError) {
    try file.write {
      // The snapshot replaces these rows.
      for table in DerivedTable.all where table.scope == .state || table.name == "instruments" {
        try database.run("DELETE FROM \(table.name)")
      }
      for dot in seed.orderDots { try database.run("DELETE FROM orders WHERE dot = ?", [dot]) }
      try deleteEntryRows(after: seed.bases)
      for table in DerivedTable.all where table.scope == .fills {
        try database.run("DELETE FROM \(table.name) WHERE number > ?", [Int64(clamping: seed.counts.fills)])
      }
      try forgetHistoryStart()
      try insert(seed)
    }
    reader.restartHistory(at: seed.state)
  }

  /// Deletes the rows of the entries that a snapshot does not cover.
  func deleteEntryRows(after bases: [LogBase]) throws(StoreError) {
    for table in DerivedTable.all where table.scope == .entries {
      var next: Int64 = 0
      for (index, base) in bases.enumerated() {
        let origin = OriginIndex(UInt32(index))
        // Delete from the end of the previous origin's covered part to the start of this origin.
        try database.run(
          "DELETE FROM \(table.name) WHERE dot >= ? AND dot < ?", [next, Dot(origin: origin, sequence: 0)])
        next = PackedDot.encode(Dot(origin: origin, sequence: base.head.sequence)) + 1
      }
      try database.run("DELETE FROM \(table.name) WHERE dot >= ?", [next])
    }
  }
}
