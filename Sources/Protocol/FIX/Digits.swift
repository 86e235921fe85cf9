/// SOH, the byte after each value.
let fieldEnd: UInt8 = 1

extension UInt8 {
  var digit: UInt8? { self &- UInt8(ascii: "0") < 10 ? self &- UInt8(ascii: "0") : nil }
}

extension Int {
  /// - Returns: nil unless the bytes are 1 to 18 digits. So sums of a few such numbers cannot overflow.
  init?(digits: ArraySlice<UInt8>) {
    guard (1...18).contains(digits.count) else { return nil }
    self = 0
    for byte in digits {
      guard let digit = byte.digit else { return nil }
      self = self * 10 + Int(digit)
    }
  }
}

extension [UInt8] {
  /// - Parameter width: pads with zeros to so many digits.
  mutating func append(digitsOf number: UInt64, width: Int = 1) {
    if number >= 10 || width > 1 { append(digitsOf: number / 10, width: width - 1) }
    append(UInt8(ascii: "0") + UInt8(number % 10))
  }
}

extension ArraySlice<UInt8> {
  var checksum: UInt8 { withUnsafeBufferPointer { $0.reduce(0, &+) } }
}
