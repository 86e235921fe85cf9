import ArgumentParser
import CommandSupport

/// The value of `rialto peer --every`: the time between two random orders, or `off`.
struct OrderInterval: Equatable {
  /// With `off`, it applies after `random on`.
  var span = TimeSpan(milliseconds: 1_000)
  var isOn = true

  static func parse(_ text: String) throws -> OrderInterval {
    if text.lowercased() == "off" { return OrderInterval(isOn: false) }
    guard let span = TimeSpan(argument: text) else {
      throw ValidationError("'\(text)' is neither off nor a duration. For a duration, \(TimeSpan.advice).")
    }
    return OrderInterval(span: span)
  }
}
