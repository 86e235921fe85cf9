import CommandSupport
import Flow
import Formats
import RialtoClient

/// Maps the times of a recording to the exchange's clock. The recorded time `from` plays at `start`, and recorded time
/// passes `speed` times faster than real time. Times are milliseconds since 1970.
struct Playback: Equatable, Sendable {
  static let speeds: ClosedRange<Int64> = 1...3_600
  private static let minute: Int64 = 60_000
  private static let day = 1_440 * minute

  private(set) var from: Int64 = 0
  private(set) var speed: Int64 = 1
  private(set) var start: Int64 = 0
  /// The recorded time at which trading begins. It is before `from`, since the markets open before `start`.
  private(set) var beginning: Int64 = 0
  private var firstStart: Int64 = 0
  private var lastEnd: Int64 = 0
  private var longestCandle: Int64 = 0

  /// Shows every time as it is.
  init() {}

  /// - Parameters:
  ///   - paths: at least one.
  ///   - from: nil for the middle of their common span.
  /// - Throws: if that is outside a path.
  init(_ paths: [(pair: String, path: PricePath)], from: Int64?, speed: Int64) throws {
    // A file of trades begins a moment after its first minute does.
    let spans = paths.map { $0.path.span.lowerBound / Self.minute * Self.minute..<$0.path.span.upperBound }
    let lines = paths.map { "\($0.pair): \($0.path.span.lowerBound.timeText) to \($0.path.span.upperBound.timeText)" }
    let common = spans.reduce(spans[0]) { $0.clamped(to: $1) }
    guard !common.isEmpty else {
      throw CommandError("the files have no time in common", quoted: lines, advice: "take files of the same days")
    }
    let asked = from ?? (common.lowerBound + common.upperBound) / 2
    guard common.contains(asked) else {
      throw CommandError(
        "--from \(asked.timeText) is outside a recording", quoted: lines, advice: "name a time within, or leave it out")
    }
    let whole = asked / Self.minute * Self.minute
    for part in paths.map({ $0.path.part(at: whole) }) where part.candleMilliseconds > longestCandle {
      longestCandle = part.candleMilliseconds
      self.from = whole - max(whole - part.opening(by: whole), 0) % longestCandle
    }
    firstStart = spans.reduce(.max) { min($0, $1.lowerBound) }
    (self.speed, lastEnd) = (speed, spans.reduce(0) { max($0, $1.upperBound) })
  }

  /// Starts at the next whole minute, or later, so that the longest candle is also a candle of the exchange.
  func begun(after now: Int64) -> Playback {
    let step = longestCandle.isMultiple(of: speed * Self.minute) ? max(longestCandle / speed, Self.minute) : Self.minute
    // Weeks begin on Monday, and 1970 began on a Thursday.
    let shift = step == 7 * Self.day ? 3 * Self.day : 0
    var begun = self
    begun.start = ((now + shift) / step + 1) * step - shift
    begun.beginning = begun.recorded(now)
    return begun
  }

  var beginningText: String {
    guard beginning >= firstStart else {
      return "the first recorded price, which stands still until \(shown(firstStart).timeText)"
    }
    let units: [(name: String, length: Int64)] = [
      ("days", Self.day), ("hours", 60 * Self.minute), ("minutes", Self.minute),
    ]
    let unit = units.first { from - beginning >= 2 * $0.length } ?? ("seconds", 1_000)
    let tenths = (from - beginning) * 10 / unit.length
    return "\(beginning.timeText) of the recording, \(tenths / 10).\(tenths % 10) \(unit.name) before --from"
  }

  /// When the last file ends.
  var end: Int64 { shown(lastEnd + speed - 1) }

  func recorded(_ shown: Int64) -> Int64 { from + (shown - start) * speed }
  func recorded(_ shown: Range<Int64>) -> Range<Int64> { recorded(shown.lowerBound)..<recorded(shown.upperBound) }

  /// Rounded down.
  func shown(_ recorded: Int64) -> Int64 { start + (recorded - from - (recorded < from ? speed - 1 : 0)) / speed }
}

/// Milliseconds since 1970.
extension Int64 {
  static var now: Int64 { Int64(NodeClock.machineMilliseconds) }
  var timeText: String { UTCTime.text(seconds: self / 1_000) }
}
