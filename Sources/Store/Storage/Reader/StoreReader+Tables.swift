import OrderBook
import Primitives

/// Queries of the history tables, up to `historyPosition`.
///
/// - Throws: `damagedHistory` if a row holds a value that no version writes.
extension StoreReader {
  /// The order that an entry placed, whatever became of it.
  /// - Complexity: O(log orders).
  package func order(_ dot: Dot) throws(StoreError) -> OrderState? {
    try orders("WHERE dot = ?2 LIMIT ?1", max: 1, [dot]).first
  }

  /// The newest order that has that client order id, or was placed with it; if none, the newest one that asked for it.
  ///
  /// Ids may be used again once they are forgotten, so there may be several. A repetition has taken none: it says
  /// nothing of what became of the order.
  /// - Complexity: O(chunks of the index).
  package func order(account: AccountID, clientOrderID: ClientOrderID) throws(StoreError) -> OrderState? {
    if clientOrderID.isNone { return nil }
    let hasBegun = try beginReadingIfNeeded()
    defer { if hasBegun { endReading() } }
    if let indexed = try indexedOrders(of: account, named: clientOrderID) { return indexed.first }
    return try orders(
      """
      WHERE (account = ?2 AND client_order_id = ?3)
        OR (+account = ?2 AND dot IN (SELECT dot FROM renamed_orders WHERE placed_id = ?3))
      ORDER BY \(Self.isNamesake), stamp DESC, dot DESC LIMIT ?1
      """, max: 1, [account, clientOrderID]
    ).first
  }

  /// The client order id with which an order was placed; nil unless an amend has given it another one.
  func placedID(ofRenamed order: Dot) throws(StoreError) -> ClientOrderID? {
    try database.first("SELECT placed_id FROM renamed_orders WHERE dot = ?", [order]) {
      try? $0.clientOrderID(0, "renamed_orders.placed_id")
    }
  }

  /// The newest resubmission of the void order with this id that has taken over that id. If none has, the newest
  /// resubmission.
  /// - Complexity: O(log orders).
  package func order(account: AccountID, firstDot dot: Dot) throws(StoreError) -> OrderState? {
    try orders(
      """
      WHERE first_dot = ?2 AND first_dot <> 0 AND account = ?3
      ORDER BY \(Self.isNamesake), stamp DESC, dot DESC LIMIT ?1
      """, max: 1, [dot, account]
    ).first
  }

  /// `OrderState.namesakeRank`.
  private static let isNamesake = """
    CASE WHEN status <> \(OrderStatus.rejected.rawValue) OR reason IN (\(reasonsAfterNames)) THEN 0
      WHEN reason IN (\(RejectCause.repeated.rawValue), \(RejectCause.duplicateID.rawValue)) THEN 2 ELSE 1 END
    """

  private static let reasonsAfterNames = RejectCause.afterNames.map { "\($0.rawValue)" }.joined(separator: ", ")

  /// Every fill of an order, as maker or taker, in the order of execution.
  /// - Complexity: O(log fills + fills of that order).
  public func fills(of dot: Dot) throws(StoreError) -> [StoredFill] {
    // Two searches: an order trades with itself never, so none is found twice.
    try fills("WHERE maker = ?1 UNION ALL \(Self.fillsSQL) WHERE taker = ?1 ORDER BY 1", [dot])
  }

  /// The same after a number, in any order, without holding them in memory.
  package func forEachFill(of dot: Dot, after number: UInt64, _ body: (StoredFill) -> Void) throws(StoreError) {
    let row = try database.statement(
      "\(Self.fillsSQL) WHERE maker = ?1 AND number > ?2 UNION ALL \(Self.fillsSQL) WHERE taker = ?1 AND number > ?2",
      [dot, number])
    defer { row.reset() }
    while try row.step() { body(try StoredFill(row)) }
  }

  /// Why a command other than an order had no effect; nil if it had, or is not final yet.
  public func rejection(_ dot: Dot) throws(StoreError) -> HistoryRejection? {
    try database.first("SELECT stamp, reason, target, account FROM rejections WHERE dot = ?", [dot]) { row in
      HistoryRejection(
        dot: dot, stamp: row.stamp(0), reason: try row.value(1, "rejections.reason"),
        target: try row.dot(2, "rejections.target"), account: AccountID(row.bits(3)))
    }
  }

  public func counts() -> HistoryCounts { audit.counts }

  // MARK: Rows

  private static let fillsSQL =
    "SELECT \(StoredFill.columns), maker_rate, taker_rate FROM fills LEFT JOIN fill_fees USING (number)"

  func fills(_ rest: String, _ values: [any SQLiteValue]) throws(StoreError) -> [StoredFill] {
    try database.rows("\(Self.fillsSQL) \(rest)", values) { try StoredFill($0) }
  }

  /// All but `prevented`.
  private static let firstOrderColumns = DerivedTable.orders.sql.columns.dropLast().joined(separator: ", ")

