/// A duration with its unit, as given on the command line: `250ms`, `5s`, `2m`.
///
/// Options parse it with `parse` or `wait`, whose error messages list the units.
package struct TimeSpan: Hashable, Sendable, CustomStringConvertible {
  package static let advice =
    "give a whole number above 0 and a unit: ms, s, m (minutes), h or d (days). A year is 365d"
  package static let units: [(suffix: String, word: String, milliseconds: UInt64)] = [
    ("ms", "millisecond", 1), ("s", "second", 1_000), ("m", "minute", 60_000), ("h", "hour", 3_600_000),
    ("d", "day", 86_400_000),
  ]

  package var milliseconds: UInt64

  package init(milliseconds: UInt64) { self.milliseconds = milliseconds }

  package init?(argument: String) {
    for (suffix, _, factor) in Self.units where argument.hasSuffix(suffix) {
      guard let number = UInt64(argument.dropLast(suffix.count)), number > 0, number <= 86_400_000 else { continue }
      milliseconds = number * factor
      return
    }
    return nil
  }

  package var description: String { milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms" }

  /// `6 minutes`
  package var words: String {
    let unit = Self.units.last { milliseconds % $0.milliseconds == 0 } ?? Self.units[0]
    let count = milliseconds / unit.milliseconds
    return "\(count) \(unit.word)\(count == 1 ? "" : "s")"
  }
}
