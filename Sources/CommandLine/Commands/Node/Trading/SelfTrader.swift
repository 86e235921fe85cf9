import CommandSupport
import RialtoClient
import RialtoPeer
import Server
import TraderCommands

/// Trades for the account of the node in this process: it sends random orders at a constant rate, and typed ones.
///
/// It waits while the node accepts no orders, and ends only when its task is cancelled. `TradeReporter` prints the
/// results.
actor SelfTrader {
  struct Session: Sendable {
    let client: RialtoClient
    let market: InstrumentRecord
  }

  private struct Wait {
    let since = ContinuousClock.now
    var reportAt = ContinuousClock.now + SelfTrader.quietWait
    var isReported = false
  }

  private static let retryPause = Duration.milliseconds(10)
  /// A join or a view change takes less, so a shorter wait is not reported.
  private static let quietWait = Duration.seconds(3)
  private static let longRetryPause = Duration.milliseconds(200)
  /// How long a typed command waits for the node.
  private static let patience = Duration.seconds(10)
  /// The trader looks at the clock this often, and takes a gap of `suspensionMin` for Ctrl-Z or a laptop's sleep.
  private static let tick = Duration.milliseconds(100)
  private static let suspensionMin = Duration.seconds(1)

  private let server: NodeServer
  private let outline: LatestOutline
  private let reporter: TradeReporter
  /// Nil for the default of the cluster.
  private let symbol: Symbol?
  private let definesMarket: Bool
  private let every: Duration
  private let say: @Sendable (String) -> Void
  private var generator: SeededGenerator
  private var isRandom: Bool
  private var current: Session?
  private var hasTraded = false
  private var wait: Wait?
  private var obstacle = "this node is starting"
  /// Rises before and after each typed command, so that no random order is based on an older book.
  private var typedSteps = 0
  private var lastSeen = ContinuousClock.now
  private var wasSuspended = false

  /// - Parameters:
  ///   - directory: the node's data directory.
  ///   - isRandom: whether it starts with random orders.
  ///   - definesMarket: whether it may define the symbol without money in a secure cluster.
  ///   - say: prints a line.
  /// - Throws: `CommandError` if the symbol is not valid.
  init(
    at server: NodeServer, _ outline: LatestOutline, directory: String, symbol: String?, every: TimeSpan,
    isRandom: Bool = true, definesMarket: Bool = false, seed: UInt64, say: @escaping @Sendable (String) -> Void
  ) throws {
    self.server = server
    self.outline = outline
    self.symbol = try symbol.map(parseSymbol)
    self.every = .milliseconds(every.milliseconds)
    self.isRandom = isRandom
    self.definesMarket = definesMarket
    self.say = say
    generator = SeededGenerator(seed: seed)
    reporter = TradeReporter(at: server, outline, directory: directory, say: say)
  }

  nonisolated func start() -> Task<Void, Never> { Task { await run() } }

  // MARK: Typed commands

  func setRandom(_ isOn: Bool) { isRandom = isOn }

  /// Waits for the connection to the node. Use it to read; `place` and `cancel` write.
  /// - Throws: `CommandError`.
  func session() async throws -> Session {
    let deadline = ContinuousClock.now + Self.patience
    while true {
      if let current, !current.client.isClosed { return current }
      guard .now < deadline else { throw CommandError("not trading for now: \(obstacle)") }
      try await Task.sleep(for: Self.retryPause)
    }
  }

  /// Returns once the node has accepted the order.
  /// - Throws: `CommandError`.
  func place(_ order: Order) async throws {
    let session = try await session()
    let acceptance = try await submitTyped(.order(order), through: session.client)
    await reporter.note(order, acceptance, in: session)
  }

  /// Returns once the node has accepted the cancel.
  /// - Throws: `CommandError`, also if the order is unknown or has ended.
  func cancel(_ id: Dot) async throws {
    let client = try await session().client
    guard let order = try await find(id, at: client) else {
      throw CommandError("this peer has no order \(id); `orders` lists its orders")
    }
    guard !order.status.isTerminal else { throw CommandError("order \(id) is already \(order.status)") }
    await reporter.willCancel(order)
    let cancel = Cancel(account: client.account, target: .dot(id), targetStamp: order.stamp)
    let acceptance = try await submitTyped(.cancel(cancel), through: client)
    await reporter.note(cancelOf: id, acceptance)
  }

  /// The open orders and the `RecentOrders` in their tentative states, oldest first.
  /// - Throws: `CommandError`.
  func orders() async throws -> [OrderDetail] {
    let session = try await session()
    var orders: [OrderDetail] = []
    for id in await reporter.recentOrders(in: session) {
      // The id of a duplicate finds the order that it repeats.
      guard let order = try await find(id, at: session.client), !orders.contains(where: { $0.dot == order.dot }) else {
        continue
      }
      orders.append(order)
    }
    let open: [OrderDetail]
    do throws(ClientError) { open = try await session.client.openOrders() } catch { throw CommandError(error.cause) }
    // The list has a resubmitted order under its new id.
    let (ids, stamps) = (Set(orders.map(\.dot)), Set(orders.map(\.stamp)))
    orders += open.filter { $0.instrument == session.market.dot && !ids.contains($0.dot) && !stamps.contains($0.stamp) }
    return orders.sorted { $0.stamp < $1.stamp }
  }

  private func find(_ id: Dot, at client: RialtoClient) async throws -> OrderDetail? {
    do throws(ClientError) {
      return try await client.order(.dot(id))
    } catch {
      guard error.refusalCode == .notFound else { throw CommandError(error.cause) }
      return nil
    }
  }

  private func submitTyped(_ command: Command, through client: RialtoClient) async throws -> Acceptance {
    typedSteps += 1
    defer { typedSteps += 1 }
    await recoverIfSuspended(at: client)
    let deadline = ContinuousClock.now + Self.patience
    while true {
      let outcome: Outcome
      do throws(ClientError) { outcome = try await client.submit([command])[0] } catch { outcome = .unknown(error) }
      switch outcome {
      case .accepted(let acceptance): return acceptance
      case .unknown(let error): throw CommandError("\(error.cause); `orders` shows whether the command took effect")
      case .refused(let refusal):
        guard refusal.cause.isPassing, .now < deadline else { throw CommandError("refused: \(refusal.text)") }
        try await Task.sleep(for: Self.longRetryPause)
      }
    }
  }

  // MARK: The connection

  private func run() async {
    while !Task.isCancelled {
      do { try await connectAndTrade() } catch {
        await pause(because: (error as? ClientError)?.cause ?? "\(error)")
      }
    }
  }

  private func connectAndTrade() async throws {
    let node = outline.value
    guard node.refusal == nil, let account = outline.account else {
      throw CommandError(node.refusal ?? "this node is not a member")
    }
    let client = try await RialtoClient.connect(
      to: server.address, account: account, name: "flow",
      credential: server.credential)
    client.setUpdates(false)
    do { try await trade(through: client) } catch {
      current = nil
      await client.close()
      throw error
    }
  }

  private func trade(through client: RialtoClient) async throws -> Never {
    let session = Session(client: client, market: try await finalMarket(at: client))
    let updates = try await client.accountUpdates()
    // The subscription holds from its first update on.
    guard case .open(_, _, let trades, let through)? = try await updates.first(where: { @Sendable _ in true }) else {
      throw ClientError.closed
    }
    say("trading \(session.market.instrument.symbol) as account \(client.account)\(hasTraded ? " again" : "")")
    if session.market.instrument.funding != nil, !hasTraded {
      say("its orders need money: `rialto funds deposit AMOUNT ASSET --account \(client.account) --id ID`")
    }
    // After a reconnect the node may have been suspended too.
    if !hasTraded { lastSeen = .now }
    (current, hasTraded, wait) = (session, true, nil)
    let start = FillMark.Position(number: trades, stamp: through)
    try await withThrowingTaskGroup(of: Void.self) { [reporter] group in
      group.addTask { try await reporter.follow(updates, after: start, in: session) }
      group.addTask { try await reporter.watchTentative(in: session) }
      group.addTask { try await self.placeRandomOrders(in: session) }
      defer { group.cancelAll() }
      try await group.next()
    }
    throw ClientError.closed
  }

  private func finalMarket(at client: RialtoClient) async throws -> InstrumentRecord {
    let name = if let symbol { symbol } else { try await Instruments.randomSymbol(at: client) }
    let (market, isNew) = try await Instruments.findOrDefineForFlow(
      Instruments.standard(name), at: [client], evenIfSecure: definesMarket)
    if isNew { say("defined \(name); its orders need no money") }
    return market
  }

  private func pause(because cause: String) async {
    obstacle = cause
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

  // MARK: Random orders

  private func placeRandomOrders(in session: Session) async throws {
    var strategy = RandomStrategy(session.market, account: session.client.account, seed: generator.next())
    var due = ContinuousClock.now
    while true {
      await recoverIfSuspended(at: session.client)
      if isRandom, due <= .now {
        // Counted from now, so that no order is made up for after a pause.
        let next = ContinuousClock.now + every
        do throws(ClientError) {
          let isPlaced = try await placeRandomOrder(&strategy, in: session)
          due = isPlaced ? next : .now + Self.retryPause
        } catch {
          if error.endsConnection || Task.isCancelled { throw error }
          await pause(because: error.cause)
          continue
        }
        if wait.take()?.isReported == true { say("trading again") }
      }
      let soon = ContinuousClock.now + Self.tick
      try await Task.sleep(until: isRandom ? min(due, soon) : soon)
    }
  }

  /// - Returns: false if its choice was outdated before it could send it.
  private func placeRandomOrder(_ strategy: inout RandomStrategy, in session: Session) async throws(ClientError) -> Bool
  {
    let (client, steps) = (session.client, typedSteps)
    let book = try await client.book(symbol: session.market.instrument.symbol).sides
    let open = try await client.openOrders().filter { $0.instrument == session.market.dot }
    noteTime()
    guard isRandom, steps == typedSteps, steps.isMultiple(of: 2), !wasSuspended else { return false }
    let commands = strategy.commands(book: book, open: open)
    switch (try await client.submit(commands).last, commands.last) {
    case (.accepted(let acceptance)?, .order(let order)?): await reporter.note(order, acceptance, in: session)
    case (.refused(let refusal)?, _): throw .requestRefused(refusal)
    case (.unknown(let error)?, _): throw error
    default: break
    }
    return true
  }

  // MARK: Suspensions

  private func noteTime() {
    if lastSeen + Self.suspensionMin < .now { wasSuspended = true }
    lastSeen = .now
  }

  /// A node that wakes up does not know yet whether the others have dropped it. An order that it took then would be
  /// void, and the book might reject it. So wait until a quorum has answered, or for `quietWait`.
  private func recoverIfSuspended(at client: RialtoClient) async {
    noteTime()
    let deadline = ContinuousClock.now + Self.quietWait
    while wasSuspended {
      let isCurrent: Bool
      do throws(ClientError) { isCurrent = try await client.staleness(askingMajority: true) == nil } catch {
        isCurrent = false
      }
      if isCurrent || deadline < .now || Task.isCancelled { wasSuspended = false }
      if wasSuspended { try? await Task.sleep(for: Self.tick) }
      lastSeen = .now
    }
  }
}
