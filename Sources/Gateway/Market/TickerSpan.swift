/// The time window that a ticker covers.
enum TickerSpan: Hashable, Sendable {
  /// The last 24 hours, to the millisecond.
  case day
  /// From the start of the minute that was this many minutes ago.
  case window(minutes: UInt64)
  /// Since midnight in a time zone.
  case tradingDay(zoneMinutes: Int)

  /// The totals of a window's trades, and the last price before the window if the ticker shows it.
  typealias Summary = (total: Candle, beforeTicks: Int64?)

  /// - Parameter text: `1m` to `59m`, `1h` to `23h`, or `1d` to `7d`.
  /// - Throws: -1130 for anything else.
  init(windowSize text: String) throws(APIError) {
    let units: [Character: (minutes: UInt64, countMax: UInt64)] = ["m": (1, 59), "h": (60, 23), "d": (1_440, 7)]
    guard let unit = text.last.flatMap({ units[$0] }), let count = UInt64(text.dropLast()),
      (1...unit.countMax).contains(count)
    else { throw .invalid("windowSize") }
    self = .window(minutes: count * unit.minutes)
  }

  func opening(now: UInt64) -> UInt64 {
    switch self {
    case .day: return now - CandleInterval.dayMilliseconds
    case .window(let minutes): return CandleInterval.minute.opening(of: CandleInterval.minute.period(of: now) - minutes)
    case .tradingDay(let zone):
      let days = CandleGrid(.day, zoneMinutes: zone)
      return days.opening(of: days.period(of: now))
    }
  }

  /// The last millisecond of a trading day; nil for spans that end now.
  func end(now: UInt64) -> UInt64? {
    if case .tradingDay = self { opening(now: now) + CandleInterval.dayMilliseconds - 1 } else { nil }
  }

  /// Memory has about a day in minutes, and more in hours. These minutes of a longer window lie before its first whole
  /// hour, and `CandleBook.summary` leaves them out.
  func minutesBeyondMemory(now: UInt64) -> ClosedRange<UInt64>? {
    let first = CandleInterval.minute.period(of: opening(now: now))
    guard part(now: now) == .hour, !first.isMultiple(of: 60) else { return nil }
    return first...(first / 60 * 60 + 59)
  }

  /// The candles that add up to the span.
  fileprivate func part(now: UInt64) -> CandleInterval {
    let first = CandleInterval.minute.period(of: opening(now: now))
    return first < CandleBook.oldestPeriod(of: .minute, now: now) ? .hour : .minute
  }
}

extension CandleBook {
  /// - Returns: nil as `rows`.
  mutating func summary(_ span: TickerSpan, now: UInt64) -> TickerSpan.Summary? {
    if span == .day { return day(until: now) }
    let part = span.part(now: now)
    // Include one more period, since the clock that assigned a trade's timestamp may be a little ahead.
    let periods = part.firstPeriod(from: span.opening(now: now))...(part.period(of: now) + 1)
    return rows(part, periods).map { (Candle(sum: $0), nil) }
  }
}
