import OrderBook
import Primitives

/// A list of an account's successful transfers of one kind, or of its rejected ones. Each list has its own SQL index,
/// so a flood of payments does not slow queries of another list.
package enum TransferList: String, CaseIterable, Sendable {
  case deposits, withdrawals
  case paymentsIn = "payments_in"
  case paymentsOut = "payments_out"
  case rejected

  fileprivate var index: String { "transfers_" + rawValue }
  fileprivate var owner: String {
    switch self {
    case .deposits, .paymentsIn: "to_account"
    case .withdrawals, .paymentsOut: "from_account"
    case .rejected: "coalesce(from_account, to_account)"
    }
  }

  fileprivate var condition: String {
    switch self {
    case .deposits: "reason = 0 AND from_account IS NULL"
    case .withdrawals: "reason = 0 AND to_account IS NULL"
    case .paymentsIn: "reason = 0 AND from_account NOT NULL"
    case .paymentsOut: "reason = 0 AND to_account NOT NULL"
    case .rejected: "reason <> 0"
    }
  }

  /// Selects the rows of the account `?1`.
  var selection: String { "WHERE \(owner) = ?1 AND \(condition)" }
}

extension StoreSchema {
  static let transferListsSQL = TransferList.allCases.map { list in
    """
    CREATE INDEX IF NOT EXISTS \(list.index) ON transfers (\(list.owner), stamp)
      WHERE \(list.condition) AND \(list.owner) NOT NULL;
    """
  }.joined()

  static func hasTransferLists(_ database: SQLiteConnection) throws(StoreError) -> Bool {
    let names = TransferList.allCases.map { "'\($0.index)'" }
    let sql = "SELECT count(*) FROM sqlite_master WHERE name IN (\(names.joined(separator: ", ")))"
    return try database.integer(sql) == Int64(names.count)
  }
}

/// Reads the rows that have moved an account's money. Call these within `withTables`.
extension StoreReader {
  /// How many fills of all accounts one search may pass: with the index by account, and without it.
  private static let searchedFillsMax: (indexed: UInt64, scanned: UInt64) = (500_000, 10_000)

  /// Ascending by timestamp, then entry id.
  package func transfers(
    _ list: TransferList, of account: AccountID, after key: (stamp: Stamp, dot: UInt64), count: Int
  ) throws(StoreError) -> [TransferRecord] {
    try transfers(
      "\(list.selection) AND (stamp, dot) > (?2, ?3) ORDER BY stamp, dot LIMIT ?4",
      [account, Int64(clamping: key.stamp.value), Int64(clamping: key.dot), count])
  }

  /// Returns transfers newest first, and their total number without `offset` and `count`.
  /// - Complexity: O(rows of the list between the timestamps).
  package func newestTransfers(
    _ list: TransferList, of account: AccountID, from first: Stamp, through last: Stamp, asset: Asset?, id: TransferID?,
    offset: UInt64, count: Int
  ) throws(StoreError) -> (records: [TransferRecord], total: UInt64) {
    let rows =
      "\(list.selection) AND stamp BETWEEN ?2 AND ?3 AND (?4 IS NULL OR asset = ?4) AND (?5 IS NULL OR id = ?5)"
    let values: [any SQLiteValue] = [account, Int64(clamping: first.value), Int64(clamping: last.value), asset, id]
    let page: [any SQLiteValue] = [count, Int64(clamping: offset)]
    return (
      try transfers("\(rows) ORDER BY stamp DESC, dot DESC LIMIT ?6 OFFSET ?7", values + page),
      UInt64(clamping: try database.integer("SELECT count(*) FROM transfers \(rows)", values) ?? 0)
    )
  }

  /// The first fills in funded instruments that concern an account, ascending. All of them concern account 0.
  /// - Returns: also the last fill that the search has passed; nil if it has passed all of `numbers`.
  package func fundedFills(
    of account: AccountID, _ numbers: ClosedRange<UInt64>, count: Int
  ) throws(StoreError) -> (fills: [OwnedFill], reached: StoredFill?) {
    let bounds = [Int64(clamping: numbers.lowerBound), Int64(clamping: numbers.upperBound)]
    let firstSQL = "SELECT number FROM fill_fees WHERE number BETWEEN ? AND ? ORDER BY number LIMIT 1"
    guard let first = try database.integer(firstSQL, bounds).map({ UInt64($0) }) else { return ([], nil) }
    var window = first...min(numbers.upperBound, first + Self.searchedFillsMax.indexed)
    let funded = try database.rows("SELECT dot FROM listings WHERE base NOT NULL") { try $0.dot(0, "listings.dot") }
    let found: [OwnedFill]
    if account != .fees, let indexed = try indexedFills(of: account, in: funded, window, count: count, fromEnd: false) {
      found = indexed
    } else {
      window = first...min(numbers.upperBound, first + Self.searchedFillsMax.scanned)
      found = try ownedFills(
        """
        WHERE f.number BETWEEN ?2 AND ?3 AND r.number NOT NULL AND ?1 IN (m.account, t.account, \(AccountID.fees))
        ORDER BY f.number LIMIT ?4
        """, [account, window.lowerBound, window.upperBound, count])
    }
    if found.count == count { return (found, found.last?.fill) }
    if window.upperBound == numbers.upperBound { return (found, nil) }
    guard let last = try fills(of: Dot.none, window, count: 1, fromEnd: true).first else {
      throw .damagedHistory(table: "fills", column: "number")
    }
    return (found, last)
  }
}
