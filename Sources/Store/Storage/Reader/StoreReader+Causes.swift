import OrderBook
import Primitives

/// Finds what decided an entry: an admin's earlier change, and the last trade.
extension StoreReader {
  package enum TermsOwner {
    case account(AccountID)
    case instrument(Symbol)
  }

  /// The newest change at or before a key that took effect, and names one of some terms.
  /// - Parameter names: as in `AdminEntry.terms`.
  /// - Returns: nil also if this file lacks later admin entries, which may have replaced it.
  /// - Complexity: O(admin entries).
  package func lastChange(
    of owner: TermsOwner, naming names: [String], through key: OrderKey
  ) throws(StoreError) -> AdminEntry? {
    let subject: (column: String, value: any SQLiteValue) =
      switch owner {
      case .account(let account): ("account", account)
      case .instrument(let symbol): ("symbol", symbol.description)
      }
    // A definition ends the search, because its symbol may have had another instrument before.
    let definition = "define-instrument"
    let isWanted = ["action = '\(definition)'"] + names.map { "instr(' ' || terms, ' \($0)=')" }
    let number = try database.integer(
      """
      SELECT number FROM admin_entries
      WHERE \(subject.column) = ? AND reason = 0 AND (stamp, origin) <= (?, ?)
        AND (\(isWanted.joined(separator: " OR ")))
      ORDER BY number DESC LIMIT 1
      """, [subject.value, key.stamp, key.origin])
    guard let number, try lackedAdminEntries()?.upperBound ?? 0 < number else { return nil }
    return try adminEntries(from: UInt64(number), count: 1).first { $0.action != definition }
  }

  /// The price of an instrument's last trade before the timestamp at which an order began to match, or was checked.
  /// - Returns: nil if that fill is not kept, or if only other orders' fills have that timestamp: they may be later.
  package func lastTradeTicks(in instrument: Dot, before taker: Dot, at stamp: Stamp) throws(StoreError) -> Int64? {
    let own = try database.integer(
      "SELECT number FROM fills WHERE taker = ? AND stamp = ? ORDER BY number LIMIT 1", [taker, stamp])
    let last = if let own { UInt64(clamping: own - 1) } else { try mark(at: stamp).fills }
    guard let fill = try fills(of: instrument, 0...last, count: 1, fromEnd: true).first,
      try fill.number > historyStart().mark.fills, own != nil || fill.stamp < stamp
    else { return nil }
    return fill.priceTicks
  }
}
