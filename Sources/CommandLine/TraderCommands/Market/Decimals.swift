import CommandSupport
import Grammar
import OrderBook
import Primitives

/// The prices and quantities of options. An error begins with the option's `name`.
extension Instrument {
  func ticks(_ text: String?, _ name: String) throws -> Int64? { try count(text, name, tick, Limits.priceTicksMax) }
  func lots(_ text: String?, _ name: String) throws -> Int64? { try count(text, name, lot, Limits.quantityLotsMax) }

  private func count(_ text: String?, _ name: String, _ increment: Increment, _ max: Int64) throws -> Int64? {
    guard let text else { return nil }
    do throws(GridError) {
      if NegativeNumbers.contain(text) { throw .outOfRange("-\(text.dropFirst())", max: increment.decimal(max)) }
      return try increment.count(of: text, max: max)
    } catch {
      throw CommandError("\(name): \(error)")
    }
  }
}
