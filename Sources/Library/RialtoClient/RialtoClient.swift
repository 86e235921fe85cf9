import NIOCore
import Synchronization

/// A client connection to one node. Any number of tasks may use it concurrently.
///
/// ```swift
/// import RialtoClient
///
/// let client = try await RialtoClient.connect(to: Address("127.0.0.1:7001")!, account: AccountID(7))
/// let bitcoin = try await client.instruments().first { $0.instrument.symbol == Symbol("BTC-USD") }!.dot
/// let order = Order(instrument: bitcoin, account: client.account, side: .buy, priceTicks: 65_000, quantityLots: 10)
/// for case .accepted(let entry) in try await client.submit([.order(order)]) {
///   try await client.waitUntilFinal(entry, timeoutMilliseconds: 5_000)
///   print(try await client.order(.dot(entry.dot)).status)
/// }
/// ```
///
/// A `Dot` is the id of a log entry, and so of an order or an instrument. A `Stamp` is an entry's timestamp.
///
/// Requests are pipelined: no call waits for another call's answer, and requests made within one event-loop iteration
/// are sent together. At most `Limits.clientRequestsInFlightMax` requests are in flight at a time; further requests are
/// queued. If a call times out or its connection ends, it fails with a `ClientError` that says what is known about its
/// outcome.
///
/// The connection closes when the client and its market streams are released. A client reconnects only if
/// `connect(toAny:)` was given a `ReconnectPolicy`.
public final class RialtoClient: Sendable {
  /// Where the client sends its calls.
  enum Route: Sendable {
    case direct(NodeLink)
    case reconnecting(CallRouter)
  }

  public let clusterID: Hash256
  public let account: AccountID

  let route: Route
  private let outbox: Outbox
  private let ownUpdates: OwnUpdates
  private let subscriptionIDs = Atomic<UInt64>(1)
  let allowsUnfunded = Atomic(false)

  init(_ route: Route, account: AccountID, updates: OwnUpdates) {
    self.route = route
    self.account = account
    ownUpdates = updates
    let link: NodeLink
    switch route {
    case .direct(let direct): (link, outbox) = (direct, direct.outbox)
    case .reconnecting(let router): (link, outbox) = (router.latestLink, router.outbox)
    }
    clusterID = link.clusterID
  }

  deinit {
    guard !isClosed else { return }
    let route = route
    link.channel.eventLoop.execute { route.end(.closed) }
  }

  /// The connection in use, or the last one.
  var link: NodeLink {
    switch route {
    case .direct(let link): link
    case .reconnecting(let router): router.latestLink
    }
  }

  /// The node's address. It changes when the client fails over to another node, as do `welcome` and `nodeKey`.
  public var address: Address { link.address }

  /// The node's name, origin and clock, from the handshake.
  public var welcome: Welcome { link.welcome }

  /// The node's public key. The node has proved that it holds the private key.
  public var nodeKey: PublicKey { link.nodeKey }

  /// The updates of the entries that this connection has submitted, in order. The stream supports one reader.
  ///
  /// At most `ClientLimits.updatesBufferedMax` updates are buffered. Beyond that the oldest are dropped, and
  /// `updatesDropped` counts them. The stream is empty if `connect` was given `onUpdates`.
  ///
  /// The stream ends with the connection. If the client reconnects, read this property again for the new connection's
  /// updates. Entries that were submitted before the reconnect get no further updates.
  public var updates: AsyncStream<OrderUpdate> { ownUpdates.stream }

  /// The number of updates that were dropped because they were not read in time.
  public var updatesDropped: UInt64 { ownUpdates.dropped }

  /// Whether the connection is open, as far as the client knows.
  public var isConnected: Bool { !isClosed && link.channel.isActive }

  /// Whether every further call fails: the client was closed, or has lost its connection and does not reconnect.
  public var isClosed: Bool { outbox.endReason != nil }

  /// Closes the connection. Calls that wait for an answer fail with `ClientError.closed`.
  public func close() async { await close(with: .closed) }

