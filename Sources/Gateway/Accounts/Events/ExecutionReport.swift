/// The `executionReport` event: one change of an order.
struct ExecutionReport: Sendable {
  var event: AccountEvent
  /// When it happened.
  var stamp: Stamp
  /// The name of the cancel that ended the order, if one did.
  var cancel: String
  /// Ascends from report to report.
  var number: UInt64
  var sentMilliseconds: UInt64

  private var order: AccountOrder { event.order }
  private var wasPrevented: Bool { event.kind == .prevented || order.detail.cancelCause == .selfTrade }

  /// `x`.
  private var happened: String {
    if event.beginsTracking || event.isRelease { return "NEW" }
    return switch event.kind {
    case .placed, .triggered: "NEW"
    case .traded: "TRADE"
    case .amended: "REPLACED"
    case .prevented: "TRADE_PREVENTION"
    case .cancelled: wasPrevented ? "TRADE_PREVENTION" : order.status
    case .expired: "EXPIRED"
    case .rejected: "REJECTED"
    }
  }

  func json(_ market: Market) -> JSON {
    let detail = order.detail
    let wasCancelled = happened == "CANCELED"
    return JSON.event("executionReport", at: sentMilliseconds, market) { json in
      json["c"] = wasCancelled ? cancel : order.name
      json["S"] = APINames.word(detail.side)
      json["o"] = APINames.type(of: detail)
      json["f"] = APINames.word(detail.timeInForce)
      json["q"] = market.quantity(order.originalLots)
      json["p"] = market.price(detail.priceTicks)
      if !order.lacksStopPrice { json["P"] = market.price(detail.stopPriceTicks) }
      json["F"] = market.quantity(detail.displayLots)
      json.write(list: detail.list, as: "g")
      // Libraries take it for the order's own name, unless it is empty.
      json["C"] = wasCancelled ? order.name : ""
      json["x"] = happened
      json["X"] = order.status
      json["r"] = detail.rejectCause?.word ?? "NONE"
      json["i"] = order.dot.orderNumber
      json["l"] = market.quantity(event.trade?.quantityLots ?? 0)
      json["z"] = market.quantity(detail.filledLots)
      json["L"] = market.price(event.trade?.priceTicks ?? 0)
      json["n"] = event.trade?.commission(market) ?? market.money(0)
      json["N"] = event.trade?.commissionAsset(market)
      json[time: "T"] = stamp.milliseconds
      if let trade = event.trade { json["t"] = trade.number } else { json["t"] = -1 }
      json["I"] = number
      json["w"] = !detail.status.isTerminal && !detail.isWaiting
      json["m"] = event.trade?.isMaker ?? false
      json["M"] = false
      json[time: "O"] = order.placedTime
      order.writeFilledMoney(as: "Z", market, to: &json)
      json["Y"] = market.money(event.trade?.value ?? 0)
      json["Q"] = order.originalMoney(market)
      json["V"] = APINames.word(detail.selfTradePrevention)
      if order.workingTime >= 0 { json[time: "W"] = order.workingTime }
      order.writeTrail("d", "D", to: &json)
      if wasPrevented {
        json["A"] = market.quantity(order.preventedLotsInAll)
        json["B"] = market.quantity(
          event.kind == .prevented ? event.lots : order.preventedLotsInAll - order.preventedLots)
      }
      if let reason = order.ending.expiryReason { json["eR"] = reason }
      event.trade?.writeRebate(market, to: &json)
    }
  }
}
