extension AccountOrder {
  /// An accepted order that is not final yet. Its outcome may still change, so none is shown.
  init(tentative order: Order, _ acceptance: Acceptance, _ symbol: Symbol) {
    self.init(
      detail: OrderDetail(
        dot: acceptance.dot, stamp: acceptance.stamp, clientOrderID: order.clientOrderID, symbol: symbol,
        account: order.account, side: order.side, type: order.type, timeInForce: order.timeInForce,
        postOnly: order.postOnly, priceTicks: order.priceTicks, quantityLots: order.quantityLots,
        stopPriceTicks: order.stopPriceTicks, displayLots: order.displayLots, expiry: order.expiry,
        selfTradePrevention: order.selfTradePrevention,
        openLots: order.quantityLots, filledLots: 0, status: .open),
      changed: acceptance.stamp)
    (detail.instrument, detail.quoteValue) = (order.instrument, order.quoteValue)
    detail.protection = order.protection
    detail.showAsPlaced()
  }

  /// An order as its node knows it: as above, unless it is final.
  init(_ detail: OrderDetail) {
    self.init(detail: detail, changed: detail.stamp)
    if detail.isFinal {
      for fill in detail.fills { filledValue += UInt128(fill.priceTicks.magnitude) * UInt128(fill.quantityLots) }
      return
    }
    self.detail.status = .open
    self.detail.reason = 0
    self.detail.openLots = detail.quantityLots
    self.detail.filledLots = 0
    self.detail.showAsPlaced()
  }

  /// Whether the node lacks its first fills. A node of protocol version 7 shows that by a zero timestamp.
  var lacksFills: Bool { detail.filledLots > 0 && (filledValue == 0 || detail.stamp == .zero) }

  /// A snapshot keeps no stop price of a triggered stop.
  var lacksStopPrice: Bool { detail.stamp == .zero && detail.isStop && detail.stopPriceTicks == 0 }

  /// Milliseconds since 1970 at which it was placed; -1 if no member knows that.
  var placedTime: Int { detail.stamp == .zero ? -1 : Int(detail.stamp.milliseconds) }

  /// Writes the value of its fills, or -1, this API's word for "unknown".
  func writeFilledMoney(as name: StaticString, _ market: Market, to json: inout JSON) {
    if lacksFills { return json[name] = "-1" }
    market.write(money: filledValue, as: name, to: &json)
  }

  /// `origQuoteOrderQty`: 0 for an order with a quantity.
  func originalMoney(_ market: Market) -> String { market.money(UInt128(detail.quoteValue.magnitude)) }

  /// Orders are sorted by time, then by number.
  var age: (milliseconds: UInt64, number: UInt64) { (detail.stamp.milliseconds, dot.orderNumber) }

  /// Whether it has the terms of a new order, apart from what the book may have adjusted since. An order with
  /// another client order id by now was replaced, so its first price and quantity are unknown.
  func hasTerms(of other: AccountOrder) -> Bool {
    let (own, its) = (detail, other.detail)
    let isNearer = own.side == .sell ? own.priceTicks > its.priceTicks : own.priceTicks < its.priceTicks
    let isAtEdge = own.isTriggeredStop && own.priceTicks != 0 && (its.priceTicks == 0 || isNearer)
    let mayHaveShrunk = isAtEdge && own.side == .buy || own.protection.role?.isHeldAtFirst == true && !own.isHeld
    let hasLots = mayHaveShrunk ? originalLots <= other.originalLots : originalLots == other.originalLots
    // The book works out the quantity of an order for an amount.
    let hasSize = own.quoteValue == its.quoteValue && (own.quoteValue != 0 || hasLots)
    let isReplaced = own.list.isNone && !its.clientOrderID.isNone && own.clientOrderID != its.clientOrderID
    return (isReplaced || hasSize && (isAtEdge || own.priceTicks == its.priceTicks))
      && (own.symbol, own.side, own.type, own.timeInForce, own.postOnly, own.selfTradePrevention)
        == (its.symbol, its.side, its.type, its.timeInForce, its.postOnly, its.selfTradePrevention)
      && (own.stopPriceTicks, own.displayLots, own.expiry, own.protection)
        == (its.stopPriceTicks, its.displayLots, its.expiry, its.protection)
  }

  // MARK: Members

