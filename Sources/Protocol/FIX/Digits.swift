import Primitives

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

extension TextCursor {
  /// Writes exactly `width` digits.
  @inline(__always) mutating func write(_ number: UInt64, width: Int) {
    var unit = (1..<width).reduce(UInt64(1)) { unit, _ in unit * 10 }
    for _ in 0..<width {
      write(byte: UInt8(ascii: "0") + UInt8(number / unit % 10))
      unit /= 10
    }
  }
}

extension ArraySlice<UInt8> {
  var checksum: UInt8 { withUnsafeBufferPointer { $0.reduce(0, &+) } }
}