  /// As `close`; the calls that wait and all later ones fail with this error.
  package func close(with error: ClientError) async {
    try? await link.channel.eventLoop.submit { [route] in route.end(error) }.get()
    try? await link.ended.get()
  }

  /// A client for another account, on the same connection. Its lane closes when it is released.
  package func lane(for account: AccountID) async throws(ClientError) -> RialtoClient {
    let link = link
    let opening = link.channel.eventLoop.submit { link.openLane(for: account, onUpdates: { _ in }) }
    guard let lane = try? await opening.get() else { throw link.outbox.endReason ?? .closed }
    return lane
  }
}

extension RialtoClient.Route {
  /// On the event loop.
  fileprivate func end(_ error: ClientError) {
    switch self {
    case .direct(let link): link.end(error)
    case .reconnecting(let router): router.end(error)
    }
  }
}

// MARK: - Submitting

extension RialtoClient {
  /// Hands a call to the event loop and waits for its answer.
  private func call<Value>(_ make: (Reply<Value>) -> ClientCall) async throws(ClientError) -> Value {
    let reply = Reply<Value>()
    if let refusal = outbox.put(make(reply)) { throw refusal }
    return try await reply.value()
  }

  /// As the public method, for any command.
  package func submit(_ commands: [EngineCommand], after: Stamp = .zero) async throws(ClientError) -> [Outcome] {
    if commands.isEmpty { return [] }
    guard commands.hasWholeGroups else { return commands.map { _ in .refused(.partOfList) } }
    return try await call { .submit(commands: commands, after: after, sink: .reply($0)) }
  }

  /// As the public method, for any command.
  package func submit(
    _ commands: [EngineCommand], after: Stamp = .zero, onOutcome: @escaping @Sendable (Int, Outcome) -> Void
  ) {
    put(.submit(commands: commands, after: after, sink: .callback(onOutcome)), commands, onOutcome)
  }

  /// Submits commands that the node logs in their order; see `SubmitRequest.isBlock`.
  /// - Precondition: the client does not reconnect.
  package func submit(
    block commands: [EngineCommand], after: Stamp, onOutcome: @escaping @Sendable (Int, Outcome) -> Void
  ) {
    put(.block(commands: commands, after: after, sink: .callback(onOutcome)), commands, onOutcome)
  }

  private func put(_ call: ClientCall, _ commands: [EngineCommand], _ onOutcome: (Int, Outcome) -> Void) {
    if commands.isEmpty { return }
    guard commands.hasWholeGroups else {
      for position in commands.indices { onOutcome(position, .refused(.partOfList)) }
      return
    }
    guard let refusal = outbox.put(call) else { return }
    let outcome: Outcome =
      refusal == .tooManyWaiting ? .refused(RequestRefusal(.busy, "\(refusal)")) : .unknown(refusal)
    for position in commands.indices { onOutcome(position, outcome) }
  }

  /// As the public method, for any command.
  /// - Parameter caller: the admin for whom a gateway sends it.
  package func execute(
    _ command: EngineCommand, for caller: KeyName? = nil, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> FinalOutcome {
    if case .order = command {
      throw .requestRefused(RequestRefusal(.malformed, "an order has no single outcome; use `submit`"))
    }
    if case .transfer(let transfer) = command, transfer.kind == .withdrawal {
      return try await settle(transfer, for: caller, timeoutMilliseconds: timeoutMilliseconds).entry
    }
    return try await execute(
      [command], for: command.takesAuthor ? caller : nil, timeoutMilliseconds: timeoutMilliseconds)
  }

  /// - Parameter commands: one command, or those of one group.
  func execute(
    _ commands: [EngineCommand], for caller: KeyName?, timeoutMilliseconds: UInt64
  ) async throws(ClientError) -> FinalOutcome {
    guard commands.hasWholeGroups else { throw .requestRefused(.partOfList) }
    return try await call { .execute(commands, caller: caller, timeoutMilliseconds: timeoutMilliseconds, $0) }
  }

  /// Turns the updates of this connection's own entries on (the default) or off.
  public func setUpdates(_ isOn: Bool) { _ = outbox.put(.ownUpdates(isOn)) }

  /// Turns off the updates of this connection's own entries, except for final rejections.
  ///
  /// Use it at high order rates: it costs the node almost nothing. Once everything up to an entry is final
  /// (`finalStamp`), all rejections up to that entry have been reported.
  public func followRejections() async throws(ClientError) { try await call { .ownRejections($0) } }
}

// MARK: - Asking

extension RialtoClient {
  @inline(never) func answer(to query: Query) async throws(ClientError) -> QueryAnswer {
    try await call { .query(query, $0) }
  }

