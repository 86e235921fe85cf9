import OrderBook

/// Exact decimals, in and out. No number here ever passes through floating point.
enum Decimal {
  static let range = "^([0-9]{1,20})(\\.[0-9]{1,20})?$"

  /// How many increments a text is.
  /// - Returns: nil if it is off the grid, or more than 2^62.
  /// - Throws: -1100 if it is no plain decimal.
  static func count(_ text: String, of increment: Increment, _ name: String) throws(APIError) -> Int64? {
    let (whole, fraction) = try digits(text, name)
    guard fraction <= Int(increment.scale) else { return nil }
    // At most 20 + 18 digits: below 2^128.
    var value: UInt128 = 0
    var text = text
    text.withUTF8 { bytes in
      for place in 0..<whole { value = value &* 10 &+ UInt128(bytes[place] - 48) }
      for place in 0..<fraction { value = value &* 10 &+ UInt128(bytes[whole + 1 + place] - 48) }
    }
    for _ in fraction..<Int(increment.scale) { value &*= 10 }
    let (count, rest) = value.quotientAndRemainder(dividingBy: UInt128(increment.mantissa))
    return rest == 0 && count <= 1 << 62 ? Int64(count) : nil
  }

  /// - Throws: -1100 if it is no plain decimal; -1111 if it has more decimals than these, or than an amount has.
  static func amount(_ text: String, decimalsMax: Int = Amount.decimals, _ name: String) throws(APIError) -> Amount {
    guard try digits(text, name).fraction <= min(decimalsMax, Amount.decimals) else { throw .tooPrecise(name) }
    do { return try Amount(decimal: text) } catch { throw .invalid(name, because: "It \(error).") }
  }

  /// - Throws: as `amount`; -1130 above 1.
  static func feeRate(_ text: String, _ name: String) throws(APIError) -> FeeRate {
    guard try digits(text, name).fraction <= FeeRate.decimals else { throw .tooPrecise(name) }
    do { return try FeeRate(decimal: text) } catch { throw .invalid(name, because: "It \(error).") }
  }

  /// A tick or a lot, with as many decimals as the text has.
  static func increment(_ text: String, _ name: String) throws(APIError) -> Increment {
    _ = try digits(text, name)
    let scale = decimals(of: text)
    guard scale <= Increment.scaleMax else { throw .tooPrecise(name) }
    guard let mantissa = UInt64(text.filter { $0 != "." }),
      let increment = Increment(mantissa: mantissa, scale: UInt8(scale))
    else { throw .invalid(name, because: "It is 0, or has too many digits.") }
    return increment
  }

  /// - Returns: how many digits stand before the point, and how many after it without trailing zeros.
  private static func digits(_ text: String, _ name: String) throws(APIError) -> (whole: Int, fraction: Int) {
    var text = text
    let counts: (whole: Int, fraction: Int)? = text.withUTF8 { bytes in
      func isPlain(_ part: Slice<UnsafeBufferPointer<UInt8>>) -> Bool {
        (1...20).contains(part.count) && part.allSatisfy { (48...57).contains($0) }
      }
      let point = bytes.firstIndex(of: UInt8(ascii: ".")) ?? bytes.count
      guard isPlain(bytes[..<point]), point == bytes.count || isPlain(bytes[(point + 1)...]) else { return nil }
      let last = bytes[point...].lastIndex { $0 != UInt8(ascii: "0") } ?? point
      return (point, last - point)
    }
    guard let counts else { throw .illegal(name, range: range) }
    return counts
  }

  static func decimals(of text: String) -> Int { text.utf8.drop { $0 != UInt8(ascii: ".") }.dropFirst().count }

  /// The same number with at least so many decimals.
  static func padded(_ text: String, to count: Int) -> String {
    let present = decimals(of: text)
    return present >= count ? text : text + (present == 0 ? "." : "") + String(repeating: "0", count: count - present)
  }
}
