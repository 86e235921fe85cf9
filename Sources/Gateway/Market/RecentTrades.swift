/// The newest trades of one instrument, oldest first, without a gap.
struct RecentTrades: Sendable {
  typealias Kept = SelfRepairing<12, StoredFill>

  /// Memory keeps at least this many trades, and at most twice as many.
  static let countMin = HistoryWindow.countMax

  var kept: [Kept] = []
  /// All trades of the instrument from this number on are here.
  private var first = UInt64.max

  var trades: LazyMapCollection<[Kept], StoredFill> { kept.lazy.map { $0.value } }

  mutating func add(_ newer: some Collection<StoredFill>) {
    kept += newer.lazy.map(Kept.init)
    first = min(first, trades.first?.number ?? .max)
    if trades.count > 2 * Self.countMin {
      kept.removeFirst(kept.count - Self.countMin)
      first = trades[0].number
    }
  }

  /// - Parameter newest: the last `asked` trades of the instrument, as of a moment ago; fewer are all.
  mutating func fill(from newest: [StoredFill], asked: Int = countMin) {
    // A full memory has more than that, and may have dropped the trades in between.
    guard trades.count < Self.countMin else { return }
    kept.insert(contentsOf: newest.prefix { $0.number < first }.map(Kept.init), at: 0)
    first = newest.count < asked ? 1 : trades[0].number
  }

  /// - Returns: nil if some of the window may be missing here.
  func answer(_ window: HistoryWindow) -> [StoredFill]? {
    let known = 0..<kept.leadingCount { $0.value.stamp.milliseconds <= window.until }
    func beginning(where isIn: (StoredFill) -> Bool) -> [StoredFill] {
      known[known.firstInOrder { isIn(kept[$0].value) }...].prefix(window.count).map { kept[$0].value }
    }
    if window.first > 0 { return first <= window.first ? beginning { $0.number >= window.first } : nil }
    let oldest = trades.first?.stamp.milliseconds ?? .max
    if window.since > 0 {
      return first <= 1 || oldest < window.since ? beginning { $0.stamp.milliseconds >= window.since } : nil
    }
    guard first <= 1 || known.count >= window.count else { return nil }
    return known.suffix(window.count).map { kept[$0].value }
  }
}
