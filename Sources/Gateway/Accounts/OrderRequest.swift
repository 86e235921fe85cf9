import RialtoClient

/// A new order as a client asks for it.
struct OrderRequest: Sendable {
  enum ResponseType: Sendable {
    case ack, result, full
  }

  /// Without a client order id if the client gave none.
  var order: Order
  var responseType: ResponseType
  var finalWithinMilliseconds: UInt64
  /// Whether the client has chosen that time, and so knows that the answer may not be final.
  var acceptsTentative: Bool

  /// - Parameter now: the node's time, in milliseconds since 1970.
  /// - Throws: the first error that needs no book to find: parameter errors first, then tick and lot errors.
  init(
    _ parameters: Parameters, _ market: Market, account: AccountID, nowMilliseconds now: UInt64
  ) throws(APIError) {
    guard let side = try parameters.word("side", APINames.sides, else: .side) else { throw .missing("side") }
    guard let kind = try parameters.word("type", APINames.kinds, else: .orderType) else { throw .missing("type") }
    let hasPrice = kind.type == .limit || kind.type == .stopLimit
    let hasStopPrice = kind.type == .stop || kind.type == .stopLimit
    let quoteAmount = try parameters.quoteAmount(of: kind, market)
    let timeInForce = try parameters.timeInForce(of: kind)
    let instrument = market.instrument
    let quantity = try parameters.count("quantity", of: instrument.lot, isNeeded: quoteAmount == nil)
    let price = try parameters.count("price", of: instrument.tick, isNeeded: hasPrice)
    let stopPrice = try parameters.count("stopPrice", of: instrument.tick, isNeeded: hasStopPrice)
    let isIceberg = parameters["icebergQty"] != nil
    let display = try parameters.count("icebergQty", of: instrument.lot, isNeeded: isIceberg)
    let expiry = try parameters.expiry(timeInForce, nowMilliseconds: now)
    let prevention = try parameters.word(
      "selfTradePreventionMode", APINames.selfTradePreventions, else: .selfTradeMode)
    let clientOrderID = try parameters.clientOrderID("newClientOrderId")
    responseType =
      try parameters.word("newOrderRespType", APINames.responseTypes)
      ?? (kind.type == .market || kind.type == .limit && !kind.postOnly ? .full : .ack)
    finalWithinMilliseconds = try parameters.finalWithin()
    acceptsTentative = parameters["finalWithin"] != nil
    // The request is fresh by the machine's clock, and the cluster's time may be far ahead of that.
    let oldest = now - min(now, UInt64(Parameters.windowMillisecondsMax))
    let clientTime = try parameters.time("timestamp").map { min(max($0, oldest), now) } ?? now
    let rests = hasPrice && (timeInForce == .goodTillCancel || timeInForce == .goodTillDate)
    if isIceberg && !rests { throw .combination }

    guard let price, let stopPrice else { throw .priceFilter }
    guard let quantity, let display else { throw .lotSize }
    // The book keeps sums of such values in 128 bits.
    if price.multipliedFullWidth(by: quantity).high >= 1 << 32 { throw .notional }
    if display > quantity { throw .icebergQuantity }
    if isIceberg && (quantity - 1) / display >= Limits.icebergSlicesMax { throw .icebergParts }
    order = Order(
      instrument: market.dot, account: account, side: side, type: kind.type, timeInForce: timeInForce,
      priceTicks: price, quantityLots: quantity, selfTradePrevention: prevention ?? .none, postOnly: kind.postOnly,
      stopPriceTicks: stopPrice, displayLots: display, expiry: expiry, clientOrderID: clientOrderID,
      clientTimeMilliseconds: clientTime)
    guard let quoteAmount else { return }
    guard let value = instrument.quoteValue(of: quoteAmount), value > 0 else { throw .notional }
    order.quoteValue = value
  }
}

extension Parameters {
  static let finalWithinMillisecondsMax: UInt64 = 10_000
  private static let finalWithinMillisecondsDefault: UInt64 = 5_000

  /// For how many milliseconds a request waits for its effect to be final.
  func finalWithin() throws(APIError) -> UInt64 {
    let milliseconds = try integer("finalWithin") ?? Self.finalWithinMillisecondsDefault
    guard milliseconds <= Self.finalWithinMillisecondsMax else {
      throw .invalid("finalWithin", above: Self.finalWithinMillisecondsMax, "ms")
    }
    return milliseconds
  }

  /// A name that a client gives to an order; none if it gives none.
  func clientOrderID(_ name: String) throws(APIError) -> ClientOrderID {
    guard let text = self[name] else { return .none }
    guard let id = ClientOrderID(text) else { throw .invalid(name, above: Limits.clientOrderIDBytesMax, "bytes") }
    return id
  }

  /// How many ticks or lots a parameter is.
  /// - Parameter isNeeded: whether it must be there; else it must not, and is 0.
  /// - Returns: nil if it is 0, off the grid or too large.
  func count(_ name: String, of increment: Increment, isNeeded: Bool) throws(APIError) -> Int64? {
    guard let text = self[name] else {
      if isNeeded { throw .missing(name) }
      return 0
    }
    guard isNeeded else { throw .superfluous(name) }
    guard let count = try Decimal.count(text, of: increment, name), count > 0 else { return nil }
    return count
  }

  /// The most that a market order pays or receives; nil for an order with a quantity.
  fileprivate func quoteAmount(of kind: APINames.Kind, _ market: Market) throws(APIError) -> Amount? {
    let name = "quoteOrderQty"
    guard let text = self[name] else { return nil }
    guard kind.type == .market, self["quantity"] == nil else { throw .superfluous(name) }
    return try Decimal.amount(text, decimalsMax: market.moneyDecimals, name)
  }

  fileprivate func timeInForce(of kind: APINames.Kind) throws(APIError) -> TimeInForce {
    let sent = try word("timeInForce", APINames.timesInForce, else: .timeInForce)
    switch kind.type {
    case .limit where kind.postOnly:
      let timeInForce = sent ?? .goodTillCancel
      guard timeInForce == .goodTillCancel || timeInForce == .goodTillDate else { throw .combination }
      return timeInForce
    case .limit, .stopLimit:
      guard let sent else { throw .missing("timeInForce") }
      return sent
    case .market:
      guard sent == nil || sent == .immediateOrCancel || sent == .fillOrKill else { throw .combination }
      return sent ?? .goodTillCancel
    case .stop:
      guard sent == nil else { throw .superfluous("timeInForce") }
      return .goodTillCancel
    }
  }

  fileprivate func expiry(_ timeInForce: TimeInForce, nowMilliseconds now: UInt64) throws(APIError) -> Stamp {
    let name = "goodTillDate"
    guard let date = try time(name) else {
      if timeInForce == .goodTillDate { throw .missing(name) }
      return .zero
    }
    guard timeInForce == .goodTillDate else { throw .superfluous(name) }
    guard date > now, date <= HistoryWindow.timeMax else { throw .invalid(name) }
    return Stamp(milliseconds: date)
  }
}
