/// A client's request for a new order.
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
  /// When the client first sent it, by this machine's clock and since 1970.
  var sentMilliseconds: UInt64

  /// For a client that takes only final answers.
  init(_ order: Order, finalWithinMilliseconds: UInt64, sentMilliseconds: UInt64) {
    (self.order, self.finalWithinMilliseconds) = (order, finalWithinMilliseconds)
    self.sentMilliseconds = sentMilliseconds
    (responseType, acceptsTentative) = (.full, false)
  }

  /// - Parameter now: the node's time, in milliseconds since 1970.
  /// - Throws: the first error that needs no book to find: parameter errors first, then tick and lot errors.
  init(_ parameters: Parameters, _ market: Market, account: AccountID, nowMilliseconds now: UInt64) throws(APIError) {
    let (side, kind) = (try parameters.side("side"), try parameters.orderKind("type"))
    let quoteAmount = try parameters.quoteAmount(of: kind, market)
    let instrument = market.instrument
    let fields = try OrderFields(parameters, .plain, side, kind, instrument, hasQuantity: quoteAmount == nil)
    let expiry = try parameters.expiry(fields.timeInForce, nowMilliseconds: now)
    let common = try CommonOrderFields(parameters, nowMilliseconds: now)
    responseType = common.responseType ?? (kind.type == .market || kind.type == .limit && !kind.postOnly ? .full : .ack)
    (finalWithinMilliseconds, acceptsTentative) = (common.finalWithinMilliseconds, common.acceptsTentative)
    sentMilliseconds = common.sentMilliseconds
    order = try fields.order(
      in: market, of: account, common.prevention, clientTimeMilliseconds: common.clientTimeMilliseconds, expiry: expiry)
    guard let quoteAmount else { return }
    guard let value = instrument.quoteValue(of: quoteAmount), value > 0 else { throw .notional }
    order.quoteValue = value
  }
}

extension Parameters {
  static let finalWithinMillisecondsMax: UInt64 = 10_000
  static let finalWithinMillisecondsDefault: UInt64 = 5_000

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
    guard let given = read(name, ClientOrderID.init(bytes:)) else { return .none }
    guard let id = given else { throw .invalid(name, above: Limits.clientOrderIDBytesMax, "bytes") }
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

  func warn(of stops: [MissingStop], _ market: Market) {
    for stop in stops { warn(stop.warning(market)) }
  }
}
