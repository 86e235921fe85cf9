/// Numbers of ticks and lots as people write them; exact.
extension Increment {
  /// `count` increments as a decimal, with as many decimals as the increment has: `64250.25`.
  public func decimal(_ count: UInt128) -> String {
    Self.decimal(count, times: UInt128(mantissa), decimals: Int(scale))
  }

  /// Formats `count × factor / 10^decimals` with `decimals` decimal places: a price times a quantity, for example.
  public static func decimal(_ count: UInt128, times factor: UInt128, decimals: Int) -> String {
    withDecimal(count, times: factor, decimals: decimals) { String(decoding: $0, as: UTF8.self) }
  }

  /// As `decimal`, for use within `body`.
  @inlinable @inline(__always) package static func withDecimal<Value>(
    _ count: UInt128, times factor: UInt128, decimals: Int, _ body: (UnsafeBufferPointer<UInt8>) -> Value
  ) -> Value {
    var (high, low) = count.multipliedFullWidth(by: factor)
    // A digit before the point at least, and the point.
    let countMin = decimals == 0 ? 1 : decimals + 2
    // 256 bits are 78 digits.
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: max(countMin, 79)) { text in
      var end = 0
      func append(_ digit: UInt8) {
        text[end] = UInt8(ascii: "0") + digit
        end += 1
        if end == decimals {
          text[end] = UInt8(ascii: ".")
          end += 1
        }
      }
      while high != 0 {
        let (highQuotient, highRest) = high.quotientAndRemainder(dividingBy: 10)
        let (lowQuotient, digit) = UInt128(10).dividingFullWidth((highRest, low))
        append(UInt8(digit))
        (high, low) = (highQuotient, lowQuotient)
      }
      while low > UInt128(UInt64.max) {
        append(UInt8(low % 10))
        low /= 10
      }
      // Almost all numbers are small, and divided many times faster.
      var rest = UInt64(low)
      while rest != 0 || end < countMin {
        append(UInt8(rest % 10))
        rest /= 10
      }
      var digits = text[..<end]
      digits.reverse()
      return body(UnsafeBufferPointer(rebasing: digits))
    }
  }

  /// `count` increments as a decimal; prices and quantities of orders are never negative.
  public func decimal(_ count: Int64) -> String {
    count < 0 ? "-" + decimal(UInt128(count.magnitude)) : decimal(UInt128(count))
  }
}
