import Primitives

/// Drops old history in small steps. SQLite reuses the pages, so the file stops growing; it does not shrink.
extension HistoryWriter {
  /// Drops some of the batches and rows that are not newer than a timestamp.
  ///
  /// The log is pruned first, as far as the snapshots allow. The history tables never begin after the log, so every row
  /// that can be derived from the log is there for `verify`.
  /// - Parameters:
  ///   - unneeded: for each origin, the last entry that no other member needs; empty if they may need all.
  ///   - keepsVoid: void batches stay, because the node still has to resubmit some.
  ///   - rowsMax: the most rows of one table that a step drops.
  /// - Returns: whether another step may find more.
  /// - Throws: `io` stops all writing.
  package func prune(
    through stamp: Stamp, unneeded: [UInt64], keepsVoid: Bool, rowsMax: Int
  ) throws(StoreError) -> Bool {
    let batchesMax = max(1, rowsMax / 4)
    var hasMore = try log.compact(retaining: 0, of: unneeded, through: stamp, batchesMax: batchesMax) == batchesMax
    let cutoff = min(stamp, reader.logBegins, reader.audit.position.stamp)
    let (start, hasSpans) = (try reader.historyStart().mark, try !reader.historySpans().isEmpty)
    guard cutoff > .zero, cutoff >= start.stamp || hasSpans else { return hasMore }
    try writeOnRestoredRows {
      if hasSpans, cutoff >= start.stamp { try save(spans: []) }
      let reached =
        try cutoff < start.stamp ? shortenSpans(through: cutoff) : moveHistoryStart(to: cutoff, fillsMax: 4 * rowsMax)
      guard let mark = reached else { return hasMore = true }
      let end = mark.stamp
      // A fill needs its orders for its accounts, and a posting stays as long as its row.
      if try dropFills(through: mark.fills, rowsMax) || dropOrders(endedBy: end, rowsMax)
        || index.prune(before: end, postingsMax: 4 * rowsMax)
      {
        hasMore = true
      }
      if try dropEntries(of: "rejections", where: "stamp <= ?1", end, rowsMax) { hasMore = true }
      if try dropEntries(of: "cancel_afters", where: Self.isCancelAfterOver, end, rowsMax) { hasMore = true }
      if !keepsVoid, try log.dropVoidBatches(through: end, batchesMax) { hasMore = true }
    }
    return hasMore
  }

  /// A cancel-after stays as long as it could have replaced one that is still there.
  private static let isCancelAfterOver =
    "stamp + \(Stamp(milliseconds: Limits.cancelAfterMillisecondsMax).value) <= ?1 AND deadline <= ?1"

  /// Records that history begins after a timestamp, once the saved hash of the trades includes the fills before it.
  /// - Returns: nil if the hash does not include them yet.
  private func moveHistoryStart(to stamp: Stamp, fillsMax: Int) throws(StoreError) -> HistoryMark? {
    var start = try reader.historyStart()
    if start.mark.stamp == stamp { return start.mark }
    let mark = try reader.mark(at: stamp)
    if var hash = start.hash, hash.number < mark.fills {
      // Tables that have the first fill do not use a saved hash, but an earlier step may have begun one.
      if let saved = start.savedHash, saved.number > hash.number { hash = saved }
      if hash.number < mark.fills {
        let last = min(mark.fills, hash.number + UInt64(fillsMax))
        try reader.hashTrades(into: &hash, through: last)
        hash.number = last
      }
      start.savedHash = hash
      guard hash.number >= mark.fills else {
        try save(start)
        return nil
      }
    }
    start.mark = mark
    start.fetch?.reaches = mark
    try save(start)
    return mark
  }

  // MARK: Tables. Each function returns whether it has reached its limit.

  private func dropFills(through number: UInt64, _ count: Int) throws(StoreError) -> Bool {
    let oldest = "SELECT number FROM fills WHERE number <= ? ORDER BY number LIMIT ?"
    let last = try database.integer("SELECT max(number) FROM (\(oldest))", [number, count])
    return try last.map { (last) throws(StoreError) in try deleteFills(0...last) == count } ?? false
  }

  /// - Returns: how many there were.
  @discardableResult
  func deleteFills(_ numbers: ClosedRange<Int64>) throws(StoreError) -> Int {
    let bounds = [numbers.lowerBound, numbers.upperBound]
    try database.run("DELETE FROM fill_fees WHERE number BETWEEN ? AND ?", bounds)
    try database.run("DELETE FROM fills WHERE number BETWEEN ? AND ?", bounds)
    return database.changes
  }

  private func dropOrders(endedBy stamp: Stamp, _ count: Int) throws(StoreError) -> Bool {
    let oldest = """
      SELECT dot FROM orders WHERE status > 2 AND changed_stamp <= ? ORDER BY changed_stamp, changed_by, dot LIMIT ?
      """
    try deleteProtection(of: oldest, [stamp, count])
    for table in ["quote_orders", "renamed_orders", "orders"] {
      try database.run("DELETE FROM \(table) WHERE dot IN (\(oldest))", [stamp, count])
    }
    return database.changes == count
  }

  /// Timestamps ascend within an origin, so only the first rows of each origin are read.
  /// - Parameter isOld: a condition on a row; `?1` is the timestamp.
  private func dropEntries(
    of table: String, where isOld: String, _ stamp: Stamp, _ count: Int
  ) throws(StoreError) -> Bool {
    var (next, left) = (Int64(0), count)
    while left > 0,
      let first = try database.first(
        "SELECT dot, stamp FROM \(table) WHERE dot >= ? ORDER BY dot LIMIT 1", [next], { ($0.int(0), $0.stamp(1)) })
    {
      let (origin, isTooLarge) = (first.0 / PackedDot.originFactor + 1).multipliedReportingOverflow(
        by: PackedDot.originFactor)
      if isTooLarge { break }
      next = origin
      guard first.1 <= stamp else { continue }
      try database.run(
        """
        DELETE FROM \(table) WHERE dot IN (
          SELECT dot FROM (SELECT * FROM \(table) WHERE dot >= ?2 AND dot < ?3 ORDER BY dot LIMIT ?4) WHERE \(isOld))
        """, [stamp, first.0, next, left])
      left -= database.changes
    }
    return left == 0
  }

  /// Call it before the orders are deleted. A list is deleted with its last order.
  /// - Parameter orders: SQL that selects their order ids.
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
}
