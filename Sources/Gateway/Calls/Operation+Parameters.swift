/// The parameters that each operation takes. It refuses others by name, so that none is dropped in silence.
extension Operation {
  /// A read passes over names that the API does not have at all: clients add them to get past caches.
  /// - Throws: -1106 with the name of the first parameter that the operation does not take.
  func check(_ parameters: Parameters) throws(APIError) {
    let known = Self.parameters[self] ?? []
    try parameters.refuse { !known.contains($0) && (permission == .trade || Self.allNames.contains($0)) }
  }

  private static let parameters = Dictionary(uniqueKeysWithValues: allCases.map { ($0, Set($0.own + common)) })
  private static let allNames = Set(allCases.flatMap(\.own))

  /// Libraries add these to requests of any kind.
  private static let common = ["apiKey", "signature", "timestamp", "recvWindow", "returnRateLimits"]
  private static let markets = ["symbol", "symbols", "symbolStatus"]
  private static let rows = ["symbol", "startTime", "endTime", "limit"]
  private static let namedOrder = ["symbol", "orderId", "origClientOrderId"]
  /// `quoteOrderQty` has a refusal of its own, which libraries know.
  private static let newOrder = [
    "symbol", "side", "type", "timeInForce", "quantity", "quoteOrderQty", "price", "stopPrice", "icebergQty",
    "newClientOrderId", "newOrderRespType", "selfTradePreventionMode", "goodTillDate", "finalWithin",
  ]

  private var own: [String] {
    switch self {
    case .exchangeInfo: Self.markets + ["permissions", "showPermissionSets"]
    case .depth: ["symbol", "symbolStatus", "limit"]
    case .trades, .historicalTrades: ["symbol", "fromId", "limit"]
    case .aggregateTrades: Self.rows + ["fromId"]
    case .klines, .chartKlines: Self.rows + ["interval", "timeZone"]
    case .averagePrice, .openOrders, .commission, .tradeFee: ["symbol"]
    case .ticker24Hours: Self.markets + ["type"]
    case .tickerWindow: Self.markets + ["type", "windowSize"]
    case .tickerTradingDay: Self.markets + ["type", "timeZone"]
    case .tickerPrice, .tickerBook: Self.markets
    case .placeOrder: Self.newOrder
    case .testOrder: Self.newOrder + ["computeCommissionRates"]
    case .order: Self.namedOrder
    case .cancelOrder: Self.namedOrder + ["newClientOrderId", "cancelRestrictions", "finalWithin"]
    case .cancelOpenOrders: ["symbol", "finalWithin"]
    case .allOrders: Self.rows + ["orderId"]
    case .cancelReplace:
      Self.newOrder + [
        "cancelReplaceMode", "cancelOrderId", "cancelOrigClientOrderId", "cancelNewClientOrderId",
        "cancelRestrictions", "orderRateLimitExceededMode",
      ]
    case .amendOrder: Self.namedOrder + ["newQty", "newClientOrderId", "finalWithin"]
    case .account: ["omitZeroBalances"]
    case .accountTrades: Self.rows + ["orderId", "fromId"]
    case .renewListenKey, .endListenKey: ["listenKey"]
    case .ping, .time, .orderLimit, .createListenKey, .systemStatus, .delistSchedule, .accountStatus, .keyRestrictions:
      []
    }
  }
}
