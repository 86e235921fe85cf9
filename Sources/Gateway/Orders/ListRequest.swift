/// A client's request for a new order list.
struct ListRequest: Sendable {
  /// It has no client id if the client gave none. If there are two legs, the stop-loss comes first.
  var list: OrderList
  var responseType: OrderRequest.ResponseType
  var finalWithinMilliseconds: UInt64
  /// As `OrderRequest.acceptsTentative`.
  var acceptsTentative: Bool
  /// As `OrderRequest.sentMilliseconds`.
  var sentMilliseconds: UInt64
}

extension ListRequest {
  /// - Parameter now: the node's time, in milliseconds since 1970.
  /// - Throws: the first error that needs no book to find: of parameters, of filters, and then of the whole list.
  init(
    _ parameters: Parameters, _ form: ListForm, _ market: Market, account: AccountID, nowMilliseconds now: UInt64
  ) throws(APIError) {
    let reader = ListReader(parameters: parameters, instrument: market.instrument)
    let (kind, fields) = try reader.read(form)
    let common = try CommonOrderFields(parameters, nowMilliseconds: now)
    let clientID = try parameters.clientOrderID("listClientOrderId")
    var list = OrderList(
      kind,
      try fields.map { (fields) throws(APIError) in
        try fields.order(
          in: market, of: account, common.prevention, clientTimeMilliseconds: common.clientTimeMilliseconds)
      })
    (list.clientID, list.clientTimeMilliseconds) = (clientID, common.clientTimeMilliseconds)
    if let flaw = list.flaw { throw flaw.apiError }
    self.init(
      list: list, responseType: common.responseType ?? .full, finalWithinMilliseconds: common.finalWithinMilliseconds,
      acceptsTentative: common.acceptsTentative, sentMilliseconds: common.sentMilliseconds)
  }
}

/// Parses the orders of a list, and checks that each order's type is allowed for its role in the list.
private struct ListReader {
  typealias Names = OrderFields.Names

  let parameters: Parameters
  let instrument: Instrument

  func read(_ form: ListForm) throws(APIError) -> (ListKind, [OrderFields]) {
    switch form {
    case .oco: (.oco, try legs(above: ListForm.above, below: ListForm.below))
    case .oto: (.oto, [try working(), try fields(ListForm.pending, parameters.orderKind(ListForm.pending.type))])
    case .otoco: (.otoco, try [working()] + legs(above: ListForm.pendingAbove, below: ListForm.pendingBelow))
    case .deprecatedOCO: (.oco, try deprecatedLegs())
    }
  }

  private func fields(_ names: Names, _ kind: APINames.Kind) throws(APIError) -> OrderFields {
    let fields = try OrderFields(parameters, names, try parameters.side(names.side), kind, instrument)
    guard fields.timeInForce != .goodTillDate else { throw .timeInForce }
    return fields
  }

  private func working() throws(APIError) -> OrderFields {
    let kind = try parameters.orderKind(ListForm.working.type)
    guard kind.type == .limit else { throw .orderType }
    return try fields(ListForm.working, kind)
  }

  private func leg(_ names: Names, _ kind: APINames.Kind) throws(APIError) -> OrderFields {
    let fields = try fields(names, kind)
    if fields.isIceberg, !fields.mayRest { throw .icebergLeg(names) }
    return fields
  }

  private func legs(above: Names, below: Names) throws(APIError) -> [OrderFields] {
    let side = try parameters.side(above.side)
    let (stop, target) = side == .sell ? (below, above) : (above, below)
    let (stopKind, targetKind) = (try parameters.orderKind(stop.type), try parameters.orderKind(target.type))
    guard [stopKind, targetKind].allSatisfy({ $0.isStop || $0.postOnly }) else { throw .legType }
    if stopKind.postOnly { throw targetKind.postOnly ? .twoLimitLegs : .misplacedLimit(side) }
    if targetKind.isStop, !targetKind.isTakeProfit { throw .misplacedStopLoss(side) }
    if stopKind.isTakeProfit { throw .misplacedTakeProfit(side) }
    return [try leg(stop, stopKind), try leg(target, targetKind)]
  }

  private func deprecatedLegs() throws(APIError) -> [OrderFields] {
    let stop = ListForm.deprecatedStop
    let hasLimit = parameters[stop.price] != nil
    guard hasLimit == (parameters[stop.timeInForce] != nil) else { throw .together(stop.price, stop.timeInForce) }
    return [
      try leg(stop, APINames.Kind(type: hasLimit ? .stopLimit : .stop)),
      try leg(ListForm.deprecatedLimit, APINames.Kind(type: .limit, postOnly: true)),
    ]
  }
}

extension OrderList {
  /// Its orders before they are final.
  /// - Parameter acceptance: of the list's own entry.
  func tentativeOrders(_ acceptance: Acceptance, _ symbol: Symbol) -> [AccountOrder] {
    zip(orders, kind.roles).map { order, role in
      var order = AccountOrder(
        tentative: order, Acceptance(dot: role.order(of: acceptance.dot), stamp: acceptance.stamp), symbol)
      order.detail.listClientID = clientID
      return order
    }
  }
}

extension APIError {
  fileprivate static let legType = APIError(400, -1158, "Order type not supported in OCO.")
  fileprivate static let twoLimitLegs = APIError(400, -1168, "At least one OCO order must be contingent.")

  fileprivate static func icebergLeg(_ names: OrderFields.Names) -> APIError {
    APIError(400, -1160, "Parameter '\(names.iceberg)' is not supported if '\(names.timeInForce)' is not GTC.")
  }
  fileprivate static func misplacedLimit(_ side: Side) -> APIError {
    side == .buy
      ? APIError(400, -1165, "A limit order in a buy OCO must be below.")
      : APIError(400, -1166, "A limit order in a sell OCO must be above.")
  }
  fileprivate static func misplacedStopLoss(_ side: Side) -> APIError {
    side == .buy
      ? APIError(400, -1196, "A stop loss order in a buy OCO must be above.")
      : APIError(400, -1197, "A stop loss order in a sell OCO must be below.")
  }
  fileprivate static func misplacedTakeProfit(_ side: Side) -> APIError {
    side == .buy
      ? APIError(400, -1198, "A take profit order in a buy OCO must be below.")
      : APIError(400, -1199, "A take profit order in a sell OCO must be above.")
  }
  fileprivate static func together(_ one: String, _ other: String) -> APIError {
    APIError(400, -1128, "Fields [\(one), \(other)] must be sent together or omitted entirely.")
  }
}
