import OrderBook
import Primitives

/// Reads the fills that have moved an account's money. Call it within `withTables`.
extension StoreReader {
  /// How many fills of all accounts one search may pass: with the index by account, and without it.
  private static let searchedFillsMax: (indexed: UInt64, scanned: UInt64) = (500_000, 10_000)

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
