import CSQLite
import OrderBook
import Primitives

/// A prepared statement, and the current row of its result.
final class SQLiteStatement {
  let handle: OpaquePointer
  private unowned let connection: SQLiteConnection

  init(_ sql: String, _ connection: SQLiteConnection) throws(StoreError) {
    guard let database = connection.handle else { throw .closed }
    var compiled: OpaquePointer?
    let flags = UInt32(SQLITE_PREPARE_PERSISTENT)
    guard sqlite3_prepare_v3(database, sql, -1, flags, &compiled, nil) == SQLITE_OK, let compiled else {
      throw connection.failure()
    }
    handle = compiled
    self.connection = connection
  }

  deinit { sqlite3_finalize(handle) }

  // MARK: Running

  /// Binds these values to the first parameters, in order. Later parameters keep their values.
  /// - Precondition: the statement has run to its end, or was reset.
  func bind(_ values: [any SQLiteValue]) {
    // A loop over the array itself would copy each value.
    values.withUnsafeBufferPointer { values in
      for index in values.indices {
        let code = values[index].bind(to: handle, at: CInt(index + 1))
        assert(code == SQLITE_OK, "parameter \(index + 1)")
      }
    }
  }

  /// - Returns: whether there is a row.
  @inline(__always) func step() throws(StoreError) -> Bool { try hasRow(sqlite3_step(handle)) }

  private func hasRow(_ code: CInt) throws(StoreError) -> Bool {
    if code == SQLITE_ROW { return true }
    if code == SQLITE_DONE { return false }
    let failure = connection.failure()
    sqlite3_reset(handle)
    throw failure
  }

  /// Runs a statement that gives no rows.
  func run(_ values: [any SQLiteValue]) throws(StoreError) {
    bind(values)
    _ = try step()
    sqlite3_reset(handle)
  }

  /// Runs a statement that takes integers and NULL, for rows that are written by the million.
  func run(integers: [Int64?]) throws(StoreError) {
    var place: CInt = 0
    for value in integers {
      place += 1
      if let value { sqlite3_bind_int64(handle, place, value) } else { sqlite3_bind_null(handle, place) }
    }
    _ = try step()
    sqlite3_reset(handle)
  }

  /// Runs a statement whose last value is large: it is the one thing that is worth not copying.
  func run(_ values: [any SQLiteValue], blob: [UInt8]) throws(StoreError) {
    bind(values)
    let place = CInt(values.count + 1)
    let code = blob.withUnsafeBytes { raw in
      raw.bind(to: handle, at: place, copying: false)
      return sqlite3_step(handle)
    }
    _ = try hasRow(code)
    sqlite3_reset(handle)
    sqlite3_bind_null(handle, place)
  }

  func reset() { sqlite3_reset(handle) }

  // MARK: Columns, from 0

  @inline(__always) func int(_ column: CInt) -> Int64 { sqlite3_column_int64(handle, column) }
  /// The bit pattern: SQLite has no unsigned integers. Timestamps stay positive until the year 6429.
  @inline(__always) func bits(_ column: CInt) -> UInt64 { UInt64(bitPattern: int(column)) }
  @inline(__always) func isNull(_ column: CInt) -> Bool { sqlite3_column_type(handle, column) == SQLITE_NULL }
  @inline(__always) func isInteger(_ column: CInt) -> Bool {
    sqlite3_column_type(handle, column) == SQLITE_INTEGER
  }

  /// Valid until the next step or reset.
  @inline(__always) func raw(_ column: CInt) -> UnsafeRawBufferPointer {
    // The pointer before the count: fetching it may convert the value.
    let base = sqlite3_column_blob(handle, column)
    return UnsafeRawBufferPointer(start: base, count: Int(sqlite3_column_bytes(handle, column)))
  }

  func bytes(_ column: CInt) -> [UInt8] { [UInt8](raw(column)) }
  func string(_ column: CInt) -> String { String(decoding: raw(column), as: UTF8.self) }
  func stamp(_ column: CInt) -> Stamp { Stamp(bits(column)) }

