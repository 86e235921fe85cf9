import RialtoClient

/// Tentative states of orders, for clients that can handle a rollback.
extension Trading {
  /// `GET /rialto/v1/orders/ID`.
  func bothStates(
    of id: Substring, _ account: AccountID, _ parameters: Parameters, tracedBy tracer: ClusterReporter?
  ) async throws(APIError) -> JSON {
    let wait = try parameters.integer("wait") ?? 0
    guard wait <= Parameters.finalWithinMillisecondsMax else {
      throw .invalid("wait", above: Parameters.finalWithinMillisecondsMax, "ms")
    }
    try await requireCurrent()
    guard let dot = Dot(id) ?? UInt64(id).flatMap({ Dot(orderNumber: $0) }), dot.sequence > 0,
      dot.origin.int < Limits.originsMax, let order = try await find([.dot(dot)], of: account)
    else { throw .unknownOrder }
    let level: ReadLevel = wait == 0 ? .final : .atLeast(order.detail.stamp, waitMilliseconds: wait)
    // In this order, the tentative state is never older than the final one.
    let final = try await detail(dot, level, account)
    let tentative = try await detail(dot, .tentative, account)
    let market = try await marketData.market(order.instrumentName)
    // The node names a resubmitted order by its copy, which is the entry that has spread.
    let entry = tentative ?? order.detail
    let trace = try await tracer?.trace(entry.dot, entry.stamp, for: account)
    return JSON.object { json in
      json["id"] = dot.description
      if let trace { json.member("trace", trace) }
      for (name, detail): (StaticString, OrderDetail?) in [("final", final), ("tentative", tentative)] {
        guard let detail else {
          json[name] = nil
          continue
        }
        json.object(name) { json in
          AccountOrder(detail: detail, changed: detail.stamp).writeState(market, to: &json)
          json.array("fills") { for fill in detail.fills { $0.element { fill.write(market, to: &$0) } } }
          json["fillsOmitted"] = detail.fillsOmitted
        }
      }
    }
  }

  /// - Returns: nil if the order is not there at this level.
  private func detail(_ dot: Dot, _ level: ReadLevel, _ account: AccountID) async throws(APIError) -> OrderDetail? {
    try await ask(account) { (client) throws(ClientError) in
      do throws(ClientError) {
        return try await client.order(.dot(dot), level: level)
      } catch {
        if error.refusalCode == .notFound || error.refusalCode == .timedOut { return nil }
        throw error
      }
    }
  }

  /// Sends watchers each order's state after an entry. It skips the steps in between, since watchers may already have
  /// seen the last state as tentative.
  func notifyWatchers(of session: AccountSession, _ entry: AccountEntry) {
    guard !session.watchers.isEmpty else { return }
    var seen: Set<Dot> = []
    let last = entry.events.reversed().map(\.order).filter { seen.insert($0.dot).inserted }
    for order in last.reversed() where order.detail.rejectCause != .repeated { notifyWatchers(of: session, order) }
  }

  /// Sends watchers an order's current state.
  func notifyWatchers(of session: AccountSession, _ order: AccountOrder, isCorrection: Bool = false) {
    guard !session.watchers.isEmpty, let market = catalog.markets[order.instrumentName] else { return }
    let event = ServerEvent(
      "order", at: catalog.milliseconds,
      JSON.object { json in
        order.writeState(market, to: &json)
        json["correction"] = isCorrection
      })
    for stream in session.watchers { stream.send(event) }
  }
}

extension AccountOrder {
  /// The order after an update of its node; nil if that says nothing of an order.
  func after(_ update: OrderUpdate) -> AccountOrder? {
    guard let status = update.state.orderStatus else { return nil }
    var order = self
    order.detail.status = status
    order.detail.reason = update.reason
    order.detail.openLots = update.openLots
    order.detail.filledLots = update.filledLots
    // An update does not tell of a trigger or a release, but only an order in the book trades.
    if update.filledLots > 0 { (order.detail.isHeld, order.detail.isWaiting) = (false, false) }
    order.detail.isFinal = update.flags.contains(.final)
    return order
  }

  fileprivate func writeState(_ market: Market, to json: inout JSON) {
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
  fileprivate func write(_ market: Market, to json: inout JSON) {
    json["price"] = market.price(priceTicks)
    json["qty"] = market.quantity(quantityLots)
    json["counterparty"] = counterparty.description
    json["isMaker"] = isMaker
  }
}
