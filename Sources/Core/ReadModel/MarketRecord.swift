import DequeModule
import OrderBook
import Primitives

/// The recent trading history of one instrument: its newest trades, and its newest candles for each interval.
struct MarketRecord: Sendable {
  /// The candles of one interval length, oldest first. Intervals without trades are omitted.
  struct Series: Sendable {
    var candles: Deque<Candle> = []
    /// Older trades are in none of them, and the first one may lack some.
    var isCut = false

    /// - Parameter second: a candle of one second.
    mutating func add(_ second: Candle, _ length: CandleLength) {
      var candle = second
      candle.period /= length.seconds
      if candles.last?.period == candle.period { return candles[candles.count - 1].add(candle) }
      candles.append(candle)
      guard candles.count > length.keptMax else { return }
      candles.removeFirst()
      isCut = true
    }
  }

  let dot: Dot
  let symbol: Symbol
  let isFunded: Bool
  /// When its first trade happened.
  var firstStamp: Stamp?
  var recent = RecentFills()
  /// By `CandleLength`, without `second`.
  private var closed = [Series](repeating: Series(), count: CandleLength.allCases.count)
  /// The newest second with a trade. It joins the series when it is over, so that a trade changes one candle only.
  private var second: Candle?

  init(_ dot: Dot, _ symbol: Symbol, isFunded: Bool) {
    (self.dot, self.symbol, self.isFunded) = (dot, symbol, isFunded)
  }

  @inline(__always) mutating func add(_ trade: OwnedFill) {
    recent.add(trade)
    let candle = Candle(trade.fill, period: trade.fill.stamp.milliseconds / 1_000)
    if second?.period == candle.period { second?.add(candle) } else { begin(candle, at: trade.fill.stamp) }
  }

  private mutating func begin(_ next: Candle, at stamp: Stamp) {
    if let second { for length in CandleLength.allCases { closed[Int(length.rawValue)].add(second, length) } }
    second = next
    firstStamp = firstStamp ?? stamp
  }

  func series(_ length: CandleLength) -> Series {
    var series = closed[Int(length.rawValue)]
    if let second { series.add(second, length) }
    return series
  }

  /// - Precondition: no trade has been added.
  mutating func restore(_ series: Series, _ length: CandleLength) { closed[Int(length.rawValue)] = series }
}

extension CandleLength {
  /// Enough for 1,000 candles of each interval up to four hours, and for 13 years of days.
  var keptMax: Int { self == .second ? 1_500 : 5_000 }
}
