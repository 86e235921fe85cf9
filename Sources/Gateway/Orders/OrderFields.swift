/// The parameters that describe one order. A request has one set of them, or one for each order of its list.
struct OrderFields {
  /// The name of each parameter in a request. An empty name means that the request has no such parameter.
  struct Names: Sendable {
    var side = "side"
    var type = "type"
    var quantity = "quantity"
    var price = "price"
    var stopPrice = "stopPrice"
    var trailingDelta = "trailingDelta"
    var timeInForce = "timeInForce"
    var iceberg = "icebergQty"
    var clientOrderID = "newClientOrderId"

    static let plain = Names()

    var all: [String] {
      [side, type, quantity, price, stopPrice, trailingDelta, timeInForce, iceberg, clientOrderID]
        .filter { !$0.isEmpty }
    }
  }

  let side: Side
  let kind: APINames.Kind
  let timeInForce: TimeInForce
  let isIceberg: Bool
  private let clientOrderID: ClientOrderID
  /// In ticks, lots and basis points: 0 if the order has none, and nil if the value is off the grid.
  private let price, stopPrice, quantity, display, trailingDelta: Int64?

  /// - Parameter hasQuantity: false for a market order that gives an amount instead.
  /// - Throws: for a parameter that is missing, superfluous or malformed.
  init(
    _ parameters: Parameters, _ names: Names, _ side: Side, _ kind: APINames.Kind, _ instrument: Instrument,
    hasQuantity: Bool = true
  ) throws(APIError) {
    (self.side, self.kind) = (side, kind)
    timeInForce = try parameters.timeInForce(names.timeInForce, of: kind)
    quantity = try parameters.count(names.quantity, of: instrument.lot, isNeeded: hasQuantity)
    price = try parameters.count(names.price, of: instrument.tick, isNeeded: kind.hasPrice)
    let hasStopPrice = kind.isStop && parameters[names.stopPrice] != nil
    let trails = kind.isStop && parameters[names.trailingDelta] != nil
    if kind.isStop, !hasStopPrice, !trails { throw .neither(names.stopPrice, names.trailingDelta) }
    stopPrice = try parameters.count(names.stopPrice, of: instrument.tick, isNeeded: hasStopPrice)
    trailingDelta = try parameters.count(names.trailingDelta, of: .one, isNeeded: trails)
    isIceberg = parameters[names.iceberg] != nil
    display = try parameters.count(names.iceberg, of: instrument.lot, isNeeded: isIceberg)
    clientOrderID = try parameters.clientOrderID(names.clientOrderID)
  }

  /// For a protocol that has read the values itself. A term that the order does not have is 0.
  init(
    _ id: ClientOrderID, _ side: Side, _ kind: APINames.Kind, _ timeInForce: TimeInForce, priceTicks: Int64,
    stopPriceTicks: Int64, lots: Int64, displayLots: Int64
  ) {
    (clientOrderID, self.side, self.kind, self.timeInForce) = (id, side, kind, timeInForce)
    (price, stopPrice, quantity, display, trailingDelta) = (priceTicks, stopPriceTicks, lots, displayLots, 0)
    isIceberg = displayLots != 0
  }

  var mayRest: Bool { kind.hasPrice && timeInForce.rests }

  /// - Throws: the first filter that it fails.
  func order(
    in market: Market, of account: AccountID, _ prevention: SelfTradePrevention, clientTimeMilliseconds: UInt64,
    expiry: Stamp = .zero
  ) throws(APIError) -> Order {
    if isIceberg && !mayRest { throw .combination }
    guard let price, let stopPrice else { throw .priceFilter }
    guard let quantity, let display else { throw .lotSize }
    guard let trailingDelta, trailingDelta == 0 || Protection.trailingBasisPointsRange.contains(Int(trailingDelta))
    else { throw .trailingDelta }
    // The book keeps sums of such values in 128 bits.
    if price.multipliedFullWidth(by: quantity).high >= 1 << 32 { throw .notional }
    if display > quantity { throw .icebergQuantity }
    if isIceberg && (quantity - 1) / display >= Limits.icebergSlicesMax { throw .icebergParts }
    var order = Order(
      instrument: market.dot, account: account, side: side, type: kind.type, timeInForce: timeInForce,
      priceTicks: price, quantityLots: quantity, selfTradePrevention: prevention, postOnly: kind.postOnly,
      stopPriceTicks: stopPrice, displayLots: display, expiry: expiry, clientOrderID: clientOrderID,
      clientTimeMilliseconds: clientTimeMilliseconds)
    order.protection = Protection(isTakeProfit: kind.isTakeProfit, trailingBasisPoints: Int(trailingDelta))
    return order
  }
}

/// The parameters that a request has once, however many orders it places.
struct CommonOrderFields {
  static let names = ["symbol", "selfTradePreventionMode", "newOrderRespType", "finalWithin"]

  let prevention: SelfTradePrevention
  let responseType: OrderRequest.ResponseType?
  let finalWithinMilliseconds: UInt64
  let acceptsTentative: Bool
  let clientTimeMilliseconds: UInt64
  /// As `OrderRequest.sentMilliseconds`.
  let sentMilliseconds: UInt64

  /// - Parameter now: the node's time, in milliseconds since 1970.
  init(_ parameters: Parameters, nowMilliseconds now: UInt64) throws(APIError) {
    prevention =
      try parameters.word("selfTradePreventionMode", APINames.selfTradePreventions, else: .selfTradeMode) ?? .none
    responseType = try parameters.word("newOrderRespType", APINames.responseTypes)
    finalWithinMilliseconds = try parameters.finalWithin()
    acceptsTentative = parameters["finalWithin"] != nil
    // The request is fresh by the machine's clock, and the cluster's time may be far ahead of that.
    let oldest = now - min(now, UInt64(Parameters.windowMillisecondsMax))
    sentMilliseconds = try parameters.time("timestamp") ?? .max
    clientTimeMilliseconds = min(max(sentMilliseconds, oldest), now)
  }
}

extension Parameters {
  func side(_ name: String) throws(APIError) -> Side {
    guard let side = try word(name, APINames.sides, else: .side) else { throw .missing(name) }
    return side
  }

  func orderKind(_ name: String) throws(APIError) -> APINames.Kind {
    guard let kind = try word(name, APINames.kinds, else: .orderType) else { throw .missing(name) }
    return kind
  }

  fileprivate func timeInForce(_ name: String, of kind: APINames.Kind) throws(APIError) -> TimeInForce {
    let sent = try word(name, APINames.timesInForce, else: .timeInForce)
    switch kind.type {
    case .limit where kind.postOnly:
      let timeInForce = sent ?? .goodTillCancel
      guard timeInForce.rests else { throw .combination }
      return timeInForce
    case .limit, .stopLimit:
      guard let sent else { throw .missing(name) }
      return sent
    case .market:
      guard sent == nil || sent == .immediateOrCancel || sent == .fillOrKill else { throw .combination }
      return sent ?? .goodTillCancel
    case .stop:
      guard sent == nil else { throw .superfluous(name) }
      return .goodTillCancel
    }
  }
}
