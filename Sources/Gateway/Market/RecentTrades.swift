/// The newest trades of one instrument, oldest first, without a gap.
struct RecentTrades: Sendable {
  /// Memory keeps at least this many trades, and at most twice as many.
  static let countMin = HistoryWindow.countMax

  private(set) var trades: [StoredFill] = []
  /// All trades of the instrument from this number on are here.
  private var first = UInt64.max

  mutating func add(_ newer: some Collection<StoredFill>) {
    trades += newer
    first = min(first, trades.first?.number ?? .max)
    if trades.count > 2 * Self.countMin {
      trades.removeFirst(trades.count - Self.countMin)
      first = trades[0].number
    }
  }

  /// - Parameter newest: the last `asked` trades of the instrument, as of a moment ago; fewer are all.
  mutating func fill(from newest: [StoredFill], asked: Int = countMin) {
    // A full memory has more than that, and may have dropped the trades in between.
    guard trades.count < Self.countMin else { return }
    trades.insert(contentsOf: newest.prefix { $0.number < first }, at: 0)
    first = newest.count < asked ? 1 : trades[0].number
  }

  /// - Returns: nil if some of the window may be missing here.
  func answer(_ window: HistoryWindow) -> ArraySlice<StoredFill>? {
    let known = trades.prefix { $0.stamp.milliseconds <= window.until }
    if window.first > 0 {
      guard first <= window.first else { return nil }
      return known.drop { $0.number < window.first }.prefix(window.count)
    }
    let oldest = trades.first?.stamp.milliseconds ?? .max
    if window.since > 0 {
      guard first <= 1 || oldest < window.since else { return nil }
      return known.drop { $0.stamp.milliseconds < window.since }.prefix(window.count)
    }
    guard first <= 1 || known.count >= window.count else { return nil }
    return known.suffix(window.count)
  }
}
