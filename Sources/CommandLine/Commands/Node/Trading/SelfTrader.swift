import CommandSupport
import RialtoClient
import RialtoPeer
import Server
import TraderCommands

/// Sends random orders at a constant rate to the node in this process, and reports their results.
///
/// It waits while the node accepts no orders, and ends only when its task is cancelled.
struct SelfTrader {
  private struct Wait {
    let since = ContinuousClock.now
    var reportAt = ContinuousClock.now + quietWait
    var isReported = false
  }

  private static let retryPause = Duration.milliseconds(10)
  /// A join or a view change takes less, so a shorter wait is not reported.
  private static let quietWait = Duration.seconds(3)
  private static let longRetryPause = Duration.milliseconds(200)

  private let server: NodeServer
  private let outline: LatestOutline
  /// Nil for the default of the cluster.
  private let symbol: Symbol?
  private let every: Duration
  private let say: @Sendable (String) -> Void
  private var generator: SeededGenerator
  private var hasTraded = false
  private var wait: Wait?

  /// - Parameter say: prints a line.
  /// - Throws: `CommandError` if the symbol is not valid.
  init(
    at server: NodeServer, _ outline: LatestOutline, symbol: String?, every: TimeSpan, seed: UInt64,
    say: @escaping @Sendable (String) -> Void
  ) throws {
    (self.server, self.outline, self.say, generator) = (server, outline, say, SeededGenerator(seed: seed))
    (self.symbol, self.every) = (try symbol.map(parseSymbol), .milliseconds(every.milliseconds))
  }

  func start() -> Task<Void, Never> {
    Task {
      var trader = self
      while !Task.isCancelled {
        do { try await trader.connectAndTrade() } catch {
          await trader.pause(because: (error as? ClientError)?.cause ?? "\(error)")
        }
      }
    }
  }

  private mutating func connectAndTrade() async throws {
    let node = outline.value
    guard node.refusal == nil, let account = outline.account else {
      throw CommandError(node.refusal ?? "this node is not a member")
    }
    let client = try await RialtoClient.connect(
      to: server.address, account: account, name: "flow",
      credential: server.credential)
    client.setUpdates(false)
    do { try await trade(through: client) } catch {
      await client.close()
      throw error
    }
  }

  private mutating func trade(through client: RialtoClient) async throws -> Never {
    let market = try await finalMarket(at: client)
    var updates = try await client.accountUpdates().makeAsyncIterator()
    // The subscription holds from its first update on.
    _ = try await updates.next()
    let gap = hasTraded ? " again; fills during the interruption are not shown" : ""
    say("trading \(market.instrument.symbol) as account \(client.account)\(gap)")
    if market.instrument.funding != nil, !hasTraded {
      say("its orders need money: `rialto funds deposit AMOUNT ASSET --account \(client.account) --id ID`")
    }
    (hasTraded, wait) = (true, nil)
    let (outline, say) = (outline, say)
    let reader = Task { [updates] in
      var updates = updates
      while let update = try? await updates.next() {
        guard case .entries(let entries) = update else { continue }
        let text = TradingText(market: market, names: outline.value.names)
        entries.flatMap(\.events).compactMap(text.line).forEach(say)
      }
      await client.close()
    }
    defer { reader.cancel() }
    var strategy = RandomStrategy(market, account: client.account, seed: generator.next())
    while true {
      let next = ContinuousClock.now + every
      do throws(ClientError) {
        try await place(&strategy, in: market, through: client)
      } catch {
        if error.endsConnection || Task.isCancelled { throw error }
        await pause(because: error.cause)
        continue
      }
      if wait.take()?.isReported == true { say("trading again") }
      try await Task.sleep(until: next)
    }
  }

  private func place(
    _ strategy: inout RandomStrategy, in market: InstrumentRecord, through client: RialtoClient
  ) async throws(ClientError) {
    let book = try await client.book(symbol: market.instrument.symbol).sides
    let open = try await client.openOrders().filter { $0.instrument == market.dot }
    let commands = strategy.commands(book: book, open: open)
    switch (try await client.submit(commands).last, commands.last) {
    case (.accepted(let acceptance)?, .order(let order)?) where !outline.value.hasQuorum:
      let terms = TradingText(market: market, names: []).terms(
        order.side, lots: order.quantityLots, priceTicks: order.priceTicks)
      say("order \(acceptance.dot): \(terms), tentative")
    case (.refused(let refusal)?, _): throw .requestRefused(refusal)
    case (.unknown(let error)?, _): throw error
    default: break
    }
  }

  private func finalMarket(at client: RialtoClient) async throws -> InstrumentRecord {
    let name = if let symbol { symbol } else { try await Instruments.randomSymbol(at: client) }
    let (market, isNew) = try await Instruments.findOrDefineForFlow(Instruments.standard(name), at: [client])
    if isNew { say("defined \(name); its orders need no money") }
    return market
  }

  private mutating func pause(because cause: String) async {
    var wait = wait ?? Wait()
    // The node itself reports a missing quorum.
    if !outline.value.hasQuorum { wait.reportAt = .now + Self.quietWait }
    if !wait.isReported, wait.reportAt < .now, !Task.isCancelled {
      wait.isReported = true
      say("not trading for now: \(cause)")
    }
    self.wait = wait
    try? await Task.sleep(for: wait.since + Self.quietWait < .now ? Self.longRetryPause : Self.retryPause)
  }
}
