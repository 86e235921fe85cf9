/// The operations of the API, over HTTP or a WebSocket.
enum Operation: Int, CaseIterable, Sendable {
  case ping, time, exchangeInfo, depth, trades, historicalTrades, aggregateTrades, klines, chartKlines
  case averagePrice, ticker24Hours, tickerWindow, tickerTradingDay, tickerPrice, tickerBook
  case executionRules, referencePrice
  case tradeFee, systemStatus, delistSchedule, accountStatus, keyRestrictions
  case placeOrder, testOrder, order, cancelOrder, openOrders, cancelOpenOrders, allOrders, cancelReplace, amendOrder
  case placeOCO, placeDeprecatedOCO, placeOTO, placeOTOCO, orderList, cancelList, openLists, allLists
  case account, accountTrades, commission, orderLimit, accountFilters, customer, changeCustomer, customerOrders
  case deposits, withdrawals, fiatOrders, statement
  case createListenKey, renewListenKey, endListenKey, keys, addKey, removeKey
  case transfer, transfers, audit, changes, instruments, defineInstrument, changeInstrument, cancelAfter

  enum Permission: Sendable {
    /// Needs neither key nor signature.
    case anybody
    /// The key alone, without a signature.
    case key
    case read
    case orders
    case trade
    case admin

    /// The scopes that a key needs.
    var scopes: AccountKey.Scopes {
      switch self {
      case .anybody: []
      case .key, .read: .read
      case .orders: .orders
      case .trade: .trade
      case .admin: .admin
      }
    }
  }

  private struct Route {
    /// Libraries add these parameters to requests of any kind.
    static let common: Set = ["apiKey", "signature", "timestamp", "recvWindow", "returnRateLimits"]
    static let markets = ["symbol", "symbols", "symbolStatus"]
    static let rows = ["symbol", "startTime", "endTime", "limit"]
    static let capital = ["coin", "status", "startTime", "endTime", "offset", "limit"]
    static let namedOrder = ["symbol", "orderId", "origClientOrderId"]
    static let terms = ["symbol", "makerFee", "takerFee", "minNotional"]
    static let tradingTerms = ["priceStep", "quantityStep", "priceBand"] + PriceBound.allCases.map { "\($0.apiName)" }
    static let newOrder = OrderFields.Names.plain.all + CommonOrderFields.names + ["quoteOrderQty", "goodTillDate"]

    let request: String
    let name: String?
    let permission: Permission
    let parameters: Set<String>

    /// Whether only Rialto has it.
    var isOwn: Bool { request.contains(" /rialto/") }

    /// - Parameters:
    ///   - request: method and path.
    ///   - name: its name in the WebSocket API, if it has one.
    init(_ request: String, _ name: String?, _ permission: Permission, _ own: [String] = []) {
      (self.request, self.name, self.permission, parameters) = (request, name, permission, Self.common.union(own))
    }
  }

