import EventLog
import OrderBook
import Primitives

/// Identifies an exported row, and is the same on every node. Closed orders and transfers are sorted by it.
package struct RowKey: Equatable, Sendable {
  package var stamp: Int64
  /// The entry that ended the order, or made the row. For a fill, its taker.
  package var entry: Int64
  package var dot: Int64

  package init(stamp: Int64, entry: Int64, dot: Int64) { (self.stamp, self.entry, self.dot) = (stamp, entry, dot) }

  /// A key that sorts after every row with this timestamp, and before all later rows.
  package init(endOf stamp: Stamp) { self.init(stamp: Int64(clamping: stamp.value), entry: .max, dot: .max) }

  package init(_ order: OrderState) {
    self.init(stamp: order.changedStamp.stored, entry: order.changedBy.stored, dot: order.dot.stored)
  }

  package init(_ record: TransferRecord) {
    self.init(stamp: record.stamp.stored, entry: record.entry.stored, dot: record.entry.stored)
  }

  package init(_ fill: StoredFill) {
    self.init(stamp: fill.stamp.stored, entry: fill.taker.stored, dot: fill.maker.stored)
  }

  package init(_ row: AdminEntry) { self.init(stamp: row.stamp.stored, entry: row.entry.stored, dot: row.entry.stored) }
}

/// The history tables whose rows are sorted by `RowKey`, because they store no row number.
package enum KeyedRows: Sendable {
  case endedOrders, transfers
}

extension StoreSchema {
  /// Both indexes grow at their end only. Statuses above 2 are those of ended orders.
  static let exportSQL = """
    CREATE INDEX IF NOT EXISTS orders_by_end ON orders (changed_stamp, changed_by) WHERE status > 2;
    CREATE INDEX IF NOT EXISTS transfers_by_stamp ON transfers (stamp);
    """

  static func hasExportIndexes(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    try database.integer("SELECT count(*) FROM sqlite_master WHERE name IN ('orders_by_end', 'transfers_by_stamp')")
      == 2
  }
}

/// Reads fills, ended orders and transfers in the order of entries. Call these within `withTables`.
extension StoreReader {
  /// False for a file that only earlier versions have written. Its keys are sorted once in each transaction.
  package func hasExportIndexes() throws(StoreError) -> Bool { try StoreSchema.hasExportIndexes(database) }

  /// How many such rows the history has up to `historyPosition`, whether or not this file holds them all.
  /// - Complexity: O(open orders), or O(transfers).
  package func total(of rows: KeyedRows) throws(StoreError) -> UInt64 {
    switch rows {
    case .transfers where try numbersTransfers(): return try newestTransferNumber()
    case .transfers: return UInt64(clamping: try database.integer("SELECT count(*) FROM transfers") ?? 0)
    case .endedOrders:
      let open = try database.integer("SELECT count(*) FROM orders WHERE \(StoreSchema.isOpenSQL)") ?? 0
      return audit.counts.orders - min(audit.counts.orders, UInt64(clamping: open))
    }
  }

  package func has(_ key: RowKey, in rows: KeyedRows) throws(StoreError) -> Bool {
    let query = "SELECT 1 FROM \(try keys(of: rows)) WHERE s = ? AND e = ? AND d = ?"
    return try database.integer(query, [key.stamp, key.entry, key.dot]) != nil
  }

  /// Steps back from the last row at or before `key`, over rows that are newer than `floor`.
  /// - Returns: the row reached, or nil and the number of these rows if there are no more than `steps`.
  /// - Complexity: O(steps).
  package func stepBack(
    _ steps: UInt64, in rows: KeyedRows, from key: RowKey, floor: Stamp
  ) throws(StoreError) -> (key: RowKey?, steps: UInt64) {
    let range = "FROM \(try keys(of: rows)) WHERE (s, e, d) <= (?1, ?2, ?3) AND s > ?4"
    let bounds: [any SQLiteValue] = [key.stamp, key.entry, key.dot, Int64(clamping: floor.value)]
    let found = try database.first(
      "SELECT s, e, d \(range) ORDER BY s DESC, e DESC, d DESC LIMIT 1 OFFSET ?5", bounds + [Int64(clamping: steps)]
    ) { RowKey(stamp: $0.int(0), entry: $0.int(1), dot: $0.int(2)) }
    if let found { return (found, steps) }
    return (nil, UInt64(clamping: try database.integer("SELECT count(*) \(range)", bounds) ?? 0))
  }

