import Flow
import OrderBook

/// Why a decimal on the command line is not a price or quantity of an instrument.
enum GridError: Error, Hashable, CustomStringConvertible {
  case malformed(String)
  /// Between two multiples of the increment.
  case offGrid(String, increment: String)
  case outOfRange(String, max: String)

  var description: String {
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
  func count(of text: String, max: Int64) throws(GridError) -> Int64 {
    let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
    let isPlain = parts.allSatisfy { !$0.isEmpty && $0.utf8.allSatisfy { (48...57).contains($0) } }
    guard isPlain else { throw .malformed(text) }
    var fraction = parts.count == 2 ? parts[1] : ""
    while fraction.last == "0" { fraction.removeLast() }
    do throws(FlowNumber.Flaw) {
      guard let digits = UInt128(parts[0] + fraction) else { throw .outOfRange }
      let count = try FlowNumber(digits: digits, exponent: -fraction.count).count(of: self)
      guard (1...max).contains(count) else { throw .outOfRange }
      return count
    } catch {
      if error == .offGrid { throw .offGrid(text, increment: decimal(Int64(1))) }
      throw .outOfRange(text, max: decimal(max))
    }
  }
}
