/// Counts and sizes as people read them. JSON has the plain numbers.
extension BinaryInteger {
  /// With a comma every three digits: `12,345`.
  package var grouped: String {
    let digits = "\(magnitude)"
    var out = ""
    for (index, digit) in digits.enumerated() {
      if index > 0, (digits.count - index) % 3 == 0 { out += "," }
      out.append(digit)
    }
    return self < 0 ? "-" + out : out
  }

  /// Three digits at most and a unit: `950`, `12.3 k`, `1.2 M`, `4.5 G`.
  package var short: String {
    let value = UInt64(clamping: magnitude)
    let sign = self < 0 ? "-" : ""
    for (unit, size) in [("G", 1_000_000_000), ("M", 1_000_000), ("k", 1_000)] as [(String, UInt64)]
    where value >= size {
      let tenths = value / (size / 10)
      let fraction = tenths < 1_000 ? ".\(tenths % 10)" : ""
      return "\(sign)\((tenths / 10).grouped)\(fraction) \(unit)"
    }
    return sign + "\(value)"
  }

  /// This number as a size in bytes: `977 B`, `71.8 kB`.
  package var byteText: String { magnitude < 1_000 ? "\(self) B" : short + "B" }

  /// This number with a noun: `1 entry`, `2,000 entries`.
  /// - Parameter noun: in the singular; words may precede it.
  package func counted(_ noun: String) -> String { grouped + " " + (self == 1 ? noun : Self.plural(noun)) }

  /// The verb that follows `counted`.
  package var are: String { self == 1 ? "is" : "are" }

  private static func plural(_ noun: String) -> String {
    if noun.hasSuffix("ch") || noun.hasSuffix("s") { return noun + "es" }
    guard noun.hasSuffix("y"), let before = noun.dropLast().last, !"aeiou".contains(before) else { return noun + "s" }
    return noun.dropLast() + "ies"
  }
}

extension [UInt8] {
  /// Appends a number's digits and a separator, without making a `String`.
  @inlinable package mutating func appendDecimal(_ value: some FixedWidthInteger, then separator: Unicode.Scalar) {
    if value < 0 { append(UInt8(ascii: "-")) }
    let start = count
    var rest = value.magnitude
    repeat {
      append(UInt8(ascii: "0") + UInt8(truncatingIfNeeded: rest % 10))
      rest /= 10
    } while rest > 0
    withUnsafeMutableBufferPointer { $0[start...].reverse() }
    append(UInt8(ascii: separator))
  }
}
