/// The prices and volumes of an instrument before it was listed. They are included in candles and tickers, but they are
/// not trades.
package protocol MarketPast: Sendable {
  /// From its first price until the listing opened, in milliseconds. No trade is earlier than its end.
  var span: Range<UInt64> { get }
  /// A candle without volume repeats the price before it.
  /// - Precondition: `part` lies in `span`.
  func candle(_ part: Range<UInt64>) -> Candle
}

extension MarketPast {
  /// - Parameter traded: the trades of `time`. Without any, it has the close before them, or 0 before the first trade.
  func added(to traded: Candle, during time: Range<UInt64>) -> Candle {
    let part = time.clamped(to: span)
    if part.isEmpty, traded.closeTicks > 0 { return traded }
    var (past, whole) = (candle(part), traded)
    past.period = traded.period
    guard traded.count > 0 else { return past }
    // A flat pre-listing price without volume is not part of a candle, just like the close before its first trade.
    if past.lots > 0 || past.lowTicks < past.highTicks { whole.begin(with: past) }
    return whole
  }

  func added(to traded: Candle, _ grid: CandleGrid) -> Candle {
    added(to: traded, during: grid.opening(of: traded.period)..<grid.opening(of: traded.period + 1))
  }

  /// One candle for each of these intervals, from the first price on.
  /// - Parameter traded: the last of these candles, of trades alone.
  func candles(_ grid: CandleGrid, _ periods: ClosedRange<UInt64>, traded: [Candle]) -> [Candle] {
    let end = traded.first?.period ?? periods.upperBound + 1
    let earlier = (min(max(periods.lowerBound, grid.period(of: span.lowerBound)), end)..<end).map {
      Candle(period: $0, after: nil)
    }
    return (earlier + traded).map { added(to: $0, grid) }
  }
}