  /// - Parameter pick: extracts the value from the answer; returns nil if the answer belongs to another kind of query.
  private func ask<Value>(
    _ query: Query, _ pick: (QueryAnswer) -> Value?
  ) async throws(ClientError) -> Value {
    guard let value = pick(try await answer(to: query)) else { throw .mismatchedAnswer }
    return value
  }

  /// Returns the order book of an instrument.
  /// - Parameter depth: the number of levels per side, `1...ClientLimits.levelsPerSideMax`.
  public func book(
    symbol: Symbol, depth: Int = 20, level: ReadLevel = .tentative
  ) async throws(ClientError) -> BookAnswer {
    try await ask(.book(symbol, depth: min(max(depth, 1), ClientLimits.levelsPerSideMax), level)) {
      if case .book(let book) = $0 { book } else { nil }
    }
  }

  /// Returns one order of this account.
  /// - Throws: `requestRefused` with `notFound`, among others. At a final read level the code is `notReady` instead,
  ///   unless a majority confirms that the node is up to date.
  public func order(
    _ reference: OrderReference, level: ReadLevel = .tentative
  ) async throws(ClientError) -> OrderDetail {
    try await ask(.order(reference, level)) { if case .order(let detail) = $0 { detail } else { nil } }
  }

  /// Returns all open orders of this account, sorted by order id, without their fills.
  ///
  /// The orders are fetched page by page, so changes during the call may or may not be included.
  public func openOrders(level: ReadLevel = .tentative) async throws(ClientError) -> [OrderDetail] {
    var all: [OrderDetail] = []
    while true {
      let last = all.last?.dot ?? .none
      let (page, isTruncated) = try await ask(.openOrders(after: last, level)) {
        if case .orders(let page, let isTruncated) = $0 { (page, isTruncated) } else { nil }
      }
      all += page
      guard isTruncated else { return all }
      guard let end = page.last?.dot, last.isNone || last < end else {
        throw .protocolViolation("a page of open orders does not continue the one before")
      }
    }
  }

  /// Returns the newest trades, newest first.
  /// - Parameters:
  ///   - symbol: nil for all instruments.
  ///   - count: `1...ClientLimits.tradesMax`.
  ///   - level: at the tentative level, trades that are not final come first. Each trade says whether it is final.
  public func trades(
    symbol: Symbol? = nil, count: Int = 100, level: ReadLevel = .final
  ) async throws(ClientError) -> [MarketTrade] {
    try await ask(.trades(symbol, count: min(max(count, 1), ClientLimits.tradesMax), level)) {
      if case .trades(let trades) = $0 { trades } else { nil }
    }
  }

  public func status() async throws(ClientError) -> NodeStatus {
    try QueryAnswer.parse(try await ask(.status) { if case .status(let json) = $0 { json } else { nil } })
  }

  /// Returns all instruments that are not delisted, at the tentative level, sorted by id.
  public func instruments() async throws(ClientError) -> [InstrumentRecord] {
    let live = try await listings(level: .tentative).filter { $0.tradingStatus != .delisted }
    return live.map { InstrumentRecord(dot: $0.dot, instrument: $0.instrument) }
  }

  public func peers() async throws(ClientError) -> [PeerStatus] {
    try QueryAnswer.parse(try await ask(.peers) { if case .peers(let json) = $0 { json } else { nil } })
  }

  /// Returns the timestamp up to which all entries are final and applied at this node.
  ///
  /// With the level `atLeast(acceptance.stamp, …)`, it waits for any kind of entry to become final.
  /// - Throws: `requestRefused` with `timedOut` if the entry did not become final in time.
  public func finalStamp(level: ReadLevel = .final) async throws(ClientError) -> Stamp {
    try await ask(.finality(level)) { if case .finality(let stamp) = $0 { stamp } else { nil } }
  }

