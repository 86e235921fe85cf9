/// A positive or negative amount of an asset, as an integer number of its smallest units.
///
/// It has 256 bits, because an amount has the decimals of a price plus those of a quantity. It wraps on overflow.
struct SignedAmount: Hashable, Sendable {
  private var high: UInt128
  private var low: UInt128

  static let zero = SignedAmount(0)

  /// `count × factor × 10^exponent`.
  init(_ count: UInt128, times factor: UInt128 = 1, exponent: Int = 0) {
    let power = (0..<exponent).reduce(into: UInt128(1)) { power, _ in power &*= 10 }
    let product = count.multipliedFullWidth(by: factor)
    let scaled = product.low.multipliedFullWidth(by: power)
    high = product.high &* power &+ scaled.high
    low = scaled.low
  }

  var isNegative: Bool { high >> 127 != 0 }

  static func + (left: SignedAmount, right: SignedAmount) -> SignedAmount {
    var sum = left
    let (low, overflow) = left.low.addingReportingOverflow(right.low)
    sum.low = low
    sum.high = left.high &+ right.high &+ (overflow ? 1 : 0)
    return sum
  }

  static prefix func - (value: SignedAmount) -> SignedAmount {
    var inverse = value
    inverse.high = ~value.high
    inverse.low = ~value.low
    return inverse + SignedAmount(1)
  }

  static func - (left: SignedAmount, right: SignedAmount) -> SignedAmount { left + -right }
  static func += (left: inout SignedAmount, right: SignedAmount) { left = left + right }

  func text(decimals: Int) -> String {
    let magnitude = isNegative ? -self : self
    return (isNegative ? "-" : "") + magnitude.unsignedText(decimals: decimals)
  }

  private func unsignedText(decimals: Int) -> String {
    if high == 0 { return Increment.decimal(low, times: 1, decimals: decimals) }
    // In two parts that fit 128 bits.
    let lowerCount = 38
    let unit = (0..<lowerCount).reduce(UInt128(1)) { unit, _ in unit * 10 }
    let (upper, lower) = unit.dividingFullWidth((high % unit, low))
    var digits = String(upper)
    let rest = String(lower)
    digits += String(repeating: "0", count: lowerCount - rest.utf8.count) + rest
    if decimals > 0 { digits.insert(".", at: digits.index(digits.endIndex, offsetBy: -decimals)) }
    return digits
  }
}
