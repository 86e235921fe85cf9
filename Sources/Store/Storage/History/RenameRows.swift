import OrderBook
import Primitives

extension StoreSchema {
  static let renamedOrdersSQL = """
    CREATE TABLE renamed_orders (       -- each order that an amend gave a new client order id; `orders` has the newest
      \(dotSQL),
      stamp INTEGER NOT NULL,           -- of the first such amend; 0 if a snapshot gave the row
      placed_id                         -- the id with which it was placed: integer, text or nothing
    )
    """
}

/// Writes the new client order ids of orders. Call each function in a transaction.
///
/// `renamed_orders` keeps an order's first id. A resent order has that id. And nodes hash a trade at different times,
/// so they need an id that never changes.
extension HistoryWriter {
  /// - Precondition: the run's orders are written, with their former ids.
  func writeRenames(_ tally: HistoryTally) throws(StoreError) {
    guard !tally.renames.isEmpty else { return }
    var renamed: [OrderState] = []
    for rename in tally.renames {
      try database.run(
        """
        INSERT OR IGNORE INTO renamed_orders (\(DerivedTable.renamedOrders.sql.columnList))
        SELECT dot, ?, client_order_id FROM orders WHERE dot = ?
        """, [rename.firstStamp, rename.order])
      try database.run("UPDATE orders SET client_order_id = ? WHERE dot = ?", [rename.lastID, rename.order])
      if let state = try soundOrder(rename.order) { renamed.append(state) }
    }
    try index.add(idsOf: renamed)
  }

  /// Inserts the renamed orders of a snapshot. A row that is already stored stays unchanged.
  func insert(placedIDs: [(order: Dot, id: ClientOrderID)]) throws(StoreError) {
    for (order, id) in placedIDs {
      try database.run(DerivedTable.renamedOrders.sql.insertOrIgnore, [order, Stamp.zero, id])
    }
  }
}
