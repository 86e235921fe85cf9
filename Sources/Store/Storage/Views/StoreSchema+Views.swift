import OrderBook

/// Views for people with `sqlite3`: names instead of numbers, decimals instead of ticks, dates instead of raw
/// timestamps.
///
/// A definition must fit one page of the file: `DamagedFile` cannot restore an overflow page.
extension StoreSchema {
  /// Makes the views that the file lacks, and replaces those of another version.
  static func refreshViews(_ database: SQLiteConnection) throws(StoreError) {
    var changes: [String] = []
    for (name, select) in views + moneyViews + termViews + protectionViews {
      let sql = "CREATE VIEW \(name) AS \(compact(select))"
      guard try database.string("SELECT sql FROM sqlite_master WHERE name = ?", [name]) != sql else { continue }
      changes += ["DROP VIEW IF EXISTS \(name)", sql]
    }
    if !changes.isEmpty { try database.transaction { try database.execute(changes.joined(separator: ";")) } }
  }

  /// Without indentation, and without spaces around operators and commas. No quoted text of a view has either.
  private static func compact(_ sql: String) -> String {
    let (space, tight) = (UInt8(ascii: " "), Array("\n|*/%=,<>+".utf8))
    var bytes: [UInt8] = []
    for byte in sql.utf8 {
      if byte == space, let last = bytes.last, tight.contains(last) { continue }
      if bytes.last == space, tight.contains(byte) { bytes.removeLast() }
      bytes.append(byte)
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  private static let views = [
    ("orders_readable", ordersSQL), ("fills_readable", fillsSQL), ("rejections_readable", rejectionsSQL),
    ("log_readable", batchesSQL), ("checkpoints_readable", keptCheckpointsSQL), ("admin_readable", readableAdminSQL),
  ]

  private static let ordersSQL = """
    SELECT
      \(dot("o.dot")) AS id,
      CASE WHEN o.stamp > 0 THEN \(time("o.stamp")) END AS time,
      \(unsigned("o.account")) AS account,
      \(printable("o.client_order_id")) AS client_order_id,
      coalesce(i.symbol, \(dot("o.instrument"))) AS symbol,
      CASE o.side WHEN 0 THEN 'buy' ELSE 'sell' END AS side,
      CASE o.type WHEN 0 THEN 'limit' WHEN 1 THEN 'market' WHEN 2 THEN 'stop' ELSE 'stop-limit' END AS type,
      CASE o.time_in_force WHEN 0 THEN 'GTC' WHEN 1 THEN 'IOC' WHEN 2 THEN 'FOK' ELSE 'GTD' END AS time_in_force,
      CASE WHEN o.type IN (0, 3) OR o.type = 2 AND o.price > 0 THEN \(decimal("o.price", "i.tick")) END AS price,
      CASE WHEN o.stop_price <> 0 THEN \(decimal("o.stop_price", "i.tick")) END AS stop_price,
      \(decimal("o.quantity", "i.lot")) AS quantity,
      CASE WHEN o.display <> 0 THEN \(decimal("o.display", "i.lot")) END AS display,
      CASE WHEN o.expiry > 0 THEN \(time("o.expiry")) END AS expiry,
      CASE o.post_only WHEN 0 THEN NULL ELSE 'post-only' END AS post_only,
      CASE o.self_trade WHEN 0 THEN NULL WHEN 1 THEN 'cancel newest' WHEN 2 THEN 'cancel oldest'
        WHEN 3 THEN 'cancel both' ELSE 'decrement' END AS self_trade,
      CASE WHEN \(isDue) THEN \(decimal("0", "i.lot")) ELSE \(decimal("o.open", "i.lot")) END AS open,
      \(decimal("o.filled", "i.lot")) AS filled,
      CASE WHEN o.reduced <> 0 THEN \(signed("o.reduced", "i.lot")) END AS reduced,
      CASE WHEN o.prevented <> 0 THEN \(decimal("o.prevented", "i.lot")) END AS prevented,
      CASE WHEN \(isDue) THEN 'expired' ELSE \(status("o.status")) END AS status,
      CASE o.status WHEN 5 THEN NULL WHEN 4 THEN \(name("o.reason", CancelCause.self))
        WHEN 6 THEN \(name("o.reason", RejectCause.self)) END AS reason,
      CASE WHEN o.triggered <> 0 THEN \(time("o.triggered")) END AS triggered,
      CASE WHEN o.refers_to > 0 THEN \(dot("o.refers_to")) END AS refers_to,
      CASE WHEN o.first_dot > 0 THEN \(dot("o.first_dot")) END AS first_id,
      \(dot("o.changed_by")) AS changed_by,
      \(time("o.changed_stamp")) AS changed,
      (SELECT amount FROM quote_orders q WHERE q.dot = o.dot) AS quote_quantity,
      nullif(p.take_profit, 0) AS take_profit,
      nullif(p.trail, 0) AS trail_bps
    FROM orders o LEFT JOIN instruments i ON i.dot = o.instrument LEFT JOIN order_protection p ON p.dot = o.dot
    """

  /// An open order whose date has passed: it has expired, though no entry has come yet that takes it out of the book.
  private static let isDue = """
    (o.status IN (0, 1, 2) AND o.expiry > 0
      AND o.expiry <= CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER) << 16)
    """

  private static let fillsSQL = """
    SELECT
      f.number AS number,
      \(time("f.stamp")) AS time,
      coalesce(i.symbol, \(dot("f.instrument"))) AS symbol,
      CASE f.taker_side WHEN 0 THEN 'buy' ELSE 'sell' END AS taker_side,
      \(decimal("f.price", "i.tick")) AS price,
      \(decimal("f.quantity", "i.lot")) AS quantity,
      \(dot("f.maker")) AS maker,
      \(dot("f.taker")) AS taker,
      coalesce('-' || \(paidRebate("amount")), r.maker_fee) AS maker_fee,
      coalesce(\(paidRebate("asset")), CASE f.taker_side WHEN 0 THEN l.quote ELSE l.base END) AS maker_fee_asset,
      r.taker_fee AS taker_fee,
      CASE f.taker_side WHEN 0 THEN l.base ELSE l.quote END AS taker_fee_asset
    FROM fills f LEFT JOIN instruments i ON i.dot = f.instrument LEFT JOIN listings l ON l.dot = f.instrument
      LEFT JOIN fill_fees r ON r.number = f.number
    """

  /// A column of the fill's rebate, or NULL if none was paid. Only a negative rate costs a search.
  private static func paidRebate(_ column: String) -> String {
    """
    CASE WHEN r.maker_rate & \(FeeRate.negativeBit)
      THEN (SELECT \(column) FROM rebates_readable WHERE fill = f.number AND amount <> '0') END
    """
  }

  private static let rejectionsSQL = """
    SELECT
      \(dot("dot")) AS id,
      \(time("stamp")) AS time,
      CASE kind WHEN 1 THEN 'instrument' WHEN 3 THEN 'cancel' WHEN 4 THEN 'amend' WHEN 8 THEN 'transfer'
        WHEN 9 THEN 'change' WHEN 10 THEN 'cancel-after' WHEN 15 THEN 'list' ELSE 'cancel-all' END AS kind,
      \(unsigned("account")) AS account,
      \(name("reason", RejectCause.self)) AS reason,
      CASE WHEN target > 0 THEN \(dot("target")) END AS target,
      \(printable("target_client_order_id")) AS target_client_order_id
    FROM rejections
    """

  private static let batchesSQL = """
    SELECT
      origin, first_sequence, last_sequence, last_sequence - first_sequence + 1 AS entries,
      \(time("first_stamp")) AS first_time, \(time("last_stamp")) AS last_time, view, length(bytes) AS bytes,
      lower(hex(hash)) AS hash
    FROM log
    """

  private static let keptCheckpointsSQL = """
    SELECT
      number, strftime('%Y-%m-%dT%H:%M:%SZ', number, 'unixepoch') AS boundary, fills,
      lower(hex(hash)) AS hash, lower(hex(previous)) AS previous, lower(hex(book_hash)) AS book_hash,
      lower(hex(log_hash)) AS log_hash, lower(hex(fills_hash)) AS fills_hash
    FROM checkpoints
    """

  /// SQLite's integers are signed, so a number of 2^63 or more is stored as a negative one. It is shown as text.
  static func unsigned(_ column: String) -> String {
    let half = "((\(column) >> 1) & \(Int64.max))"
    return "CASE WHEN \(column) >= 0 THEN \(column) ELSE (\(half) / 5) || (\(half) % 5 * 2 + (\(column) & 1)) END"
  }

  /// A client's text. It is shown as `X'…'` if it has control characters, or a formula at its start or after a
  /// semicolon.
  static func printable(_ column: String) -> String {
    """
    CASE WHEN typeof(\(column)) = 'text' AND (\(column) GLOB '=*' OR \(column) GLOB '[+@-]*[(|!]*'
        OR replace(replace(\(column), ' ', ''), '"', '') GLOB '*;[=+@-]*'
        OR instr(CAST(\(column) AS BLOB), x'00')
        OR \(column) GLOB '*[' || char(1, 45, 31, 127, 45, 159, 8232, 45, 8238, 8294, 45, 8297) || ']*')
      THEN quote(CAST(\(column) AS BLOB)) ELSE \(column) END
    """
  }

  static func dot(_ column: String) -> String {
    "(\(column) / \(PackedDot.originFactor)) || '-' || (\(column) % \(PackedDot.originFactor))"
  }

  static func time(_ column: String) -> String {
    "strftime('%Y-%m-%dT%H:%M:%fZ', (\(column) >> 16) / 1000.0, 'unixepoch')"
  }

  /// Exact text of an integer number of ticks or lots, by integers alone; plain units where the instrument is unknown
  /// or the product would not fit.
  static func decimal(_ column: String, _ increment: String) -> String {
    let mantissa = "\(increment)_mantissa"
    let scale = "\(increment)_scale"
    // '1' followed by `scale` zeros: SQLite has no integer power.
    let power = "CAST(printf('1%0*d', \(scale), 0) AS INT)"
    let product = "(\(column) * \(mantissa))"
    return """
      CASE WHEN \(scale) IS NULL OR typeof\(product) <> 'integer' THEN \(column) || ' units'
        WHEN \(scale) = 0 THEN CAST(\(product) AS TEXT)
        ELSE (\(product) / \(power)) || '.' || substr('000000000000000000' || (\(product) % \(power)), -\(scale)) END
      """
  }

  /// As `decimal`, of a number that may be negative.
  private static func signed(_ column: String, _ increment: String) -> String {
    "CASE WHEN \(column) < 0 THEN '-' ELSE '' END || \(decimal("abs(\(column))", increment))"
  }

  private static func status(_ column: String) -> String {
    """
    CASE \(column) WHEN 0 THEN 'pending' WHEN 1 THEN 'open' WHEN 2 THEN 'partially filled' WHEN 3 THEN 'filled'
      WHEN 4 THEN 'cancelled' WHEN 5 THEN 'expired' WHEN 6 THEN 'rejected' END
    """
  }

  static func name<Reason: CaseIterable & RawRepresentable<UInt8>>(_ column: String, _: Reason.Type) -> String {
    // No spaces around the names, so that the view of orders fits its page.
    "CASE \(column) " + Reason.allCases.map { "WHEN \($0.rawValue) THEN'\($0)'" }.joined() + "END"
  }

  private static let readableAdminSQL = """
    SELECT
      number, \(time("stamp")) AS time, \(dot("dot")) AS entry, author, author_fingerprint, via, via_fingerprint,
      action, \(unsigned("account")) AS account, \(unsigned("to_account")) AS to_account, symbol, asset, amount,
      \(printable("id")) AS id, terms, CASE reason WHEN 0 THEN 'done' ELSE 'rejected' END AS status,
      \(name("reason", RejectCause.self)) AS reason
    FROM admin_entries ORDER BY number
    """
}
