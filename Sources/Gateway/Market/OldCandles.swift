/// Collects candles that are too old for the gateway's memory. It takes those that the node keeps, newest first, and
/// needs trades only for the time before them.
struct OldCandles {
  /// Of the node's candles.
  let length: CandleLength
  /// The node's candles before this period come next; nil if no more are needed.
  private(set) var next: UInt64?
  /// The trades through this millisecond are needed too; nil if none are.
  private(set) var tradesUntil: UInt64?
  private var kept: [Candle] = []
  private let grid: CandleGrid
  private let periods: ClosedRange<UInt64>

  init(_ grid: CandleGrid, _ periods: ClosedRange<UInt64>) {
    (self.grid, self.periods) = (grid, periods)
    let longest = CandleLength.allCases.last { grid.part.length.isMultiple(of: $0.seconds * 1_000) } ?? .second
    length = longest
    next = grid.closing(of: periods.upperBound) / (longest.seconds * 1_000) + 1
  }

  /// - Parameter page: the answer to `next`.
  mutating func add(_ page: CandlePage) {
    (kept, next) = (page.candles + kept, nil)
    let milliseconds = length.seconds * 1_000
    // Of an earlier candle only the close counts.
    if let first = kept.first, first.period * milliseconds < grid.opening(of: periods.lowerBound) { return }
    if page.older == .nothing { return }
    if page.older == .candles, let first = page.candles.first { return next = first.period }
    // The first one may lack some of its trades.
    tradesUntil =
      kept.isEmpty ? grid.closing(of: periods.upperBound) : (kept.removeFirst().period + 1) * milliseconds - 1
  }

  /// - Parameter older: the grid's candles through `tradesUntil`, after one with the close before them.
  func rows(after older: [Candle]) -> [Candle] {
    var all = older
    for candle in grid.join([Candle](kept, of: length, grid.part), of: grid.part) { all.add(candle) }
    return all.filled(periods)
  }
}
