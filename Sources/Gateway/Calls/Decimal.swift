/// Parses and formats exact decimal numbers. No number here ever passes through floating point.
enum Decimal {
  static let range = "^([0-9]{1,20})(\\.[0-9]{1,20})?$"

  /// How many increments a text is.
  /// - Returns: nil if it is off the grid, or more than 2^62.
  /// - Throws: -1100 if it is no plain decimal.
  static func count(_ text: String, of increment: Increment, _ name: String) throws(APIError) -> Int64? {
    try number(text, name).count(of: increment)
  }

  /// - Throws: -1100 if it is no plain decimal; -1111 if it has more decimals than these, or than an amount has.
  static func amount(_ text: String, decimalsMax: Int = Amount.decimals, _ name: String) throws(APIError) -> Amount {
    guard try number(text, name).decimals <= min(decimalsMax, Amount.decimals) else { throw .tooPrecise(name) }
    do { return try Amount(decimal: text) } catch { throw .invalid(name, because: "It \(error).") }
  }

  /// - Throws: as `amount`; -1130 above 1.
  static func feeRate(_ text: String, _ name: String) throws(APIError) -> FeeRate {
    guard try number(text, name).decimals <= FeeRate.decimals else { throw .tooPrecise(name) }
    do { return try FeeRate(decimal: text) } catch { throw .invalid(name, because: "It \(error).") }
  }

  /// The same, and down to -1.
  static func signedFeeRate(_ text: String, _ name: String) throws(APIError) -> FeeRate {
    let digits = String(text.trimmingPrefix("-"))
    guard try number(digits, name).decimals <= FeeRate.decimals else { throw .tooPrecise(name) }
    do { return try FeeRate(signedDecimal: text) } catch { throw .invalid(name, because: "Send -1 to 1.") }
  }

  /// - Throws: as `amount`; -1130 with the range, unless the value is allowed.
  static func multiplier(
    _ text: String, _ name: String, range: String, isAllowed: (Multiplier) -> Bool
  ) throws(APIError) -> Multiplier {
    guard try number(text, name).decimals <= Multiplier.decimals else { throw .tooPrecise(name) }
    guard let multiplier = try? Multiplier(decimal: text), isAllowed(multiplier) else {
      throw .invalid(name, because: "Send NONE, or a number \(range).")
    }
    return multiplier
  }

  /// A tick or a lot, with as many decimals as the text has.
  static func increment(_ text: String, _ name: String) throws(APIError) -> Increment {
    let number = try number(text, name)
    guard number.fractionDigits <= Increment.scaleMax else { throw .tooPrecise(name) }
    guard let increment = number.increment else { throw .invalid(name, because: "It is 0, or has too many digits.") }
    return increment
  }

  private static func number(_ text: String, _ name: String) throws(APIError) -> DecimalText {
    guard let number = DecimalText(text), number.isPlain, max(number.wholeDigits, number.fractionDigits) <= 20 else {
      throw .illegal(name, range: range)
    }
    return number
  }

  static func decimals(of text: String) -> Int { text.utf8.drop { $0 != UInt8(ascii: ".") }.dropFirst().count }

  /// The same number with at least `count` decimals.
  static func padded(_ text: String, to count: Int) -> String {
    let present = decimals(of: text)
    return present >= count ? text : text + (present == 0 ? "." : "") + String(repeating: "0", count: count - present)
  }
}

extension DecimalText {
  /// - Returns: nil if it is off the grid, or more than 2^62 increments.
  func count(of increment: Increment) -> Int64? {
    guard let value = units(decimals: Int(increment.scale)) else { return nil }
    let (count, rest) = value.quotientAndRemainder(dividingBy: UInt128(increment.mantissa))
    return rest == 0 && count <= 1 << 62 ? Int64(count) : nil
  }
}
