import OrderBook
import Primitives

/// Queries for accounts and their orders.
extension StoreReader {
  /// An account's orders in one instrument, by timestamp, then order id. Duplicates and pending orders are left out.
  /// - Parameters:
  ///   - number: leaves out orders whose `orderNumber` is lower.
  ///   - byNumber: sorts by that number instead.
  ///   - count: how many orders to return, from the start or from the end.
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
    let (direction, factor) = (fromEnd ? "DESC" : "", PackedDot.originFactor)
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

  /// Every account that has an order, with the timestamp of its first order.
  /// - Complexity: O(orders).
  package func accounts() throws(StoreError) -> [(account: AccountID, since: Stamp)] {
    try database.rows("SELECT account, min(stamp) FROM orders GROUP BY account") {
      (AccountID($0.bits(0)), $0.stamp(1))
    }
  }
}