  private var route: Route {
    switch self {
    case .ping: Route("GET /api/v3/ping", "ping", .anybody)
    case .time: Route("GET /api/v3/time", "time", .anybody)
    case .exchangeInfo:
      Route(
        "GET /api/v3/exchangeInfo", "exchangeInfo", .anybody, Route.markets + ["permissions", "showPermissionSets"])
    case .depth: Route("GET /api/v3/depth", "depth", .anybody, ["symbol", "symbolStatus", "limit"])
    case .trades: Route("GET /api/v3/trades", "trades.recent", .anybody, ["symbol", "fromId", "limit"])
    case .historicalTrades:
      Route("GET /api/v3/historicalTrades", "trades.historical", .anybody, ["symbol", "fromId", "limit"])
    case .aggregateTrades: Route("GET /api/v3/aggTrades", "trades.aggregate", .anybody, Route.rows + ["fromId"])
    case .klines: Route("GET /api/v3/klines", "klines", .anybody, Route.rows + ["interval", "timeZone"])
    case .ticker24Hours: Route("GET /api/v3/ticker/24hr", "ticker.24hr", .anybody, Route.markets + ["type"])
    case .chartKlines: Route("GET /api/v3/uiKlines", "uiKlines", .anybody, Route.rows + ["interval", "timeZone"])
    case .averagePrice: Route("GET /api/v3/avgPrice", "avgPrice", .anybody, ["symbol"])
    case .tickerWindow: Route("GET /api/v3/ticker", "ticker", .anybody, Route.markets + ["type", "windowSize"])
    case .tickerTradingDay:
      Route("GET /api/v3/ticker/tradingDay", "ticker.tradingDay", .anybody, Route.markets + ["type", "timeZone"])
    case .tickerPrice: Route("GET /api/v3/ticker/price", "ticker.price", .anybody, Route.markets)
    case .tickerBook: Route("GET /api/v3/ticker/bookTicker", "ticker.book", .anybody, Route.markets)
    case .executionRules: Route("GET /api/v3/executionRules", "executionRules", .anybody, Route.markets)
    case .referencePrice: Route("GET /api/v3/referencePrice", "referencePrice", .anybody, ["symbol"])
    case .tradeFee: Route("GET /sapi/v1/asset/tradeFee", nil, .read, ["symbol"])
    case .systemStatus: Route("GET /sapi/v1/system/status", nil, .anybody)
    case .delistSchedule: Route("GET /sapi/v1/spot/delist-schedule", nil, .anybody)
    case .accountStatus: Route("GET /sapi/v1/account/status", nil, .read)
    case .keyRestrictions: Route("GET /sapi/v1/account/apiRestrictions", nil, .read)
    case .placeOrder: Route("POST /api/v3/order", "order.place", .orders, Route.newOrder)
    case .testOrder:
      Route("POST /api/v3/order/test", "order.test", .orders, Route.newOrder + ["computeCommissionRates"])
    case .order: Route("GET /api/v3/order", "order.status", .read, Route.namedOrder)
    case .cancelOrder:
      Route(
        "DELETE /api/v3/order", "order.cancel", .orders,
        Route.namedOrder + ["newClientOrderId", "cancelRestrictions", "finalWithin"])
    case .openOrders: Route("GET /api/v3/openOrders", "openOrders.status", .read, ["symbol"])
    case .cancelOpenOrders:
      Route("DELETE /api/v3/openOrders", "openOrders.cancelAll", .orders, ["symbol", "finalWithin"])
    case .allOrders: Route("GET /api/v3/allOrders", "allOrders", .read, Route.rows + ["orderId"])
    case .cancelReplace:
      Route(
        "POST /api/v3/order/cancelReplace", "order.cancelReplace", .orders,
        Route.newOrder + [
          "cancelReplaceMode", "cancelOrderId", "cancelOrigClientOrderId", "cancelNewClientOrderId",
          "cancelRestrictions", "orderRateLimitExceededMode",
        ])
    case .amendOrder:
      Route(
        "PUT /api/v3/order/amend/keepPriority", "order.amend.keepPriority", .orders,
        Route.namedOrder + ["newQty", "newClientOrderId", "finalWithin"])
    case .placeOCO: Route("POST /api/v3/orderList/oco", "orderList.place.oco", .orders, ListForm.oco.parameters)
    case .placeDeprecatedOCO:
      Route("POST /api/v3/order/oco", "orderList.place", .orders, ListForm.deprecatedOCO.parameters)
    case .placeOTO: Route("POST /api/v3/orderList/oto", "orderList.place.oto", .orders, ListForm.oto.parameters)
    case .placeOTOCO: Route("POST /api/v3/orderList/otoco", "orderList.place.otoco", .orders, ListForm.otoco.parameters)
    case .orderList: Route("GET /api/v3/orderList", "orderList.status", .read, ["orderListId", "origClientOrderId"])
    case .cancelList:
      Route(
        "DELETE /api/v3/orderList", "orderList.cancel", .orders,
        ["symbol", "orderListId", "listClientOrderId", "newClientOrderId", "finalWithin"])
    case .openLists: Route("GET /api/v3/openOrderList", "openOrderLists.status", .read)
    case .allLists:
      Route("GET /api/v3/allOrderList", "allOrderLists", .read, ["fromId", "startTime", "endTime", "limit"])
    case .account: Route("GET /api/v3/account", "account.status", .read, ["omitZeroBalances"])
    case .accountTrades: Route("GET /api/v3/myTrades", "myTrades", .read, Route.rows + ["orderId", "fromId"])
    case .commission: Route("GET /api/v3/account/commission", "account.commission", .read, ["symbol"])
    case .orderLimit: Route("GET /api/v3/rateLimit/order", "account.rateLimits.orders", .read)
    case .deposits: Route("GET /sapi/v1/capital/deposit/hisrec", nil, .read, Route.capital + ["txId"])
    case .withdrawals: Route("GET /sapi/v1/capital/withdraw/history", nil, .read, Route.capital + ["withdrawOrderId"])
    case .fiatOrders:
      Route("GET /sapi/v1/fiat/orders", nil, .read, ["transactionType", "beginTime", "endTime", "page", "rows"])
    case .statement: Route("GET /rialto/v1/statement", nil, .read, ["account", "since", "until", "format"])
    case .accountFilters: Route("GET /api/v3/myFilters", "myFilters", .read, ["symbol"])
    case .customer: Route("GET /rialto/v1/account", "rialto.account", .read, ["account"])
    case .changeCustomer:
      Route("PUT /rialto/v1/account", "rialto.account.set", .admin, ["account"] + AccountChange.parameters)
    case .customerOrders:
      Route("GET /rialto/v1/account/openOrders", "rialto.account.openOrders", .read, ["account", "symbol"])
    case .createListenKey: Route("POST /api/v3/userDataStream", nil, .key)
    case .renewListenKey: Route("PUT /api/v3/userDataStream", nil, .key, ["listenKey"])
    case .endListenKey: Route("DELETE /api/v3/userDataStream", nil, .key, ["listenKey"])
    case .keys: Route("GET /rialto/v1/keys", nil, .admin, ["account"])
    case .addKey:
      Route(
        "POST /rialto/v1/keys", nil, .admin,
        ["label", "account", "scopes", "publicKey", "comment", "ordersPerSecond", "openOrders", "sockets"])
    case .removeKey: Route("DELETE /rialto/v1/keys", nil, .admin, ["key"])
    case .transfer:
      Route(
        "POST /rialto/v1/transfers", "rialto.transfer", .trade,
        ["type", "id", "asset", "amount", "account", "toAccount", "force"])
    case .transfers:
      Route("GET /rialto/v1/transfers", "rialto.transfers", .read, ["type", "id", "account", "before", "limit"])
    case .audit: Route("GET /rialto/v1/audit", "rialto.audit", .admin)
    case .changes: Route("GET /rialto/v1/changes", "rialto.changes", .admin, ["before", "limit"])
    case .instruments: Route("GET /rialto/v1/instruments", "rialto.instruments", .anybody)
    case .defineInstrument:
      Route(
        "POST /rialto/v1/instruments", "rialto.instrument.define", .admin,
        Route.terms + ["tick", "lot", "funded", "base", "quote"])
    case .changeInstrument:
      Route(
        "PUT /rialto/v1/instruments", "rialto.instrument.set", .admin,
        Route.terms + Route.tradingTerms + ["status", "fees"])
    case .cancelAfter: Route("POST /rialto/v1/cancelAfter", "rialto.cancelAfter", .orders, ["timeout"])
    }
  }

