import EventLog
import Primitives

extension HistoryWriter {
  /// - Precondition: in a transaction, as for the following.
  func save(spans: [HistorySpan]) throws(StoreError) {
    try database.run("DELETE FROM history_spans")
    if spans.isEmpty { try database.run("DELETE FROM span_orders") }
    for span in spans {
      try database.run(
        StoreSchema.historySpans.insert,
        [span.first.stamp, span.first.fills, span.last.stamp, span.last.fills, span.endedOrders])
    }
  }

  // MARK: Beginning a gap

  /// Advances the history tables to the end of a snapshot. Their rows stay, except where they differ from the
  /// snapshot's history.
  /// - Parameters:
  ///   - checkpoints: the snapshot's checkpoints.
  ///   - isBookWrong: only rows that a matching checkpoint covers may stay.
  /// - Complexity: O(open orders + transfers), and O(rejections) if rows must be deleted.
  func skipHistory(to seed: HistorySeed, _ checkpoints: CheckpointList, isBookWrong: Bool) throws(StoreError) {
    try putBackChangedRows()
    try dropFormerRows()
    let agreed = agreement(with: checkpoints, isBookWrong: isBookWrong)
    var start = seed.historyStart
    let isAhead = reader.audit.counts.entries >= seed.counts.entries
    // Further entries may have the same timestamp as the last entry in the history tables.
    let reached = isAhead ? seed.state.position.stamp : Stamp(max(reader.audit.position.stamp.value, 1) - 1)
    let end = min(reached, agreed)
    let own = try reader.historyStart()
    var spans = try spans(from: own.mark, through: end)
    guard reader.audit.counts.orders > 0, seed.counts.orders > 0, let newest = spans.last else {
      try deleteHistoryRows(keepingNumberedRowsThrough: min(seed.state.position.stamp, agreed))
      try insert(seed)
      return try save(start)
    }
    if isAhead || end < reached { try deleteRows(after: end) }
    try setOrdersAside(where: StoreSchema.isOpenSQL)
    for dot in seed.orderDots { try database.run("DELETE FROM orders WHERE dot = ?", [dot]) }
    for table in DerivedTable.all where table.scope == .state || table.name == "instruments" {
      try database.run("DELETE FROM \(table.name)")
    }
    try deleteTransfers(where: "stamp > ?", min(seed.state.position.stamp, agreed))
    try dropReadModel()
    try insert(seed)
    if newest.last == start.mark { start.mark = spans.removeLast().first }
    start.lacksStamps = start.lacksStamps || own.lacksStamps || own.fetch?.part == .seededOrders
    try save(spans: spans)
    try save(start)
  }

  /// The timestamp through which this node's history can match the history of these checkpoints.
  private func agreement(with checkpoints: CheckpointList, isBookWrong: Bool) -> Stamp {
    var agreed = Stamp.zero
    // A repair corrects the stored checkpoints before the rows.
    let trusted = isBookWrong ? reader.snapshots.first?.lastStamp ?? reader.logBegins : Stamp(.max)
    for row in log.checkpointRows where row.hash != .zero {
      guard let theirs = checkpoints.kept.first(where: { $0.number == row.number }) else { continue }
      guard theirs.hash == row.hash else { return min(agreed, trusted) }
      agreed = Checkpoint.lastStamp(row.number)
    }
    return isBookWrong ? min(agreed, trusted) : Stamp(.max)
  }

  /// The stored spans and the rest of the history tables, truncated after a timestamp.
  private func spans(from start: HistoryMark, through end: Stamp) throws(StoreError) -> [HistorySpan] {
    let rest = HistorySpan(
      first: start, last: HistoryMark(fills: reader.audit.counts.fills, stamp: reader.audit.position.stamp),
      endedOrders: try reader.total(of: .endedOrders))
    var spans = try reader.historySpans()
    spans.append(rest)
    spans.removeAll { $0.isEmpty || $0.first.stamp >= end }
    guard var cut = spans.popLast() else { return [] }
    if cut.last.stamp > end {
      let later = try database.integer(
        "SELECT count(*) FROM orders WHERE status > 2 AND changed_stamp > ? AND changed_stamp <= ?",
        [end, cut.last.stamp])
      cut.endedOrders -= min(cut.endedOrders, UInt64(clamping: later ?? 0))
      cut.last = HistoryMark(fills: min(cut.last.fills, try reader.mark(at: end).fills), stamp: end)
    }
    return spans + [cut]
  }

  private func deleteRows(after end: Stamp) throws(StoreError) {
    try deleteFills(Int64(clamping: try reader.firstFill(notBefore: Stamp(end.value + 1)))...Int64.max)
    try setOrdersAside(where: "status > 2 AND changed_stamp > \(end.stored)")
    for table in DerivedTable.all where table.scope == .entries && table.name != "orders" {
      try database.run("DELETE FROM \(table.name) WHERE stamp > ?", [end])
    }
  }

  /// Nobody here knows what has become of these orders, but the fills of a span need their accounts.
  private func setOrdersAside(where condition: String) throws(StoreError) {
    try database.run(
      "INSERT OR IGNORE INTO span_orders SELECT dot, \(StoreSchema.orderColumns) FROM orders WHERE \(condition)")
    try deleteProtection(of: "SELECT dot FROM orders WHERE \(condition)")
    try database.run("DELETE FROM renamed_orders WHERE dot IN (SELECT dot FROM orders WHERE \(condition))")
    try database.run("DELETE FROM orders WHERE \(condition)")
  }

  // MARK: Ending it

  /// - Returns: where history begins, now that the history tables are complete after `mark`.
  func joinSpan(endingAt mark: HistoryMark) throws(StoreError) -> HistoryMark {
    var spans = try reader.historySpans()
    guard let newest = spans.popLast(), newest.last == mark else { return mark }
    try save(spans: spans)
    return newest.first
  }

  /// Removes from the spans their rows through a timestamp that is before the start of history.
  /// - Returns: the point through which rows may be dropped; nil if none may. Rows in the last gap stay for their
  ///   fetch.
  func shortenSpans(through stamp: Stamp) throws(StoreError) -> HistoryMark? {
    let before = try reader.historySpans()
    guard let newest = before.last else { return nil }
    let end = min(stamp, newest.last.stamp)
    var spans = before.filter { $0.last.stamp >= end }
    guard end >= spans[0].first.stamp else { return HistoryMark(fills: spans[0].first.fills, stamp: end) }
    let first = HistoryMark(fills: min(spans[0].last.fills, try reader.mark(at: end).fills), stamp: end)
    spans[0].first = first
    if spans != before { try save(spans: spans) }
    return first
  }
}
