import CSQLite

/// Copies the readable rows of an attached database, `damaged`, into this file.
extension Salvager {
  private static let rowsAtOnce: Int64 = 10_000

  /// - Returns: false, and nothing is copied, if a part of it cannot be read.
  func copy(_ table: String) throws(StoreError) -> Bool {
    let sql = try copying(table)
    return try succeeds { try database.run(sql) }
  }

  private func copying(_ table: String) throws(StoreError) -> String {
    // Columns that are worked out are not among these, and cannot be written.
    var names = try database.rows("SELECT name FROM pragma_table_info('\(table)')") { $0.string(0) }
    // An earlier version may have written the damaged file.
    let known = try? database.rows("SELECT name FROM pragma_table_info('\(table)', 'damaged')") { $0.string(0) }
    if let known, !known.isEmpty { names.removeAll { !known.contains($0) } }
    let columns = names.joined(separator: ", ")
    return "INSERT OR REPLACE INTO main.\(table) (\(columns)) SELECT \(columns) FROM damaged.\(table)"
  }

  /// Copies the rows before the first that cannot be read, and those after the last.
  /// - Parameter key: the column by which the table is sorted.
  /// - Returns: whether these are all.
  func copyFromBothEnds(_ table: String, by key: String) throws(StoreError) -> Bool {
    if try copy(table) { return true }
    let first = try copyRun(of: table, by: key, upwards: true, until: nil)
    _ = try copyRun(of: table, by: key, upwards: false, until: first)
    return false
  }

  /// Copies rows from one end on, up to the first that cannot be read.
  /// - Parameter end: key of a row before which to stop.
  /// - Returns: the key of the last row that was copied.
  private func copyRun(
    of table: String, by key: String, upwards: Bool, until end: (any SQLiteValue)?
  ) throws(StoreError) -> (any SQLiteValue)? {
    let copying = try copying(table)
    var last: (any SQLiteValue)?
    var count = Self.rowsAtOnce
    while count > 0 {
      var (conditions, bounds) = ([String](), [any SQLiteValue]())
      for (value, sign) in [(last, upwards ? ">" : "<"), (end, upwards ? "<" : ">")] {
        guard let value else { continue }
        conditions.append("\(key) \(sign) ?")
        bounds.append(value)
      }
      let rows =
        (conditions.isEmpty ? "" : "WHERE " + conditions.joined(separator: " AND "))
        + " ORDER BY \(key) \(upwards ? "ASC" : "DESC") LIMIT \(count)"
      let newest = "SELECT \(upwards ? "max" : "min")(\(key)) FROM (SELECT \(key) FROM damaged.\(table) \(rows))"
      var next: (any SQLiteValue)?
      let isCopied = try succeeds {
        next = try database.first(newest, bounds) { row -> (any SQLiteValue)? in
          if row.isNull(0) { return nil }
          return row.isInteger(0) ? row.int(0) as any SQLiteValue : row.string(0)
        }
        try database.run("\(copying) \(rows)", bounds)
      }
      guard isCopied else {
        count /= 2
        continue
      }
      guard let next else { break }
      last = next
    }
    return last
  }

  // MARK: Large tables

  /// Copies every row that can be read.
  /// - Returns: rows that cannot.
  func copyRows(of table: String, _ columns: String) throws(StoreError) -> [ClosedRange<Int64>] {
    guard let last = try lastRow(of: table) else { return [] }
    let copying = """
      INSERT INTO main.\(table) (rowid, \(columns))
      SELECT rowid, \(columns) FROM damaged.\(table) WHERE rowid BETWEEN ? AND ?
      """
    var lost: [ClosedRange<Int64>] = []
    for first in stride(from: 1, through: last, by: Int64.Stride(Self.rowsAtOnce)) {
      try copyRows(first...min(last, first + Self.rowsAtOnce - 1), copying, &lost)
    }
    return lost
  }

  private func copyRows(
    _ rows: ClosedRange<Int64>, _ copying: String, _ lost: inout [ClosedRange<Int64>]
  ) throws(StoreError) {
    if try succeeds({ try database.run(copying, [rows.lowerBound, rows.upperBound]) }) { return }
    guard rows.count > 1 else {
      if let before = lost.last, before.upperBound + 1 == rows.lowerBound {
        lost[lost.count - 1] = before.lowerBound...rows.upperBound
      } else {
        lost.append(rows)
      }
      return
    }
    let middle = rows.lowerBound + (rows.upperBound - rows.lowerBound) / 2
    try copyRows(rows.lowerBound...middle, copying, &lost)
    try copyRows(middle + 1...rows.upperBound, copying, &lost)
  }

  /// The last row that can be reached, or one page of rows after it if that is not the last; nil if there is none.
  private func lastRow(of table: String) throws(StoreError) -> Int64? {
    var last: Int64?
    func reach(_ condition: String, _ values: [any SQLiteValue] = []) throws(StoreError) -> Bool {
      try succeeds {
        let found = try database.integer("SELECT max(rowid) FROM damaged.\(table) \(condition)", values)
        if let found { last = max(last ?? 0, found) }
      }
    }
    if try reach("") { return last }
    // The end is among what is lost: an index may know it.
    if table == "log", try reach("INDEXED BY log_by_origin WHERE origin >= 0") { return last }
    var (low, high) = (0 as Int64, Int64.max)
    while low + 1 < high {
      let middle = low + (high - low) / 2
      if try reach("WHERE rowid <= ?", [middle]) { low = middle } else { high = middle }
    }
    return (last ?? 0) + Int64(Store.pageBytes)
  }

  /// - Returns: false if something of it cannot be read, or is what no table may hold.
  private func succeeds(_ body: () throws -> Void) throws(StoreError) -> Bool {
    do {
      try body()
      return true
    } catch {
      let error = StoreError(error)
      switch error {
      case .corrupt: return false
      case .io(_, let code, _) where code & 0xff == SQLITE_IOERR: return false
      case .sqlite(let code, _) where [SQLITE_CONSTRAINT, SQLITE_MISMATCH].contains(code & 0xff): return false
      default: throw error
      }
    }
  }
}
