import Synchronization
import TestSupport
import Testing

@testable import RialtoClient

@Suite(.takesTurns, .endsIfItHangs)
struct ReconnectTests {
  private static let symbol = Symbol("A")!
  private static let foreign = SHA256().hash([1])

  private func named(_ id: UInt64) -> EngineCommand {
    .order(
      Order(
        instrument: Dot("0-1")!, account: AccountID(7), side: .buy, priceTicks: 1, quantityLots: 1,
        clientOrderID: ClientOrderID(id), clientTimeMilliseconds: 1))
  }

  private func connect(toAny addresses: [Address]) async throws -> RialtoClient {
    try await RialtoClient.connect(
      toAny: addresses, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds)
  }

  /// Submits with a callback, which also tells unknown outcomes.
  private func outcomes(_ commands: [EngineCommand], _ client: RialtoClient) async throws -> [String] {
    final class Reported: Sendable { let all = Mutex<[Int: [Outcome]]>([:]) }
    let reported = Reported()
    client.submit(commands) { position, outcome in reported.all.withLock { $0[position, default: []].append(outcome) } }
    try await eventually("all are answered") { reported.all.withLock { $0.count == commands.count } }
    return commands.indices.flatMap { position in reported.all.withLock { $0[position] ?? [] } }.map {
      switch $0 {
      case .accepted: "accepted"
      case .refused: "refused"
      case .unknown: "unknown"
      }
    }
  }

  // MARK: Choosing

