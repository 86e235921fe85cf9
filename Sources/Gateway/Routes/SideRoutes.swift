import NIOHTTP1
import RialtoClient

extension Gateway: SideRoutes {
  package func answer(_ call: Call) async throws(APIError) -> JSON {
    switch call.operation {
    case .exchangeInfo: try await marketData.exchangeInfo(call, limits: access.limits.json)
    case .trades, .historicalTrades: try await marketData.trades(call)
    case .aggregateTrades: try await marketData.aggregateTrades(call)
    case .klines, .chartKlines: try await marketData.klines(call)
    case .averagePrice: try await marketData.averagePrice(call)
    case .ticker24Hours, .tickerWindow, .tickerTradingDay: try await marketData.tickers(call)
    case .tickerPrice: try await marketData.priceTicker(call)
    case .tickerBook: try await marketData.bookTicker(call)
    case .executionRules: try await marketData.executionRules(call)
    case .referencePrice: try await marketData.referencePrice(call)
    case .tradeFee: try await trading.tradeFees(call)
    case .systemStatus: await systemStatus()
    // A delisting is never scheduled.
    case .delistSchedule: .raw("[]")
    case .accountStatus: try await trading.accountStatus(call)
    case .keyRestrictions: access.keyRestrictions(call)
    case .allOrders: try await trading.allOrders(call)
    case .orderList: try await trading.orderList(call)
    case .allLists: try await trading.allLists(call)
    case .account: try await trading.account(call)
    case .accountTrades: try await trading.accountTrades(call)
    case .commission: try await trading.commissions(call)
    case .accountFilters: try await trading.accountFilters(call)
    case .customer: try await trading.customer(call)
    case .changeCustomer: try await trading.changeCustomer(call)
    case .customerOrders: try await trading.customerOrders(call)
    case .orderLimit: access.limits.json(of: try call.signer())
    case .deposits, .withdrawals: try await trading.capitalHistory(call)
    case .fiatOrders: try await trading.fiatOrders(call)
    case .statement: preconditionFailure("only HTTP has statements, and StatementDownloads serves them")
    case .createListenKey, .renewListenKey, .endListenKey: try access.listenKey(call)
    case .keys: try await listKeys(call)
    case .addKey: try await addKey(call)
    case .removeKey: try await removeKey(call)
    case .transfer: try await trading.transfer(call)
    case .transfers: try await trading.transfers(call)
    case .audit: try await trading.audit(call)
    case .changes: try await trading.changes(call)
    case .instruments: try await trading.instruments()
    case .defineInstrument: try await trading.defineInstrument(call)
    case .changeInstrument: try await trading.changeInstrument(call)
    case .ping, .time, .depth, .placeOrder, .testOrder, .order, .cancelOrder, .openOrders, .cancelOpenOrders,
      .cancelReplace, .amendOrder, .placeOCO, .placeDeprecatedOCO, .placeOTO, .placeOTOCO, .cancelList, .openLists,
      .cancelAfter:
      preconditionFailure("the router answers it")
    }
  }

  /// Reports maintenance whenever the gateway is not ready for orders.
  private func systemStatus() async -> JSON {
    do throws(APIError) {
      _ = try await readiness(for: .orders)
      return .raw(#"{"status":0,"msg":"normal"}"#)
    } catch {
      return JSON.object { json in
        json["status"] = 1
        json["msg"] = "system_maintenance"
        json.object("rialto") { $0["reason"] = error.message }
      }
    }
  }

  package nonisolated func sendStatement(
    _ call: Call, _ responder: Responder, refuse: @escaping @Sendable (APIError) -> Void
  ) {
    statements.assumeIsolated { $0.start(call, responder, refuse: refuse) }
  }

  // MARK: Outside the trading API

  /// Libraries ask for other markets, too, unless they are told not to.
  private static let otherMarkets: [String: JSON] = [
    "/fapi/v1/exchangeInfo": .raw(#"{"symbols":[]}"#),
    "/dapi/v1/exchangeInfo": .raw(#"{"symbols":[]}"#),
    "/sapi/v1/capital/config/getall": .raw("[]"),
    "/sapi/v1/margin/allPairs": .raw("[]"),
    "/sapi/v1/margin/isolated/allPairs": .raw("[]"),
  ]

  private static let eventsPath = Router.ownPrefix + "events"

  /// Answers paths outside the trading API: Rialto's own routes, the page and the metrics.
  package func answerOutsideAPI(_ request: HTTPRequest, on connection: HTTPConnection) async {
    if request[TimeUnit.header] != nil {
      request.parameters.warn(ignoring: TimeUnit.header, because: "this route has only milliseconds")
    }
    if request.method == .GET, request.path == Self.eventsPath { return await openEvents(request, on: connection) }
    var response: HTTPResponse
    do throws(APIError) {
      if request.method == .OPTIONS { return connection.finish(try origins.preflight(request)) }
      response = try await respondOutsideAPI(request, from: connection.address)
      response.usedWeight = access.limits.requests(of: connection.address)
    } catch {
      response = access.refusal(error, to: connection.address)
    }
    origins.responder(to: request, isSigned: request.path.hasPrefix(Router.ownPrefix + "orders/"), on: connection).send(
      response)
  }

  private func respondOutsideAPI(
    _ request: HTTPRequest, from address: ClientAddress
  ) async throws(APIError) -> HTTPResponse {
    if request.path.hasPrefix(Router.ownPrefix) {
      let path = request.path.dropFirst(Router.ownPrefix.count)
      // A load balancer's question is no client's, and must not be refused for its rate.
      if path != "ready", path != "live" { try access.countRequest(of: address) }
      return HTTPResponse(200, try await answerOwn(path, request))
    }
    if Router.isSocketPath(request.path) { throw .noUpgrade }
    let constant = Self.otherMarkets[request.path]
    guard constant != nil || request.path == "/" || request.path == "/metrics" else {
      throw MissingFeature.refusal(of: request.path)
    }
    guard request.method == .GET else { throw .otherMethod }
    if let constant { return HTTPResponse(200, constant) }
    return request.path == "/" ? Page.response : await metrics()
  }
}
