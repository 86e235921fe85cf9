/// The duration of a candle. Intervals are counted from 1970 in UTC; weeks begin on Monday, and months on their first
/// day.
enum CandleInterval: String, CaseIterable, Sendable {
  case second = "1s"
  case minute = "1m"
  case minutes3 = "3m"
  case minutes5 = "5m"
  case minutes15 = "15m"
  case minutes30 = "30m"
  case hour = "1h"
  case hours2 = "2h"
  case hours4 = "4h"
  case hours6 = "6h"
  case hours8 = "8h"
  case hours12 = "12h"
  case day = "1d"
  case days3 = "3d"
  case week = "1w"
  case month = "1M"

  private static let minuteMilliseconds: UInt64 = 60_000
  static let dayMilliseconds: UInt64 = 86_400_000

  /// Milliseconds; a day for months, whose lengths differ.
  var length: UInt64 {
    switch self {
    case .second: 1_000
    case .minute: Self.minuteMilliseconds
    case .minutes3: 3 * Self.minuteMilliseconds
    case .minutes5: 5 * Self.minuteMilliseconds
    case .minutes15: 15 * Self.minuteMilliseconds
    case .minutes30: 30 * Self.minuteMilliseconds
    case .hour: 60 * Self.minuteMilliseconds
    case .hours2: 120 * Self.minuteMilliseconds
    case .hours4: 240 * Self.minuteMilliseconds
    case .hours6: 360 * Self.minuteMilliseconds
    case .hours8: 480 * Self.minuteMilliseconds
    case .hours12: 720 * Self.minuteMilliseconds
    case .day, .month: Self.dayMilliseconds
    case .days3: 3 * Self.dayMilliseconds
    case .week: 7 * Self.dayMilliseconds
    }
  }
  /// 1970 began on a Thursday.
  private var offset: UInt64 { self == .week ? 3 * Self.dayMilliseconds : 0 }

  /// Number of the interval that a time lies in.
  func period(of milliseconds: UInt64) -> UInt64 {
    let period = (milliseconds + offset) / length
    return self == .month ? Months.month(ofDay: period) : period
  }

  /// When an interval begins.
  func opening(of period: UInt64) -> UInt64 {
    let start = self == .month ? Months.firstDay(ofMonth: period) : period
    return max(start * length, offset) - offset
  }

  /// The first one that does not begin before a time.
  func firstPeriod(from milliseconds: UInt64) -> UInt64 {
    let period = period(of: milliseconds)
    return opening(of: period) < milliseconds ? period + 1 : period
  }

  /// The last millisecond of an interval.
  func closing(of period: UInt64) -> UInt64 { opening(of: period + 1) - 1 }
}
