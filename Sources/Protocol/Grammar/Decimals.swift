import OrderBook

/// The error for a decimal that is not a valid price or quantity of an instrument.
package enum GridError: Error, Hashable, CustomStringConvertible {
  case malformed(String)
  /// Between two multiples of the increment.
  case offGrid(String, increment: String)
  case outOfRange(String, max: String)

  package var description: String {
    switch self {
    case .malformed(let text): "'\(text)' is not a decimal number such as 0.5 or 64250.25"
    case .offGrid(let text, let increment): "\(text) is not a multiple of \(increment)"
    case .outOfRange(let text, let max): "\(text) is out of range; it must be above 0 and at most \(max)"
    }
  }
}

/// Exact conversion between decimals, which people write, and ticks or lots, which the book holds.
extension Increment {
  /// How many increments `text` is: digits, perhaps with a point among them; nothing is rounded.
  /// - Parameter max: the largest count allowed; the smallest is 1.
  package func count(of text: String, max: Int64) throws(GridError) -> Int64 {
    guard let number = DecimalText(text), number.isPlain else { throw .malformed(text) }
    let offGrid = GridError.offGrid(text, increment: decimal(Int64(1)))
    guard let units = number.units(decimals: Int(scale)) else {
      throw number.significand != nil && number.decimals > scale ? offGrid : .outOfRange(text, max: decimal(max))
    }
    let (count, rest) = units.quotientAndRemainder(dividingBy: UInt128(mantissa))
    guard rest == 0 else { throw offGrid }
    guard count > 0, count <= min(max, 1 << 62) else { throw .outOfRange(text, max: decimal(max)) }
    return Int64(count)
  }
}
