import NIOCore
import Synchronization

/// A call that a `CallRouter` may send more than once.
protocol RoutedCall: AnyObject {
  /// Ascends in the order in which the calls were made.
  var ticket: UInt64 { get }
  /// It is not sent after this time.
  var deadline: NIODeadline { get }
  var isCommand: Bool { get }

  func send(on link: NodeLink)
  /// Ends a call that waits in the queue.
  /// - Parameter end: why the client has ended; nil if the call's time is up.
  func giveUp(_ end: ClientError?)
}

/// Passes a reconnecting client's calls to its current connection, and keeps those that need another attempt.
///
/// Its state belongs to the event loop, which all of the client's connections share.
final class CallRouter: @unchecked Sendable {
  private static let tickMilliseconds: Int64 = 250
  private static let ticksPerReview = 4

  /// An element asks the supervisor to look at the node. It ends with the router.
  let reviews: AsyncStream<Void>
  let timeouts: ClientTimeouts
  /// Why the last search found no node.
  var lastFailure: String?
  /// Commands that the current connection has not answered yet.
  var commandsInFlight = 0
  /// The ticket of the newest command that a node has accepted, and the highest stamp that one has got.
  var accepted = (ticket: UInt64(0), stamp: Stamp.zero)
  /// Commands get later stamps than those that earlier nodes accepted, so that a move keeps their order.
  private(set) var stampFloor = Stamp.zero
  /// By id, the market subscriptions that every connection must have.
  var markets: [UInt64: RoutedMarket] = [:]

  private let policy: ReconnectPolicy
  private let loop: any EventLoop
  private let updates: OwnUpdates
  private let reviewRequests: AsyncStream<Void>.Continuation
  private let latest: Mutex<NodeLink>
  private var inbox: Outbox?
  /// Nil between two nodes, and after the end.
  private var connection: RialtoClient?
  private var lostAt = NIODeadline.now()
  private var queue: [any RoutedCall] = []
  /// New commands join the queue, so that they overtake none that waits there.
  private var holdsCommands = false
  /// The current node has refused a call since the supervisor last looked.
  private var wasRefused = false
  private var wantsUpdates = true
  private var wantsRejections = false
  private var nextTicket: UInt64 = 1
  private var timer: RepeatedTask?
  private var ticks = 0
  private(set) var endReason: ClientError?

  init(first: RialtoClient, policy: ReconnectPolicy, timeouts: ClientTimeouts, updates: OwnUpdates) {
    (self.policy, self.timeouts, self.updates) = (policy, timeouts, updates)
    loop = first.link.channel.eventLoop
    latest = Mutex(first.link)
    (reviews, reviewRequests) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    inbox = Outbox(eventLoop: loop) { [weak self] in self?.drain() }
    loop.execute {
      self.adopt(first)
      let tick = TimeAmount.milliseconds(Self.tickMilliseconds)
      self.timer = self.loop.scheduleRepeatedTask(initialDelay: tick, delay: tick) { _ in self.tick() }
    }
  }

  // MARK: From any thread

  /// Where callers put what they ask.
  var outbox: Outbox {
    guard let inbox else { preconditionFailure("the initialiser makes it") }
    return inbox
  }

  /// The connection in use, or the last one.
  var latestLink: NodeLink { latest.withLock { $0 } }

  /// - Returns: nil if the event loop has been shut down.
  @discardableResult
  func onLoop<Value: Sendable>(_ body: @escaping @Sendable (CallRouter) -> Value) async -> Value? {
    try? await loop.submit { body(self) }.get()
  }

  // MARK: Calls

  private func drain() {
    for call in outbox.take() {
      switch call {
      case .submit(let commands, let after, let sink): route(RoutedSubmission(commands, after: after, sink, self))
      case .execute(let command, _, let timeout, let reply):
        route(RoutedExecution(command, timeoutMilliseconds: timeout, reply, self))
      case .query(let query, let reply):
        if query.isRead {
          read(reply) { .query(query, $0) }
        } else {
          outbox.release(1)
          let text = "this request means one particular node; connect to that node without a reconnect policy"
          reply.resolve(.failure(.requestRefused(RequestRefusal(.unsupported, text))))
        }
      case .ping(let reply): read(reply) { .ping($0) }
      case .follow(let id, let content, let tell, let reply):
        read(reply) { attempt in
          // A feed that fails before it has begun is asked for again, and its reader learns nothing of that.
          .follow(id: id, content, { if attempt.hasSucceeded { tell($0) } }, attempt)
        }
      case .subscribe(let id, let symbol, let content, let mailbox, let reply):
        let market = RoutedMarket(id: id, symbol: symbol, content: content, mailbox: mailbox, reply, self)
        markets[id] = market
        route(market)
      case .unsubscribe(let id):
        markets[id] = nil
        _ = link?.outbox.put(call)
      case .restart, .unfollow: _ = link?.outbox.put(call)
      case .ownUpdates(let isOn):
        wantsUpdates = isOn
        _ = link?.outbox.put(call)
      case .ownRejections(let reply):
        (wantsUpdates, wantsRejections) = (false, true)
        read(reply) { .ownRejections($0) }
      }
    }
  }

  private func read<Value>(_ reply: Reply<Value>, _ make: @escaping (Reply<Value>) -> ClientCall) {
    route(RoutedRead(reply, make, self))
  }

