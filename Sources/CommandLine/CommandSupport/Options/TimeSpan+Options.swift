import ArgumentParser

extension TimeSpan {
  package static func parse(_ text: String) throws -> TimeSpan {
    guard let span = TimeSpan(argument: text) else { throw ValidationError("'\(text)' is not a duration: \(advice).") }
    return span
  }

  /// Parses an age after which data is deleted. Months are as likely there as minutes, so `m` is refused.
  package static func age(_ text: String) throws -> TimeSpan {
    guard let span = TimeSpan(argument: text) else {
      throw ValidationError("'\(text)' is not an age: give a whole number above 0 and s, h or d. A month is 30d.")
    }
    guard text.hasSuffix("m") else { return span }
    let count = span.milliseconds / 60_000
    throw ValidationError("'\(text)' is ambiguous: give \(count * 30)d for months, or \(count * 60)s for minutes.")
  }

  /// Parses a timeout.
  package static func wait(_ text: String) throws -> TimeSpan {
    let (number, unit) = (text.prefix { $0.isNumber }, text.drop { $0.isNumber })
    if !number.isEmpty, number.allSatisfy({ $0 == "0" }), unit.isEmpty || units.contains(where: { $0.suffix == unit }) {
      throw ValidationError(
        "The wait must be above zero: leave the option out, or give a duration such as 500ms or 2s.")
    }
    return try parse(text)
  }
}
