import OrderBook
import Primitives

/// Reads fills together with the accounts of their orders.
extension StoreReader {
  /// The number of the first fill that is not older than a stamp; one more than there are if all are.
  /// - Complexity: O(log² fills): numbers and stamps ascend together.
  package func firstFill(notBefore stamp: Stamp) throws(StoreError) -> UInt64 {
    var (low, high) = (UInt64(1), audit.counts.fills + 1)
    while low < high {
      let middle = (low + high) / 2
      // A table that began with a snapshot lacks the first ones.
      let next = try database.first("SELECT stamp FROM fills WHERE number >= ? ORDER BY number LIMIT 1", [middle]) {
        $0.stamp(0)
      }
      if let next, next < stamp { low = middle + 1 } else { high = middle }
    }
    return low
  }

  /// Nil if the tables lack it, or one of its orders.
  func ownedFill(_ number: Int64) throws(StoreError) -> OwnedFill? {
    try database.first(Self.ownedFillSQL, [number]) { try OwnedFill($0) }
  }

  private static let ownedFillSQL = "SELECT \(ownedColumns) FROM fills f \(owners) WHERE f.number = ?"

  /// Every fill after a number, ascending.
  package func forEachFill(after number: UInt64, _ body: (OwnedFill) -> Void) throws(StoreError) {
    let row = try database.statement(
      "SELECT \(Self.ownedColumns) FROM fills f \(Self.owners) WHERE f.number > ? ORDER BY f.number", [number])
    defer { row.reset() }
    while try row.step() { body(try OwnedFill(row)) }
  }

  static let feeColumns =
    DerivedTable.fills.sql.columns.map { "f.\($0), " }.joined() + "r.maker_rate, r.taker_rate"
  static let ownedColumns = feeColumns + ", m.account, m.first_dot, t.account, t.first_dot, " + roleColumns
  static let roleColumns = ["maker", "taker"].map { "(SELECT role FROM order_protection WHERE dot = f.\($0))" }
    .joined(separator: ", ")
  static let owners = """
    CROSS JOIN orders m ON m.dot = f.maker CROSS JOIN orders t ON t.dot = f.taker
    LEFT JOIN fill_fees r ON r.number = f.number
    """
}

extension OwnedFill {
  init(_ row: SQLiteStatement) throws(StoreError) {
    let fill = try StoredFill(row)
    func owner(_ column: CInt, _ dot: Dot, role: CInt) throws(StoreError) -> Owner {
      let first = try row.firstDot(column + 1)
      return Owner(
        account: AccountID(row.bits(column)), order: first.isNone ? dot : first,
        role: ListRole(rawValue: UInt8(clamping: row.int(role))))
    }
    self.init(fill, maker: try owner(10, fill.maker, role: 14), taker: try owner(12, fill.taker, role: 15))
  }
}
