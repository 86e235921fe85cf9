import EventLog
import OrderBook
import Primitives

/// Reads the rows of protective orders and of lists.
extension StoreReader {
  /// A list that the book has taken; nil also if the tables have none of its orders.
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

  /// Completes orders that were read from the table `orders`.
  func addProtection(to orders: inout [OrderState]) throws(StoreError) {
    let row = try database.statement(
      "SELECT take_profit, trail, role, held, tracking FROM order_protection WHERE dot = ?")
    for place in orders.indices {
      defer { row.reset() }
      _ = orders[place].dot.bind(to: row.handle, at: 1)
      guard try row.step() else { continue }
      var protection = Protection(isTakeProfit: row.int(0) != 0, trailingBasisPoints: Int(row.int(1)))
      if row.int(2) != 0 { protection.role = try row.value(2, "order_protection.role") as ListRole }
      orders[place].order.protection = protection
      (orders[place].isHeld, orders[place].trackingStamp) = (row.int(3) != 0, row.stamp(4))
    }
  }

  /// Whether any order has a row. If none has, a caller spares the searches.
  func hasProtection() throws(StoreError) -> Bool {
    try database.integer("SELECT 1 FROM order_protection LIMIT 1") != nil
  }
}

/// Writes these rows. Call each function in a transaction.
extension TableWriter {
  func writeProtection(_ tally: AuditTally) throws(StoreError) {
    try writeProtection(tally.protectedOrders.count) { tally.orders[tally.protectedOrders[$0]].state }
    var lists: [ListState] = []
    for item in tally.done {
      guard case .command(.list(let entry)) = item.entry.payload,
        let list = ListState(entry, item.dot, item.key.stamp, order: { tally.state(of: $0)?.order })
      else { continue }
      lists.append(list)
    }
    try Self.newLists.run(lists.count, in: database) { $1.put(lists[$0]) }
  }

  /// - Parameter orders: the protective ones of a snapshot. A list stays as it is if the tables have it.
  func insertProtection(of orders: [OrderState], _ lists: [ListState]) throws(StoreError) {
    try writeProtection(orders.count) { orders[$0] }
    try Self.seededLists.run(lists.count, in: database) { $1.put(lists[$0]) }
  }

  /// Call it before the orders are deleted. A list goes with its last order.
  /// - Parameter orders: SQL that selects their dots.
  func deleteProtection(of orders: String, _ values: [any SQLiteValue] = []) throws(StoreError) {
    guard try reader.hasProtection() else { return }
    let meant = "FROM order_protection WHERE dot IN (\(orders))"
    let lists = try database.rows("SELECT DISTINCT list \(meant) AND list <> 0", values) { $0.int(0) }
    try database.run("DELETE \(meant)", values)
    let delete = try database.statement(
      """
      DELETE FROM order_lists WHERE dot = ?1 AND NOT EXISTS (
        SELECT 1 FROM order_lists l, order_protection p WHERE l.dot = ?1 AND p.dot \(StoreSchema.isOfListSQL))
      """)
    for list in lists { try delete.run(integers: [list]) }
  }

  private func writeProtection(_ count: Int, _ order: (Int) -> OrderState) throws(StoreError) {
    try Self.newProtection.run(count, in: database) { place, row in
      let state = order(place)
      let protection = state.order.protection
      row.put(
        state.dot.stored, state.stamp.stored, protection.isTakeProfit ? 1 : 0, protection.trailingBasisPoints.stored)
      row.put(
        state.list.stored, protection.role?.rawValue.stored ?? 0, state.isHeld ? 1 : 0, state.trackingStamp.stored)
      row.put(state.changedStamp.stored)
    }
  }

  private static let newProtection = DerivedTable.protection.bulkInsert(onConflict: "REPLACE")
  private static let newLists = DerivedTable.lists.bulkInsert(onConflict: "REPLACE")
  private static let seededLists = DerivedTable.lists.bulkInsert(onConflict: "IGNORE")
}

extension BulkInsert.Row {
  fileprivate mutating func put(_ list: ListState) {
    put(list.dot.stored, list.stamp.stored, list.account.stored, list.instrument.stored)
    put(list.kind.rawValue.stored)
    put(value: list.clientID)
    for place in 0..<ListState.ordersMax { put(value: list[clientOrderID: place]) }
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
    for place in 0..<Self.ordersMax {
      self[clientOrderID: place] = try row.clientOrderID(CInt(6 + place), "order_lists.client_id")
    }
    (changedStamp, isDone) = (row.stamp(9), row.int(10) != 0)
  }
}