  /// `clientOrderId`.
  var name: String { APINames.name(of: dot, given: detail.clientOrderID) }

  var status: String { ending.status }

  /// `status`, and why an order expired.
  var ending: (status: String, expiryReason: String?) {
    switch detail.status {
    case .pending, .open: (detail.isHeld ? "PENDING_NEW" : "NEW", nil)
    case .partiallyFilled: ("PARTIALLY_FILLED", nil)
    case .filled: ("FILLED", nil)
    case .expired: ("EXPIRED", "GOOD_TILL_DATE")
    case .rejected: ("REJECTED", nil)
    case .cancelled:
      switch detail.cancelCause ?? .requested {
      case .immediateOrCancel: ("EXPIRED", "UNFILLED_IOC_QUANTITY_EXPIRED")
      case .fillOrKill: ("EXPIRED", "UNFILLED_FOK_ORDER_EXPIRED")
      case .market: ("EXPIRED", "INSUFFICIENT_LIQUIDITY")
      case .selfTrade: ("EXPIRED_IN_MATCH", nil)
      case .insufficientFunds: ("EXPIRED", RejectCause.insufficientFunds.word)
      case .delisted, .frozen: ("EXPIRED", "EXCHANGE_CANCELED")
      case .priceBand: ("EXPIRED", "EXECUTION_RULE_PRICE_RANGE_EXCEEDED")
      case .tooManySteps: ("EXPIRED", "TOO_MANY_STEPS")
      case .stopsWaiting: ("EXPIRED", "STOPS_WAITING")
      case .otherLeg: ("EXPIRED", "OCO_TRIGGER")
      case .workingOrderEnded: ("EXPIRED", "OTO_PHASE_ONE_EXPIRED")
      case .releaseUnfunded, .releaseRefused: ("EXPIRED", "REJECTED")
      default: ("CANCELED", nil)
      }
    }
  }

  /// `origQty`: as placed, or as amended last.
  var originalLots: Int64 { detail.quantityLots + preventedLots }

  /// The lots that self-trade prevention removed, including the remainder if it ended the order.
  var preventedLotsInAll: Int64 {
    preventedLots + (detail.cancelCause == .selfTrade ? detail.quantityLots - detail.filledLots : 0)
  }

  /// Milliseconds since 1970 at which the order entered the book; -1 while a stop waits or an order is held.
  var workingTime: Int {
    if triggered != .zero { return Int(triggered.milliseconds) }
    let hasWaited = detail.stopPriceTicks != 0 || detail.protection.isTrailing || detail.isHeld
    return hasWaited ? -1 : placedTime
  }

  /// Writes a trailing stop's distance, and when it began to track or -1. Requests and events use different names.
  func writeTrail(
    _ deltaName: StaticString = "trailingDelta", _ timeName: StaticString = "trailingTime", to json: inout JSON
  ) {
    guard detail.protection.isTrailing else { return }
    json[deltaName] = detail.protection.trailingBasisPoints
    json[time: timeName] = detail.trackingStamp == .zero ? -1 : Int(detail.trackingStamp.milliseconds)
  }

  /// Writes what the API's own members do not say about an order's list.
  func writeListTerms(to json: inout JSON) {
    guard let kind = detail.protection.listKind else { return }
    json["listKind"] = APINames.word(kind)
    if !detail.listClientID.isNone { json["listClientOrderId"] = detail.listClientID.description }
    json["held"] = detail.isHeld && !detail.status.isTerminal
  }

  // MARK: Objects

  /// The answer to a query for the order.
  /// - Parameter due: an order up to this timestamp is overdue unless it is final. Clients would read `NEW` as resting.
  func json(_ market: Market, due: Stamp = .zero) -> JSON {
    JSON.object { json in
      writeNames(market, to: &json)
      writeTerms(market, isOverdue: !detail.isFinal && detail.stamp <= due, to: &json)
      json["stopPrice"] = market.price(detail.stopPriceTicks)
      json["icebergQty"] = market.quantity(detail.displayLots)
      json[time: "time"] = detail.stamp.milliseconds
      json[time: "updateTime"] = changed.milliseconds
      json["isWorking"] = !detail.isWaiting
      json[time: "workingTime"] = workingTime
      writeRest(market, to: &json)
      writeIdentity(to: &json)
    }
  }

