import OrderBook

/// The readable views of terms and rebates.
extension StoreSchema {
  static let termViews = [
    ("account_terms_readable", readableAccountTermsSQL), ("instrument_terms_readable", readableInstrumentTermsSQL),
    ("rebates_readable", rebatesSQL),
  ]

  private static let readableAccountTermsSQL = """
    SELECT
      \(unsigned("account")) AS account, CASE frozen WHEN 0 THEN 'no' ELSE 'yes' END AS frozen,
      \(rate("maker_rate")) AS maker_fee, \(rate("taker_rate")) AS taker_fee,
      \(unsigned("open_orders_max")) AS open_orders_max, \(unsigned("unbacked_orders_max")) AS unbacked_orders_max,
      \(unsigned("payments_max")) AS payments_max, \(unsigned("refused_payments_max")) AS refused_payments_max
    FROM account_terms
    """

  private static let readableInstrumentTermsSQL = """
    SELECT
      \(dot("i.dot")) AS id, symbol, \(decimal("coalesce(price_step, 1)", "i.tick")) AS price_step,
      \(decimal("coalesce(quantity_step, 1)", "i.lot")) AS quantity_step,
      \(PriceBound.allCases.map { "\(trimmed($0.column, Multiplier.decimals)) AS \($0.column)" }.joined(separator: ","))
    FROM instruments i LEFT JOIN instrument_terms t ON t.dot = i.dot
    """

  private static let rebatesSQL = """
    SELECT
      f.number AS fill, \(time("f.stamp")) AS time, symbol, \(dot("f.maker")) AS maker,
      \(unsigned("o.account")) AS account, \(rate("r.maker_rate")) AS rate,
      CASE f.taker_side WHEN 0 THEN l.base ELSE l.quote END AS asset, \(rebateSQL) AS amount
    FROM fill_fees r JOIN fills f ON f.number = r.number LEFT JOIN instruments i ON i.dot = f.instrument
      LEFT JOIN listings l ON l.dot = f.instrument LEFT JOIN orders o ON o.dot = f.maker
    WHERE r.maker_rate & \(FeeRate.negativeBit)
    """

  /// `FeeRate.rebate`. No row stores it, so a rebate costs the node no write.
  private static let rebateSQL = product(
    of: [
      billionths("r.maker_rate"), "f.quantity", "i.lot_mantissa", "max(1, f.taker_side * f.price)",
      "max(1, f.taker_side * i.tick_mantissa)",
    ], scale: "\(FeeRate.decimals) + i.lot_scale + f.taker_side * i.tick_scale")

  /// A product divided by 10^`scale`, as exact text that is cut after 18 decimals.
  ///
  /// SQLite's integers have 64 bits, so this is a long multiplication in base 10^9. Each step takes one factor `x`.
  /// - Precondition: each factor is at most 2^62, and the product is below 10^72.
  private static func product(of factors: [String], scale: String) -> String {
    let (base, places) = (1_000_000_000, 0..<8)
    var sums = ["d0 * (x % \(base))"]
    for index in places.dropFirst() {
      sums.append("(\(sums[index - 1])) / \(base) + d\(index) * (x % \(base)) + d\(index - 1) * (x / \(base))")
    }
    let digits = places.map { "d\($0)" }
    let next = factors.dropFirst().enumerated().map { "WHEN \($0) THEN \($1)" }.joined(separator: " ")
    let text = "printf('\(digits.map { _ in "%09d" }.joined())', \(digits.reversed().joined(separator: ", ")))"
    return """
      (WITH RECURSIVE p (step, x, \(digits.joined(separator: ", "))) AS (
        SELECT 0, \(factors[0]), 1\(String(repeating: ", 0", count: places.count - 1)) UNION ALL
        SELECT step + 1, CASE step \(next) END, \(sums.map { "(\($0)) % \(base)" }.joined(separator: ", "))
        FROM p WHERE step < \(factors.count))
      SELECT ltrim(substr(digits, 1, point - 1), '0') || substr(digits, point, 1)
        || rtrim(rtrim('.' || substr(digits, point + 1, \(Amount.decimals)), '0'), '.')
      FROM (SELECT \(text) AS digits, \(9 * places.count) - (\(scale)) AS point FROM p WHERE step = \(factors.count)))
      """
  }
}
