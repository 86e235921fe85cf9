extension Candle {
  /// -1 without trades.
  var firstID: Int { count == 0 ? -1 : Int(first) }
  var lastID: Int { count == 0 ? -1 : Int(last) }

  /// Like `add`, but either candle may be without trades.
  mutating func extend(by later: Candle) {
    if later.count == 0 { return }
    if count == 0 { self = later } else { add(later) }
  }

  /// Adds up consecutive candles. Without trades the sum repeats the close before them.
  init(sum parts: [Candle]) {
    self = parts.first ?? Candle(period: 0, after: nil)
    for part in parts.dropFirst() { extend(by: part) }
    period = 0
  }
}

/// Candles ascending by interval. Intervals without trades are left out.
extension [Candle] {
  /// - Parameter length: of their intervals, in milliseconds.
  init(_ trades: some Sequence<StoredFill>, length: UInt64) {
    self = []
    for trade in trades { add(Candle(trade, period: trade.stamp.milliseconds / length)) }
  }

  /// - Parameter parts: candles of a length that divides the interval.
  init(_ parts: [Candle], of length: CandleLength = .second, _ interval: CandleInterval) {
    self = []
    for var candle in parts {
      candle.period = interval.period(of: candle.period * length.seconds * 1_000)
      add(candle)
    }
  }

  mutating func add(_ later: Candle) {
    if let last, last.period >= later.period { self[count - 1].add(later) } else { append(later) }
  }

  /// One for each of these intervals, from the first trade on.
  func filled(_ periods: ClosedRange<UInt64>) -> [Candle] {
    var next = firstIndex { $0.period >= periods.lowerBound } ?? count
    var before = next > 0 ? self[next - 1] : nil
    var rows: [Candle] = []
    for period in periods {
      if next < count, self[next].period == period {
        before = self[next]
        next += 1
        rows.append(before!)
      } else if before != nil {
        rows.append(Candle(period: period, after: before))
      }
    }
    return rows
  }
}
