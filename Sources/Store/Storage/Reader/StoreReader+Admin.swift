import OrderBook
import Primitives

/// Queries for admin entries.
extension StoreReader {
  private static let adminRowsSQL = DerivedTable.adminEntries.sql.select

  /// The number of the last admin entry up to `historyPosition`, whether or not this file has its row.
  package func adminCount() throws(StoreError) -> UInt64 {
    UInt64(clamping: try database.integer("SELECT entries FROM admin_count") ?? 0)
  }

  /// The first rows from a number on, ascending. They may have gaps.
  package func adminEntries(from first: UInt64, count: Int) throws(StoreError) -> [AdminEntry] {
    try database.rows(
      "\(Self.adminRowsSQL) WHERE number >= ? ORDER BY number LIMIT ?", [first, count]
    ) { try AdminEntry($0) }
  }

  /// The row of a number and those before it, descending, up to the first gap.
  package func adminEntries(downFrom last: UInt64, count: Int) throws(StoreError) -> [AdminEntry] {
    let rows = try database.rows(
      "\(Self.adminRowsSQL) WHERE number <= ? ORDER BY number DESC LIMIT ?", [last, count]
    ) { try AdminEntry($0) }
    return rows.enumerated().prefix { $1.number &+ UInt64($0) == last }.map(\.element)
  }

  /// Whether an instrument or a transfer is older than the first numbered admin entry. Instruments from a snapshot have
  /// no true timestamp, so they count only while the file lacks no row.
  package func hasUnlistedAdminEntries(before adoption: Stamp) throws(StoreError) -> Bool {
    if try database.integer("SELECT 1 FROM transfers WHERE stamp <= ? LIMIT 1", [adoption]) != nil { return true }
    let unlisted = try database.integer("SELECT 1 FROM instruments WHERE dot NOT IN (SELECT dot FROM admin_entries)")
    return try unlisted != nil ? lackedAdminEntries() == nil : false
  }

  /// The newest run of numbers without rows; nil if the file has all.
  /// - Complexity: O(rows).
  package func lackedAdminEntries() throws(StoreError) -> ClosedRange<UInt64>? {
    var last = try adminCount()
    guard try database.integer("SELECT count(*) FROM admin_entries") ?? 0 < last else { return nil }
    let row = try database.statement(
      "SELECT number FROM admin_entries WHERE number BETWEEN 1 AND ? ORDER BY number DESC", [last])
    defer { row.reset() }
    while try row.step() {
      if row.bits(0) < last { return row.bits(0) + 1...last }
      last = row.bits(0) - 1
    }
    return last > 0 ? 1...last : nil
  }
}

extension AdminEntry {
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    func text(_ column: CInt) -> String? { row.isNull(column) ? nil : row.string(column) }
    func name(_ column: CInt) -> KeyName? { text(column).map { KeyName(label: $0, fingerprint: text(column + 1)) } }
    func owner(_ column: CInt) -> AccountID? { row.isNull(column) ? nil : AccountID(row.bits(column)) }
    guard let dot = PackedDot.decode(row.int(0)), let reason = UInt8(exactly: row.int(15)) else {
      throw .damagedHistory(table: "admin_entries", column: "reason")
    }
    self.init(number: row.bits(1), entry: dot, stamp: row.stamp(2), action: row.string(7))
    (author, via, account, toAccount) = (name(3), name(5), owner(8), owner(9))
    (symbol, asset, amount) = (Symbol(row.string(10)), Asset(row.string(11)), row.amount(12))
    id = row.isNull(13) ? nil : try row.clientOrderID(13, "admin_entries.id")
    (terms, rejectCause) = (text(14), reason == 0 ? nil : RejectCause(rawValue: reason))
  }
}
