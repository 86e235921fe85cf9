import NIOCore
import RialtoClient

/// The connection that supplies market data.
extension Gateway {
  /// How long a request waits for a node before it is refused.
  static let nodeTimeoutMilliseconds: Int64 = 2_000
  private static let reconnectMilliseconds: Int64 = 250
  /// How long a request waits for a new node to reach what accounts saw at the one before.
  private static let formerNodeMilliseconds: UInt64 = 500

  /// Connects to the chosen node in the background, and again whenever the connection ends.
  func startMarket() async {
    await chooser.start()
    market.connectionTask = Task { await keepMarketConnected() }
    let round = TimeAmount.milliseconds(Self.roundMilliseconds)
    market.timer = loop.scheduleRepeatedTask(initialDelay: round, delay: round) { [weak self] _ in
      self?.assumeIsolated { $0.notifyFollowers() }
    }
  }

  /// Returns once nothing of it runs any more, since the event loop ends next.
  func stopMarket() async {
    market.connectionTask?.cancel()
    market.timer?.cancel()
    let client = market.client.take()
    market.refusal = "This gateway is stopping."
    wakeCandleReaders()
    await chooser.close()
    await client?.close()
    await market.connectionTask?.value
  }

  private func keepMarketConnected() async {
    var attempts = 0
    while !Task.isCancelled {
      attempts += 1
      let (ends, end) = AsyncStream.makeStream(of: ClientError.self)
      var reached: RialtoClient?
      do throws(ClientError) {
        let (client, address) = try await chooser.connect(account: AccountID(0))
        reached = client
        await survey.keep(to: client.clusterID)
        try await followMarket(client, end)
        (market.client, market.end, market.node, reached) = (client, end, address, nil)
        accounts.isFinalityStopped = false
        logger.info("market connected", metadata: ["node": "\(address)"])
        for await error in ends { throw error }
      } catch {
        if market.refusal != "\(error)" { logger.info("market not connected", metadata: ["reason": "\(error)"]) }
        market.refusal = "\(error)"
        // Only the chooser closes the connection, when it has found a better node.
        market.isMoving = error == .closed
      }
      let ended = market.client.take() ?? reached
      market.tape.disconnect()
      await ended?.close()
      if market.isMoving { continue }
      await chooser.review(avoidsChosen: reached != nil)
      if attempts % configuration.nodes.count == 0 {
        try? await Task.sleep(for: .milliseconds(Self.reconnectMilliseconds))
      }
    }
  }

  /// Returns once the connection has told the instruments, and all books and trades up to now if they are needed.
  /// - Parameter end: takes the reason when the connection ends.
  private func followMarket(
    _ client: RialtoClient, _ end: AsyncStream<ClientError>.Continuation
  ) async throws(ClientError) {
    client.setUpdates(false)
    // The last node may have told trades of a wrong book. This one has the newest in memory.
    (market.trades, market.candles) = ([:], [:])
    market.clock = try await client.clock()
    market.finalListings = nil
    market.take(try await client.listings(level: .tentative))
    if client.keepsMoney {
      _ = try await client.followCatalog { [weak self] result in
        switch result {
        case .success(let catalog): self?.assumeIsolated { $0.take(catalog) }
        case .failure(let error): end.yield(error)
        }
      }
    }
    try await client.ping()
    // No suspension follows this check: a socket that opens while there is no connection does not subscribe itself.
    if needsMarketData(of: client) { try await followMarketData(client, end) } else { forgetMarketData() }
  }

  /// Returns once the connection has told all books and trades up to now.
  private func followMarketData(
    _ client: RialtoClient, _ end: AsyncStream<ClientError>.Continuation
  ) async throws(ClientError) {
    var ids: [UInt64] = []
    market.subscriptions = nil
    do throws(ClientError) {
      ids.append(
        try await client.followLevels { [weak self] result in
          switch result {
          case .success(let event): self?.assumeIsolated { $0.take(event) }
          case .failure(let error):
            // A refusal to begin is thrown, and leaves the connection usable.
            if error.refusalCode == nil || self?.assumeIsolated({ $0.followsMarketData }) == true { end.yield(error) }
          }
        })
      ids.append(
        try await client.follow(.tape) { [weak self] result in
          do {
            let update = try TapeUpdate(bytes: try result.get())
            self?.assumeIsolated { $0.take(update) }
          } catch {
            end.yield(error as? ClientError ?? .protocolViolation("\(error)"))
          }
        })
      try await client.ping()
      try await readMissingTrades(client)
      try await catchUp()
    } catch {
      ids.forEach(client.unfollow)
      market.tape.disconnect()
      throw error
    }
    market.subscriptions = (client, ids)
  }

  // MARK: Updates from the node

  private func take(_ catalog: Catalog) {
    market.take(ledgerAssets: catalog.assets)
    market.finalListings = catalog.listings
    renewListings()
  }

  /// Asks for the newest list unless the gateway has the final one. Also called once a second, since a node does not
  /// tell when a definition or a change becomes void.
  func renewListings() {
    if market.differsFromFinal { Task { try await synchronizeMarket(withInstruments: true) } }
  }

