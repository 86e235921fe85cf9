extension TableWriter {
  /// Gives a compacted file its row, so that nobody has to infer it again.
  func settleHistoryStart() throws(StoreError) {
    guard !reader.logBases.isEmpty, try reader.storedStart() == nil else { return }
    try file.write { try save(reader.inferredStart()) }
  }

  /// - Precondition: in a transaction, as for the following.
  func save(_ start: HistoryStart) throws(StoreError) {
    try database.run(
      "INSERT OR REPLACE INTO history_start VALUES (1, ?, ?, ?, ?, ?)",
      [start.mark.stamp, start.mark.fills, start.lacksStamps ? 1 : 0, start.savedHash?.bytes, start.fetch?.bytes])
  }

  func forgetHistoryStart() throws(StoreError) {
    try database.run("DELETE FROM history_start")
    try save(spans: [])
  }
}

extension AuditSeed {
  /// Where tables begin that have nothing but this seed.
  var historyStart: HistoryStart {
    guard counts.orders > 0 else { return HistoryStart() }
    return HistoryStart(mark: HistoryMark(fills: counts.fills, stamp: state.position.stamp), lacksStamps: !open.isEmpty)
  }
}
