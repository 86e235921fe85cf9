/// A decimal number, parsed exactly from digits with at most one decimal point. Each caller sets its own limits on
/// digits.
package struct DecimalText {
  package private(set) var wholeDigits = 0
  package private(set) var fractionDigits = 0
  /// The digits after the point, without trailing zeros.
  package private(set) var decimals = 0
  private var hasPoint = false
  /// The number times 10^`decimals`; nil beyond 128 bits.
  package private(set) var significand: UInt128? = 0

  /// - Returns: nil without a digit, or with any other character.
  package init?(utf8: UnsafeRawBufferPointer) {
    for byte in utf8 {
      if byte == UInt8(ascii: "."), !hasPoint {
        hasPoint = true
        continue
      }
      let digit = UInt128(byte &- UInt8(ascii: "0"))
      guard digit < 10 else { return nil }
      if hasPoint { fractionDigits += 1 } else { wholeDigits += 1 }
      if hasPoint, digit == 0 { continue }
      // Moves the digits up by one place, and by those of the zeros that were passed over.
      significand = units(decimals: max(1, fractionDigits)).flatMap { $0 <= .max - digit ? $0 + digit : nil }
      decimals = fractionDigits
    }
    if wholeDigits + fractionDigits == 0 { return nil }
  }

  package init?(_ text: String) {
    var text = text
    guard let number = text.withUTF8({ Self(utf8: UnsafeRawBufferPointer($0)) }) else { return nil }
    self = number
  }

  /// Whether a point has digits on both sides.
  package var isPlain: Bool { wholeDigits > 0 && (fractionDigits > 0 || !hasPoint) }

  /// The number times 10^`wanted`; nil if that is no integer of 128 bits.
  package func units(decimals wanted: Int) -> UInt128? {
    guard decimals <= wanted, var units = significand else { return nil }
    for _ in decimals..<wanted {
      guard units <= .max / 10 else { return nil }
      units &*= 10
    }
    return units
  }

  /// A tick or a lot, with as many decimals as the text has.
  package var increment: Increment? {
    guard let scale = UInt8(exactly: fractionDigits), let units = units(decimals: fractionDigits) else { return nil }
    return UInt64(exactly: units).flatMap { Increment(mantissa: $0, scale: scale) }
  }
}
