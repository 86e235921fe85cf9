import CommandSupport
import EventLog
import Formats
import Inspect
import OrderBook
import Primitives

/// An order's fills: a few one by one, many as a sum.
extension ExplainCommand.Lifecycle {
  private static let fillsListedMax: UInt64 = 5
  private static let indent = String(repeating: " ", count: 15)

  func fillLines(_ text: EntryText) -> [String] {
    guard let outcome else { return [] }
    guard outcome.fillsTotal <= Self.fillsListedMax else { return summary(outcome, text) }
    return outcome.fills.enumerated().flatMap { index, attested -> [String] in
      var lines = ["fill \("\(attested.fill.number)".padded(9)) \(text.text(attested.fill))"]
      if let fee = fee(of: attested.fill, at: index) {
        let role = attested.fill.maker == dot ? "maker" : "taker"
        let rebate = rebate(of: attested.fill, at: fee.rate)
        let money = rebate.map { "rebate \($0.amount) \($0.asset)" } ?? "fee \(fee.amount) \(fee.asset)"
        lines.append(Self.indent + "\(money), at the \(role) rate of \(fee.rate)")
      }
      let published = attested.attestation.map { "published as \($0), \(EntryText.time(attested.attestedStamp))" }
      return lines + [Self.indent + (published ?? "not published yet, or no longer kept")]
    }
  }

  /// A node sends only the first fills of an order. Their number and their quantity are those of all.
  private func summary(_ outcome: OrderOutcome, _ text: EntryText) -> [String] {
    let fills = outcome.fills.map(\.fill)
    guard let first = fills.first, let last = fills.last else { return [] }
    func price(_ ticks: Int64) -> String { text.price(ticks, of: first.instrument) }
    let ticks = fills.map(\.priceTicks)
    let (low, high) = (ticks.min() ?? 0, ticks.max() ?? 0)
    var (value, lots): (UInt128, UInt128) = (0, 0)
    for fill in fills {
      value &+= UInt128(clamping: fill.priceTicks) * UInt128(clamping: fill.quantityLots)
      lots += UInt128(clamping: fill.quantityLots)
    }
    let average = Int64(clamping: (value &+ lots / 2) / max(lots, 1))
    let prices = low == high ? price(low) : "\(price(low)) to \(price(high)), on average \(price(average))"
    let (began, ended) = (EntryText.time(first.stamp), EntryText.time(last.stamp))
    let asMaker = fills.count { $0.maker == dot }
    let roles = [(fills.count - asMaker, "taker"), (asMaker, "maker")].filter { $0.0 > 0 }.map { "\($0.0) as \($0.1)" }
    let whole = "\(text.quantity(outcome.filledLots, of: first.instrument)) \(text.symbol(first.instrument))"
    let part = outcome.fillsTotal > UInt64(fills.count) ? "; the first \(fills.count):" : ""
    var details = [roles.joined(separator: ", ") + ", " + (began == ended ? began : "from \(began) to \(ended)")]
    let unpublished = outcome.fills.count { $0.attestation == nil }
    if unpublished > 0 { details.append("\(unpublished) not published yet, or no longer kept") }
    if let order { details.append("to list them: rialto order show \(dot) --account \(order.account)") }
    return ["fills          \(outcome.fillsTotal.grouped) for \(whole)\(part) at \(prices)"]
      + details.map { Self.indent + $0 }
  }
}