  /// Waits until an entry is final, whichever node it was submitted to.
  /// - Parameter timeoutMilliseconds: 1 to `ClientLimits.waitMillisecondsMax`. The timeout restarts after a reconnect.
  /// - Returns: the timestamp up to which everything is final.
  /// - Throws: `requestRefused` with `timedOut` if the entry is still tentative; it may become final later. `void` if
  ///   everything up to the entry's timestamp is final, and the entry is not part of that history.
  @discardableResult
  public func waitUntilFinal(
    _ acceptance: Acceptance, timeoutMilliseconds: UInt64
  ) async throws(ClientError) -> Stamp {
    let wait = min(max(timeoutMilliseconds, 1), ClientLimits.waitMillisecondsMax)
    while true {
      let asked = link
      let final = try await finalStamp(level: .atLeast(acceptance.stamp, waitMilliseconds: wait))
      let end = try await log(of: acceptance.dot.origin, from: Query.endOfLog, through: Query.endOfLog).held
      // Only a node at which the timestamp is final knows whether the entry is in the log.
      guard link === asked else { continue }
      guard end >= acceptance.dot.sequence else { throw .void(acceptance.dot) }
      return final
    }
  }

  /// Returns as many stored batches of an origin's log as fit in a frame, starting with the batch that contains `from`.
  /// - Returns: the batches, and the last sequence number that the node has stored. An empty list means that the range
  ///   has no batches.
  /// - Throws: `requestRefused`: with `notFound` if the node no longer retains that part of the log; with `tooMany` if
  ///   the first batch alone is too long for a frame.
  public func log(
    of origin: OriginIndex, from: UInt64, through: UInt64
  ) async throws(ClientError) -> (batches: [LoggedBatch], held: UInt64) {
    try await ask(.log(origin, from: from, through: through)) {
      if case .log(let batches, let held) = $0 { (batches, held) } else { nil }
    }
  }

  /// Injects a fault into a node of a demo cluster.
  /// - Returns: a description of what was done; empty if there is nothing to report.
  /// - Throws: `requestRefused` with `notADemo`.
  @discardableResult
  public func inject(_ fault: InjectedFault) async throws(ClientError) -> String { try await order(.fault(fault)) }

  /// Corrupts adjacent batches or pages in the file of a demo cluster's node.
  /// - Returns: a description of what was done.
  /// - Throws: `requestRefused` with `notADemo`.
  @discardableResult
  public func damage(_ fault: LogFault) async throws(ClientError) -> String { try await order(.damage(fault)) }

  /// Flips a bit in the memory of a demo cluster's node.
  /// - Returns: what exactly was done.
  /// - Throws: `requestRefused` with `notADemo`, or with `notFound` if its book has no such item.
  package func flip(_ kind: StateFlip, seed: UInt64) async throws(ClientError) -> String {
    try await order(.flip(kind, seed: seed))
  }

  /// Makes each sync of a demo cluster's node take that much longer; 0 ends it.
  /// - Throws: `requestRefused` with `notADemo`.
  package func slowSyncs(milliseconds: UInt64) async throws(ClientError) {
    _ = try await order(.slowSyncs(milliseconds: milliseconds))
  }

  /// Makes the node leave its cluster. The orders that it has accepted become final, the other members continue without
  /// it, and its process exits.
  /// - Throws: `requestRefused` if the node is the only member, or if no majority agrees to remove it. The node then
  ///   remains a member. The call also throws it if no member confirms the departure; the node then stops.
  public func leaveCluster() async throws(ClientError) { _ = try await order(.leave) }

  private func order(_ query: Query) async throws(ClientError) -> String {
    try await ask(query) {
      switch $0 {
      case .done: ""
      case .damaged(let text): text
      default: nil
      }
    }
  }

  /// As `status`, but `tradesHash` may be empty. For it a node reads all its trades once, which can take seconds.
  package func briefStatus() async throws(ClientError) -> NodeStatus {
    try QueryAnswer.parse(try await ask(.briefStatus) { if case .status(let json) = $0 { json } else { nil } })
  }

