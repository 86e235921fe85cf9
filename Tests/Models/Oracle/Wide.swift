import OrderBook

/// A 256-bit unsigned integer. Every product of a price, a quantity and a step fits, so the oracle needs no overflow
/// checks.
struct Wide: Comparable, Sendable {
  private var high: UInt128 = 0
  private var low: UInt128

  init(_ value: some BinaryInteger) { low = UInt128(value) }
  init(_ amount: Amount) { low = amount.units }

  static let zero = Wide(0)

  static func tenTo(_ exponent: Int) -> UInt128 { exponent == 0 ? 1 : 10 * tenTo(exponent - 1) }

  /// - Precondition: it fits 128 bits.
  var narrow: UInt128 {
    precondition(high == 0, "more money than there is")
    return low
  }

  var amount: Amount { Amount(units: narrow) }

  static func < (left: Wide, right: Wide) -> Bool { (left.high, left.low) < (right.high, right.low) }

  static func + (left: Wide, right: Wide) -> Wide {
    var sum = Wide(left.low &+ right.low)
    sum.high = left.high + right.high + (sum.low < left.low ? 1 : 0)
    return sum
  }

  /// - Precondition: `left >= right`; no balance may fall below 0.
  static func - (left: Wide, right: Wide) -> Wide {
    precondition(left >= right, "money that is not there was spent")
    var difference = Wide(left.low &- right.low)
    difference.high = left.high - right.high - (left.low < right.low ? 1 : 0)
    return difference
  }

  func times(_ factor: some BinaryInteger) -> Wide {
    let (carry, rest) = low.multipliedFullWidth(by: UInt128(factor))
    var product = Wide(rest)
    product.high = high * UInt128(factor) + carry
    return product
  }

  func divided(by divisor: UInt128) -> (quotient: Wide, remainder: UInt128) {
    let (rest, remainder) = divisor.dividingFullWidth((high % divisor, low))
    var quotient = Wide(rest)
    quotient.high = high / divisor
    return (quotient, remainder)
  }
}
