import Formats
import RialtoClient

extension APIError {
  static func notAmended(_ reason: String) -> APIError { APIError(400, -2038, reason) }
}

extension AccountOrder {
  /// Why its quantity cannot be lowered to so many lots; nil if it can.
  func refusal(ofAmendTo lots: Int64) -> APIError? {
    if detail.status.isTerminal { return .notAmended("Unknown order sent.") }
    // This excludes the lots that self-trade prevention removed: they stop counting with an amend.
    if lots == detail.quantityLots { return .notAmended("The requested action would change no state; rejecting") }
    if lots > detail.quantityLots { return .notAmended("Order amend (quantity increase) is not supported.") }
    if lots <= detail.filledLots { return .notAmended("Unsupported order combination") }
    return nil
  }

  /// The answer to the request that amended it.
  func amended(_ market: Market, by entry: Dot, in list: ListDetail? = nil) -> JSON {
    JSON.object { json in
      json[time: "transactTime"] = changed.milliseconds
      json["executionId"] = entry.orderNumber
      json.object("amendedOrder") { json in
        json["symbol"] = market.name
        json["orderId"] = dot.orderNumber
        json.write(list: detail.list)
        json["origClientOrderId"] = name
        json["clientOrderId"] = name
        json["price"] = market.price(detail.priceTicks)
        json["qty"] = market.quantity(originalLots)
        json["executedQty"] = market.quantity(detail.filledLots)
        json["preventedQty"] = market.quantity(preventedLotsInAll)
        json["quoteOrderQty"] = originalMoney(market)
        writeFilledMoney(as: "cumulativeQuoteQty", market, to: &json)
        writeKind(to: &json)
        json[time: "workingTime"] = workingTime
        writeTrail(to: &json)
        json["selfTradePreventionMode"] = APINames.word(detail.selfTradePrevention)
      }
      if let list { json.object("listStatus") { list.writeStatus(market, to: &$0) } }
    }
  }
}

extension Trading {
  func amendOrder(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let (account, parameters) = (try call.signer(), call.parameters)
    let naming = try OrderNaming(parameters)
    let within = try parameters.finalWithin()
    guard let lots = try parameters.count("newQty", of: market.instrument.lot, isNeeded: true) else { throw .lotSize }
    guard let order = try await findToChange(naming, of: account), naming.fits(order, market)
    else { throw .notAmended("Unknown order sent.") }
    if let name = parameters["newClientOrderId"], name != order.name { throw .invalid("newClientOrderId") }
    if let refusal = order.refusal(ofAmendTo: lots) { throw refusal }
    let amend = Amend(
      account: account, target: .dot(order.dot), targetStamp: order.detail.stamp, priceTicks: nil, quantityLots: lots)
    let session = order.detail.list.isNone ? try await session(account) : try await sessionWithLists(account)
    let listBefore = session.list(.dot(order.detail.list))
    let completion = await submit(.amend(amend), market, within: within, session)
    let (entry, wasSentBefore) = try completion.finalEntry()
    // A cancel-after that was due ends the order just before the amend.
    if entry.rejectCause == nil, let change = entry.events.last(where: { $0.order.dot == order.dot }) {
      let orders = order.detail.protection.listKind?.orders(of: order.detail.list) ?? [order.dot]
      parameters.warn(of: MissingStop.all(in: orders.compactMap { entry.state(of: $0)?.detail }), market)
      let ended = completion.lists.last { $0.dot == order.detail.list }
      return change.order.amended(
        market, by: entry.entry, in: ended ?? session.list(.dot(order.detail.list)) ?? listBefore)
    }
    if entry.rejectCause == .belowMinimum { throw .notional }
    if entry.rejectCause == .offQuantityStep { throw wasSentBefore ? .timeout : .lotSize }
    // The amend that was lost may have had its effect, and the order ended since.
    throw wasSentBefore ? .timeout : .notAmended("Unknown order sent.")
  }
}
