import Primitives

/// The point at which a node's history tables begin, stored as the single row of `history_start`. Earlier rows are
/// missing if the history tables were started from a snapshot, or if old rows were pruned.
///
/// The history tables have every fill and rejection after `mark`, and every order that was open after `mark`. While
/// older rows are being pruned or fetched, the history tables may also have some of those rows, with gaps.
///
/// A query MUST read this row in the same transaction as the other rows. An order whose first fills are missing has no
/// timestamp, which tells clients that its sums are unknown.
package struct HistoryStart: Equatable, Sendable {
  package var mark = HistoryMark.start
  /// Some orders may have come from a snapshot, and still lack a timestamp.
  var lacksStamps = false
  /// The hash of all trades up to a fill at or after `mark`.
  var savedHash: TradesHashState?
  /// The progress of the fetch of older rows; nil if none is in progress.
  var fetch: HistoryFetch?

  /// The state from which the hash of all trades continues; nil if only another member can supply it.
  var hash: TradesHashState? { mark.fills == 0 ? TradesHashState() : savedHash }
  package var lacksTradesHash: Bool { hash == nil }

  /// Whether another member may have rows that are missing here.
  /// - Parameter since: rows up to this timestamp are not needed.
  package func lacksRows(since: Stamp) -> Bool { lacksStamps || fetch != nil || mark.stamp > since }
}

extension StoreSchema {
  static let historyTable = "history_start"

  static let historySQL = """
    CREATE TABLE IF NOT EXISTS \(historyTable) (  -- without a row, and with a whole log, the tables are whole
      id INTEGER PRIMARY KEY CHECK (id = 1),
      stamp INTEGER NOT NULL DEFAULT 0,        -- the tables have everything after this stamp
      fills INTEGER NOT NULL DEFAULT 0,        -- and so every fill after this number
      lacks_stamps INTEGER NOT NULL DEFAULT 0, -- some orders may be as a snapshot gave them
      trades_hash BLOB,                        -- state of the hash of all trades
      fetch BLOB                               -- how far the fetch of older rows has come
    );
    -- Another program has emptied the history tables.
    CREATE TRIGGER IF NOT EXISTS history_restarted AFTER UPDATE ON audit_state WHEN NEW.entries = 0 BEGIN
      DELETE FROM \(historyTable);
    END;
    """
}

extension StoreReader {
  /// Where the history tables begin: they may lack the fills through `fills`, and the orders that were closed by
  /// `stamp`. Nil if they have the whole history.
  ///
  /// This point moves while a node runs, so read it in the same transaction as the rows.
  /// - Complexity: O(1); O(orders) for a compacted file that only earlier versions have written.
  package func historyBeginning() throws(StoreError) -> (fills: UInt64, stamp: Stamp)? {
    let mark = try historyStart().mark
    return mark == .start ? nil : (mark.fills, mark.stamp)
  }

  package func historyStart() throws(StoreError) -> HistoryStart {
    if let stored = try storedStart() { return stored }
    return try inferredStart()
  }

  func storedStart() throws(StoreError) -> HistoryStart? {
    if isReadOnly, try !StoreSchema.hasTable(StoreSchema.historyTable, database) { return nil }
    return try database.first("SELECT fills, stamp, lacks_stamps, trades_hash, fetch FROM history_start") { row in
      HistoryStart(
        mark: HistoryMark(fills: row.bits(0), stamp: row.stamp(1)), lacksStamps: row.int(2) != 0,
        savedHash: try? TradesHashState(bytes: row.bytes(3)), fetch: try? HistoryFetch(bytes: row.bytes(4)))
    }
  }

  /// For tables without the row: an earlier version has written them, or a salvage has seeded them again.
  func inferredStart() throws(StoreError) -> HistoryStart {
    guard !logBases.isEmpty,
      try database.integer("SELECT count(*) FROM orders WHERE stamp <> 0") ?? 0 < audit.counts.orders
    else { return HistoryStart() }
    // Instruments that came from a snapshot have the snapshot's timestamp.
    let stamp = Stamp(UInt64(clamping: try database.integer("SELECT min(stamp) FROM instruments") ?? 0))
    return HistoryStart(mark: try mark(at: stamp), lacksStamps: true)
  }

  /// - Precondition: the history tables have every fill after the timestamp, up to their position.
  func mark(at stamp: Stamp) throws(StoreError) -> HistoryMark {
    // The search may end in a gap.
    let bound = try firstFill(notBefore: Stamp(stamp.value &+ 1))
    let first = try database.integer("SELECT min(number) FROM fills WHERE number >= ?", [bound])
    return HistoryMark(fills: first.map { UInt64(clamping: $0 - 1) } ?? audit.counts.fills, stamp: stamp)
  }
}

extension HistoryWriter {
  /// Gives a compacted file its row, so that nobody has to infer it again.
  func settleHistoryStart() throws(StoreError) {
    guard !reader.logBases.isEmpty, try reader.storedStart() == nil else { return }
    try file.write { try save(reader.inferredStart()) }
  }

  /// - Precondition: in a transaction, as for the following.
  func save(_ start: HistoryStart) throws(StoreError) {
    try database.run(
      "INSERT OR REPLACE INTO history_start VALUES (1, ?, ?, ?, ?, ?)",
      [start.mark.stamp, start.mark.fills, start.lacksStamps ? 1 : 0, start.savedHash?.bytes, start.fetch?.bytes])
  }

  func forgetHistoryStart() throws(StoreError) {
    try database.run("DELETE FROM history_start")
    try save(spans: [])
  }
}

extension HistorySeed {
  /// Where tables begin that have nothing but this seed.
  var historyStart: HistoryStart {
    guard counts.orders > 0 else { return HistoryStart() }
    return HistoryStart(mark: HistoryMark(fills: counts.fills, stamp: state.position.stamp), lacksStamps: !open.isEmpty)
  }
}