  /// Returns the faults that the node has detected in itself or in other nodes, oldest first.
  public func findings() async throws(ClientError) -> [NodeFinding] {
    try QueryAnswer.parse(try await ask(.findings) { if case .findings(let json) = $0 { json } else { nil } })
  }

  /// The bytes of the `record` that answers a query.
  package func record(_ query: Query) async throws(ClientError) -> [UInt8] {
    try await ask(query) { if case .record(let bytes) = $0 { bytes } else { nil } }
  }

  /// Pings the node, and waits for its reply.
  public func ping() async throws(ClientError) { try await call { .ping($0) } }
}

// MARK: - Listening

extension RialtoClient {
  /// Subscribes to market data.
  ///
  /// The stream yields a snapshot of each instrument, and then its changes without a gap. Events can be missed if the
  /// node skips them, or if the reader falls more than `ClientLimits.marketEventsBufferedMax` events behind. The
  /// library then subscribes again and yields fresh snapshots, as it also does after a reconnect. If the client does
  /// not reconnect, the stream throws when the connection ends. Releasing the stream unsubscribes.
  /// - Parameter symbol: nil subscribes to every instrument.
  /// - Precondition: the subscription includes levels or trades.
  /// - Returns: a stream for one reader, once the node has confirmed the subscription.
  /// - Throws: `requestRefused` with `unknownSymbol` or `tooMany`, among others.
  public func subscribe(
    symbol: Symbol?, levels: Bool = true, trades: Bool = true
  ) async throws(ClientError) -> AsyncThrowingStream<MarketEvent, any Error> {
    precondition(levels || trades, "a subscription without content")
    var content: SubscribeRequest.Content = []
    if levels { content.insert(.levels) }
    if trades { content.insert(.trades) }
    let id = subscriptionIDs.add(1, ordering: .relaxed).oldValue
    let handle = SubscriptionHandle(id: id, outbox: outbox, client: self)
    try await call {
      .subscribe(id: id, symbol: symbol, content: content, mailbox: handle.mailbox, $0)
    }
    return AsyncThrowingStream { try await handle.next() }
  }

  /// Takes what a subscription brings in bytes, on the event loop; `tell` must not block. After a failure no more
  /// comes.
  /// - Returns: by what it is ended.
  package func follow(
    _ content: SubscribeRequest.Content, _ notify: @escaping @Sendable (Result<[UInt8], ClientError>) -> Void
  ) async throws(ClientError) -> UInt64 {
    let id = subscriptionIDs.add(1, ordering: .relaxed).oldValue
    let take: @Sendable (Result<FeedMessage, ClientError>) -> Void = { result in
      if case .success(.update(let bytes)) = result { notify(.success(bytes)) }
      if case .failure(let error) = result { notify(.failure(error)) }
    }
    try await call { reply in
      .follow(id: id, { .subscribe(SubscribeRequest(request: $0, symbol: nil, content: content)) }, take, reply)
    }
    return id
  }

  /// Passes the levels of one book or all to `tell` on the event loop, as `subscribe` yields them; `tell` must not
  /// block.
  ///
  /// They arrive in order with all other answers on this connection. Once a `ping` is answered, every change from
  /// before it reached the node has been delivered. Nothing follows a failure.
  /// - Returns: the id with which to end the subscription.
  package func followLevels(
    of symbol: Symbol? = nil, _ notify: @escaping @Sendable (Result<MarketEvent, ClientError>) -> Void
  ) async throws(ClientError) -> UInt64 {
    let id = subscriptionIDs.add(1, ordering: .relaxed).oldValue
    let mailbox = MarketMailbox { event in
      notify(event)
      return true
    }
    try await call { .subscribe(id: id, symbol: symbol, content: .levels, mailbox: mailbox, $0) }
    return id
  }

  /// Ends what `follow` or `followLevels` began.
  package func unfollow(_ id: UInt64) {
    _ = outbox.put(.unfollow(id: id))
    _ = outbox.put(.unsubscribe(id: id))
  }
}
