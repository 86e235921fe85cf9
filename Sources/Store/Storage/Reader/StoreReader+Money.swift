import EventLog
import OrderBook
import Primitives

/// Queries for instruments, balances and transfers, up to `historyPosition`.
///
/// - Throws: `damagedHistory` where a row holds what no version writes.
extension StoreReader {
  public func listing(_ dot: Dot) throws(StoreError) -> Listing? {
    try database.first("\(Self.listingsSQL) WHERE dot = ?", [dot]) { try Listing($0) }
  }

  /// Every instrument with its current terms, including delisted ones, in the order of definition. Instruments that
  /// came from a snapshot are sorted by entry id.
  public func listings() throws(StoreError) -> [Listing] {
    try database.rows("\(Self.listingsSQL) ORDER BY i.stamp, dot") { try Listing($0) }
  }

  /// Every instrument, sorted by entry id, each as the entry that would define it with its current terms.
  public func instruments() throws(StoreError) -> [(dot: Dot, entry: Entry)] {
    try database.rows("\(Self.listingsSQL) ORDER BY dot") { row in
      let listing = try Listing(row)
      return (listing.dot, Entry(stamp: row.stamp(6), payload: .command(.instrument(listing.instrument))))
    }
  }

  private static let listingsSQL = """
    SELECT dot, \([DerivedTable.instruments, .listings, .instrumentTerms].flatMap(\.columns).joined(separator: ", "))
    FROM instruments i LEFT JOIN listings USING (dot) LEFT JOIN instrument_terms USING (dot)
    """

  /// All balances that are not empty, in no particular order.
  /// - Complexity: O(balances).
  public func balances() throws(StoreError) -> [Balance] {
    try database.rows("SELECT account, asset, free, locked FROM balances") { row in
      guard let asset = Asset(row.string(1)), let free = row.amount(2), let locked = row.amount(3) else {
        throw StoreError.damagedHistory(table: "balances", column: "free")
      }
      return Balance(account: AccountID(row.bits(0)), asset: asset, free: free, locked: locked)
    }
  }

  /// All rows of the table `transfers`, in the order of entries.
  /// - Complexity: O(n log n) for n transfers.
  public func transfers() throws(StoreError) -> [TransferRecord] { try transfers("ORDER BY stamp, dot", []) }

  /// The newest consecutive transfers, at least as many as a book can remember, and how many came before them.
  package func recentTransfers() throws(StoreError) -> (start: Int, records: [TransferRecord]) {
    guard try numbersTransfers() else { return (0, try transfers()) }
    let beyondBook = Int(clamping: try newestTransferNumber()) - Limits.transfersForWithdrawalsMax
    let start = max(beyondBook, Int(clamping: try transferGaps().first?.upperBound ?? 0))
    return (start, try transfers("WHERE number > ? ORDER BY number", [start]))
  }

  func transfers(_ rest: String, _ values: [any SQLiteValue]) throws(StoreError) -> [TransferRecord] {
    try database.rows("SELECT \(Self.transferColumns) FROM transfers \(rest)", values) { try TransferRecord($0) }
  }

  /// Without the number, which the file of an earlier version lacks.
  private static let transferColumns = DerivedTable.transfers.sql.columns.dropLast().joined(separator: ", ")

  /// Whether a definition, transfer, change or cancel-after took effect. Also false if the history tables have not
  /// reached it.
  public func hasTakenEffect(_ dot: Dot) throws(StoreError) -> Bool {
    let tables = ["instruments", "instrument_changes", "cancel_afters", "order_lists"]
    let selects = tables.map { "SELECT 1 FROM \($0) WHERE dot = ?1 UNION ALL " }.joined()
    let others = """
      SELECT 1 FROM transfers WHERE dot = ?1 AND reason = 0
      UNION ALL SELECT 1 FROM admin_entries WHERE dot = ?1 AND reason = 0 AND action = 'set-account'
      """
    return try database.integer(selects + others, [dot]) != nil
  }
}

extension Instrument {
  /// Columns 1 to 5: symbol, then mantissa and scale of tick and lot.
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    guard let symbol = Symbol(row.string(1)), let tickScale = UInt8(exactly: row.int(3)),
      let lotScale = UInt8(exactly: row.int(5)), let tick = Increment(mantissa: row.bits(2), scale: tickScale),
      let lot = Increment(mantissa: row.bits(4), scale: lotScale)
    else { throw .damagedHistory(table: "instruments", column: "symbol") }
    self.init(symbol: symbol, tick: tick, lot: lot)
  }
}

extension Listing {
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    try self.init(
      dot: row.dot(0, "instruments.dot"), instrument: Instrument(row), status: row.value(7, "listings.status"))
    terms = try TradingTerms(row, from: 13)
    if row.isNull(8) { return }
    guard let base = Asset(row.string(8)), let quote = Asset(row.string(9)), let minimum = row.amount(12) else {
      throw .damagedHistory(table: "listings", column: "base")
    }
    instrument.funding = try Funding(
      base: base, quote: quote, makerFee: row.rate(10, "listings.maker_rate"),
      takerFee: row.rate(11, "listings.taker_rate"), minNotional: minimum)
  }
}

extension SQLiteStatement {
  /// Any amount of 128 bits: a refused transfer may name more than `Amount.max`. Nil if the text is none.
  func amount(_ column: CInt) -> Amount? {
    guard let number = DecimalText(utf8: raw(column)), number.fractionDigits <= Amount.decimals else { return nil }
    return number.units(decimals: Amount.decimals).map(Amount.init(units:))
  }

  /// Zero for NULL.
  func rate(_ column: CInt, _ name: String) throws(StoreError) -> FeeRate {
    guard let rate = UInt32(exactly: int(column)).flatMap(FeeRate.init(word:)) else { throw damaged(name) }
    return rate
  }
}

extension TransferRecord {
  init(_ row: SQLiteStatement) throws(StoreError) {
    let from = row.isNull(3) ? nil : AccountID(row.bits(3))
    let to = row.isNull(4) ? nil : AccountID(row.bits(4))
    guard let account = from ?? to, let asset = Asset(row.string(5)) else {
      throw .damagedHistory(table: "transfers", column: "asset")
    }
    guard let amount = row.amount(6) else { throw .damagedHistory(table: "transfers", column: "amount") }
    let kind: Transfer.Kind = from == nil ? .deposit : to.map { .payment(to: $0) } ?? .withdrawal
    let rejection: RejectCause? = row.int(7) == 0 ? nil : try row.value(7, "transfers.reason") as RejectCause
    try self.init(
      Transfer(kind, amount, asset, account: account, id: row.clientOrderID(2, "transfers.id")),
      entry: row.dot(0, "transfers.dot"),
      stamp: row.stamp(1), rejection: rejection)
  }
}
