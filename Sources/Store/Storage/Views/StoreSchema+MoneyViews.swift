import OrderBook

/// The readable SQL views of the money tables.
extension StoreSchema {
  static let moneyViews = [
    ("balances_readable", balancesSQL), ("transfers_readable", transfersSQL),
    ("instruments_readable", readableInstrumentsSQL), ("instrument_changes_readable", changesSQL),
    ("cancel_afters_readable", cancelAftersSQL),
  ]

  private static let balancesSQL = """
    SELECT \(unsigned("account")) AS account, asset, free, locked, total,
      (SELECT \(time("stamp")) FROM audit_state) AS as_of
    FROM balances
    """

  private static let transfersSQL = """
    SELECT
      \(dot("dot")) AS entry,
      \(time("stamp")) AS time,
      \(printable("id")) AS id,
      CASE WHEN from_account IS NULL THEN 'deposit' WHEN to_account IS NULL THEN 'withdrawal' ELSE 'payment' END
        AS type,
      \(unsigned("from_account")) AS from_account,
      \(unsigned("to_account")) AS to_account,
      asset, amount,
      CASE reason WHEN 0 THEN 'done' ELSE 'rejected' END AS status,
      \(name("reason", RejectCause.self)) AS reason
    FROM transfers
    """

  private static let readableInstrumentsSQL = """
    SELECT
      \(dot("i.dot")) AS id, symbol, \(decimal("1", "i.tick")) AS tick, \(decimal("1", "i.lot")) AS lot,
      \(listed("coalesce(status, 0)")) AS status, base, quote, \(rate("maker_rate")) AS maker_fee,
      \(rate("taker_rate")) AS taker_fee, min_notional,
      CASE WHEN \(isExact) THEN 'exact' WHEN base NOT NULL THEN 'rounded' END AS fees
    FROM instruments i LEFT JOIN listings l ON l.dot = i.dot
    """

  private static let changesSQL = """
    SELECT
      \(dot("c.dot")) AS id, \(time("c.stamp")) AS time, \(dot("instrument")) AS instrument, symbol,
      \(listed("status")) AS status, \(rate("maker_rate")) AS maker_fee, \(rate("taker_rate")) AS taker_fee,
      min_notional, CASE WHEN \(isExact) THEN 'exact' END AS fees
    FROM instrument_changes c LEFT JOIN instruments i ON i.dot = c.instrument
    """

  /// A deadline fires before an entry with the same timestamp.
  private static let cancelAftersSQL = """
    SELECT
      \(dot("dot")) AS id,
      CASE WHEN stamp > 0 THEN \(time("stamp")) END AS time,
      \(unsigned("account")) AS account,
      CASE WHEN deadline > 0 THEN \(time("deadline")) END AS deadline,
      CASE WHEN deadline = 0 THEN 'off' WHEN later < deadline THEN 'replaced'
        WHEN deadline <= (SELECT stamp FROM audit_state) THEN 'fired' ELSE 'waiting' END AS status
    FROM (SELECT *, lead(stamp) OVER (PARTITION BY account ORDER BY stamp, dot) AS later FROM cancel_afters)
    """

  private static func listed(_ column: String) -> String {
    "CASE \(column) WHEN 0 THEN 'trading' WHEN 1 THEN 'cancel-only' WHEN 2 THEN 'delisted' WHEN 3 THEN 'post-only' END"
  }

  private static let isExact = "maker_rate & \(FeeRate.exactBit)"

  /// A stored rate as a decimal.
  static func rate(_ column: String) -> String {
    "CASE WHEN \(column) & \(FeeRate.negativeBit) THEN '-' ELSE '' END || "
      + trimmed(billionths(column), FeeRate.decimals)
  }

  /// The magnitude of a stored rate.
  static func billionths(_ column: String) -> String { "(\(column) & \(FeeRate.exactBit - 1))" }

  /// A number of units of 10^-`decimals`, as a decimal without trailing zeros.
  static func trimmed(_ units: String, _ decimals: Int) -> String {
    let one = "1" + String(repeating: "0", count: decimals)
    let text = "printf('%d.%0\(decimals)d', \(units) / \(one), \(units) % \(one))"
    return "CASE WHEN \(units) NOT NULL THEN rtrim(rtrim(\(text), '0'), '.') END"
  }
}
