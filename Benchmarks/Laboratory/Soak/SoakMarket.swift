import Measuring
import RialtoClient

/// The instruments of a soak. All have the same tick, lot and quote asset.
struct SoakMarket: Sendable {
  static let symbols = ["BTC-USD", "ETH-USD"]
  static let quote = "USD"
  static let assets = symbols.map(base) + [quote]
  /// Prices stay around this one.
  static let middleTicks: Int64 = 10_000
  /// A tick of 0.01, a lot of 0.001 and their product, in the ledger's units of 10^-18.
  static let tickUnits: Int128 = 10_000_000_000_000_000
  static let lotUnits: Int128 = 1_000_000_000_000_000
  static let valueUnits: Int128 = 10_000_000_000_000

  let listings: [Listing]

  func symbol(of instrument: Dot) -> String {
    listings.first { $0.dot == instrument }?.instrument.symbol.description ?? ""
  }

  /// Takes `BTC-USD` and `BTCUSD`.
  static func base(of symbol: String) -> String { String(symbol.prefix(3)) }

  static func text(units: Int128) -> String { (units < 0 ? "-" : "") + "\(Amount(units: units.magnitude))" }
  static func price(_ ticks: Int64) -> String { text(units: Int128(ticks) * tickUnits) }
  static func quantity(_ lots: Int64) -> String { text(units: Int128(lots) * lotUnits) }
  static func value(_ steps: Int64) -> String { text(units: Int128(steps) * valueUnits) }

  /// - Throws: `MalformedAnswer` unless the text is a decimal number.
  static func units(_ text: String?) throws -> Int128 {
    let digits = try need(text, "a number")
    let amount = try need(try? Amount(decimal: digits.drop { $0 == "-" }), "a number instead of '\(digits)'")
    return digits.hasPrefix("-") ? -Int128(amount.units) : Int128(amount.units)
  }

  static func ticks(_ text: String?) throws -> Int64 { try steps(text, of: tickUnits) }
  static func lots(_ text: String?) throws -> Int64 { try steps(text, of: lotUnits) }

  private static func steps(_ text: String?, of step: Int128) throws -> Int64 {
    let (count, rest) = try units(text).quotientAndRemainder(dividingBy: step)
    return try need(rest == 0 ? Int64(exactly: count) : nil, "a whole number of steps instead of \(text ?? "")")
  }
}

/// A response that lacks something that the manual promises. No fault of a node excuses it.
struct MalformedAnswer: Error, CustomStringConvertible {
  let description: String
}

func need<Value>(_ value: Value?, _ what: @autoclosure () -> String) throws -> Value {
  guard let value else { throw MalformedAnswer(description: "expected \(what())") }
  return value
}

extension Timing {
  static func wallMilliseconds() -> UInt64 { wallMicroseconds() / 1_000 }
}

extension SeededGenerator {
  mutating func one<Element>(of elements: [Element]) -> Element { elements[pick(0...elements.count - 1)] }
}
