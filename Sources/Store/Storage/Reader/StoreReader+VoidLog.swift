import EventLog
import OrderBook
import Primitives

/// The tables `void_log` and `void_orders`: what was cut off with the ends of sealed logs, and what was damaged.
extension StoreReader {
  /// The batches in a range that were cut off when the origin was sealed. Damaged ones are skipped.
  /// - Complexity: O(log rows + bytes).
  public func voidBatches(
    of origin: OriginIndex, from first: UInt64, through last: UInt64
  ) throws(StoreError) -> [Batch] {
    let rows = try sealedRows(of: origin, from: first, through: last)
    return LogRow.voidBatches(rows, after: try hashBefore(origin, first), sha)
  }

  func sealedRows(
    of origin: OriginIndex, from first: UInt64, through last: UInt64 = .max
  ) throws(StoreError) -> [LogRow] {
    try database.rows(
      """
      SELECT \(LogRow.columns) FROM void_log
      WHERE origin = ? AND first_sequence BETWEEN ? AND ? AND reason = ? ORDER BY first_sequence
      """, [origin, Int64(clamping: first), Int64(clamping: last), VoidReason.sealed.rawValue]
    ) { LogRow($0) }
  }

  /// The void entry that had this id until its origin was sealed at an earlier entry; nil if none is stored here.
  /// - Complexity: O(log rows + bytes of its batch).
  public func voidEntry(_ dot: Dot) throws(StoreError) -> Entry? {
    guard let row = try voidRow(of: dot.origin, at: dot.sequence, .sealed) else { return nil }
    return LogRow.voidBatches([row], after: nil, sha).first?.entry(at: dot.sequence)
  }

  private func voidRow(
    of origin: OriginIndex, at sequence: UInt64, _ reason: VoidReason
  ) throws(StoreError) -> LogRow? {
    try database.first(
      """
      SELECT \(LogRow.columns) FROM void_log
      WHERE origin = ? AND first_sequence <= ? AND reason = ? ORDER BY first_sequence DESC, rowid DESC LIMIT 1
      """, [origin, Int64(clamping: sequence), reason.rawValue]
    ) {
      let row = LogRow($0)
      return row.lastSequence >= sequence ? row : nil
    }
  }

  /// The batch with a sequence as it was when it was found to be damaged, and was moved out of the log; the newest one.
  ///
  /// Nothing of it is checked.
  public func damagedBatch(of origin: OriginIndex, at sequence: UInt64) throws(StoreError) -> LogRow? {
    try voidRow(of: origin, at: sequence, .damaged)
  }

  /// The batch with a sequence that was cut off with the end of its log, and the hash of the chain before it; nil if
  /// there is none here.
  ///
  /// Nothing of it is checked.
  public func voidBatch(
    of origin: OriginIndex, at sequence: UInt64
  ) throws(StoreError) -> (row: LogRow, previous: Hash256)? {
    guard let row = try voidRow(of: origin, at: sequence, .sealed) else { return nil }
    let before = try voidRow(of: origin, at: row.firstSequence - min(1, row.firstSequence), .sealed)?.hash
    let kept = try hashBefore(origin, row.firstSequence)
    return (row, before ?? kept ?? .zero)
  }

  // MARK: Names of orders

  /// The newest order of that client order id which was cut off here; nil if there is none.
  /// - Complexity: O(log orders that were).
  public func voidOrder(account: AccountID, clientOrderID: ClientOrderID) throws(StoreError) -> Dot? {
    if clientOrderID.isNone { return nil }
    return try database.first(
      "SELECT dot FROM void_orders WHERE account = ? AND client_order_id = ?", [account, clientOrderID]
    ) { try $0.dot(0, "void_orders.dot") }
  }
}
