import OrderBook
import Primitives

/// Queries of the tables of money, up to `auditPosition`.
///
/// - Throws: `damagedAudit` where a row holds what no version writes.
extension StoreReader {
  public func listing(_ dot: Dot) throws(StoreError) -> Listing? {
    try database.first("\(Self.listingsSQL) WHERE dot = ?", [dot]) { try Listing($0) }
  }

  static let listingsSQL = """
    SELECT dot, \([DerivedTable.instruments, .listings, .instrumentTerms].flatMap(\.columns).joined(separator: ", "))
    FROM instruments i LEFT JOIN listings USING (dot) LEFT JOIN instrument_terms USING (dot)
    """
}

extension Instrument {
  /// Columns 1 to 5: symbol, then mantissa and scale of tick and lot.
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    guard let symbol = Symbol(row.string(1)), let tickScale = UInt8(exactly: row.int(3)),
      let lotScale = UInt8(exactly: row.int(5)), let tick = Increment(mantissa: row.bits(2), scale: tickScale),
      let lot = Increment(mantissa: row.bits(4), scale: lotScale)
    else { throw .damagedAudit(table: "instruments", column: "symbol") }
    self.init(symbol: symbol, tick: tick, lot: lot)
  }
}

extension Listing {
  init(_ row: SQLiteStatement) throws(StoreError) {
    try self.init(
      dot: row.dot(0, "instruments.dot"), instrument: Instrument(row), status: row.value(7, "listings.status"))
    terms = try TradingTerms(row, from: 13)
    if row.isNull(8) { return }
    guard let base = Asset(row.string(8)), let quote = Asset(row.string(9)), let minimum = row.amount(12) else {
      throw .damagedAudit(table: "listings", column: "base")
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
