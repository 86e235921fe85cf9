/// The boundaries of an interval's candles in a time zone.
struct CandleGrid: Hashable, Sendable {
  let interval: CandleInterval
  /// How far local time is ahead of UTC; 0 if that moves no candle.
  private let shiftMilliseconds: Int64

  init(_ interval: CandleInterval, zoneMinutes: Int = 0) {
    self.interval = interval
    let shift = Int64(zoneMinutes) * 60_000
    shiftMilliseconds = shift.magnitude.isMultiple(of: interval.length) ? 0 : shift
  }

  /// The longest interval whose candles in UTC add up to these. Memory keeps only candles in UTC.
  var part: CandleInterval {
    if shiftMilliseconds == 0 { return interval }
    return CandleInterval.allCases.last {
      interval.length.isMultiple(of: $0.length) && shiftMilliseconds.magnitude.isMultiple(of: $0.length)
    } ?? .second
  }

  func period(of milliseconds: UInt64) -> UInt64 {
    interval.period(of: Self.move(milliseconds, shiftMilliseconds))
  }
  func firstPeriod(from milliseconds: UInt64) -> UInt64 {
    interval.firstPeriod(from: Self.move(milliseconds, shiftMilliseconds))
  }
  func opening(of period: UInt64) -> UInt64 { Self.move(interval.opening(of: period), -shiftMilliseconds) }
  func closing(of period: UInt64) -> UInt64 { Self.move(interval.closing(of: period), -shiftMilliseconds) }

  private static func move(_ milliseconds: UInt64, _ shift: Int64) -> UInt64 {
    UInt64(max(Int64(milliseconds) + shift, 0))
  }

  /// Adds up shorter candles.
  /// - Parameter parts: ascending candles of `part`, with or without trades.
  func join(_ parts: [Candle], of part: CandleInterval) -> [Candle] {
    var joined: [Candle] = []
    for var candle in parts {
      candle.period = period(of: part.opening(of: candle.period))
      if joined.last?.period == candle.period {
        joined[joined.count - 1].extend(by: candle)
      } else {
        joined.append(candle)
      }
    }
    return joined
  }
}

extension Parameters {
  /// `timeZone` as minutes ahead of UTC: `8`, `-1:00` or `05:45`, from -12:00 to +14:00.
  /// - Throws: -1130 for anything else.
  func zoneMinutes() throws(APIError) -> Int {
    guard let text = self["timeZone"] else { return 0 }
    // A plus sign that the client did not escape arrives as a space.
    let digits = text.first.map { "+- ".contains($0) } == true ? text.dropFirst() : text[...]
    let parts = digits.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.allSatisfy({ $0.utf8.allSatisfy { (48...57).contains($0) } }), parts[0].count <= 2,
      let hours = Int(parts[0]), let minutes = parts.count == 1 ? 0 : Int(parts[1]), minutes < 60,
      parts.count == 1 || parts[1].count == 2
    else { throw .invalid("timeZone") }
    let zone = (hours * 60 + minutes) * (text.hasPrefix("-") ? -1 : 1)
    guard (-12 * 60...14 * 60).contains(zone) else { throw .invalid("timeZone") }
    return zone
  }
}