  /// Nil unless there are 32 bytes.
  func hash(_ column: CInt) -> Hash256? {
    let raw = raw(column)
    return raw.count == Hash256.byteCount ? Hash256(bytes: raw) : nil
  }
}

// MARK: Values

/// A value that can be bound to a statement.
protocol SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt
}

/// A value that is stored as an integer.
protocol SQLiteInteger: SQLiteValue {
  var stored: Int64 { get }
}

extension SQLiteInteger {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt { sqlite3_bind_int64(statement, place, stored) }
}

extension Int64: SQLiteInteger { var stored: Int64 { self } }
extension Int: SQLiteInteger { var stored: Int64 { Int64(self) } }
extension UInt8: SQLiteInteger { var stored: Int64 { Int64(self) } }
/// The bit pattern, as `SQLiteStatement.bits` reads it. A bound of a range must be clamped instead.
extension UInt64: SQLiteInteger { var stored: Int64 { Int64(bitPattern: self) } }
extension Stamp: SQLiteInteger { var stored: Int64 { Int64(bitPattern: value) } }
extension AccountID: SQLiteInteger { var stored: Int64 { Int64(bitPattern: value) } }
extension OriginIndex: SQLiteInteger { var stored: Int64 { Int64(value) } }
extension Dot: SQLiteInteger { var stored: Int64 { PackedDot.encode(self) } }

extension Optional: SQLiteValue where Wrapped: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
    self?.bind(to: statement, at: place) ?? sqlite3_bind_null(statement, place)
  }
}

extension String: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
    var text = self
    return text.withUTF8 { bindText(UnsafeRawBufferPointer($0), to: statement, at: place) }
  }
}

extension [UInt8]: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
    withUnsafeBytes { $0.bind(to: statement, at: place, copying: true) }
  }
}

extension Hash256: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
    withBytes { $0.bind(to: statement, at: place, copying: true) }
  }
}

extension Signature: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt { bytes.bind(to: statement, at: place) }
}

/// An integer where one fits, else text; NULL for no id.
extension ClientOrderID: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt {
    if isNone { return sqlite3_bind_null(statement, place) }
    if let fitting = integer.flatMap({ Int64(exactly: $0) }) { return fitting.bind(to: statement, at: place) }
    return withText { bindText($0, to: statement, at: place) }
  }
}

/// Not by way of a `String`: clients may send bytes that are no text.
func bindText(_ utf8: [UInt8], to statement: OpaquePointer, at place: CInt) -> CInt {
  utf8.withUnsafeBytes { bindText($0, to: statement, at: place) }
}

/// - Parameter copying: if false, the bytes must stay where they are until the statement is reset.
func bindText(_ raw: UnsafeRawBufferPointer, to statement: OpaquePointer, at place: CInt, copying: Bool = true) -> CInt
{
  // An empty buffer may have no address, which would mean NULL.
  let base = raw.baseAddress?.assumingMemoryBound(to: CChar.self)
  return base.map {
    sqlite3_bind_text64(
      statement, place, $0, UInt64(raw.count), copying ? transientDestructor : nil, UInt8(SQLITE_UTF8))
  } ?? sqlite3_bind_text(statement, place, "", 0, transientDestructor)
}

extension UnsafeRawBufferPointer {
  /// - Parameter copying: if false, the bytes must stay where they are until the statement is reset.
  @discardableResult
  func bind(to statement: OpaquePointer, at place: CInt, copying: Bool) -> CInt {
    // An empty buffer may have no address, which would mean NULL.
    guard let baseAddress, !isEmpty else { return sqlite3_bind_zeroblob(statement, place, 0) }
    return sqlite3_bind_blob64(statement, place, baseAddress, UInt64(count), copying ? transientDestructor : nil)
  }
}

// SQLITE_TRANSIENT is a cast in C that Swift does not import.
nonisolated(unsafe) private let transientDestructor = unsafeBitCast(-1, to: sqlite3_destructor_type.self)
