import OrderBook
import Primitives

/// Queries for order lists.
extension StoreReader {
  /// A list that the book has accepted; nil also if the history tables have none of its orders.
  /// - Complexity: O(log rows).
  package func list(_ dot: Dot) throws(StoreError) -> ListState? { try lists("WHERE l.dot = ?", [dot]).first }

  /// The account's newest list with this client id.
  /// - Complexity: O(log rows).
  package func list(account: AccountID, clientID: ClientOrderID) throws(StoreError) -> ListState? {
    try lists("WHERE l.account = ? AND l.client_id = ? ORDER BY l.stamp DESC LIMIT 1", [account, clientID]).first
  }

  /// An account's lists in all instruments. The parameters are those of `orders(of:in:)`.
  /// - Complexity: O(count × log rows), unless it is by number and `stamps` leaves some out.
  package func lists(
    of account: AccountID, _ stamps: ClosedRange<Stamp>, from number: UInt64, byNumber: Bool, count: Int, fromEnd: Bool
  ) throws(StoreError) -> [ListState] {
    let (index, order) = byNumber ? ("number", ["l.sequence", "l.origin"]) : ("stamp", ["l.stamp", "l.dot"])
    let found = try lists(
      """
      INDEXED BY order_lists_by_\(index)
      WHERE l.account = ? AND l.stamp BETWEEN ? AND ? AND (l.sequence, l.origin) >= (?, ?)
      ORDER BY \(order.map { $0 + (fromEnd ? " DESC" : "") }.joined(separator: ", ")) LIMIT ?
      """,
      [
        account, Int64(clamping: stamps.lowerBound.value), Int64(clamping: stamps.upperBound.value), number >> 16,
        number & 0xffff, count,
      ])
    return fromEnd ? found.reversed() : found
  }

  private static let listsSQL = """
    SELECT l.dot, \(DerivedTable.lists.columns.map { "l.\($0)" }.joined(separator: ", ")),
      (SELECT max(o.changed_stamp) \(StoreSchema.ordersOfListSQL)),
      (SELECT min(o.status > 2) \(StoreSchema.ordersOfListSQL))
    FROM order_lists l
    """

  private func lists(_ rest: String, _ values: [any SQLiteValue]) throws(StoreError) -> [ListState] {
    try database.rows("\(Self.listsSQL) \(rest)", values) { $0.isNull(9) ? nil : try ListState($0) }.compactMap(\.self)
  }
}

extension ListState {
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    let kind: ListKind = try row.value(4, "order_lists.kind")
    guard !kind.roles.isEmpty else { throw row.damaged("order_lists.kind") }
    self.init(
      dot: try row.dot(0, "order_lists.dot"), stamp: row.stamp(1), account: AccountID(row.bits(2)),
      instrument: try row.dot(3, "order_lists.instrument"), kind: kind,
      clientID: try row.clientOrderID(5, "order_lists.client_id"))
    for index in 0..<Self.ordersMax {
      self[clientOrderID: index] = try row.clientOrderID(CInt(6 + index), "order_lists.client_id")
    }
    (changedStamp, isDone) = (row.stamp(9), row.int(10) != 0)
  }
}
