import CSQLite

/// Inserts rows that come by the million, many with one statement: SQLite then opens the table and its indexes once,
/// and stays at their ends. That takes half the time.
package struct BulkInsert {
  private static let rowsAtOnce = 64

  /// Gives a row's values to the statement, in the order of the columns.
  package struct Row {
    fileprivate let handle: OpaquePointer
    /// The integer that each parameter holds. Most columns repeat, and comparing is cheaper than binding.
    fileprivate let bound: UnsafeMutablePointer<Int64?>
    fileprivate var place: CInt = 0

    @inline(__always) package mutating func put(_ value: Int64) {
      place += 1
      guard bound[Int(place)] != value else { return }
      bound[Int(place)] = value
      sqlite3_bind_int64(handle, place, value)
    }

    mutating func put(value: some SQLiteValue) {
      place += 1
      bound[Int(place)] = nil
      _ = value.bind(to: handle, at: place)
    }
  }

  private let one: String
  private let many: String

  /// - Parameters:
  ///   - columns: with commas between them.
  ///   - onConflict: as SQL names it. With `ABORT`, SQLite would copy pages to roll back a single statement, although
  ///     a failure rolls back the whole transaction anyway.
  package init(into table: String, _ columns: String, onConflict: String = "FAIL") {
    let row = "(" + columns.split(separator: ",").map { _ in "?" }.joined(separator: ", ") + ")"
    one = "INSERT OR \(onConflict) INTO \(table) (\(columns)) VALUES \(row)"
    many = one + String(repeating: ", \(row)", count: Self.rowsAtOnce - 1)
  }

  /// - Parameter fill: is called for each place from 0 to `count`, in order. It MUST put one value for each column.
  package func run(_ count: Int, in database: SQLiteConnection, _ fill: (Int, inout Row) -> Void) throws(StoreError) {
    var next = 0
    for (sql, rows) in [(many, Self.rowsAtOnce), (one, 1)] where count - next >= rows {
      let statement = try database.statement(sql)
      let places = Int(sqlite3_bind_parameter_count(statement.handle)) + 1
      let bound = UnsafeMutablePointer<Int64?>.allocate(capacity: places)
      defer { bound.deallocate() }
      bound.initialize(repeating: nil, count: places)
      while count - next >= rows {
        var row = Row(handle: statement.handle, bound: bound)
        for place in next..<next + rows { fill(place, &row) }
        _ = try statement.step()
        statement.reset()
        next += rows
      }
    }
  }
}
