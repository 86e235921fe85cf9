import NIOCore
import NIOPosix
import RialtoClient

/// Speaks HTTP, WebSocket and FIX for a node, as a client of it.
///
/// It passes calls on to its parts, which do not know it. One event loop is the executor of all of them: a call from
/// one to another, or from a channel's handler with `assumeIsolated`, stays on the thread, and so does an `await`.
public actor Gateway {
  let configuration: GatewayConfiguration
  private let group: MultiThreadedEventLoopGroup
  nonisolated let loop: any EventLoop
  nonisolated let executor: LoopExecutor

  let upstream: Upstream
  nonisolated let marketData: MarketData
  nonisolated let trading: Trading
  nonisolated let access: Access
  nonisolated let verifier: SignatureVerifier
  nonisolated let cluster: ClusterReporter
  nonisolated let statements: StatementDownloads
  let origins: OriginPolicy
  private(set) var listener: Listener?
  /// With the port that it has.
  package private(set) var fixAddress: Address?

  var catalog: MarketCatalog { marketData.catalog }

  public nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  /// Neither listens nor follows the market: as it is, it only answers a `ProbeServer`.
  package init(reportingOn configuration: GatewayConfiguration) {
    precondition(!configuration.nodes.isEmpty, "a gateway without nodes")
    self.configuration = configuration
    group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: PollObserver())
    loop = group.next()
    executor = LoopExecutor(loop)
    upstream = Upstream(configuration, loop: loop)
    marketData = MarketData(configuration, upstream, on: executor)
    access = Access(configuration, upstream)
    verifier = SignatureVerifier(on: loop)
    trading = Trading(configuration, upstream, marketData, access, on: executor)
    cluster = ClusterReporter(configuration, upstream, marketData, on: executor)
    statements = StatementDownloads(trading, on: executor)
    origins = OriginPolicy(trusted: configuration.origins, listenHost: configuration.listen.host, access: access)
  }

  /// Listens at once; until a node answers, requests that need one are refused with the reason.
  /// - Returns: the gateway, and where it listens.
  /// - Throws: `GatewayError` if it cannot listen.
  public static func start(_ configuration: GatewayConfiguration) async throws -> (gateway: Gateway, address: Address) {
    let gateway = Gateway(reportingOn: configuration)
    do {
      return (gateway, try await gateway.open())
    } catch {
      try? await gateway.group.shutdownGracefully()
      throw error
    }
  }

  private func open() async throws -> Address {
    let listener = Listener(self)
    self.listener = listener
    let address: Address?
    do {
      (address, fixAddress) = try await listener.open(
        http: configuration.servesHTTP ? configuration.listen : nil, fix: configuration.fix)
    } catch {
      await listener.close()
      self.listener = nil
      throw error
    }
    upstream.connection.start()
    await marketData.start { [cluster, trading] id in
      await cluster.survey.keep(to: id)
      await trading.noteNewNode()
    }
    listener.fixPort?.startWatching(listener.fix.tasks)
    return address ?? configuration.listen
  }

  /// Tells the sockets, then closes everything.
  public nonisolated func stop() async {
    await close()
    // Nothing of this actor runs after its loop.
    try? await group.shutdownGracefully()
  }

  private func close() async {
    verifier.stop()
    await listener?.close()
    let tasks = listener.take()?.fix.tasks
    // The orders of lost FIX sessions are being cancelled.
    await tasks?.wait(milliseconds: 1_000, trading)
    await statements.stop()
    await trading.stop()
    await marketData.stop()
    await cluster.stop()
    await tasks?.wait(milliseconds: Listener.stoppingSeconds * 1_000, trading)
  }

  /// Replaces the keys. Sockets and listen keys of one that is gone or has changed end.
  public func setKeys(_ new: [AccountKey]) { setKeys(table: GatewayKeyTable(new)) }

  package func setKeys(table: GatewayKeyTable) { revoke(access.setKeys(table)) }

  /// Changes some keys and limits, in a time that does not grow with the number of the others.
  /// - Parameter changes: by name; nil removes a key.
  package func changeKeys(_ changes: [String: AccountKey?], limits: [AccountID: AccountLimits]) {
    revoke(access.changeKeys(changes, limits: limits))
  }

  private func revoke(_ revoked: Set<AccountID>) {
    if !revoked.isEmpty { trading.assumeIsolated { $0.withdrawCommands(of: revoked) } }
  }

  /// Any key may have been removed, so no command under way goes to a node again.
  package func withdrawAllCommands() async { await trading.withdrawCommands(of: nil) }

  package func noteKeysArrived() { access.noteKeysArrived() }

  /// For connections from now on.
  package func setTLS(_ tls: TLSContext) { access.setTLS(tls) }

  /// A lane of this gateway's connection. It ends when the gateway moves to another.
  package func connectToNode() async throws -> RialtoClient {
    try await upstream.connection.openLane()
  }

  /// - Parameter prepare: gets the next node before any command is sent there.
  package func beforeEachMove(_ prepare: @escaping MovePreparation) async {
    await upstream.connection.beforeEachMove(prepare)
  }

  // MARK: Operations

  /// - Throws: 503 and why, if such commands could not become final through this gateway.
  func readiness(for purpose: ReadinessPurpose) async throws(APIError) -> JSON {
    let obstacle = await upstream.obstacle(to: purpose, moves: configuration.isInNode)
    guard listener?.isClosing == false else { throw .notReady("This gateway is stopping.") }
    if let reason = obstacle ?? access.obstacle(to: purpose) { throw .notReady(reason) }
    let client = try await marketData.connectedClient()
    // Without balances, funds cannot be checked, and every order is refused.
    do throws(ClientError) {
      if purpose == .orders, configuration.checksFunds, !catalog.markets.all.allSatisfy(\.isFunded) {
        _ = try await client.holdings()
      }
    } catch {
      if case .requestRefused(let refusal) = error, refusal.code == .notFound { throw .notReady(refusal.text) }
    }
    // A load balancer sends FIX clients as soon as it has this answer.
    await listener?.fixPort?.listen(trading)
    return JSON.object { $0["ready"] = true }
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

  /// A read begins again if the gateway has moved meanwhile.
  private static let readsMax = 3

  /// Answers a call, whichever way it came.
  func answer(_ call: Call) async throws(APIError) -> Answer {
    try access.check(call)
    let holder = try access.begin(call.operation, of: call.account?.account)
    defer { access.end(holder) }
    guard call.operation.readsAccounts else { return try await dispatch(call) }
    for _ in 0..<Self.readsMax {
      let node = await trading.node()
      try await trading.requireCurrent()
      let answer = try await dispatch(call)
      // Another node may have answered from old state. Asking it now would only wait until it has caught up.
      if await trading.node() === node { return answer }
    }
    throw .notReady("The gateway keeps moving between nodes. Retry later.")
  }

  private func dispatch(_ call: Call) async throws(APIError) -> Answer {
    switch call.operation {
    case .ping: Answer(.raw("{}"))
    case .time: Answer(JSON.object { $0[time: "serverTime"] = NodeClock.machineMilliseconds })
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
    case .tradeFee: Answer(try await trading.tradeFees(call))
    case .systemStatus: Answer(await systemStatus())
    // A delisting is never scheduled.
    case .delistSchedule: Answer(.raw("[]"))
    case .accountStatus: Answer(try await trading.accountStatus(call))
    case .keyRestrictions: Answer(access.keyRestrictions(call))
    case .placeOrder: try await trading.placeOrder(call)
    case .testOrder: Answer(try await trading.testOrder(call))
    case .order: Answer(try await trading.order(call))
    case .cancelOrder: Answer(try await trading.cancelOrder(call))
    case .openOrders: Answer(try await trading.openOrders(call, of: try call.signer()))
    case .cancelOpenOrders: Answer(try await trading.cancelOpenOrders(call))
    case .allOrders: Answer(try await trading.allOrders(call))
    case .cancelReplace: try await trading.cancelReplace(call)
    case .amendOrder: Answer(try await trading.amendOrder(call))
    case .placeOCO: try await trading.placeList(call, .oco)
    case .placeDeprecatedOCO: try await trading.placeList(call, .deprecatedOCO)
    case .placeOTO: try await trading.placeList(call, .oto)
    case .placeOTOCO: try await trading.placeList(call, .otoco)
    case .orderList: Answer(try await trading.orderList(call))
    case .cancelList: Answer(try await trading.cancelList(call))
    case .openLists: Answer(try await trading.openLists(call))
    case .allLists: Answer(try await trading.allLists(call))
    case .account: Answer(try await trading.account(call))
    case .accountTrades: Answer(try await trading.accountTrades(call))
    case .commission: Answer(try await trading.commissions(call))
    case .accountFilters: Answer(try await trading.accountFilters(call))
    case .customer: Answer(try await trading.customer(call))
    case .changeCustomer: Answer(try await trading.changeCustomer(call))
    case .customerOrders: Answer(try await trading.customerOrders(call))
    case .orderLimit: Answer(access.limits.json(of: try call.signer()))
    case .deposits, .withdrawals: Answer(try await trading.capitalHistory(call))
    case .fiatOrders: Answer(try await trading.fiatOrders(call))
    case .statement: preconditionFailure("only HTTP has statements, and StatementDownloads serves them")
    case .createListenKey, .renewListenKey, .endListenKey: Answer(try access.listenKey(call))
    case .keys: Answer(try await listKeys(call))
    case .addKey: Answer(try await addKey(call))
    case .removeKey: Answer(try await removeKey(call))
    case .transfer: Answer(try await trading.transfer(call))
    case .transfers: Answer(try await trading.transfers(call))
    case .audit: Answer(try await trading.audit(call))
    case .changes: Answer(try await trading.changes(call))
    case .instruments: Answer(try await trading.instruments())
    case .defineInstrument: Answer(try await trading.defineInstrument(call))
    case .changeInstrument: Answer(try await trading.changeInstrument(call))
    case .cancelAfter: Answer(try await trading.cancelAfter(call))
    }
  }
}

/// Why a gateway cannot start; a sentence for a person.
public struct GatewayError: Error, CustomStringConvertible {
  public let description: String
  init(_ description: String) { self.description = description }
}
