import CommandSupport
import Inspect
import RialtoClient
import RialtoPeer
import Server

/// Formats the orders and fills of a node that trades by itself as short lines.
struct TradingText {
  let market: InstrumentRecord
  /// The trader's own account.
  var account: AccountID?
  /// The name of each origin, by its index.
  var names: [String] = []

  func terms(_ order: Order) -> String {
    let stop = trigger(at: order.stopPriceTicks, order.protection)
    return terms(order.side, order.quantityLots, order.type, order.priceTicks, stop: stop, order.timeInForce)
  }

  func terms(_ order: OrderDetail) -> String {
    let stop = trigger(at: order.stopPriceTicks, order.protection)
    return terms(order.side, order.quantityLots, order.type, order.priceTicks, stop: stop, order.timeInForce)
  }

  /// Empty for an order without a trigger.
  private func trigger(at ticks: Int64, _ protection: Protection) -> String {
    let stop = ticks == 0 ? "" : ", \(protection.stopWord) \(price(ticks))"
    guard let trail = protection.trailText else { return stop }
    return "\(stop), trail \(trail)"
  }

  private func terms(
    _ side: Side, _ lots: Int64, _ type: OrderType, _ ticks: Int64, stop: String, _ timeInForce: TimeInForce
  ) -> String {
    let isMarket = type == .market || type == .stop
    let isUsual = timeInForce == .goodTillCancel || isMarket && timeInForce == .immediateOrCancel
    return "\(side.word) \(quantity(lots)) at \(isMarket ? "market" : price(ticks))"
      + stop + (isUsual ? "" : ", \(timeInForce.word)")
  }

  /// - Returns: nil for a fill, and for an event that deserves no line.
  func line(_ event: AccountEvent) -> String? {
    let order = event.order.detail
    guard order.instrument == market.dot else { return nil }
    switch event.kind {
    case .placed: return "order \(order.dot): \(terms(order))"
    case .triggered: return "order \(order.dot): triggered"
    case .expired: return "order \(order.dot): expired"
    case .cancelled: return "order \(order.dot): cancelled\(cause(ofCancelled: order))"
    case .rejected: return "order \(order.dot): \(terms(order)), rejected: \(cause(ofRejected: order))"
    case .traded, .amended, .prevented: return nil
    }
  }

  private func cause(ofCancelled order: OrderDetail) -> String {
    let cause = CancelCause(rawValue: order.reason)
    if cause == .selfTrade { return " to prevent a self-trade" }
    if [.market, .immediateOrCancel, .fillOrKill].contains(cause) {
      let rest = quantity(order.quantityLots - order.filledLots)
      return ", no \(order.side == .buy ? "seller" : "buyer") for \(rest)"
    }
    return cause.explanation.map { ": " + $0 } ?? ""
  }

  private func cause(ofRejected order: OrderDetail) -> String {
    let cause = RejectCause(rawValue: order.reason)
    if cause == .sealed { return "it did not reach the other nodes in time" }
    if cause == .repeated { return "an earlier order has the same name" }
    if cause == .wouldTrade { return "it is post-only, and would have traded" }
    if cause == .invalidCombination { return "its type and its options do not go together" }
    if cause == .invalidExpiry { return "`until` has passed, or does not apply to such an order" }
    if cause == .invalidDisplay { return "`show` is out of range, or does not apply to such an order" }
    return cause.explanation(account: order.account)?.message ?? "\(cause)"
  }

  func line(_ fill: AccountFill, _ fate: ShownFills.Fate, isFinal: Bool) -> String {
    let trade = fill.trade
    let other = name(of: fill.otherAccount) ?? "order \(trade.counterparty)"
    let text = trade.side == .buy ? "bought \(deal(trade)) from \(other)" : "sold \(deal(trade)) to \(other)"
    var parts: [String] =
      switch fill.openLots {
      case nil: ["missed fill", text]
      case 0?: ["filled", text]
      case let lots?: ["partial fill", text, "\(quantity(lots)) left"]
      }
    switch fate {
    case .gone: return "order \(trade.order): the tentative fill of \(deal(trade)) is gone"
    case .changed(let old): parts += ["changed from \(deal(old))", isFinal ? "now final" : "tentative"]
    case .confirmed: parts.append("now final")
    case .new: if !isFinal { parts.append("tentative") }
    }
    return "order \(trade.order): " + parts.joined(separator: ", ")
  }

  /// A peer's account has the peer's name. An order's id names only the node that took it, which may be any.
  private func name(of other: AccountID?) -> String? {
    guard let other else { return nil }
    if other == account { return "itself" }
    let (origin, isBelow) = other.value.subtractingReportingOverflow(LatestOutline.accountBase)
    return !isBelow && origin < UInt64(names.count) ? names[Int(origin)] : "account \(other)"
  }

  private func deal(_ trade: AccountTrade) -> String { "\(quantity(trade.quantityLots)) at \(price(trade.priceTicks))" }

  func price(_ ticks: Int64) -> String { market.instrument.tick.decimal(ticks) }

  /// Without zeros at the end of the fraction.
  func quantity(_ lots: Int64) -> String {
    var text = market.instrument.lot.decimal(lots)
    while text.contains("."), text.last == "0" || text.last == "." { text.removeLast() }
    return text
  }
}
