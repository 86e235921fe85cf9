import OrderBook
import Primitives

/// Rolls the history tables back to a snapshot, because a wrong book may have written their later rows.
extension HistoryWriter {
  /// Older rows stay. The call may be repeated, also with an older snapshot, until `endRewind`.
  /// - Parameter seed: nil for the start of the log.
  /// - Returns: how many entries the history tables had before the first of these calls.
  /// - Complexity: O(later rows + open orders + balances), in one synced transaction.
  package func rewindHistory(to seed: HistorySeed?) throws(StoreError) -> UInt64 {
    var state = reader.audit
    try file.write {
      try putBackChangedRows()
      try keepFormerRows(after: seed?.state ?? HistoryState())
      try dropReadModel()
      guard let seed else {
        state = HistoryState()
        return try deleteHistoryRows()
      }
      guard reader.audit.counts.entries > seed.counts.entries else { return }
      state = seed.state
      try deleteFills(seed.counts.fills.stored + 1...Int64.max)
      try deleteEntryRows(after: seed.bases)
      try reopenOrders(of: seed)
      try replaceState(with: seed)
    }
    reader.restartHistory(at: state)
    return try reader.formerSpan().entries
  }

  private func replaceState(with seed: HistorySeed) throws(StoreError) {
    var seed = seed
    // Older transfers never change, and there may be millions.
    seed.money.transfers = nil
    try deleteTransfers(where: "stamp > ?", seed.state.position.stamp)
    for table in DerivedTable.all where table.scope == .state { try database.run("DELETE FROM \(table.name)") }
    try insertState(of: seed)
  }

  // MARK: Orders that were open

  private func reopenOrders(of seed: HistorySeed) throws(StoreError) {
    let end = seed.state.position.stamp
    var reopened: [OrderState] = []
    for state in [seed.open.map { OrderState($0, at: end) }, seed.pending].joined() {
      let order = state.order
      try database.run(
        Self.reopeningSQL,
        [
          state.dot, end, order.priceTicks, order.quantityLots, state.openLots, state.filledLots, state.status.rawValue,
          order.clientOrderID,
        ])
      guard database.changes > 0 else { continue }
      try database.run(
        "UPDATE order_protection SET held = ?3, tracking = iif(tracking > ?2, 0, tracking) WHERE dot = ?1",
        [state.dot, end, state.isHeld ? 1 : 0])
      try database.run(Self.lastFillSQL, [state.dot])
      try database.run(Self.protectionStampSQL, [state.dot])
      try database.run("DELETE FROM renamed_orders WHERE dot = ? AND stamp > ?", [state.dot, end])
      try database.run(
        "INSERT OR IGNORE INTO reopened_orders SELECT dot, reduced <> 0 OR prevented <> 0 FROM orders WHERE dot = ?",
        [state.dot])
      if let row = try soundOrder(state.dot) { reopened.append(row) }
    }
    try index.add(orders: reopened)
  }

  /// Keeps what a snapshot does not know. The sums follow from what never changes, as for a fetched order.
  private static let reopeningSQL = """
    UPDATE orders SET price = ?3, quantity = ?4, open = ?5, filled = ?6, status = ?7, client_order_id = ?8,
      unfilled = 0, reason = 0, refers_to = 0, reduced = quantity + reduced - ?4,
      prevented = iif(prevented = 0, 0, max(0, quantity + prevented - ?4)),
      triggered = iif(triggered > ?2, 0, triggered), changed_by = dot, changed_stamp = iif(stamp = 0, ?2, stamp)
    WHERE dot = ?1 AND (changed_stamp > ?2 OR dot IN (SELECT dot FROM reopened_orders))
    """

  /// An estimate of the last change. The replay overwrites it, unless only the wrong book has changed the order.
  private static let lastFillSQL = """
    UPDATE orders SET changed_by = f.taker, changed_stamp = f.stamp
    FROM (SELECT taker, stamp FROM fills WHERE number = (SELECT max(number) FROM fills WHERE maker = ?1)) f
    WHERE dot = ?1 AND f.stamp > changed_stamp
    """

  private static let protectionStampSQL =
    "UPDATE order_protection SET changed_stamp = (SELECT changed_stamp FROM orders WHERE dot = ?1) WHERE dot = ?1"

  /// Requests for the reopened orders whose last change or whose sums are only estimates.
  ///
  /// Orders without a timestamp are left to the fetch of history.
  /// - Parameter end: the last timestamp of the snapshot.
  /// - Precondition: the history tables have been derived again.
  package func requestsForEstimatedOrders(at end: Stamp) throws(StoreError) -> [HistoryRequest] {
    let dots = try database.rows(
      """
      SELECT dot FROM reopened_orders CROSS JOIN orders USING (dot)
      WHERE stamp <> 0 AND (was_resized OR changed_stamp <= ?) ORDER BY dot
      """, [end]
    ) { $0.int(0) }
    let count = HistoryRequest.dotBytesMax / HistoryPage.Value.integer(.max).byteCount
    let mark = HistoryMark(fills: 0, stamp: try reader.formerSpan().last.stamp)
    return stride(from: 0, to: dots.count, by: count).map {
      HistoryRequest(
        part: .seededOrders, after: HistoryCursor(), since: .zero, through: mark, dots: Array(dots[$0...].prefix(count))
      )
    }
  }

  /// Replaces these estimates with another member's values. Its rows may be older or newer than the own ones.
  package func replaceEstimates(at end: Stamp, with pages: [HistoryPage]) throws(StoreError) {
    let names = ["stamp", "quantity", "reduced", "prevented", "changed_by", "changed_stamp"]
    let places = [0] + names.map { DerivedTable.orders.place(of: $0) }
    try file.write {
      try putBackChangedRows()
      for page in pages {
        for row in page.rows where row.count > DerivedTable.orders.columns.count {
          let values = places.compactMap { row[$0].integer }
          guard values.count == places.count else { continue }
          try database.statement(Self.replacingEstimatesSQL).run(integers: values + [end.stored, page.position.stored])
          try database.run(Self.protectionStampSQL, [values[0]])
        }
      }
    }
  }

  private static let replacingEstimatesSQL = """
    UPDATE orders SET reduced = ?3 + ?4 - quantity,
      prevented = iif(changed_stamp > ?9, prevented, iif(?5 = 0, 0, max(0, ?3 + ?5 - quantity))),
      changed_by = iif(max(changed_stamp, ?7) <= ?8, ?6, changed_by),
      changed_stamp = iif(max(changed_stamp, ?7) <= ?8, ?7, changed_stamp)
    WHERE dot = ?1 AND stamp = ?2 AND dot IN (SELECT dot FROM reopened_orders)
    """
}