  package func endedOrders(after key: RowKey, count: Int) throws(StoreError) -> [OrderState] {
    // SQLite would copy each whole row into a temporary tree to sort it.
    let rows = try orders("WHERE dot IN (\(try dots(of: .endedOrders)))", max: count, Self.values(after: key))
    let keys = rows.map { ($0.changedStamp.stored, $0.changedBy.stored, $0.dot.stored) }
    return keys.indices.sorted { keys[$0] < keys[$1] }.prefix(count).map { rows[$0] }
  }

  package func transfers(after key: RowKey, count: Int) throws(StoreError) -> [TransferRecord] {
    try transfers(
      "WHERE dot IN (\(try dots(of: .transfers))) ORDER BY stamp, dot LIMIT ?1", [count] + Self.values(after: key))
  }

  /// The sort key of the newest stored command that the history tables lack; nil if they lack none. It may not be
  /// final.
  /// - Complexity: O(origins), and the batches after each origin's last command.
  package func newestCommandAfterHistory() throws(StoreError) -> OrderKey? {
    var newest = historyPosition
    for origin in heads.keys {
      let row = try database.statement(
        "SELECT last_stamp, bytes FROM log WHERE origin = ? ORDER BY first_sequence DESC", [origin])
      defer { row.reset() }
      while try row.step(), OrderKey(stamp: row.stamp(0), origin: origin) > newest {
        let entries = try? row.bytes(1).withReader { (reader) throws(CodecError) in try reader.readBatch().1 }
        // A batch that cannot be read may hold commands up to its end.
        var stamp = entries == nil ? row.stamp(0) : .zero
        if let entries { for entry in entries { if case .command = entry.payload { stamp = entry.stamp } } }
        newest = max(newest, OrderKey(stamp: stamp, origin: origin))
      }
    }
    return newest > historyPosition ? newest : nil
  }

  /// Selects the next `?1` rows of the key's own entry, and as many of later entries. One comparison of whole keys
  /// would scan all rows of that entry, and a single entry can end a million orders.
  private func dots(of rows: KeyedRows) throws(StoreError) -> String {
    let keys = try keys(of: rows)
    return """
      SELECT d FROM (SELECT d FROM \(keys) WHERE s = ?2 AND e = ?3 AND d > ?4 ORDER BY d LIMIT ?1) UNION ALL
      SELECT d FROM (SELECT d FROM \(keys) WHERE (s, e) >= (?5, ?6) ORDER BY s, e, d LIMIT ?1)
      """
  }

  private static func values(after key: RowKey) -> [any SQLiteValue] {
    let next: (stamp: Int64, entry: Int64) =
      key.entry < .max ? (key.stamp, key.entry + 1) : (min(key.stamp, .max - 1) + 1, 0)
    return [key.stamp, key.entry, key.dot, next.stamp, next.entry]
  }

  /// A table of `RowKey`s with the columns `s`, `e` and `d`.
  private func keys(of rows: KeyedRows) throws(StoreError) -> String {
    let select =
      switch rows {
      case .endedOrders: "SELECT changed_stamp AS s, changed_by AS e, dot AS d FROM orders WHERE status > 2"
      case .transfers: "SELECT stamp AS s, dot AS e, dot AS d FROM transfers"
      }
    if try hasExportIndexes() { return "(\(select))" }
    let name = "keys_of_\(rows)"
    if try database.integer("SELECT 1 FROM sqlite_temp_master WHERE name = ?", [name]) == nil {
      try database.execute("CREATE TEMP TABLE \(name) AS \(select); CREATE INDEX \(name)_sorted ON \(name) (s, e, d)")
    }
    return name
  }
}
