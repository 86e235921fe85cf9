import CSQLite
import OrderBook

/// Inserts or looks up many rows with one SQL statement, for tables with millions of rows.
///
/// SQLite then opens the table and its indexes only once, and keeps its cursors at their ends. That takes half the time
/// of one statement per row.
struct BulkStatement {
  private static let rowsAtOnce = [64, 8, 1]
  /// For the texts and blobs of one statement. SQLite copies those that find no room, at an allocation each.
  private static let roomBytes = 32 * 1024

  /// Binds one row's values to the statement, in column order.
  struct Row {
    fileprivate let handle: OpaquePointer
    /// The integer that each parameter holds. Most columns repeat, and comparing is cheaper than binding.
    fileprivate let bound: UnsafeMutablePointer<Int64?>
    fileprivate var room: UnsafeMutableRawBufferPointer
    fileprivate var place: CInt = 0

    @inline(__always) mutating func put(_ value: Int64) {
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

    mutating func put(id: ClientOrderID) {
      if id.kind == .text { id.withText { put(text: $0) } } else { put(value: id) }
    }

    mutating func put(string: String) {
      var string = string
      string.withUTF8 { put(text: UnsafeRawBufferPointer($0)) }
    }

    mutating func put(text: UnsafeRawBufferPointer) {
      let kept = keep(text)
      _ = bindText(kept ?? text, to: handle, at: place, copying: kept == nil)
    }

    mutating func put(blob: UnsafeRawBufferPointer) {
      let kept = keep(blob)
      (kept ?? blob).bind(to: handle, at: place, copying: kept == nil)
    }

    /// Moves on to the next column, and copies its bytes if there is room.
    private mutating func keep(_ bytes: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
      place += 1
      bound[Int(place)] = nil
      guard bytes.count <= room.count else { return nil }
      let kept = UnsafeMutableRawBufferPointer(rebasing: room[..<bytes.count])
      kept.copyMemory(from: bytes)
      room = UnsafeMutableRawBufferPointer(rebasing: room[bytes.count...])
      return UnsafeRawBufferPointer(kept)
    }
  }

  private let statements: [(sql: String, rows: Int)]

  /// - Parameters:
  ///   - columns: with commas between them.
  ///   - onConflict: as SQL names it. With `ABORT`, SQLite would copy pages to roll back a single statement, although
  ///     a failure rolls back the whole transaction anyway.
  init(into table: String, _ columns: String, onConflict: String = "FAIL") {
    self.init(columns: columns.split(separator: ",").count) {
      "INSERT OR \(onConflict) INTO \(table) (\(columns)) VALUES \($0)"
    }
  }

  /// - Parameter sql: puts a statement around the rows of a `VALUES` clause.
  init(columns: Int, _ sql: (String) -> String) {
    let row = "(" + repeatElement("?", count: columns).joined(separator: ", ") + ")"
    statements = Self.rowsAtOnce.map { (sql(repeatElement(row, count: $0).joined(separator: ", ")), $0) }
  }

  /// - Parameters:
  ///   - fill: is called for each place from 0 to `count`, in order. It MUST put one value for each column.
  ///   - consume: gets each row of the results.
  func run(
    _ count: Int, in database: SQLiteConnection, _ fill: (Int, inout Row) -> Void,
    consume: (SQLiteStatement) -> Void = { _ in }
  ) throws(StoreError) {
    guard count > 0 else { return }
    var next = 0
    let room = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.roomBytes, alignment: 1)
    defer { room.deallocate() }
    for (sql, rows) in statements where count - next >= rows {
      let statement = try database.statement(sql)
      // It would keep pointers into the room, and its copies of large blobs.
      defer { sqlite3_clear_bindings(statement.handle) }
      let places = Int(sqlite3_bind_parameter_count(statement.handle)) + 1
      let bound = UnsafeMutablePointer<Int64?>.allocate(capacity: places)
      defer { bound.deallocate() }
      bound.initialize(repeating: nil, count: places)
      while count - next >= rows {
        var row = Row(handle: statement.handle, bound: bound, room: room)
        for index in next..<next + rows { fill(index, &row) }
        while try statement.step() { consume(statement) }
        statement.reset()
        next += rows
      }
    }
  }
}
