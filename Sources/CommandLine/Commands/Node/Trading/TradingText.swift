import CommandSupport
import RialtoClient

/// Formats the orders and fills of a node that trades by itself as short lines.
struct TradingText {
  let market: InstrumentRecord
  /// The name of each origin, by its index.
  let names: [String]

  func terms(_ side: Side, lots: Int64, priceTicks: Int64) -> String {
    "\(side.word) \(quantity(lots)) at \(price(priceTicks))"
  }

  /// - Returns: nil if the event deserves no line.
  func line(_ event: AccountEvent) -> String? {
    let order = event.order.detail
    guard order.instrument == market.dot else { return nil }
    let terms = terms(order.side, lots: order.quantityLots, priceTicks: order.priceTicks)
    switch event.kind {
    case .placed: return "order \(order.dot): \(terms)"
    case .traded: return event.trade.map { "order \(order.dot): \(fill($0, leaving: order.openLots))" }
    case .cancelled:
      let isSelfTrade = CancelCause(rawValue: order.reason) == .selfTrade
      return "order \(order.dot): cancelled" + (isSelfTrade ? " to prevent a self-trade" : "")
    case .rejected:
      let cause = RejectCause(rawValue: order.reason)
      let why = cause.explanation(account: order.account)?.message ?? "\(cause)"
      return "order \(order.dot): \(terms), rejected: \(why)"
    case .triggered, .amended, .prevented, .expired: return nil
    }
  }

  private func fill(_ trade: AccountTrade, leaving lots: Int64) -> String {
    let origin = trade.counterparty.origin
    let other = origin.int < names.count ? names[origin.int] : "origin \(origin)"
    let deal = "\(quantity(trade.quantityLots)) at \(price(trade.priceTicks))"
    let text = trade.side == .buy ? "bought \(deal) from \(other)" : "sold \(deal) to \(other)"
    return lots == 0 ? "filled, \(text)" : "partial fill, \(text), \(quantity(lots)) left"
  }

  private func price(_ ticks: Int64) -> String { market.instrument.tick.decimal(ticks) }

  /// Without zeros at the end of the fraction.
  private func quantity(_ lots: Int64) -> String {
    var text = market.instrument.lot.decimal(lots)
    while text.contains("."), text.last == "0" || text.last == "." { text.removeLast() }
    return text
  }
}
