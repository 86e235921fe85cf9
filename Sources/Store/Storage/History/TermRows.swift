import OrderBook
import Primitives

/// The current terms of accounts and instruments. A snapshot has them all, so they are neither fetched nor pruned.
extension StoreSchema {
  static let accountTermsSQL = """
    CREATE TABLE account_terms (        -- each account whose terms an admin has set, as they are now
      account INTEGER PRIMARY KEY,
      frozen INTEGER NOT NULL,
      maker_rate INTEGER,               -- billionths, plus 2^31 if it is negative; nothing: the instrument's
      taker_rate INTEGER,
      open_orders_max INTEGER,          -- nothing: no cap
      unbacked_orders_max INTEGER NOT NULL,
      payments_max INTEGER NOT NULL,
      refused_payments_max INTEGER NOT NULL
    )
    """

  static let instrumentTermsSQL = """
    CREATE TABLE instrument_terms (     -- each instrument that has a step or a band now
      dot INTEGER PRIMARY KEY,
      price_step INTEGER NOT NULL,      -- ticks
      quantity_step INTEGER NOT NULL,   -- lots
      -- Millionths of the last trade's price; nothing: no bound.
      \(PriceBound.allCases.map { "\($0.column) INTEGER" }.joined(separator: ", "))
    )
    """
}

extension PriceBound {
  /// Its name in SQL and JSON.
  package var column: String { word.replacing("-", with: "_") }
}

extension StoreReader {
  /// As `MatchingEngine.allAccountTerms` at the position of the history tables, in no particular order.
  package func accountTerms() throws(StoreError) -> [(account: AccountID, terms: AccountTerms)] {
    try database.rows(DerivedTable.accountTerms.sql.select) { (AccountID($0.bits(0)), try AccountTerms($0)) }
  }
}

extension HistoryWriter {
  // MARK: Writing, in a transaction

  /// A damaged row counts as none: the node keeps running, and `verify` reports the consequences.
  func writeTerms(_ change: AccountChange) throws(StoreError) {
    let before: AccountTerms? = try database.first(
      "\(DerivedTable.accountTerms.sql.select) WHERE account = ?", [change.account]
    ) {
      try? AccountTerms($0)
    }
    try put(change.applied(to: before ?? AccountTerms()), of: change.account)
  }

  func put(_ terms: AccountTerms, of account: AccountID) throws(StoreError) {
    try database.run(
      DerivedTable.accountTerms.sql.insertOrReplace,
      [
        account, terms.isFrozen ? 1 : 0, terms.makerFee, terms.takerFee, terms.openOrdersMax, terms.unbackedOrdersMax,
        terms.paymentsMax, terms.refusedPaymentsMax,
      ])
  }

  func put(_ terms: TradingTerms, of instrument: Dot) throws(StoreError) {
    if terms.isDefault { return try database.run("DELETE FROM instrument_terms WHERE dot = ?", [instrument]) }
    var values: [any SQLiteValue] = [instrument, terms.priceStepTicks, terms.quantityStepLots]
    for bound in PriceBound.allCases { values.append(terms.bands[bound]) }
    try database.run(DerivedTable.instrumentTerms.sql.insertOrReplace, values)
  }
}

extension Multiplier: SQLiteInteger { var stored: Int64 { Int64(millionths) } }

extension AccountTerms {
  fileprivate init(_ row: SQLiteStatement) throws(StoreError) {
    self.init()
    isFrozen = row.int(1) != 0
    if !row.isNull(2) { makerFee = try row.rate(2, "account_terms.maker_rate") }
    if !row.isNull(3) { takerFee = try row.rate(3, "account_terms.taker_rate") }
    if !row.isNull(4) { openOrdersMax = row.bits(4) }
    (unbackedOrdersMax, paymentsMax, refusedPaymentsMax) = (row.bits(5), row.bits(6), row.bits(7))
  }
}

extension TradingTerms {
  /// Reads the columns of `instrument_terms` from `first` on. They are all NULL for the default terms.
  init(_ row: SQLiteStatement, from first: CInt) throws(StoreError) {
    self.init()
    if row.isNull(first) { return }
    (priceStepTicks, quantityStepLots) = (row.int(first), row.int(first + 1))
    guard isValid else { throw row.damaged("instrument_terms.price_step") }
    for (column, bound) in zip((first + 2)..., PriceBound.allCases) where !row.isNull(column) {
      bands[bound] = UInt32(exactly: row.int(column)).flatMap(Multiplier.init(millionths:))
      guard bands[bound].map(bound.allows) == true else { throw row.damaged("instrument_terms.\(bound.column)") }
    }
  }
}
