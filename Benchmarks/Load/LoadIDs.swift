import OrderBook
import Primitives

/// The client order ids of a load. Each is made from a number, and different numbers give different ids.
package enum LoadIDs: String, CaseIterable, Sendable {
  /// 32 hexadecimal digits, like the UUIDs that bots send.
  case random
  /// The number itself.
  case ascending

  package static let randomBytes = 32

  func clientID(_ number: UInt64) -> ClientOrderID {
    guard self == .random else { return ClientOrderID(number) }
    return withUnsafeBytes(of: Self.randomText(number)) { ClientOrderID(bytes: $0) ?? .none }
  }

  /// The bytes of a random id.
  static func randomText(_ number: UInt64) -> (UInt64, UInt64, UInt64, UInt64) {
    var generator = SeededGenerator(seed: number)
    let (first, second) = (generator.next(), generator.next())
    return (digits(first), digits(first >> 4), digits(second), digits(second >> 4))
  }

  /// Spells the low half of each byte as a hexadecimal digit.
  private static func digits(_ bits: UInt64) -> UInt64 {
    let ones: UInt64 = 0x0101_0101_0101_0101
    let values = bits & (15 * ones)
    let letters = ((values + 6 * ones) >> 4) & ones
    return values + 0x30 * ones + 0x27 * letters
  }
}

extension EngineCommand {
  /// The same order, cancel or amend with another client order id.
  func naming(_ id: ClientOrderID) -> EngineCommand {
    switch self {
    case .order(var order):
      order.clientOrderID = id
      return .order(order)
    case .cancel(var cancel):
      cancel.target = .client(id)
      return .cancel(cancel)
    case .amend(var amend):
      amend.target = .client(id)
      return .amend(amend)
    default: return self
    }
  }
}
