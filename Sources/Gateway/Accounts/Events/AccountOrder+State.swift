extension AccountOrder {
  /// The order after an update of its node; nil if that says nothing of an order.
  func after(_ update: OrderUpdate) -> AccountOrder? {
    guard let status = update.state.orderStatus else { return nil }
    var order = self
    order.detail.status = status
    order.detail.reason = update.reason
    order.detail.openLots = update.openLots
    order.detail.filledLots = update.filledLots
    // An update does not report a trigger or a release, but only an order in the book trades.
    if update.filledLots > 0 { (order.detail.isHeld, order.detail.isWaiting) = (false, false) }
    order.detail.isFinal = update.flags.contains(.final)
    return order
  }

  func writeState(_ market: Market, to json: inout JSON) {
    json["id"] = dot.description
    json["orderId"] = dot.orderNumber
    json.write(list: detail.list)
    json["clientOrderId"] = name
    json["symbol"] = market.name
    json["side"] = APINames.word(detail.side)
    json["type"] = APINames.type(of: detail)
    json["price"] = market.price(detail.priceTicks)
    json["origQty"] = market.quantity(originalLots)
    json["origQuoteOrderQty"] = originalMoney(market)
    json["executedQty"] = market.quantity(detail.filledLots)
    json["timeInForce"] = APINames.word(detail.timeInForce)
    json["stopPrice"] = market.price(detail.stopPriceTicks)
    json["icebergQty"] = market.quantity(detail.displayLots)
    json["isWorking"] = !detail.isWaiting
    json["selfTradePreventionMode"] = APINames.word(detail.selfTradePrevention)
    if detail.expiry != .zero { json[time: "goodTillDate"] = detail.expiry.milliseconds }
    writeTrail(to: &json)
    writeListTerms(to: &json)
    json["status"] = status
    json["reason"] = reason
    json["final"] = detail.isFinal
  }

  /// Why it ended, unless it was filled or its account cancelled it.
  private var reason: String? {
    if detail.cancelCause == .delisted { return "DELISTED" }
    if detail.cancelCause == .frozen { return "FROZEN" }
    if detail.cancelCause == .cancelAfter { return "CANCEL_AFTER" }
    if detail.cancelCause == .releaseUnfunded { return "RELEASE_UNFUNDED" }
    if detail.cancelCause == .releaseRefused { return "RELEASE_REFUSED" }
    return detail.rejectCause?.word ?? ending.expiryReason
  }
}

extension OrderFill {
  func write(_ market: Market, to json: inout JSON) {
    json["price"] = market.price(priceTicks)
    json["qty"] = market.quantity(quantityLots)
    json["counterparty"] = counterparty.description
    json["isMaker"] = isMaker
  }
}
