/// The newest candles of one interval. The series grows at both ends: new trades extend its end, and older trades that
/// are fetched for it extend its start.
struct CandleSeries: Sendable {
  /// Beyond this the series drops its oldest candles.
  private static let rowsMax = 2_000
  /// It drops them in batches.
  private static let rowsExtra = 256

  private(set) var rows: [Candle] = []
  /// The series had no room for older ones.
  private(set) var isCut = false
  /// Reads the trades before the first candle.
  private(set) var older: OlderTrades

  /// - Parameter number: of the last trade that will not be added as a new one.
  init(after number: UInt64) { older = OlderTrades(before: number + 1) }

  /// Begins with the candles that a node keeps.
  init(_ page: CandlePage, of length: CandleLength, _ interval: CandleInterval) {
    if page.older == .nothing {
      older = OlderTrades(before: 1)
    } else if let first = page.candles.first {
      older = OlderTrades(before: first.first, milliseconds: (first.period + 1) * length.seconds * 1_000 - 1)
    } else {
      older = OlderTrades(before: page.through + 1)
    }
    add([Candle](page.candles, of: length, interval))
  }

  /// - Parameter page: the answer to `older.window`.
  mutating func backfill(_ page: [StoredFill], _ interval: CandleInterval) {
    add(older: [Candle]([Candle](older.advance(past: page), length: 1_000), interval))
  }

  mutating func add(_ newer: [Candle]) {
    for candle in newer { rows.add(candle) }
    guard rows.count > Self.rowsMax + Self.rowsExtra else { return }
    rows.removeFirst(rows.count - Self.rowsMax)
    isCut = true
  }

  /// - Parameter older: directly before those that are here. The first one may lack its first trades.
  private mutating func add(older: [Candle]) {
    var older = older
    if let first = rows.first, var last = older.last, last.period == first.period {
      last.add(first)
      rows[0] = last
      older.removeLast()
    }
    let free = isCut ? 0 : max(Self.rowsMax - rows.count, 0)
    if older.count > free { isCut = true }
    rows.insert(contentsOf: older.suffix(free), at: 0)
  }

  /// Whether the candles from this interval on are complete, and the close before them is known.
  func covers(_ period: UInt64) -> Bool {
    // The first one may lack trades, but not its last.
    older.isDone && !isCut || rows.first.map { $0.period < period } ?? false
  }
}