  private func take(_ event: MarketEvent) {
    let symbol: Symbol
    let now = market.milliseconds
    switch event {
    case .snapshot(let snapshot):
      symbol = snapshot.symbol
      market.books[symbol, default: LiveBook(milliseconds: now)].replace(with: snapshot.sides, milliseconds: now)
    case .change(let change):
      symbol = change.symbol
      if change.levels.isEmpty { return }
      market.books[symbol, default: LiveBook(milliseconds: now)].change(change.levels, milliseconds: now)
    }
    guard let book = market.books[symbol] else { return }
    guard let asked = market.markets[symbol], asked.status != .delisted || book.isEmpty else {
      // It was defined after the list was asked for.
      Task { try await synchronizeMarket(withInstruments: true) }
      return
    }
    market.newestUpdate = max(market.newestUpdate, book.update)
    guard book.bestUpdate == book.update else { return }
    for feed in market.followers.feed(asked.dot, .bookTicker) { publish(feed, asked, now) }
  }

  private func take(_ update: TapeUpdate) {
    take(market.tape.take(update), mayContinue: update.trades.count == ClientLimits.tradesMax)
  }

  /// - Parameter mayContinue: more trades of the same entry may follow.
  private func take(_ trades: [StoredFill], mayContinue: Bool = false) {
    var rest = trades[...]
    while let first = rest.first {
      let run = rest.prefix { $0.instrument == first.instrument }
      rest = rest.dropFirst(run.count)
      market.trades[first.instrument, default: RecentTrades()].add(run)
      market.candles[first.instrument]?.add(run)
      publish(run, of: first.instrument, mayContinue: mayContinue && rest.isEmpty)
    }
  }

  /// Clocks drift.
  func renewClock() {
    guard let client = market.client else { return }
    Task { market.clock = try await client.clock() }
  }

  /// A node begins with the best levels. When most of those are gone, this asks for the next ones.
  func readDeeperLevels(of symbol: Symbol) {
    guard let client = market.client else { return }
    Task {
      let id = try await client.followLevels(of: symbol) { [weak self] result in
        if case .success(let event) = result { self?.assumeIsolated { $0.take(event) } }
      }
      defer { client.unfollow(id) }
      try await client.ping()
    }
  }

  /// Reads what happened while no node was connected, so that nobody misses a trade.
  private func readMissingTrades(_ client: RialtoClient) async throws(ClientError) {
    guard let missing = market.tape.missing else { return }
    var trades: [StoredFill]?
    do throws(ClientError) {
      if missing.count <= TradeSequence.missingMax { trades = try await readTrades(missing, client) }
    } catch {
      // The market must not wait for history that the node lacks.
      guard case .requestRefused = error else { throw error }
    }
    if trades == nil { (market.trades, market.candles) = ([:], [:]) }
    take(market.tape.fill(trades ?? []))
  }

  private func readTrades(
    _ numbers: ClosedRange<UInt64>, _ client: RialtoClient
  ) async throws(ClientError) -> [StoredFill] {
    var trades: [StoredFill] = []
    for instrument in market.markets.includingDelisted {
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
    while market.tape.isAheadOfNode {
      guard .now < deadline else { throw .timedOut(milliseconds: Self.nodeTimeoutMilliseconds) }
      try? await Task.sleep(for: .milliseconds(10))
    }
  }

  // MARK: Up to now

  /// Waits until the gateway knows everything that had happened at the node before this call.
  ///
  /// One question to the node serves all calls that came before it.
  /// - Throws: -1001 if no node answers.
  func synchronizeMarket(withInstruments: Bool = false) async throws(APIError) {
    let isReached = await withCheckedContinuation { continuation in
      market.waiting.append(continuation)
      if withInstruments { market.wantsInstruments = true }
      if !market.isSynchronizing {
        market.isSynchronizing = true
        Task { await synchronizeWaiters() }
      }
    }
    guard isReached else { throw unreachable(market.refusal) }
  }

  private func synchronizeWaiters() async {
    while !market.waiting.isEmpty {
      let waiting = exchange(&market.waiting, with: [])
      let isReached = await reachNode()
      for continuation in waiting { continuation.resume(returning: isReached) }
      // Each question may cause an update of every book. Numbers of updates must not run ahead of the clock, or they
      // would be lower after a restart.
      if market.newestUpdate > market.milliseconds { try? await Task.sleep(for: .milliseconds(1)) }
    }
    market.isSynchronizing = false
  }

  /// A failure concerns only the calls that need books or trades.
  private func beginMarketDataIfNeeded(_ client: RialtoClient) async {
    guard client === market.client, !followsMarketData, needsMarketData(of: client), let end = market.end else {
      return
    }
    do throws(ClientError) {
      try await followMarketData(client, end)
    } catch {
      market.refusal = "\(error)"
    }
  }

  private func reachNode() async -> Bool {
    let deadline = ContinuousClock.now + .milliseconds(Self.nodeTimeoutMilliseconds)
    while market.connectionTask?.isCancelled == false {
      if let client = market.client {
        do throws(ClientError) {
          if market.wantsInstruments {
            market.wantsInstruments = false
            market.take(try await client.listings(level: .tentative))
          }
          if let stamp = accounts.stampOfFormerNode.take() {
            _ = try await client.finalStamp(level: .atLeast(stamp, waitMilliseconds: Self.formerNodeMilliseconds))
          }
          await beginMarketDataIfNeeded(client)
          try await client.ping()
          return true
        } catch {
          // The next node may answer.
          market.refusal = "\(error)"
          market.wantsInstruments = true
        }
      }
      guard .now < deadline else { break }
      try? await Task.sleep(for: .milliseconds(10))
    }
    return false
  }
}