  @Test func passesOverNodesThatAreDownOrNotReady() async throws {
    let (port, founding) = (try ReservedPort(), try await StandInNode())
    founding.set { $0.isDead = true }
    let (unready, ready) = (try await StandInNode(obstacle: "catching up"), try await StandInNode())
    let others = [port.address, founding.address, unready.address]
    #expect(
      try await connect(toAny: others + [ready.address]).address == ready.address)
    #expect(try await connect(toAny: others).address == unready.address)
    await #expect(throws: ClientError.refused(Refusal(.notReady, "dead"))) {
      try await connect(toAny: [founding.address, port.address])
    }
  }

  @Test func triesEveryAddressOfAName() async throws {
    let (port, name) = (try ReservedPort(), Address(host: "nodes", port: 1))
    let (unready, ready) = (try await StandInNode(obstacle: "catching up"), try await StandInNode())
    func choose(_ places: [Address]) async throws -> Address {
      let search = NodeSearch([name], statusMilliseconds: Patience.milliseconds, resolve: { _ in places }) {
        address throws(ClientError) in
        try await RialtoClient.connect(to: address, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds)
      }
      return try await search.choice().address
    }
    #expect(try await choose([port.address, unready.address, ready.address]) == ready.address)
    await #expect(throws: ClientError.connectFailed(name, reason: "Connection refused")) {
      try await choose([port.address, port.address])
    }
  }

  @Test func refusesAListOfTwoClusters() async throws {
    let (one, other) = (try await StandInNode(), try await StandInNode(clusterID: Self.foreign))
    let search = NodeSearch([one.address, other.address], statusMilliseconds: Patience.milliseconds) {
      address throws(ClientError) in
      try await RialtoClient.connect(to: address, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds)
    }
    await search.wait { _ in false }
    let text = "scripted (\(one.address)) and scripted (\(other.address)) belong to different clusters"
    await #expect(throws: ClientError.refused(Refusal(.cluster, text))) { try await search.choice() }
  }

  @Test func withoutAPolicyItEndsWithItsConnection() async throws {
    let (first, second) = (try await StandInNode(script: StandInNode.diesAtCommand), try await StandInNode())
    second.set { $0.isDead = true }
    let client = try await connect(toAny: [first.address, second.address])
    second.set { $0.isDead = false }
    #expect(try await outcomes([named(1)], client) == ["unknown"])
    #expect(client.isClosed && second.commands.isEmpty)
  }

  // MARK: Requests in flight

  @Test func sendsAgainOnlyWhatTakesEffectOnce() async throws {
    let (first, second) = (try await StandInNode(script: StandInNode.diesAtCommand), try await StandInNode())
    let client = try await reconnectingClient(first, second)
    let transfer = EngineCommand.transfer(
      Transfer(.deposit, Amount(units: 1), Asset("USD")!, account: AccountID(7), id: TransferID("t")!))
    let commands = [named(1), anOrder(2), .cancelAll(CancelAll(account: AccountID(7))), transfer, named(3)]
    #expect(try await outcomes(commands, client) == ["accepted", "unknown", "unknown", "accepted", "accepted"])
    #expect(second.commands == [named(1), transfer, named(3)] && client.address == second.address)
  }

  /// A copy could undo what another admin has changed since.
  @Test func aChangeOfTermsIsNotSentAgain() async throws {
    let (first, second) = (try await StandInNode(script: StandInNode.diesAtCommand), try await StandInNode())
    let client = try await reconnectingClient(first, second)
    let commands: [EngineCommand] = [
      .account(AccountChange(account: AccountID(7), isFrozen: false)),
      .change(InstrumentChange(instrument: Dot("0-1")!, status: TradingStatus.postOnly)), named(1),
    ]
    #expect(try await outcomes(commands, client) == ["unknown", "unknown", "accepted"])
    #expect(second.commands == [named(1)])
  }

  @Test func anAwaitedCallThrowsIfAnOutcomeIsUnknown() async throws {
    for isExecuted in [false, true] {
      let (first, second) = (try await StandInNode(script: StandInNode.diesAtCommand), try await StandInNode())
      let client = try await reconnectingClient(first, second)
      let cancel = EngineCommand.cancelAll(CancelAll(account: AccountID(7)))
      let error = await #expect(throws: ClientError.self) {
        if isExecuted { _ = try await client.execute(cancel) } else { _ = try await client.submit([cancel]) }
      }
      #expect(error?.isLoss == true)
      #expect(try await outcomes([anOrder(2)], client) == ["accepted"])
      #expect(second.commands == [anOrder(2)])
    }
  }

  /// Until the timestamp is final at the second node, that node lacks the final entry, or still holds the void entry.
  @Test(arguments: [false, true]) func oneNodeDecidesWhetherAnEntryIsVoid(isVoid: Bool) async throws {
    final class Progress: Sendable { let isFinal = Atomic(false) }
    let (entry, progress) = (Acceptance(dot: Dot("1-3")!, stamp: Stamp(9)), Progress())
    let first = try await StandInNode { request, connection, shared in
      guard case .query(let number, .finality) = request else { return false }
      shared.state.withLock { $0.isDead = true }
      connection.send(.answer(request: number, .finality(Stamp(12))))
      return true
    }
    let second = try await StandInNode { request, connection, _ in
      switch request {
      case .query(let number, .finality):
        progress.isFinal.store(true, ordering: .relaxed)
        connection.send(.answer(request: number, .finality(Stamp(13))))
      case .query(let number, .log):
        let isHeld = progress.isFinal.load(ordering: .relaxed) != isVoid
        connection.send(.answer(request: number, .log([], held: isHeld ? 3 : 2)))
      default: return false
      }
      return true
    }
    let client = try await reconnectingClient(first, second)
    let wait = { try await client.waitUntilFinal(entry, timeoutMilliseconds: 60_000) }
    if isVoid {
      await #expect(throws: ClientError.void(entry.dot)) { try await wait() }
    } else {
      #expect(try await wait() == Stamp(13))
    }
    #expect(client.address == second.address && client.address != first.address)
  }

  @Test func refusedCommandsMoveInOrderAndAfterTheAcceptedOnes() async throws {
    let (first, second) = (try await StandInNode(), try await StandInNode())
    let client = try await reconnectingClient(first, second)
    guard case .accepted(let earlier) = try await client.submit([anOrder(1)])[0] else { throw ClientError.closed }
    first.set { $0.obstacle = "stopping" }
    let orders = (2...40).map { anOrder($0) }
    for order in orders.dropLast() { client.submit([order]) { _, _ in } }
    #expect(try await outcomes([anOrder(40)], client) == ["accepted"])
    #expect(second.commands == orders && second.submits.allSatisfy { $0.after == earlier.stamp })
  }

  @Test func aRefusedCommandIsNotSentAfterALaterOneWasAccepted() async throws {
    let node = try await StandInNode { request, connection, _ in
      guard case .submit(let submit) = request, submit.engineCommands.count == 2 else { return false }
      connection.refuse(submit.firstRequest, .notReady, "not yet")
      connection.accept(SubmitRequest(firstRequest: submit.firstRequest + 1, commands: [submit.engineCommands[1]]))
      return true
    }
    let commands = [named(1), .cancelAll(CancelAll(account: AccountID(7)))]
    #expect(try await outcomes(commands, reconnectingClient(node)) == ["refused", "accepted"])
    #expect(node.commands == commands)
  }

  @Test func aRefusalDoesNotHideAnEarlierDoubt() async throws {
    let first = try await StandInNode(script: StandInNode.diesAtCommand)
    let second = try await StandInNode { request, connection, _ in
      guard case .submit(let submit) = request else { return false }
      connection.refuse(submit.firstRequest, .busy, "over the account's limit")
      return true
    }
    #expect(try await outcomes([named(1)], reconnectingClient(first, second)) == ["unknown"])
    #expect(second.commands == [named(1)])
  }

  @Test func asksReadsAgainAndRefusesWhatMeansOneNode() async throws {
    let first = try await StandInNode()
    let second = try await StandInNode { request, connection, _ in
      guard case .query(let number, .finality) = request else { return false }
      connection.send(.answer(request: number, .finality(Stamp(9))))
      return true
    }
    let client = try await reconnectingClient(first, second)
    client.setUpdates(false)
    first.set { $0.isDead = true }
    #expect(try await client.finalStamp() == Stamp(9))
    #expect(second.node.asked.contains(.ownUpdates(false)))
    let error = await #expect(throws: ClientError.self) { try await client.leaveCluster() }
    guard case .requestRefused(let refusal)? = error else { throw ClientError.closed }
    #expect(refusal.cause == .unsupported)
  }

  @Test func aCommandThatNoNodeTakesInTimeIsRefusedAndNeverSent() async throws {
    let node = try await StandInNode()
    let client = try await reconnectingClient(node, requestMilliseconds: 50)
    node.set { $0.isDead = true }
    try await eventually("the connection ends") { !client.isConnected }
    #expect(try await outcomes([anOrder(1)], client) == ["refused"])
    node.set { $0.isDead = false }
    try await eventually("it reconnects") { (try? await client.ping()) != nil }
    #expect(node.commands.isEmpty)
  }

  // MARK: Moving

  @Test(arguments: [true, false])
  func leavesANodeThatIsSilentOrCutOff(isSilent: Bool) async throws {
    let (first, second) = (try await StandInNode(), try await StandInNode())
    let policy = ReconnectPolicy(silenceMilliseconds: isSilent ? 200 : Patience.milliseconds)
    let client = try await reconnectingClient(first, second, policy: policy)
    first.set { if isSilent { $0.isSilent = true } else { $0.obstacle = "no majority" } }
    try await eventually("it moves") { client.address == second.address }
  }

  @Test func takesNoOtherClusterNorAnOlderNodeAndGivesUp() async throws {
    let first = try await StandInNode()
    let (other, older) = (try await StandInNode(clusterID: Self.foreign), try await StandInNode(isOld: true))
    let (events, writer) = AsyncStream.makeStream(of: ReconnectPolicy.Event.self)
    let policy = ReconnectPolicy(giveUpAfterMilliseconds: 300) { writer.yield($0) }
    let client = try await reconnectingClient(first, other, older, policy: policy)
    first.set { $0.isDead = true }
    let error = try #require(await #expect(throws: ClientError.self) { try await client.instruments() })
    var reported = events.makeAsyncIterator()
    guard case .disconnected(first.address, _)? = await reported.next() else { throw error }
    #expect(await reported.next() == .gaveUp(error))
    #expect(client.isClosed && client.address == first.address)
  }

  @Test func releasingTheClientClosesItsConnection() async throws {
    let node = try await StandInNode()
    try await reconnectingClient(node).ping()
    try await eventually("the connection is closed") { node.node.connectionsClosed == 1 }
  }

  // MARK: Streams

  @Test func theMarketBeginsAgainWithASnapshotAndOwnUpdatesEnd() async throws {
    func node(_ sequence: UInt64) async throws -> StandInNode {
      try await StandInNode { request, connection, _ in
        guard case .subscribe(let asked) = request else { return false }
        connection.send(.answer(request: asked.request, .subscribed))
        let snapshot = MarketSnapshot(
          subscription: asked.request, symbol: Self.symbol, sequence: sequence, bookHash: Self.foreign,
          sides: MarketSides())
        connection.send(.marketSnapshot(snapshot))
        connection.send(.updates([OrderUpdate(entry: Dot("1-\(sequence)")!, state: .cancelled)]))
        return true
      }
    }
    let (first, second) = (try await node(1), try await node(2))
    let client = try await reconnectingClient(first, second)
    var events = try await client.subscribe(symbol: nil).makeAsyncIterator()
    for sequence: UInt64 in [1, 2] {
      guard case .snapshot(let snapshot)? = try await events.next() else { throw ClientError.closed }
      #expect(snapshot.sequence == sequence)
      try await client.ping()
      if sequence == 1 { first.set { $0.isDead = true } }
      if sequence == 1 { try await client.ping() }
    }
    await client.close()
    await #expect(throws: ClientError.closed) { try await events.next() }
    for sequence: UInt64 in [1, 2] {
      var reported: [UInt64] = []
      for await update in client.updates { reported.append(update.entry.sequence) }
      #expect(reported == [sequence])
    }
  }

  /// The second node begins at `start`, which is behind, level with or ahead of the first node's 5, and has no history.
  @Test(arguments: [3, 5, 8] as [UInt64])
  func theTapeRepeatsNothingAndHidesNoGap(start: UInt64) async throws {
    let subscriptions = Atomic<UInt64>(0)
    let first = try await StandInNode { request, connection, _ in
      guard case .subscribe(let asked) = request else { return false }
      connection.send(.answer(request: asked.request, .subscribed))
      connection.send(.answer(request: asked.request, .record(TapeUpdate(through: 5).bytes)))
      return true
    }
    let second = try await StandInNode { request, connection, _ in
      if case .query(let number, .money(.listings)) = request {
        connection.send(.answer(request: number, .record(MoneyAnswer.listings([]).bytes)))
        return true
      }
      guard case .subscribe(let asked) = request else { return false }
      // It catches up by one trade for each subscription.
      let through = start + subscriptions.add(1, ordering: .relaxed).oldValue
      connection.send(.answer(request: asked.request, .subscribed))
      for update in [TapeUpdate(through: through), TapeUpdate(through: through + 1)] {
        connection.send(.answer(request: asked.request, .record(update.bytes)))
      }
      return true
    }
    var tape = try await reconnectingClient(first, second).tape().makeAsyncIterator()
    #expect(try await tape.next()?.through == 5)
    first.set { $0.isDead = true }
    if start <= 5 {
      #expect(try await tape.next()?.through == 6)
    } else {
      let error = await #expect(throws: ClientError.self) { try await tape.next() }
      #expect(error?.description.contains("the node lacks some of the trades 6 to 8") == true)
    }
  }

  /// After a set-back, the second node has another trade 5 than the one that the reader got.
  @Test(arguments: [false, true]) func theTapeDoesNotResumeAfterALostTrade(isLost: Bool) async throws {
    @Sendable func trade(at milliseconds: UInt64) -> StoredFill {
      let dot = Dot(origin: OriginIndex(0), sequence: 1)
      return StoredFill(
        number: 5, instrument: dot, maker: dot, taker: dot, priceTicks: 1, quantityLots: 1, takerSide: .buy,
        stamp: Stamp(milliseconds: milliseconds))
    }
    func node(_ updates: [TapeUpdate]) async throws -> StandInNode {
      try await StandInNode { request, connection, _ in
        if case .query(let number, .history) = request {
          connection.send(
            .answer(request: number, .record(HistoryAnswer.trades([trade(at: isLost ? 2 : 1)]).bytes)))
          return true
        }
        guard case .subscribe(let asked) = request else { return false }
        connection.send(.answer(request: asked.request, .subscribed))
        for update in updates { connection.send(.answer(request: asked.request, .record(update.bytes))) }
        return true
      }
    }
    let first = try await node([TapeUpdate(through: 5, trades: [trade(at: 1)])])
    let second = try await node([TapeUpdate(through: 5), TapeUpdate(through: 6)])
    var tape = try await reconnectingClient(first, second).tape().makeAsyncIterator()
    #expect(try await tape.next()?.through == 5)
    first.set { $0.isDead = true }
    if isLost {
      let error = await #expect(throws: ClientError.self) { try await tape.next() }
      #expect(error?.description.contains("has lost trade 5") == true)
    } else {
      #expect(try await tape.next()?.through == 6)
    }
  }
}
