import OrderBook
import Primitives

/// Queries for fills, alone or with the accounts of their orders.
extension StoreReader {
  /// The number of the first fill that is not older than a timestamp; the count of fills plus one if all are older.
  /// - Complexity: O(log² fills): numbers and timestamps ascend together.
  package func firstFill(notBefore stamp: Stamp) throws(StoreError) -> UInt64 {
    var (low, high) = (UInt64(1), audit.counts.fills + 1)
    while low < high {
      let middle = (low + high) / 2
      // A table that began with a snapshot lacks the first ones.
      let next = try database.first("SELECT stamp FROM fills WHERE number >= ? ORDER BY number LIMIT 1", [middle]) {
        $0.stamp(0)
      }
      if let next, next < stamp { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// The fills of an instrument, or of all instruments if it is `none`, ascending.
  /// - Parameter count: how many fills to return, from the start or from the end.
  package func fills(
    of instrument: Dot, _ numbers: ClosedRange<UInt64>, count: Int, fromEnd: Bool
  ) throws(StoreError) -> [StoredFill] {
    let found = try fills(
      """
      WHERE \(instrument.isNone ? "?1 = 0" : "instrument = ?1") AND number BETWEEN ?2 AND ?3
      ORDER BY number \(fromEnd ? "DESC" : "") LIMIT ?4
      """, [instrument, Int64(clamping: numbers.lowerBound), Int64(clamping: numbers.upperBound), count])
    return fromEnd ? found.reversed() : found
  }

  /// The fills of an account in one instrument, ascending.
  /// - Parameter count: how many fills to return, from the start or from the end.
  package func fills(
    of account: AccountID, in instrument: Dot, _ numbers: ClosedRange<UInt64>, count: Int, fromEnd: Bool
  ) throws(StoreError) -> [OwnedFill] {
    let hasBegun = try beginReadingIfNeeded()
    defer { if hasBegun { endReading() } }
    let indexed = try indexedFills(of: account, in: [instrument], numbers, count: count, fromEnd: fromEnd)
    if let indexed { return indexed }
    let found = try database.rows(
      """
      SELECT \(Self.ownedColumns) FROM fills f \(Self.owners)
      WHERE ?1 IN (m.account, t.account) AND f.instrument = ?2 AND f.number BETWEEN ?3 AND ?4
      ORDER BY f.number \(fromEnd ? "DESC" : "") LIMIT ?5
      """, [account, instrument, Int64(clamping: numbers.lowerBound), Int64(clamping: numbers.upperBound), count]
    ) { try OwnedFill($0) }
    return fromEnd ? found.reversed() : found
  }

  /// Every fill of an order, ascending.
  package func ownedFills(of order: Dot) throws(StoreError) -> [OwnedFill] {
    try ownedFills("WHERE f.maker = ?1 UNION ALL \(Self.ownedFillsSQL) WHERE f.taker = ?1 ORDER BY 1", [order])
  }

  /// A page of an order's fills, ascending.
  /// - Parameter count: how many fills to return, from the start or from the end.
  package func ownedFills(
    of order: Dot, _ numbers: ClosedRange<UInt64>, count: Int, fromEnd: Bool
  ) throws(StoreError) -> [OwnedFill] {
    let found = try ownedFills(
      """
      WHERE f.maker = ?1 AND f.number BETWEEN ?2 AND ?3
      UNION ALL \(Self.ownedFillsSQL) WHERE f.taker = ?1 AND f.number BETWEEN ?2 AND ?3
      ORDER BY 1 \(fromEnd ? "DESC" : "") LIMIT ?4
      """, [order, Int64(clamping: numbers.lowerBound), Int64(clamping: numbers.upperBound), count])
    return fromEnd ? found.reversed() : found
  }

  /// The next fills after a number, ascending. A fill is left out if the history tables lack one of its orders.
  package func ownedFills(after number: UInt64, count: Int) throws(StoreError) -> [OwnedFill] {
    try ownedFills("WHERE f.number > ? ORDER BY f.number LIMIT ?", [Int64(clamping: number), count])
  }

  /// The same within a span, where the orders that were open at its end have been set aside.
  package func ownedFills(after number: UInt64, count: Int, in span: HistorySpan) throws(StoreError) -> [OwnedFill] {
    try database.rows(
      """
      SELECT \(Self.feeColumns), coalesce(sm.account, m.account), coalesce(sm.first_dot, m.first_dot),
        coalesce(st.account, t.account), coalesce(st.first_dot, t.first_dot), \(Self.roleColumns)
      FROM fills f LEFT JOIN fill_fees r ON r.number = f.number
      LEFT JOIN orders m ON m.dot = f.maker LEFT JOIN span_orders sm ON sm.dot = f.maker
      LEFT JOIN orders t ON t.dot = f.taker LEFT JOIN span_orders st ON st.dot = f.taker
      WHERE f.number > ? AND f.number <= ? AND coalesce(sm.dot, m.dot) NOT NULL AND coalesce(st.dot, t.dot) NOT NULL
      ORDER BY f.number LIMIT ?
      """, [Int64(clamping: number), span.last.fills, count]
    ) { try OwnedFill($0) }
  }

  /// Nil if the history tables lack the fill, or one of its orders.
  func ownedFill(_ number: Int64) throws(StoreError) -> OwnedFill? {
    try database.first(Self.ownedFillSQL, [number]) { try OwnedFill($0) }
  }

  private static let ownedFillSQL = "\(ownedFillsSQL) WHERE f.number = ?"

  /// Every fill after a number, ascending.
  package func forEachFill(after number: UInt64, _ body: (OwnedFill) -> Void) throws(StoreError) {
    let row = try database.statement("\(Self.ownedFillsSQL) WHERE f.number > ? ORDER BY f.number", [number])
    defer { row.reset() }
    while try row.step() { body(try OwnedFill(row)) }
  }

  func ownedFills(_ rest: String, _ values: [any SQLiteValue]) throws(StoreError) -> [OwnedFill] {
    try database.rows("\(Self.ownedFillsSQL) \(rest)", values) { try OwnedFill($0) }
  }

  private static let ownedFillsSQL = "SELECT \(ownedColumns) FROM fills f \(owners)"
  private static let feeColumns =
    DerivedTable.fills.sql.columns.map { "f.\($0), " }.joined() + "r.maker_rate, r.taker_rate"
  private static let ownedColumns = feeColumns + ", m.account, m.first_dot, t.account, t.first_dot, " + roleColumns
  private static let roleColumns = ["maker", "taker"].map { "(SELECT role FROM order_protection WHERE dot = f.\($0))" }
    .joined(separator: ", ")
  private static let owners = """
    CROSS JOIN orders m ON m.dot = f.maker CROSS JOIN orders t ON t.dot = f.taker
    LEFT JOIN fill_fees r ON r.number = f.number
    """
}

extension OwnedFill {
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    let fill = try StoredFill(row)
    func owner(_ column: CInt, _ dot: Dot, role: CInt) throws(StoreError) -> Owner {
      let first = try row.firstDot(column + 1)
      return Owner(
        account: AccountID(row.bits(column)), order: first.isNone ? dot : first,
        role: ListRole(rawValue: UInt8(clamping: row.int(role))))
    }
    self.init(fill, maker: try owner(10, fill.maker, role: 14), taker: try owner(12, fill.taker, role: 15))
  }
}