  /// - Parameter values: from `?2` on; `?1` is the count.
  func orders(_ rest: String, max count: Int, _ values: [any SQLiteValue] = []) throws(StoreError) -> [OrderState] {
    var found = try database.rows(
      """
      SELECT \(Self.firstOrderColumns), \(countsPrevented ? "prevented" : "0"),
        CASE type WHEN \(OrderType.market.rawValue) THEN (SELECT value FROM quote_orders q WHERE q.dot = orders.dot) END
      FROM orders \(rest)
      """, [count] + values
    ) { try OrderState($0) }
    try addProtection(to: &found)
    return found
  }
}

extension RejectCause {
  /// The book finds these after an order has taken its names.
  fileprivate static let afterNames: [RejectCause] = [
    .wouldTrade, .notTrading, .belowMinimum, .insufficientFunds, .tooManyOrders, .frozen, .offPriceStep,
    .offQuantityStep, .outsidePriceBand,
  ]
}

extension OrderState {
  /// Ranks the orders of one name: 0 has taken it, 1 was rejected before that, 2 found it taken.
  package var namesakeRank: Int {
    guard let rejectCause, !RejectCause.afterNames.contains(rejectCause) else { return 0 }
    return rejectCause == .repeated || rejectCause == .duplicateID ? 2 : 1
  }

  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    var order = Order(
      instrument: try row.dot(4, "orders.instrument"), account: AccountID(row.bits(2)),
      side: try row.value(5, "orders.side"), type: try row.value(6, "orders.type"),
      timeInForce: try row.value(7, "orders.time_in_force"), priceTicks: row.int(10), quantityLots: row.int(12),
      selfTradePrevention: try row.value(8, "orders.self_trade"), postOnly: row.int(9) != 0,
      stopPriceTicks: row.int(11), displayLots: row.int(13), expiry: row.stamp(14),
      clientOrderID: try row.clientOrderID(3, "orders.client_order_id"), firstDot: try row.firstDot(23))
    order.quoteValue = row.int(27)
    self.init(order, try row.dot(0, "orders.dot"), row.stamp(1))
    status = try row.value(19, "orders.status")
    (openLots, filledLots, unfilledLots) = (row.int(15), row.int(16), row.int(17))
    (reducedLots, preventedLots) = (row.int(18), row.int(26))
    if status == .cancelled { cancelCause = try row.value(20, "orders.reason") as CancelCause }
    if status == .rejected { rejectCause = try row.value(20, "orders.reason") as RejectCause }
    refersTo = try row.dot(21, "orders.refers_to")
    triggeredStamp = row.stamp(22)
    (changedBy, changedStamp) = (try row.dot(24, "orders.changed_by"), row.stamp(25))
  }
}

extension StoredFill {
  /// In the order in which a row is inserted. A read has the two fee rates after them.
  static let columns = DerivedTable.fills.sql.columnList

  init(_ row: SQLiteStatement) throws(StoreError) {
    self.init(
      number: row.bits(0), instrument: try row.dot(7, "fills.instrument"), maker: try row.dot(1, "fills.maker"),
      taker: try row.dot(2, "fills.taker"), priceTicks: row.int(4), quantityLots: row.int(5),
      takerSide: try row.value(3, "fills.taker_side"), stamp: row.stamp(6))
    fees = try FillFees(maker: row.rate(8, "fill_fees.maker_rate"), taker: row.rate(9, "fill_fees.taker_rate"))
  }
}

extension SQLiteStatement {
  func damaged(_ name: String) -> StoreError {
    let parts = name.split(separator: ".", maxSplits: 1)
    return .damagedHistory(table: String(parts.first ?? ""), column: String(parts.last ?? ""))
  }

  func firstDot(_ column: CInt) throws(StoreError) -> Dot {
    let dot = try dot(column, "orders.first_dot")
    guard dot == .none || Order.mayBeFirst(dot) else { throw damaged("orders.first_dot") }
    return dot
  }

  func dot(_ column: CInt, _ name: String) throws(StoreError) -> Dot {
    guard let dot = PackedDot.decode(int(column)) else { throw damaged(name) }
    return dot
  }

  /// A value of an enumeration with small raw values.
  @_disfavoredOverload
  func value<Value: RawRepresentable<UInt8>>(_ column: CInt, _ name: String) throws(StoreError) -> Value {
    guard let raw = UInt8(exactly: int(column)), let value = Value(rawValue: raw) else { throw damaged(name) }
    return value
  }

  /// A node accepts only the values that it knows.
  func value<Value: OpenEnum>(_ column: CInt, _ name: String) throws(StoreError) -> Value {
    guard let raw = UInt8(exactly: int(column)), let value = Value(known: raw) else { throw damaged(name) }
    return value
  }

  func clientOrderID(_ column: CInt, _ name: String) throws(StoreError) -> ClientOrderID {
    if isNull(column) { return .none }
    if isInteger(column) { return ClientOrderID(bits(column)) }
    guard let id = ClientOrderID(bytes: raw(column)) else { throw damaged(name) }
    return id
  }
}
