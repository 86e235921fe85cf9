import Logging
import NIOCore

/// The gateway's copy of instruments, books, trades and candles, and the connection that supplies it.
actor MarketData: LoopActor {
  /// How long a request waits for a node before it is refused.
  private static let nodeTimeoutMilliseconds: Int64 = 2_000
  private static let reconnectMilliseconds: Int64 = 250

  nonisolated let catalog = MarketCatalog()
  nonisolated let pasts: [Dot: any MarketPast]
  nonisolated let executor: LoopExecutor
  private let upstream: Upstream
  private let silence: SilenceWatch
  private let logger: Logger

  /// Nil while the gateway looks for a node that answers.
  private(set) var client: RialtoClient?
  /// Takes the reason when that connection ends.
  private var end: AsyncStream<ClientError>.Continuation?
  /// Where that node is.
  private(set) var node: Address
  /// Why there is none.
  private(set) var refusal = "No node has answered yet."
  /// A working lane has ended, and the next one has not failed yet.
  private var isMoving = false
  private var connectionTask: Task<Void, Never>?
  private lazy var timer = Alarm(on: executor.loop)

  private var demand = MarketDemand()
  /// The subscriptions to books and trades, once they have delivered their initial state. They may belong to a lost
  /// connection.
  private var subscriptions: (client: RialtoClient, ids: [UInt64])?
  var books: [Symbol: LiveBook] = [:]
  /// The highest number of an update in any book.
  private var newestUpdate: UInt64 = 0
  private(set) var tape = TradeSequence()
  var recentTrades: [Dot: RecentTrades] = [:]
  var followers = MarketFollowers()
  /// By instrument.
  private var watchers: [Dot: [ObjectIdentifier: any MarketWatcher]] = [:]
  /// Only of instruments whose candles or tickers somebody has asked for.
  var candleBooks: [Dot: CandleBook] = [:]
  /// Instruments whose candles lack older trades, in turn.
  var candlesToFill: [Dot] = []
  var candleReaders: [CheckedContinuation<Void, Never>] = []

  /// Calls that wait until the gateway knows everything that has happened at the node.
  private var waiting: [CheckedContinuation<APIError?, Never>] = []
  /// Those of them whose query is in flight.
  private var asking: [CheckedContinuation<APIError?, Never>] = []
  private var wantsInstruments = false
  private var isSynchronizing = false

  init(_ configuration: GatewayConfiguration, _ upstream: Upstream, _ silence: SilenceWatch, on executor: LoopExecutor)
  {
    (self.upstream, self.silence, self.executor) = (upstream, silence, executor)
    (logger, node, pasts) = (configuration.logger, configuration.nodes[0], configuration.pasts)
  }

  /// The book is empty if the node has not sent one.
  func book(of market: Market) -> LiveBook {
    if let book = books[market.instrument.symbol] { return book }
    let book = LiveBook(milliseconds: catalog.milliseconds)
    books[market.instrument.symbol] = book
    return book
  }

  // MARK: The connection

  var isRunning: Bool { connectionTask?.isCancelled == false }
  var unreachable: APIError { upstream.unreachable(refusal) }

  /// The error for an instrument that the node does not know. A stale node may have missed its definition.
  func unknownSymbol() async -> APIError {
    if upstream.connection.isKnownCurrent { return .symbol }
    do throws(APIError) {
      let cause = try await silence.unlessSilent { [upstream] _ in await upstream.connection.staleness() }
      return cause.map(APIError.stale) ?? .symbol
    } catch {
      return error
    }
  }

  /// - Parameter address: nil for any node.
  func client(at address: Address?) -> RialtoClient? { address ?? node == node ? client : nil }

  /// Opens a lane in the background, and another whenever that ends.
  /// - Parameter onConnect: takes the id of the cluster, whenever a node has answered.
  func start(onConnect: @escaping @Sendable (Hash256) async -> Void) {
    connectionTask = Task { await keepMarketConnected(onConnect) }
    scheduleRound()
  }

  private func scheduleRound() {
    timer.set(for: .now() + .milliseconds(Self.roundMilliseconds)) { [self] in
      scheduleRound()
      notifyFollowers()
    }
  }

  /// Returns once nothing of it runs any more, since the event loop ends next.
  func stop() async {
    connectionTask?.cancel()
    timer.cancel()
    client = nil
    refusal = "This gateway is stopping."
    wakeCandleReaders()
    await upstream.connection.close()
    await connectionTask?.value
  }

  private func keepMarketConnected(_ onConnect: @Sendable (Hash256) async -> Void) async {
    while !Task.isCancelled {
      let (ends, end) = AsyncStream.makeStream(of: ClientError.self)
      var reached: RialtoClient?
      do throws(ClientError) {
        let client = try await upstream.connection.openLane()
        reached = client
        await onConnect(client.clusterID)
        try await followMarket(client, end)
        (self.client, self.end, node, reached) = (client, end, client.address, nil)
        logger.info("market connected", metadata: ["node": "\(node)"])
        for await error in ends { throw error }
      } catch {
        if refusal != error.cause { logger.info("market not connected", metadata: ["reason": "\(error.cause)"]) }
        (refusal, isMoving) = (error.cause, client != nil)
        if case .goodbye(ClientError.wrongBookGoodbye) = error { tape.distrust() }
      }
      let ended = client.take() ?? reached
      tape.disconnect()
      await ended?.close()
      if !isMoving { try? await Task.sleep(for: .milliseconds(Self.reconnectMilliseconds)) }
    }
  }

  /// Returns once the connection has delivered the instruments, and all books and trades up to now if they are needed.
  /// - Parameter end: receives the reason when the connection ends.
  private func followMarket(
    _ client: RialtoClient, _ end: AsyncStream<ClientError>.Continuation
  ) async throws(ClientError) {
    client.setUpdates(false)
    // The previous node may have sent trades from a wrong book. The new node has the newest trades in memory.
    (recentTrades, candleBooks) = ([:], [:])
    catalog.clock = try await client.clock()
    catalog.finalListings = nil
    catalog.update(from: try await client.listings(level: .tentative))
    _ = try await client.followCatalog { [weak self] result in
      switch result {
      case .success(let catalog): self?.assumeIsolated { $0.updateCatalog(from: catalog) }
      case .failure(let error): end.yield(error)
      }
    }
    try await client.ping()
    // No suspension follows this check: a socket that opens while there is no connection does not subscribe itself.
    if demand.exists(atMilliseconds: Uptime.milliseconds) {
      try await followMarketData(client, end)
    } else {
      forgetMarketData()
    }
  }

  /// Returns once the connection has delivered all books and trades up to now.
  private func followMarketData(
    _ client: RialtoClient, _ end: AsyncStream<ClientError>.Continuation
  ) async throws(ClientError) {
    var ids: [UInt64] = []
    subscriptions = nil
    do throws(ClientError) {
      ids.append(
        try await client.followLevels { [weak self] result in
          switch result {
          case .success(let event): self?.assumeIsolated { $0.updateBook(with: event) }
          case .failure(let error):
            // A refusal to begin is thrown, and leaves the connection usable.
            if error.refusalCode == nil || self?.assumeIsolated({ $0.followsMarketData }) == true { end.yield(error) }
          }
        })
      ids.append(
        try await client.follow(.tape) { [weak self] result in
          do {
            let update = try TapeUpdate(bytes: try result.get())
            self?.assumeIsolated { $0.receive(update) }
          } catch {
            end.yield(error as? ClientError ?? .protocolViolation("\(error)"))
          }
        })
      try await client.ping()
      try await readMissingTrades(client)
      try await catchUp()
    } catch {
      ids.forEach(client.unfollow)
      tape.disconnect()
      throw error
    }
    subscriptions = (client, ids)
  }

  // MARK: Following books and trades, only while somebody needs them

  /// Whether a node is available to send books and trades, but the gateway has not subscribed to them.
  var isResting: Bool { !followsMarketData && (client != nil || isMoving) }

  var followsMarketData: Bool { client != nil && subscriptions?.client === client }

  /// As `synchronize`, and with all books and trades. Call it before reading any of them.
  func synchronizeBooks() async throws(APIError) {
    demand.noteUse(atMilliseconds: Uptime.milliseconds)
    try await synchronize()
    // The node has refused a subscription.
    if subscriptions == nil { throw unreachable }
  }

  /// Called once a second. Ends the subscriptions that nobody needs, and repeats those that the node has refused.
  func tendMarketData(atMilliseconds now: Int64 = Uptime.milliseconds) {
    guard client != nil, !isSynchronizing else { return }
    if !demand.exists(atMilliseconds: now) {
      if candlesToFill.isEmpty { forgetMarketData() }
    } else if !followsMarketData {
      Task { try await synchronize() }
    }
  }

  private func forgetMarketData() {
    if let (client, ids) = subscriptions.take() { ids.forEach(client.unfollow) }
    (books, tape, recentTrades, candleBooks) = ([:], TradeSequence(), [:], [:])
  }

  /// Books and trades are followed from now until `removeSocket`.
  func addSocket() { demand.addSocket() }
  func removeSocket() { demand.removeSocket(atMilliseconds: Uptime.milliseconds) }

  /// A watcher counts as a socket.
  func watch(_ instrument: Dot, _ watcher: any MarketWatcher) {
    watchers[instrument, default: [:]][ObjectIdentifier(watcher)] = watcher
    addSocket()
  }

  func unwatch(_ instrument: Dot, _ watcher: any MarketWatcher) {
    watchers[instrument]?[ObjectIdentifier(watcher)] = nil
    removeSocket()
  }

  // MARK: Updates from the node

  private func updateCatalog(from final: Catalog) {
    catalog.add(ledgerAssets: final.assets)
    catalog.finalListings = final.listings
    renewListings()
  }

  /// Requests the newest list of instruments unless the gateway has the final one. Also called once per second, since a
  /// node does not report when a definition or a change becomes void.
  func renewListings() {
    if catalog.differsFromFinal { Task { try await synchronize(withInstruments: true) } }
  }

  private func updateBook(with event: MarketEvent) {
    let symbol: Symbol
    let now = catalog.milliseconds
    switch event {
    case .snapshot(let snapshot):
      symbol = snapshot.symbol
      books[symbol, default: LiveBook(milliseconds: now)].replace(with: snapshot.sides, milliseconds: now)
    case .change(let change):
      symbol = change.symbol
      if change.levels.isEmpty { return }
      books[symbol, default: LiveBook(milliseconds: now)].change(change.levels, milliseconds: now)
    }
    guard let book = books[symbol] else { return }
    guard let asked = catalog.markets[symbol], asked.status != .delisted || book.isEmpty else {
      // It was defined after the list was asked for.
      Task { try await synchronize(withInstruments: true) }
      return
    }
    newestUpdate = max(newestUpdate, book.update)
    for (_, watcher) in watchers[asked.dot] ?? [:] { watcher.noteBookChange() }
    guard book.bestUpdate == book.update else { return }
    for feed in followers.feed(asked.dot, .bookTicker) { publish(feed, asked, now) }
  }

  private func receive(_ update: TapeUpdate) {
    distribute(tape.merge(update), mayContinue: update.trades.count == ClientLimits.tradesMax)
  }

  /// - Parameter mayContinue: more trades of the same entry may follow.
  private func distribute(_ trades: [StoredFill], mayContinue: Bool = false) {
    var rest = trades[...]
    while let first = rest.first {
      let run = rest.prefix { $0.instrument == first.instrument }
      rest = rest.dropFirst(run.count)
      recentTrades[first.instrument, default: RecentTrades()].add(run)
      candleBooks[first.instrument]?.add(run)
      for (_, watcher) in watchers[first.instrument] ?? [:] { watcher.receive(run) }
      publish(run, of: first.instrument, mayContinue: mayContinue && rest.isEmpty)
    }
  }

  /// Clocks drift.
  func renewClock() {
    guard let client else { return }
    Task { catalog.clock = try await client.clock() }
  }

  /// A node begins with the best levels. When most of those are gone, this asks for the next ones.
  func readDeeperLevels(of symbol: Symbol) {
    guard let client else { return }
    Task {
      let id = try await client.followLevels(of: symbol) { [weak self] result in
        if case .success(let event) = result { self?.assumeIsolated { $0.updateBook(with: event) } }
      }
      defer { client.unfollow(id) }
      try await client.ping()
    }
  }

  /// Reads what happened while no node was connected, so that nobody misses a trade.
  private func readMissingTrades(_ client: RialtoClient) async throws(ClientError) {
    guard let missing = tape.missing else { return }
    var trades: [StoredFill]?
    do throws(ClientError) {
      if missing.count <= TradeSequence.missingMax { trades = try await readTrades(missing, client) }
    } catch {
      // The market must not wait for history that the node lacks.
      guard case .requestRefused = error else { throw error }
    }
    if trades == nil {
      (recentTrades, candleBooks) = ([:], [:])
      for watcher in watchers.values.flatMap(\.values) { watcher.missTrades() }
    }
    distribute(tape.fill(trades ?? []))
  }

  private func readTrades(
    _ numbers: ClosedRange<UInt64>, _ client: RialtoClient
  ) async throws(ClientError) -> [StoredFill] {
    var trades: [StoredFill] = []
    for instrument in catalog.markets.includingDelisted {
      var window = HistoryWindow(first: numbers.lowerBound, count: HistoryWindow.countMax)
      while window.first <= numbers.upperBound {
        let page = try await client.tradeHistory(of: instrument.dot, window)
        trades += page.prefix { $0.number <= numbers.upperBound }
        guard page.count == window.count, let last = page.last else { break }
        window.first = last.number + 1
      }
    }
    return trades.sorted { $0.number < $1.number }
  }

  /// Waits for a node that is behind the previous one: it would show less than clients have seen.
  private func catchUp() async throws(ClientError) {
    let deadline = ContinuousClock.now + .milliseconds(Self.nodeTimeoutMilliseconds)
    while tape.isAheadOfNode {
      guard .now < deadline else { throw .timedOut(milliseconds: Self.nodeTimeoutMilliseconds) }
      try? await Task.sleep(for: .milliseconds(10))
    }
  }

  // MARK: Up to now

  /// - Throws: 503 and why, if there is no connection and the gateway is not just moving to another node.
  func connectedClient() async throws(APIError) -> RialtoClient {
    if isMoving, client == nil { try? await synchronize() }
    guard let client else { throw .notReady(refusal) }
    return client
  }

  /// Waits until the gateway has received everything that had happened at the node before this call.
  ///
  /// One query to the node serves all calls that came before it.
  /// - Throws: -1001 if no node answers.
  func synchronize(withInstruments: Bool = false) async throws(APIError) {
    let watch = silence.begin { [self] error in assumeIsolated { $0.refuseWaiters(error) } }
    defer { silence.end(watch) }
    let error: APIError? = await withCheckedContinuation { continuation in
      waiting.append(continuation)
      if withInstruments { wantsInstruments = true }
      if !isSynchronizing {
        isSynchronizing = true
        Task { await synchronizeWaiters() }
      }
    }
    if let error { throw error }
  }

  private func refuseWaiters(_ error: APIError) {
    for waiter in exchange(&asking, with: []) + exchange(&waiting, with: []) { waiter.resume(returning: error) }
  }

  private func synchronizeWaiters() async {
    while !waiting.isEmpty {
      asking = exchange(&waiting, with: [])
      let error = await reachNode() ? nil : unreachable
      for waiter in exchange(&asking, with: []) { waiter.resume(returning: error) }
      // Each query may cause an update of every book. Update numbers must not run ahead of the clock, or they would be
      // lower after a restart.
      if newestUpdate > catalog.milliseconds { try? await Task.sleep(for: .milliseconds(1)) }
    }
    isSynchronizing = false
  }

  /// A failure concerns only the calls that need books or trades.
  private func beginMarketDataIfNeeded(_ client: RialtoClient) async {
    guard client === self.client, !followsMarketData, demand.exists(atMilliseconds: Uptime.milliseconds), let end else {
      return
    }
    do throws(ClientError) {
      try await followMarketData(client, end)
    } catch {
      refusal = "\(error)"
    }
  }

  private func reachNode() async -> Bool {
    let deadline = ContinuousClock.now + .milliseconds(Self.nodeTimeoutMilliseconds)
    while isRunning {
      if let client {
        do throws(ClientError) {
          if wantsInstruments {
            wantsInstruments = false
            catalog.update(from: try await client.listings(level: .tentative))
          }
          await beginMarketDataIfNeeded(client)
          try await client.ping()
          return true
        } catch {
          // The next node may answer.
          refusal = "\(error)"
          wantsInstruments = true
        }
      }
      guard .now < deadline else { break }
      try? await Task.sleep(for: .milliseconds(10))
    }
    return false
  }
}
