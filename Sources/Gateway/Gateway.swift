import NIOCore
import NIOPosix
import RialtoClient

/// Speaks HTTP, WebSocket and FIX for a node, as a client of it.
///
/// It starts and stops its parts, and answers the requests that the `Router` passes on.
///
/// One event loop is the executor of all parts: a call from one to another, or from a channel's handler with
/// `assumeIsolated`, stays on the thread, and so does an `await`.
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
  private var ports: Ports?
  /// With the port that it has.
  package private(set) var fixAddress: Address?

  var listener: Listener? { ports?.listener }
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
    let listener = Listener(Router(trading, verifier, origins, sideRoutes: self))
    let ports = Ports(configuration, listener, on: loop)
    self.ports = ports
    let address: Address?
    do {
      (address, fixAddress) = try await ports.open(
        http: configuration.servesHTTP ? configuration.listen : nil, fix: configuration.fix)
    } catch {
      await ports.close(trading)
      self.ports = nil
      throw error
    }
    upstream.connection.start()
    await marketData.start { [cluster, trading] id in
      await cluster.survey.keep(to: id)
      await trading.noteNewNode()
    }
    ports.fixPort?.startWatching(listener.fix.tasks)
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
    await ports?.close(trading)
    let tasks = ports.take()?.listener.fix.tasks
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

  // MARK: Readiness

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
    await ports?.fixPort?.listen(trading)
    return JSON.object { $0["ready"] = true }
  }
}
