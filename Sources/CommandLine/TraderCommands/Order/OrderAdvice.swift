import CommandSupport
import RialtoClient

/// Explains why the book rejected or cancelled an order, with the limits that another attempt must meet.
///
/// The limits are the node's current values. If the node does not return them, the explanation has no figures.
struct OrderAdvice {
  let listing: Listing
  let side: Side
  let account: AccountID
  let client: RialtoClient
  /// Set if the advice is for a whole list.
  var list: OrderList?

  private var symbol: Symbol { listing.instrument.symbol }

  func explanation(of cause: RejectCause) async -> CommandError? {
    if cause == .wouldTrade, listing.tradingStatus == .postOnly {
      return CommandError("the order would have traded", advice: "\(symbol) is post-only now: give a price that rests.")
    }
    if let error = list?.explanation(of: cause) { return error }
    guard var error = cause.explanation(account: account) else { return nil }
    switch cause {
    case .offPriceStep: error.advice = "The price step of \(symbol) is now \(listing.priceStep)."
    case .offQuantityStep: error.advice = "The quantity step of \(symbol) is now \(listing.quantityStep)."
    case .outsidePriceBand:
      error.advice = await band("may have a limit price", listing.terms.bands.limitPrices) ?? error.advice
    case .legPrices: error.advice = await legs() ?? error.advice
    case .tooManyOrders: error.advice = [await caps(), error.advice].compactMap(\.self).joined(separator: " ")
    default: break
    }
    return error
  }

  func explanation(of cause: CancelCause) async -> String? {
    guard cause == .priceBand, let band = await band("may fill", listing.terms.bands.fillPrices) else {
      return cause.explanation
    }
    return cause.explanation.map { "\($0). \(band)" }
  }

  /// Why an earlier order has ended; nil if the name of the reason says enough.
  func explanation(of order: OrderDetail) async -> String? {
    if let cause = order.cancelCause { return await explanation(of: cause) }
    guard let cause = order.rejectCause else { return nil }
    if cause == .frozen { return "the account was frozen" }
    guard cause.isOfTradingTerms || cause == .tooManyOrders, let error = await explanation(of: cause) else {
      return nil
    }
    return [error.message, error.advice].compactMap(\.self).joined(separator: ". ")
  }

  private func conditions() async -> OrderConditions? {
    try? await client.conditions(of: account, in: listing.dot, level: .tentative)
  }

  private func band(_ verb: String, _ prices: (Side, Int64) -> ClosedRange<Int64>) async -> String? {
    guard let last = await conditions()?.lastTradeTicks, last > 0 else { return nil }
    let tick = listing.instrument.tick
    let hasBothSides = list?.orders.contains { $0.side != side && $0.priceTicks != 0 } ?? false
    let ranges = (hasBothSides ? [side, side.opposite] : [side]).map { side in
      let band = prices(side, last)
      let end = band.upperBound < Limits.priceTicksMax ? "to \(tick.decimal(band.upperBound))" : "up"
      return "a \(side.word) \(verb) from \(tick.decimal(band.lowerBound)) \(end)"
    }
    return "The last trade is now \(tick.decimal(last)), so \(ranges.joined(separator: ", and "))."
  }

  private func legs() async -> String? {
    guard let last = await conditions()?.lastTradeTicks, last > 0 else { return nil }
    let (above, below) = side == .sell ? ("target", "stop") : ("stop", "target")
    return "The last trade is now \(listing.instrument.tick.decimal(last)): a \(side.word) needs its \(above) above "
      + "that, and its \(below) below."
  }

  private func caps() async -> String? {
    guard let used = await conditions()?.usage else { return nil }
    let open = used.terms.openOrdersMax.map { "\(used.openOrders.grouped) of \($0.grouped) open orders, and " } ?? ""
    return "It now has \(open)\(used.unbackedOrders.grouped) of \(used.terms.unbackedOrdersMax.grouped) "
      + "stop buys without a --price and held orders."
  }
}

extension OrderAdvice {
  init(listing: Listing, list: OrderList, client: RialtoClient) {
    self.init(listing: listing, side: list.orders[0].side, account: list.orders[0].account, client: client, list: list)
  }
}

extension OrderList {
  /// Nil unless the cause needs other words for a list than for an order.
  fileprivate func explanation(of cause: RejectCause) -> CommandError? {
    switch cause {
    case .wouldTrade:
      CommandError(
        "the post-only order at --price would have traded", advice: "Give a price that rests; see `rialto book`.")
    case .duplicateID:
      CommandError("a different list or order has the id \(clientID)", advice: "Give this one a new --client-id.")
    case .sealed:
      CommandError("the other nodes continued without its node, so the list is void", advice: "Place it again.")
    default: nil
    }
  }
}
