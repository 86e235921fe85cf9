/// Routes each call to its handler, whether the call arrived over HTTP or a WebSocket.
///
/// Call it on the gateway's event loop.
struct Router: Sendable {
  /// A read begins again if the gateway has moved meanwhile.
  private static let readsMax = 3

  let access: Access
  let freshness: Freshness
  let window: ClientIDWindow
  let marketData: MarketData
  let orders: OrderRoutes
  let lists: ListRoutes
  let cancels: CancelRoutes
  let replacements: ReplaceRoutes
  let previews: PreviewRoutes
  let queries: OrderQueryRoutes
  let history: HistoryRoutes
  let accounts: AccountRoutes
  let customers: CustomerRoutes
  let keys: KeyRoutes
  let transfers: TransferRoutes
  let movements: MovementRoutes
  let instruments: InstrumentRoutes
  let health: HealthRoutes

  func answer(_ call: Call, isolation: isolated (any Actor)? = #isolation) async throws(APIError) -> Answer {
    try access.check(call)
    let holder = try access.begin(call.operation, of: call.account?.account)
    defer { access.end(holder) }
    guard call.operation.readsAccounts else { return try await dispatch(call) }
    return try await freshness.silence.unlessSilent { (_) throws(APIError) in try await read(call) }
  }

  private func read(_ call: Call, isolation: isolated (any Actor)? = #isolation) async throws(APIError) -> Answer {
    for _ in 0..<Self.readsMax {
      let node = await freshness.node()
      try await freshness.requireCurrent()
      let answer = try await dispatch(call)
      // Another node may have answered from old state. Asking it now would only wait until it has caught up.
      if await freshness.node() === node { return answer }
    }
    throw .notReady("The gateway keeps moving between nodes. Retry later.")
  }

  private func dispatch(_ call: Call, isolation: isolated (any Actor)? = #isolation) async throws(APIError) -> Answer {
    switch call.operation {
    case .ping: Answer(.raw("{}"))
    case .time: Answer(JSON.object { $0[time: "serverTime"] = NodeClock.machineMilliseconds })
    case .systemStatus: Answer(await health.systemStatus())
    // A delisting is never scheduled.
    case .delistSchedule: Answer(.raw("[]"))

    case .exchangeInfo: Answer(try await marketData.exchangeInfo(call, limits: access.limits.json))
    case .depth: Answer(try await marketData.depth(call))
    case .trades, .historicalTrades: Answer(try await marketData.trades(call))
    case .aggregateTrades: Answer(try await marketData.aggregateTrades(call))
    case .klines, .chartKlines: Answer(try await marketData.klines(call))
    case .averagePrice: Answer(try await marketData.averagePrice(call))
    case .ticker24Hours, .tickerWindow, .tickerTradingDay: Answer(try await marketData.tickers(call))
    case .tickerPrice: Answer(try await marketData.priceTicker(call))
    case .tickerBook: Answer(try await marketData.bookTicker(call))
    case .executionRules: Answer(try await marketData.executionRules(call))
    case .referencePrice: Answer(try await marketData.referencePrice(call))

    case .placeOrder: try await orders.placeOrder(call)
    case .placeOCO: try await lists.placeList(call, .oco)
    case .placeDeprecatedOCO: try await lists.placeList(call, .deprecatedOCO)
    case .placeOTO: try await lists.placeList(call, .oto)
    case .placeOTOCO: try await lists.placeList(call, .otoco)
    case .testOrder: Answer(try await previews.testOrder(call))
    case .cancelReplace: try await replacements.cancelReplace(call)
    case .cancelOrder: Answer(try await cancels.cancelOrder(call))
    case .cancelOpenOrders: Answer(try await cancels.cancelOpenOrders(call))
    case .cancelList: Answer(try await cancels.cancelList(call))
    case .cancelAfter: Answer(try await cancels.cancelAfter(call))
    case .amendOrder: Answer(try await cancels.amendOrder(call))
    case .order: Answer(try await queries.order(call))
    case .openOrders: Answer(try await queries.openOrders(call, of: try call.signer()))
    case .customerOrders: Answer(try await queries.customerOrders(call))
    case .orderList: Answer(try await queries.orderList(call))
    case .openLists: Answer(try await queries.openLists(call))

    case .allOrders: Answer(try await history.allOrders(call))
    case .allLists: Answer(try await history.allLists(call))
    case .accountTrades: Answer(try await history.accountTrades(call))
    case .account: Answer(try await accounts.account(call))
    case .accountStatus: Answer(try await accounts.accountStatus(call))
    case .accountFilters: Answer(try await accounts.accountFilters(call))
    case .commission: Answer(try await accounts.commissions(call))
    case .tradeFee: Answer(try await accounts.tradeFees(call))
    case .orderLimit: Answer(access.limits.json(of: try call.signer()))
    case .customer: Answer(try await customers.customer(call))
    case .changeCustomer: Answer(try await customers.changeCustomer(call))
    case .changes: Answer(try await customers.changes(call))
    case .keyRestrictions: Answer(await keys.keyRestrictions(call))
    case .createListenKey, .renewListenKey, .endListenKey: Answer(try await keys.listenKey(call))
    case .keys: Answer(try await keys.listKeys(call))
    case .addKey: Answer(try await keys.addKey(call))
    case .removeKey: Answer(try await keys.removeKey(call))

    case .transfer: Answer(try await transfers.transfer(call))
    case .transfers: Answer(try await transfers.transfers(call))
    case .audit: Answer(try await transfers.audit(call))
    case .deposits, .withdrawals: Answer(try await movements.capitalHistory(call))
    case .fiatOrders: Answer(try await movements.fiatOrders(call))
    case .statement: preconditionFailure("only HTTP has statements, and StatementDownloads serves them")
    case .instruments: Answer(try await instruments.instruments())
    case .defineInstrument: Answer(try await instruments.defineInstrument(call))
    case .changeInstrument: Answer(try await instruments.changeInstrument(call))
    }
  }
}
