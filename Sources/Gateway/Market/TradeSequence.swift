/// Merges the trades that successive connections deliver into one sequence, without gaps or duplicates.
struct TradeSequence: Sendable {
  /// The gateway does not fetch missed trades if there are more than this many.
  static let missingMax = 100_000

  /// The number of the last trade that was passed on; nil before a node has sent one.
  private(set) var last: UInt64?
  /// Number of the last trade that this connection's node knows.
  private var through: UInt64 = 0
  /// Trades that happened while no node was connected.
  private(set) var missing: ClosedRange<UInt64>?
  /// Trades after the missing ones.
  private var held: [StoredFill] = []
  private var isDistrusted = false

  /// This connection's node is behind the previous one.
  var isAheadOfNode: Bool { through < last ?? 0 }

  /// - Returns: what comes next; nothing while trades are missing.
  mutating func merge(_ update: TapeUpdate) -> [StoredFill] {
    through = update.through
    let before = update.through - min(update.through, UInt64(update.trades.count))
    if exchange(&isDistrusted, with: false) { self.last = self.last.map { min($0, before) } }
    let last = self.last ?? before
    if missing == nil, before > last { missing = last + 1...before }
    guard missing == nil else {
      held += update.trades
      return []
    }
    self.last = max(last, update.through)
    // A node that is behind the previous one repeats some.
    return before >= last ? update.trades : update.trades.filter { $0.number > last }
  }

  /// - Parameter trades: the missing trades, ascending; empty if they are skipped.
  /// - Returns: the trades to pass on next.
  mutating func fill(_ trades: [StoredFill]) -> [StoredFill] {
    guard let missing else { return [] }
    last = held.last?.number ?? missing.upperBound
    defer { disconnect() }
    return trades + held
  }

  /// The node may have sent trades that never happened, so the next node's count applies even if it is lower.
  mutating func distrust() { isDistrusted = true }

  /// The next connection shows what is missing.
  mutating func disconnect() {
    missing = nil
    held = []
  }
}
