import ArgumentParser

/// A time with its unit on the command line: `250ms`, `5s`, `2m`.
package struct TimeSpan: ExpressibleByArgument, Hashable, CustomStringConvertible {
  package var milliseconds: UInt64

  package init(milliseconds: UInt64) { self.milliseconds = milliseconds }

  package init?(argument: String) {
    let units: [(String, UInt64)] = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000), ("d", 86_400_000)]
    for (suffix, factor) in units where argument.hasSuffix(suffix) {
      guard let number = UInt64(argument.dropLast(suffix.count)), number > 0, number <= 86_400_000 else { continue }
      milliseconds = number * factor
      return
    }
    return nil
  }

  package var description: String { milliseconds % 1_000 == 0 ? "\(milliseconds / 1_000)s" : "\(milliseconds)ms" }
  package var defaultValueDescription: String { description }

  /// Parses a timeout.
  static func wait(_ text: String) throws -> TimeSpan {
    if let span = TimeSpan(argument: text) { return span }
    let (number, unit) = (text.prefix { $0.isNumber }, text.drop { $0.isNumber })
    if !number.isEmpty, number.allSatisfy({ $0 == "0" }), ["", "ms", "s", "m", "h", "d"].contains(unit) {
      throw ValidationError(
        "The wait must be above zero: leave the option out, or give a duration such as 500ms or 2s.")
    }
    throw ValidationError("'\(text)' is not a duration: give a number and a unit, such as 500ms, 2s or 1m.")
  }
}
