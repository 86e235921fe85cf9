import CommandSupport
import OrderBook
import Primitives

/// Reads an asset, which people may write in lower case.
func parseAsset(_ text: String) throws -> Asset {
  guard let asset = Asset(text.uppercased()) else {
    throw CommandError(
      "'\(text)' is not an asset",
      advice: "an asset has 1 to \(Limits.symbolBytesMax) of the characters A-Z 0-9 - . _ /, such as USD")
  }
  return asset
}

/// - Parameter name: of the argument, for an error.
func parseAmount(_ text: String, _ name: String, mayBeZero: Bool) throws -> Amount {
  let text = withPlainMinus(text)
  let amount: Amount
  do { amount = try Amount(decimal: text) } catch { throw CommandError("\(name): '\(text)' \(error)") }
  guard mayBeZero || amount > .zero else { throw CommandError("\(name): '\(text)' must be above 0") }
  return amount
}

package func parseFeeRate(_ text: String, _ name: String) throws -> FeeRate {
  let text = withPlainMinus(text)
  do { return try FeeRate(decimal: text) } catch {
    let rebates = error == .negative ? "; only --maker-fee of `rialto account set` may be negative" : ""
    throw CommandError("\(name): '\(text)' \(error)", advice: "a fee is a rate from 0 to 1: 0.001 is 0.1 %" + rebates)
  }
}

/// An account's maker rate.
package func parseSignedFeeRate(_ text: String, _ name: String) throws -> FeeRate {
  do { return try FeeRate(signedDecimal: withPlainMinus(text)) } catch {
    let flaw = if case .tooLarge = error { "is out of range" } else { "\(error)" }
    throw CommandError("\(name): '\(text)' \(flaw)", advice: "give a rate from -1 to 1: -0.0001 is a rebate of 0.01 %")
  }
}

extension TermChange {
  /// An option that is absent keeps its term, and `none` removes it.
  package init(option text: String?, _ parse: (String) throws -> Value) rethrows {
    self = try text.map { $0.lowercased() == "none" ? .remove : .set(try parse($0)) } ?? .keep
  }
}

private func withPlainMinus(_ text: String) -> String {
  text.first == NegativeNumbers.minus ? "-" + text.dropFirst() : text
}
