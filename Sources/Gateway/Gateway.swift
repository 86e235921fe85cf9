import NIOCore
import NIOPosix

/// The server for HTTP, WebSocket and FIX. It is a client of a node.
///
/// It wires its components together, and starts and stops them. Each component gets only the components that it uses.
///
/// One event loop is the executor of all components. So a call between components, a call from a channel handler with
/// `assumeIsolated`, and an `await` all stay on the same thread.
package actor Gateway {
  private let configuration: GatewayConfiguration
  private let group: MultiThreadedEventLoopGroup
  nonisolated let executor: LoopExecutor
  nonisolated let upstream: Upstream
  nonisolated let marketData: MarketData
  nonisolated let access: Access
  nonisolated let cluster: ClusterReporter
  nonisolated let sessions: AccountSessions
  nonisolated let subscriptions: AccountSubscriptions
  nonisolated let router: Router
  nonisolated let listener: Listener
  private let verifier: SignatureVerifier
  private let statements: StatementDownloads
  private let tasks: LoopTasks
  private let fixPort: FIXPort
  private let ports: Ports
  /// With the port that it has.
  package private(set) var fixAddress: Address?

  nonisolated var health: HealthRoutes { router.health }
  package nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  /// Neither listens nor follows the market: as it is, it only answers a `ProbeServer`.
  package init(reportingOn configuration: GatewayConfiguration) {
    precondition(!configuration.nodes.isEmpty, "a gateway without nodes")
    self.configuration = configuration
    group = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: PollObserver())
    let loop = group.next()
    executor = LoopExecutor(loop)
    upstream = Upstream(configuration, loop: loop)
    let tasks = LoopTasks(on: executor)
    let silence = SilenceWatch(upstream, tasks)
    marketData = MarketData(configuration, upstream, silence, on: executor)
    access = Access(configuration, upstream)
    cluster = ClusterReporter(configuration, upstream, marketData, on: executor)
    let catalog = marketData.catalog
    listener = Listener(access, catalog, on: loop)

    sessions = AccountSessions(
      upstream, SessionMonitor(upstream, catalog, executor), AccountReporter(marketData, credit: configuration.credit),
      silence, configuration)
    let freshness = Freshness(sessions, upstream, catalog)
    let (credit, finder) = (CreditCheck(configuration, sessions, marketData), OrderFinder(sessions, freshness))
    let repeats = RepeatFinder(sessions, freshness, ClientIDWindow(sessions, tasks), catalog)
    let admission = OrderAdmission(sessions: sessions, credit: credit, access: access, catalog: catalog)
    subscriptions = AccountSubscriptions(sessions, freshness, credit)

    let fixRouter = FIXRouter(
      orders: FIXOrderEntry(sessions, admission, credit, finder, repeats, marketData),
      queries: FIXQueries(sessions, freshness, finder, marketData))
    let logger = configuration.logger
    let fixLogons = FIXLogons(
      fixRouter, sessions, subscriptions, freshness, marketData, listener, access, tasks, logger)
    (self.tasks, fixPort) = (tasks, FIXPort(upstream, access, logger))

    let orders = OrderRoutes(sessions, admission, credit, repeats, marketData, access)
    let cancels = CancelRoutes(sessions, finder, marketData, access)
    let previews = PreviewRoutes(sessions, freshness, admission, marketData)
    let replacements = ReplaceRoutes(orders, cancels, previews, freshness, admission, repeats, marketData)
    let queries = OrderQueryRoutes(sessions, freshness, finder, marketData)
    router = Router(
      access: access, freshness: freshness, window: repeats.window, marketData: marketData, orders: orders,
      lists: ListRoutes(sessions, admission, credit, repeats, marketData), cancels: cancels,
      replacements: replacements, previews: previews,
      queries: queries, history: HistoryRoutes(sessions, freshness, marketData),
      accounts: AccountRoutes(sessions, freshness, credit, marketData),
      customers: CustomerRoutes(sessions, freshness, access, catalog),
      keys: KeyRoutes(freshness, listener, marketData, access),
      transfers: TransferRoutes(sessions, marketData, access),
      movements: MovementRoutes(sessions), instruments: InstrumentRoutes(sessions, marketData, access),
      health: HealthRoutes(configuration, upstream, marketData, cluster, access, listener, fixLogons, fixPort))

    (verifier, statements) = (SignatureVerifier(on: loop), StatementDownloads(sessions, freshness))
    let origins = OriginPolicy(trusted: configuration.origins, listenHost: configuration.listen.host, access: access)
    let ownRoutes = OwnRoutes(sessions, freshness, queries, router.health, cluster, listener, origins, access)
    let upgrader = SocketUpgrader(
      router: router, subscriptions: subscriptions, marketData: marketData, listener: listener, origins: origins,
      verifier: verifier, access: access)
    let endpoint = HTTPEndpoint(router, ownRoutes, statements, upgrader, origins, verifier, access, executor)
    ports = Ports(listener, endpoint, fixLogons, fixPort, access, on: loop)
  }

  /// Listens at once; until a node answers, requests that need one are refused with the reason.
  /// - Returns: the gateway, and where it listens.
  /// - Throws: `GatewayError` if it cannot listen.
  package static func start(_ configuration: GatewayConfiguration) async throws -> (gateway: Gateway, address: Address)
  {
    let gateway = Gateway(reportingOn: configuration)
    do {
      return (gateway, try await gateway.open())
    } catch {
      try? await gateway.group.shutdownGracefully()
      throw error
    }
  }

  private func open() async throws -> Address {
    let address: Address?
    do {
      (address, fixAddress) = try await ports.open(
        http: configuration.servesHTTP ? configuration.listen : nil, fix: configuration.fix,
        hasTLS: configuration.tls != nil, isExposed: configuration.isExposed)
    } catch {
      await ports.close()
      throw error
    }
    upstream.connection.start()
    await marketData.start { [cluster, self] id in
      await cluster.keep(to: id)
      await noteNewNode()
    }
    fixPort.startWatching(tasks)
    return address ?? configuration.listen
  }

  /// Orders may become final there, whatever the last node said.
  private func noteNewNode() { sessions.monitor.isFinalityStopped = false }

  /// Notifies the sockets, then closes everything.
  package nonisolated func stop() async {
    await close()
    // Nothing of this actor runs after its loop.
    executor.close()
    try? await group.shutdownGracefully()
  }

  private func close() async {
    verifier.stop()
    await ports.close()
    // The orders of lost FIX sessions are being cancelled.
    await tasks.wait(milliseconds: 1_000)
    await statements.stop()
    await sessions.stop()
    await marketData.stop()
    await cluster.stop()
    await tasks.wait(milliseconds: Listener.stoppingSeconds * 1_000)
  }

  /// Replaces the keys. Sockets and listen keys of one that is gone or has changed end.
  func setKeys(_ new: [AccountKey]) { setKeys(table: GatewayKeyTable(new)) }

  package func setKeys(table: GatewayKeyTable) { sessions.withdrawCommands(of: access.setKeys(table)) }

  /// Changes some keys and limits, in a time that does not grow with the number of the others.
  /// - Parameter changes: by name; nil removes a key.
  package func changeKeys(_ changes: [String: AccountKey?], limits: [AccountID: AccountLimits]) {
    sessions.withdrawCommands(of: access.changeKeys(changes, limits: limits))
  }

  /// Any key may have been removed, so no command in flight goes to a node again.
  package func withdrawAllCommands() { sessions.withdrawCommands(of: nil) }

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
}