  /// The answer to the request that placed it. A client that accepts a tentative answer gets `NEW` for that, too.
  /// - Parameter trades: the trades that it made on arrival.
  func placed(_ market: Market, _ type: OrderRequest.ResponseType, _ trades: some Sequence<AccountTrade>) -> JSON {
    JSON.object { json in
      writeNames(market, to: &json)
      json[time: "transactTime"] = changed.milliseconds
      // A bare acknowledgement of a stop that has ended would look like that of one that waits.
      if type == .ack, !(detail.isStop && detail.status.isTerminal) { return writeIdentity(to: &json) }
      writeTerms(market, to: &json)
      writeStop(market, to: &json)
      json[time: "workingTime"] = workingTime
      writeRest(market, to: &json)
      if type == .full {
        json.array("fills") { json in
          for trade in trades { json.element { trade.writeFill(market, to: &$0) } }
        }
      }
      writeIdentity(to: &json)
    }
  }

  /// The answer to the request that cancelled it.
  /// - Parameter cancel: the cancel's own name.
  func cancelled(_ market: Market, by cancel: String) -> JSON {
    JSON.object { json in
      json["symbol"] = market.name
      json["origClientOrderId"] = name
      json["orderId"] = dot.orderNumber
      json.write(list: detail.list)
      json["clientOrderId"] = cancel
      json[time: "transactTime"] = changed.milliseconds
      writeTerms(market, to: &json)
      writeStop(market, to: &json)
      writeRest(market, to: &json)
      writeIdentity(to: &json)
    }
  }

  private func writeNames(_ market: Market, to json: inout JSON) {
    json["symbol"] = market.name
    json["orderId"] = dot.orderNumber
    json.write(list: detail.list)
    guard detail.clientOrderID.kind == .text else { return json["clientOrderId"] = name }
    detail.clientOrderID.withText { json.string("clientOrderId", utf8: $0) }
  }

  /// Writes the members from `price` to `side`.
  private func writeTerms(_ market: Market, isOverdue: Bool = false, to json: inout JSON) {
    json["price"] = market.price(detail.priceTicks)
    json["origQty"] = market.quantity(originalLots)
    json["executedQty"] = market.quantity(detail.filledLots)
    json["origQuoteOrderQty"] = originalMoney(market)
    writeFilledMoney(as: "cummulativeQuoteQty", market, to: &json)
    writeKind(isOverdue: isOverdue, to: &json)
  }

  /// Writes the members from `status` to `side`.
  private func writeKind(isOverdue: Bool = false, to json: inout JSON) {
    json["status"] = isOverdue && status == "NEW" ? "PENDING_NEW" : status
    json["timeInForce"] = APINames.word(detail.timeInForce)
    json["type"] = APINames.type(of: detail)
    json["side"] = APINames.word(detail.side)
  }

  private func writeStop(_ market: Market, to json: inout JSON) {
    if detail.stopPriceTicks != 0 { json["stopPrice"] = market.price(detail.stopPriceTicks) }
    if detail.displayLots != 0 { json["icebergQty"] = market.quantity(detail.displayLots) }
  }

  private func writeRest(_ market: Market, to json: inout JSON) {
    writeTrail(to: &json)
    json["selfTradePreventionMode"] = APINames.word(detail.selfTradePrevention)
    if detail.expiry != .zero { json[time: "goodTillDate"] = detail.expiry.milliseconds }
    if preventedLotsInAll != 0 { json["preventedQuantity"] = market.quantity(preventedLotsInAll) }
    if let reason = ending.expiryReason { json["expiryReason"] = reason }
  }

  private func writeIdentity(to json: inout JSON) {
    json.object("rialto") { json in
      json["id"] = dot.description
      json["final"] = detail.isFinal
      writeListTerms(to: &json)
    }
  }

  /// Why its quantity cannot be lowered to this many lots; nil if it can.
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

  /// Whether its cancel may leave the account without a stop.
  var mayEndStop: Bool { detail.isStopLoss || !detail.list.isNone }
}

extension OrderDetail {
  /// Forgets that it was triggered or released, or has begun to track.
  fileprivate mutating func showAsPlaced() {
    isHeld = protection.role?.isHeldAtFirst ?? false
    isWaiting = isHeld || stopPriceTicks != 0 || protection.isTrailing
    trackingStamp = .zero
  }

  var isTriggeredStop: Bool { isStop && !isWaiting }
}
