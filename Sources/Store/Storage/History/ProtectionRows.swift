import OrderBook

/// The tables of take-profits, trailing stops and order lists. Other orders have no row in them.
///
/// A list's row repeats the client order ids of its orders, because pruning may delete its filled working order while
/// the list is open. A snapshot or a transaction may end between the entries of a list. Its orders are then `pending`:
/// they lock no funds, and no answer about final data includes them.
extension StoreSchema {
  static let protectionSQL = """
    CREATE TABLE order_protection (     -- each take-profit, trailing stop and order of a list; `orders` has the rest
      \(dotSQL),
      stamp INTEGER NOT NULL,           -- as in orders
      take_profit INTEGER NOT NULL,
      trail INTEGER NOT NULL,           -- basis points, or 0
      list INTEGER NOT NULL,            -- dot, or 0. A list that the book refused is in rejections
      role INTEGER NOT NULL,            -- 1, 2 legs of an OCO; 3, 4 orders of an OTO; 5 to 7 of an OTOCO; or 0
      held INTEGER NOT NULL,            -- it waits for the working order of its list, or ended while it did
      tracking INTEGER NOT NULL,        -- stamp of the entry with which it began to track, or 0
      changed_stamp INTEGER NOT NULL    -- as in orders
    )
    """

  static let listsSQL = """
    CREATE TABLE order_lists (          -- those that the book took; their orders have the dots before theirs
      \(dotSQL),
      stamp INTEGER NOT NULL,           -- 0 if a snapshot gave it
      account INTEGER NOT NULL,
      instrument INTEGER NOT NULL,
      kind INTEGER NOT NULL,            -- 1 OCO, 2 OTO, 3 OTOCO
      client_id,                        -- integer, text or nothing
      first_id, second_id, third_id     -- the client ids of its orders, whose rows may be dropped before this one
    );
    CREATE INDEX order_lists_by_stamp ON order_lists (account, stamp);
    CREATE INDEX order_lists_by_number ON order_lists (account, sequence, origin);
    CREATE INDEX order_lists_by_client_id ON order_lists (account, client_id, stamp) WHERE client_id NOT NULL
    """

  /// SQL to put after an order id: it tests whether that order belongs to the list `l`.
  static let isOfListSQL =
    "BETWEEN l.dot - CASE l.kind WHEN \(ListKind.otoco.rawValue) THEN 3 ELSE 2 END AND l.dot - 1"
  /// Completes `SELECT …` to read the orders `o` of the list `l`.
  static let ordersOfListSQL = "FROM orders o WHERE o.dot \(isOfListSQL)"
}

extension ListRole {
  /// Its name in SQL views and exports.
  package var word: String { isWorking ? "working" : isLeg ? "leg" : "follower" }
}

/// Reads the rows of protective orders and of lists.
extension StoreReader {
  /// Completes orders that were read from the table `orders`.
  func addProtection(to orders: inout [OrderState]) throws(StoreError) {
    let row = try database.statement(
      "SELECT take_profit, trail, role, held, tracking FROM order_protection WHERE dot = ?")
    for index in orders.indices {
      defer { row.reset() }
      _ = orders[index].dot.bind(to: row.handle, at: 1)
      guard try row.step() else { continue }
      var protection = Protection(isTakeProfit: row.int(0) != 0, trailingBasisPoints: Int(row.int(1)))
      if row.int(2) != 0 { protection.role = try row.value(2, "order_protection.role") as ListRole }
      orders[index].order.protection = protection
      (orders[index].isHeld, orders[index].trackingStamp) = (row.int(3) != 0, row.stamp(4))
    }
  }

  /// Whether any order has a row. If none has, a caller spares the searches.
  func hasProtection() throws(StoreError) -> Bool { try database.hasRows(in: "order_protection") }
}

/// Writes these rows. Call each function in a transaction.
extension HistoryWriter {
  func writeProtection(_ tally: HistoryTally) throws(StoreError) {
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

  /// - Parameter orders: the protective orders of a snapshot. A list that is already stored stays unchanged.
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
    for index in 0..<ListState.ordersMax { put(value: list[clientOrderID: index]) }
  }
}