  private static let routes = allCases.map(\.route)
  private static let parameterNames = routes.map { Form.Names($0.parameters) }
  private static let apiParameters = Set(
    routes.filter { $0.request.contains(" /api/") }.flatMap(\.parameters) + ["account"])
  /// A cache buster, and what Binance's clients add to a list of transfers without narrowing it.
  private static let harmlessInLists: Set = ["_", "fiat", "includeSource"]
  static let commonParameters = Route.common

  /// The operations of one path, by HTTP method.
  struct Methods: Sendable {
    fileprivate var all: [(method: String, operation: Operation)] = []

    func operation(_ method: String) -> Operation? { all.first { $0.method == method }?.operation }
  }

  static let byPath: [String: Methods] = allCases.reduce(into: [:]) { paths, operation in
    let parts = operation.request.split(separator: " ").map(String.init)
    paths[parts[1], default: Methods()].all.append((parts[0], operation))
  }
  /// By name in the WebSocket API.
  static let byName = Dictionary(uniqueKeysWithValues: allCases.compactMap { one in one.route.name.map { ($0, one) } })

  var permission: Permission { Self.routes[rawValue].permission }
  /// Method and path.
  var request: String { Self.routes[rawValue].request }
  var parameters: Set<String> { Self.routes[rawValue].parameters }
  var placesOrder: Bool { self == .placeOrder || self == .cancelReplace || placesList }
  var placesList: Bool { self == .placeOCO || self == .placeDeprecatedOCO || self == .placeOTO || self == .placeOTOCO }
  var managesKeys: Bool { self == .keys || self == .addKey || self == .removeKey }
  /// Whether it only asks about accounts. The order count is the gateway's own, and so always current.
  var readsAccounts: Bool { permission == .read && self != .orderLimit || self == .audit || self == .changes }

  /// Whether it writes, or a payout may depend on its answer.
  var isStrict: Bool { permission == .orders || Self.routes[rawValue].isOwn || listsTransfers }
  private var listsTransfers: Bool { self == .deposits || self == .withdrawals || self == .fiatOrders }

  /// Whether it refuses a name that is none of its parameters. Other reads only warn of names that the API lacks
  /// altogether: clients add them to bypass caches.
  func refuses(unknown name: String) -> Bool {
    listsTransfers ? !Self.harmlessInLists.contains(name) : isStrict || Self.apiParameters.contains(name)
  }

  /// Refuses parameters that the operation would ignore, before it has any effect.
  ///
  /// Rialto's own operations refuse all empty values, but over HTTP `forgiveEmptyValues` has removed some.
  /// - Throws: -1106, -1105 or -1101 with the name of the first such parameter.
  func check(_ parameters: Parameters) throws(APIError) {
    for name in parameters.emptyNames where !name.isEmpty && !Route.common.contains(name) {
      guard Self.routes[rawValue].isOwn || needsValue(of: name) else { continue }
      throw self.parameters.contains(name) ? APIError.empty(name) : APIError.superfluous(name)
    }
    for name in parameters.form.names(otherThan: Self.parameterNames[rawValue]) where refuses(unknown: name) {
      throw .superfluous(name)
    }
    if permission != .anybody { try parameters.refuseContradictions() }
  }

  var cancels: Bool { self == .cancelOrder || self == .cancelOpenOrders || self == .cancelList }
}

extension AccountChange {
  static let parameters = [
    "frozen", "makerFee", "takerFee", "maxOpenOrders", "maxUnbackedOrders", "maxPayments", "maxRefusedPayments",
  ]
}
