import OrderBook

/// The readable views of protective orders and of lists.
extension StoreSchema {
  static let protectionViews = [
    ("order_protection_readable", readableProtectionSQL), ("order_lists_readable", readableListsSQL),
  ]

  private static let readableProtectionSQL = """
    SELECT
      \(dot("p.dot")) AS id,
      CASE WHEN o.stamp > 0 THEN \(time("o.stamp")) END AS time,
      \(unsigned("o.account")) AS account,
      CASE WHEN take_profit THEN 'take-profit' WHEN o.type IN (2, 3) THEN 'stop-loss' END AS kind,
      nullif(trail, 0) AS trail_bps,
      CASE WHEN tracking > 0 THEN \(time("tracking")) END AS tracking,
      CASE held WHEN 0 THEN 'no' ELSE 'yes' END AS held,
      CASE WHEN list > 0 THEN \(dot("list")) END AS list,
      CASE role \(ListRole.allCases.map { "WHEN \($0.rawValue) THEN '\($0.word)' " }.joined())END AS role
    FROM order_protection p JOIN orders o ON o.dot = p.dot
    """

  private static let readableListsSQL = """
    SELECT
      \(dot("l.dot")) AS id,
      CASE WHEN l.stamp > 0 THEN \(time("l.stamp")) END AS time,
      \(unsigned("l.account")) AS account,
      \(printable("l.client_id")) AS client_id,
      i.symbol AS symbol,
      CASE l.kind WHEN 1 THEN 'oco' WHEN 2 THEN 'oto' ELSE 'otoco' END AS kind,
      CASE WHEN EXISTS (SELECT 1 \(ordersOfListSQL) AND o.status < 3) THEN 'open' ELSE 'done' END AS status,
      (SELECT \(time("max(o.changed_stamp)")) \(ordersOfListSQL)) AS changed
    FROM order_lists l LEFT JOIN instruments i ON i.dot = l.instrument
    """
}