  /// - Returns: the first of `count` consecutive tickets.
  func takeTickets(_ count: Int) -> UInt64 {
    defer { nextTicket += UInt64(count) }
    return nextTicket
  }

  /// The deadline of a call that is made now.
  var deadline: NIODeadline { .now() + .milliseconds(timeouts.requestMilliseconds) }

  /// The current connection, unless it has ended.
  private var link: NodeLink? { connection.flatMap { $0.isClosed ? nil : $0.link } }

  private func route(_ call: any RoutedCall) {
    if let endReason { return call.giveUp(endReason) }
    guard let link, !(call.isCommand && holdsCommands) else { return queue.append(call) }
    call.send(on: link)
  }

  /// Whether another attempt may do better than the one that has failed so.
  func mayRetry(after error: ClientError) -> Bool {
    guard endReason == nil else { return false }
    guard case .requestRefused(let refusal) = error else { return error.isLoss }
    return refusal.blamesNode || refusal.code == .stampAhead && stampFloor != .zero && isNewConnection
  }

  /// Whether the current node has accepted nothing yet: its clock may still be behind `stampFloor`.
  private var isNewConnection: Bool { accepted.stamp == stampFloor }

  /// Keeps a call whose attempt has failed, and alerts the supervisor.
  func requeue(_ call: any RoutedCall, after error: ClientError) {
    queue.append(call)
    if call.isCommand { holdsCommands = true }
    if !error.isLoss { wasRefused = true }
    reviewRequests.yield()
  }

  /// Sends the queue again, in the order of the calls. Commands wait until the earlier ones are answered.
  func retry() {
    expire()
    guard link != nil else {
      reviewRequests.yield()
      return
    }
    if commandsInFlight == 0 { holdsCommands = false }
    for call in exchange(&queue, with: []).sorted(by: { $0.ticket < $1.ticket }) { route(call) }
    if holdsCommands { reviewRequests.yield() }
  }

  private func expire() {
    let now = NIODeadline.now()
    let late = queue.filter { $0.deadline <= now }
    guard !late.isEmpty else { return }
    queue.removeAll { $0.deadline <= now }
    for call in late.sorted(by: { $0.ticket < $1.ticket }) { call.giveUp(nil) }
  }

  /// The refusal of a command that no node has seen.
  func unsentRefusal(_ end: ClientError?) -> RequestRefusal {
    let cause = end?.cause ?? "no node was ready for \(timeouts.requestMilliseconds) ms"
    return RequestRefusal(.notReady, "the command was not sent: \(end == .closed ? "the client was closed" : cause)")
  }

  // MARK: Connections

  /// The connection, and whether calls were refused or still wait; nil after the end.
  var situation: (RialtoClient?, Bool)? {
    noticeLoss()
    guard endReason == nil else { return nil }
    return (connection, exchange(&wasRefused, with: false) || holdsCommands || !queue.isEmpty)
  }

  /// Stops sending commands.
  /// - Returns: whether all that were sent are answered.
  func holdCommands() -> Bool {
    holdsCommands = true
    return commandsInFlight == 0
  }

  func move(to next: RialtoClient, because reason: String) {
    guard endReason == nil else { return }
    link?.end(.connectionLost(reason: "the client left \(latestLink.welcome.nodeName) (\(reason))"))
    noticeLoss()
    adopt(next)
    if !wantsUpdates || wantsRejections {
      if wantsRejections { _ = next.link.outbox.put(.ownRejections(Reply())) }
      _ = next.link.outbox.put(.ownUpdates(wantsUpdates))
    }
    policy.onEvent?(.reconnected(next.address))
    retry()
  }

  private func adopt(_ next: RialtoClient) {
    let link = next.link
    (connection, stampFloor, wasRefused, lastFailure) = (next, accepted.stamp, false, nil)
    latest.withLock { $0 = link }
    link.channel.closeFuture.whenComplete { [weak self] _ in self?.noticeLoss() }
  }

  private func noticeLoss() {
    guard let link = connection?.link, let error = link.outbox.endReason else { return }
    (connection, lostAt) = (nil, .now())
    updates.renew()
    policy.onEvent?(.disconnected(link.address, error))
    reviewRequests.yield()
  }

  private func tick() {
    expire()
    ticks += 1
    if ticks % Self.ticksPerReview == 0 { reviewRequests.yield() }
    guard connection == nil, let limit = policy.giveUpAfterMilliseconds, .now() - lostAt >= .milliseconds(limit) else {
      return
    }
    let cause = lastFailure.map { " (\($0))" } ?? ""
    let error = ClientError.connectionLost(reason: "no node of the cluster was reached for \(limit) ms\(cause)")
    end(error)
    policy.onEvent?(.gaveUp(error))
  }

  /// Ends the client and everything that waits for it; acts once.
  func end(_ error: ClientError) {
    guard endReason == nil else { return }
    endReason = error
    outbox.end(error)
    timer.take()?.cancel()
    connection.take()?.link.end(error)
    for call in exchange(&queue, with: []).sorted(by: { $0.ticket < $1.ticket }) { call.giveUp(error) }
    drain()
    updates.finish()
    reviewRequests.finish()
  }
}
