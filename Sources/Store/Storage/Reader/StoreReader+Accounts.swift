import OrderBook
import Primitives

/// Queries for an account's orders and for trades.
extension StoreReader {
  // MARK: Orders

  /// An account's orders in one instrument, by stamp, then dot. Repetitions and pending orders are left out.
  /// - Parameters:
  ///   - number: leaves out orders whose `orderNumber` is lower.
  ///   - byNumber: sorts by that number instead.
  ///   - count: so many, the first or the last ones.
  package func orders(
    of account: AccountID, in instrument: Dot, _ stamps: ClosedRange<Stamp>, from number: UInt64, byNumber: Bool,
    count: Int,
    fromEnd: Bool
  ) throws(StoreError) -> [OrderState] {
    let hasBegun = try beginReadingIfNeeded()
    defer { if hasBegun { endReading() } }
    let indexed = try indexedOrders(
      of: account, in: instrument, stamps, from: number, byNumber: byNumber, count: count, fromEnd: fromEnd)
    if let indexed { return indexed }
    let (direction, factor) = (fromEnd ? "DESC" : "", AuditDot.originFactor)
    let name = "CASE first_dot WHEN 0 THEN dot ELSE first_dot END"
    let orderNumber = "(\(name) % \(factor)) * 65536 + \(name) / \(factor)"
    let found = try orders(
      """
      WHERE account = ?2 AND instrument = ?3 AND stamp BETWEEN ?4 AND ?5
        AND \(orderNumber) >= ?6 AND status <> \(OrderStatus.pending.rawValue)
        AND NOT (status = \(OrderStatus.rejected.rawValue) AND reason = \(RejectCause.repeated.rawValue))
      ORDER BY \(byNumber ? orderNumber : "stamp") \(direction), dot \(direction) LIMIT ?1
      """, max: count,
      [
        account, instrument, Int64(clamping: stamps.lowerBound.value), Int64(clamping: stamps.upperBound.value),
        Int64(clamping: number),
      ])
    return fromEnd ? found.reversed() : found
  }

  /// Every account that has an order, with the stamp of its first one.
  /// - Complexity: O(orders).
  package func accounts() throws(StoreError) -> [(account: AccountID, since: Stamp)] {
    try database.rows("SELECT account, min(stamp) FROM orders GROUP BY account") {
      (AccountID($0.bits(0)), $0.stamp(1))
    }
  }

  // MARK: Fills

  /// Fills of an instrument, or of all if it is none, ascending.
  /// - Parameter count: so many, the first or the last ones.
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

  /// Fills of an account in one instrument, ascending.
  /// - Parameter count: so many, the first or the last ones.
  package func fills(
    of account: AccountID, in instrument: Dot, _ numbers: ClosedRange<UInt64>, count: Int, fromEnd: Bool
  ) throws(StoreError) -> [OwnedFill] {
    let hasBegun = try beginReadingIfNeeded()
    defer { if hasBegun { endReading() } }
    let indexed = try indexedFills(of: account, in: [instrument], numbers, count: count, fromEnd: fromEnd)
    if let indexed { return indexed }
    let (tables, number) = try database.accountFills?.source() ?? ("fills f", "f.number")
    let found = try database.rows(
      """
      SELECT \(Self.ownedColumns) FROM \(tables) \(Self.owners)
      WHERE ?1 IN (m.account, t.account) AND f.instrument = ?2 AND \(number) BETWEEN ?3 AND ?4
      ORDER BY \(number) \(fromEnd ? "DESC" : "") LIMIT ?5
      """, [account, instrument, Int64(clamping: numbers.lowerBound), Int64(clamping: numbers.upperBound), count]
    ) { try OwnedFill($0) }
    return fromEnd ? found.reversed() : found
  }

  /// Every fill of an order, ascending.
  package func ownedFills(of order: Dot) throws(StoreError) -> [OwnedFill] {
    let select = "SELECT \(Self.ownedColumns) FROM fills f \(Self.owners)"
    return try database.rows("\(select) WHERE f.maker = ?1 UNION ALL \(select) WHERE f.taker = ?1 ORDER BY 1", [order])
    {
      try OwnedFill($0)
    }
  }

  /// The next fills after a number, ascending. A fill is left out if the tables lack one of its orders.
  package func ownedFills(after number: UInt64, count: Int) throws(StoreError) -> [OwnedFill] {
    try database.rows(
      "SELECT \(Self.ownedColumns) FROM fills f \(Self.owners) WHERE f.number > ? ORDER BY f.number LIMIT ?",
      [Int64(clamping: number), count]
    ) { try OwnedFill($0) }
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
}
