/// Why a page is not stored.
enum PageFault: Error {
  case tooEarly
  case wrong(String)
}

extension TableWriter {
  func checkTypes(_ row: [HistoryPage.Value], _ table: DerivedTable) throws {
    guard row.count == table.columns.count + 1 else {
      throw PageFault.wrong("its table \(table.name) has other columns")
    }
    for (place, value) in row.enumerated() where value.integer == nil {
      // A change leaves out the terms that it keeps.
      let isLoose =
        place > 0 && (table.sql.looseColumns.contains(table.columns[place - 1]) || table.name == "instrument_changes")
      guard isLoose else { throw PageFault.wrong("a row of \(table.name) lacks a number") }
    }
  }
}

extension SQLiteStatement {
  /// Spares the conversion of each value to `any SQLiteValue`.
  func run(row: [HistoryPage.Value]) throws(StoreError) {
    for (place, value) in row.enumerated() { _ = value.bind(to: handle, at: CInt(place + 1)) }
    _ = try step()
    reset()
  }
}
