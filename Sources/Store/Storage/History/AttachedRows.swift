import Primitives

/// The rows that are sent together with an order when a node fetches order history: the order's rows in
/// `order_protection`, `order_lists` and `renamed_orders`.
///
/// Their values follow the order's own values in the same row of a page, so an order never arrives without them.
struct AttachedRows {
  /// Each is empty if there is none. No order has both of the last two.
  let protection: [HistoryPage.Value]
  let list: [HistoryPage.Value]
  let rename: [HistoryPage.Value]

  /// Cuts them off an order's row.
  /// - Returns: nil if the row has no such width.
  init?(detachingFrom row: inout [HistoryPage.Value]) {
    let own = DerivedTable.orders.columns.count + 1
    let end = own + DerivedTable.protection.columns.count + 1
    let renameWidth = DerivedTable.renamedOrders.columns.count + 1
    let isRenamed = [own, end].contains(row.count - renameWidth)
    guard row.count >= end || isRenamed else { return nil }
    rename = isRenamed ? row.suffix(renameWidth) : []
    row.removeLast(rename.count)
    (protection, list) = (Array(row.prefix(end).dropFirst(own)), Array(row.dropFirst(end)))
    row.removeLast(row.count - own)
  }
}

extension HistoryWriter {
  /// Stores the rows of a closed order, or completes the rows of an order that came from a snapshot.
  ///
  /// The member that sent them may be ahead of these tables or behind them. So an existing order keeps its `held`, and
  /// gets no timestamp, list or rename that these tables have not reached.
  /// - Returns: false if the rows do not match the order.
  /// - Precondition: the order's own row is stored.
  func store(_ rows: AttachedRows, ofOrder dot: Dot, isSeeded: Bool) throws(StoreError) -> Bool {
    let (table, reached) = (DerivedTable.protection, reader.audit.position.stamp.stored)
    if let key = rows.rename.first {
      guard key == .integer(dot.stored) else { return false }
      if try reader.row(key, of: .renamedOrders) != nil || !isSeeded {
        try database.run(DerivedTable.renamedOrders.sql.insertOrReplace, rows.rename)
      }
    }
    if rows.protection.isEmpty { return true }
    guard rows.protection[0] == .integer(dot.stored) else { return false }
    var protection = rows.protection
    let (held, tracking) = (table.place(of: "held"), table.place(of: "tracking"))
    if isSeeded, let own = try reader.order(dot) {
      protection[held] = .integer(own.isHeld ? 1 : 0)
      protection[table.place(of: "changed_stamp")] = .integer(own.changedStamp.stored)
      if let began = protection[tracking].integer, began == 0 || began > reached {
        protection[tracking] = .integer(own.trackingStamp.stored)
      }
    }
    try database.run(table.sql.insertOrReplace, protection)
    guard let state = try reader.order(dot), protection[table.place(of: "list")] == .integer(state.list.stored) else {
      return false
    }
    guard let key = rows.list.first else { return true }
    guard !state.list.isNone, key == .integer(state.list.stored) else { return false }
    guard let stamp = rows.list[DerivedTable.lists.place(of: "stamp")].integer, stamp > 0, stamp <= reached else {
      return true
    }
    try database.run(DerivedTable.lists.sql.insertOrReplace, rows.list)
    guard let list = try reader.list(state.list) else { return false }
    return (list.account, list.instrument, list.kind)
      == (state.order.account, state.order.instrument, state.order.protection.listKind)
  }
}
