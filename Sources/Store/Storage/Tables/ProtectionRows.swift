import OrderBook

/// Reads the rows of protective orders and of lists.
extension StoreReader {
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

extension BulkStatement.Row {
  fileprivate mutating func put(_ list: ListState) {
    put(list.dot.stored, list.stamp.stored, list.account.stored, list.instrument.stored)
    put(list.kind.rawValue.stored)
    put(value: list.clientID)
    for place in 0..<ListState.ordersMax { put(value: list[clientOrderID: place]) }
  }
}
