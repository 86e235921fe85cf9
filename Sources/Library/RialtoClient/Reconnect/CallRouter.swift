import DequeModule
import NIOCore

/// A call that a `CallRouter` may send more than once.
protocol RoutedCall: AnyObject {
  /// Ascends in the order in which the calls were made.
  var ticket: UInt64 { get }
  /// It is not sent after this time.
  var deadline: NIODeadline { get }
  var isCommand: Bool { get }
  /// Whether it only begins or resumes a stream, so that no request waits for it.
  var isFeed: Bool { get }

  func send(on link: NodeLink)
  /// Ends a call that waits in the queue.
  /// - Parameter end: why the client has ended; nil if the call's time is up.
  func giveUp(_ end: ClientError?)
}

extension RoutedCall {
  var isFeed: Bool { false }
}

/// Routes one account's calls to its lane at the current node, and keeps the calls that must be retried.
///
/// Its state is confined to the event loop of its `MovingConnection`.
final class CallRouter: @unchecked Sendable {
  /// Commands that the current connection has not answered yet.
  var commandsInFlight = 0
  /// The ticket of the newest command that a node has accepted, and the highest timestamp of any accepted command.
  var accepted = (ticket: UInt64(0), stamp: Stamp.zero)
  /// Commands get later timestamps than those that earlier nodes accepted, so that a failover keeps their order.
  private(set) var stampFloor = Stamp.zero
  /// The newest timestamp that a node has reported as final.
  var reportedStamp = Stamp.zero
  /// By id, the market subscriptions that every connection must have.
  var markets: [UInt64: RoutedMarket] = [:]
  /// Belongs to the `MovingConnection`.
  var isListedAsBusy = false

  private let account: AccountID
  private let connection: MovingConnection
  private let updates: OwnUpdates
  private var inbox: Outbox?
  /// Nil between two nodes, and after the end.
  private var lane: RialtoClient?
  /// The connection on which the last lane was opened.
  private var nodeLink: NodeLink?
  /// A request waits until the account has caught up at the next node.
  private var isUrgent = false
  private var queue: [any RoutedCall] = []
  /// The commands that a `FinalityWaiter` may still wait for.
  private var awaited: Deque<AwaitedCommand> = []
  /// New commands join the queue, so that they overtake none that waits there.
  private var holdsCommands = false {
    didSet { if holdsCommands { connection.noteBusy(self) } }
  }
  private var wantsUpdates: Bool
  private var wantsRejections: Bool
  private(set) var endReason: ClientError?

  /// - Precondition: the connection has had a node.
  init(_ account: AccountID, _ connection: MovingConnection, _ updates: OwnUpdates) {
    (self.account, self.connection, self.updates) = (account, connection, updates)
    (wantsUpdates, wantsRejections) = (!connection.isShared, connection.isShared)
    inbox = Outbox(eventLoop: connection.loop) { self.drain() }
    if connection.isShared { connection.add(self) } else { connection.loop.execute { connection.add(self) } }
  }

  // MARK: From any thread

  /// Where callers put what they ask.
  var outbox: Outbox {
    guard let inbox else { preconditionFailure("the initialiser makes it") }
    return inbox
  }

  /// The connection in use, or the last one.
  var latestLink: NodeLink {
    guard let link = connection.latestLink else { preconditionFailure("the initialiser asks for one") }
    return link
  }

  var timeouts: ClientTimeouts { connection.dialler.timeouts }

  // MARK: Calls

  private func drain() {
    for call in outbox.take() {
      switch call {
      case .submit(let commands, let after, let sink): route(RoutedSubmission(commands, after: after, sink, self))
      case .block: preconditionFailure("a client that reconnects takes no blocks")
      case .execute(let commands, _, let caller, let timeout, let reply):
        route(RoutedExecution(commands, for: caller, timeoutMilliseconds: timeout, reply, self))
      case .query(let query, let reply):
        if query.isRead {
          read(reply) { .query(query, $0) }
        } else {
          outbox.release(1)
          let text = "this request means one particular node; connect to that node without a reconnect policy"
          reply.resolve(.failure(.requestRefused(RequestRefusal(.unsupported, text))))
        }
      case .ping(let reply): read(reply) { .ping($0) }
      case .follow(let id, let request, let notify, let reply):
        read(reply, isFeed: true) { attempt in
          // A feed that fails before it has begun is asked for again, and its reader learns nothing of that.
          .follow(id: id, request, { if attempt.hasSucceeded { notify($0) } }, attempt)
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

  private func read<Value>(_ reply: Reply<Value>, isFeed: Bool = false, _ make: @escaping (Reply<Value>) -> ClientCall)
  {
    route(RoutedRead(reply, isFeed: isFeed, make, self))
  }

  /// - Returns: the first of `count` consecutive tickets.
  func takeTickets(_ count: Int) -> UInt64 { connection.takeTickets(count) }

  /// Commands with a lower ticket are not sent any more.
  private(set) var commandTicketMin: UInt64 = 0

  func withdrawCommands() { commandTicketMin = takeTickets(0) }

  var settledStamp: Stamp { connection.settledStamp }

  /// The deadline of a call that is made now.
  var deadline: NIODeadline { .now() + .milliseconds(timeouts.requestMilliseconds) }

  /// The current lane, unless it has ended.
  var link: NodeLink? { lane.flatMap { $0.isClosed || hasLostNode ? nil : $0.link } }

  /// Whether it has yet to move. Its feed may not have reported the interruption.
  var hasLostNode: Bool { nodeLink.map { $0.outbox.endReason != nil } ?? true }

  func route(_ call: any RoutedCall) {
    if let endReason { return call.giveUp(endReason) }
    connection.noteBusy(self)
    if let link, !(call.isCommand && holdsCommands) { return call.send(on: link) }
    queue.append(call)
    if !call.isFeed, hasLostNode { hurry() }
  }

  func route(awaited command: AwaitedCommand) {
    while awaited.first?.isAwaited == false { awaited.removeFirst() }
    awaited.append(command)
    route(command)
  }

  /// A command must not take effect after a later one: that one may be its cancel.
  func isOvertaken(_ ticket: UInt64) -> Bool { ticket < accepted.ticket }

  /// Notes the outcome of one attempt to submit a command.
  /// - Parameter soFar: the outcome of all attempts. Once it is `unknown`, a refusal does not replace it.
  /// - Returns: nil if the command was accepted.
  func endAttempt(_ ticket: UInt64, with outcome: Outcome, soFar: inout Outcome?) -> ClientError? {
    commandsInFlight -= 1
    switch outcome {
    case .accepted(let acceptance):
      accepted = (max(accepted.ticket, ticket), max(accepted.stamp, acceptance.stamp))
      soFar = outcome
      return nil
    case .refused(let refusal):
      if soFar?.doubt == nil { soFar = outcome }
      return .requestRefused(refusal)
    case .unknown(let cause):
      soFar = outcome
      return cause
    }
  }

  /// Whether another attempt may do better than the one that has failed so.
  func mayRetry(_ call: any RoutedCall, after error: ClientError) -> Bool {
    guard endReason == nil else { return false }
    if case .void = error { return connection.isShared }
    guard case .requestRefused(let refusal) = error else { return error.isLoss }
    guard call.ticket >= connection.ticketMin else { return false }
    return refusal.blamesNode || refusal.cause == .stampAhead && stampFloor != .zero && isNewConnection
  }

  /// Whether the current node has accepted nothing yet: its clock may still be behind `stampFloor`.
  private var isNewConnection: Bool { accepted.stamp == stampFloor }

  /// Keeps a call whose attempt has failed, and alerts the supervisor.
  func requeue(_ call: any RoutedCall, after error: ClientError) {
    queue.append(call)
    connection.noteBusy(self)
    if call.isCommand { holdsCommands = true }
    connection.noteFailure(error)
  }

  /// Whether it needs a `retry`.
  var isWaiting: Bool { holdsCommands || !queue.isEmpty || link == nil }
  /// Whether a tick or a review has anything to do. Whatever makes it true must call `noteBusy`.
  var isBusy: Bool { endReason == nil && (isWaiting || !awaited.isEmpty) }

  /// Sends the queue again, in the order of the calls. Commands wait until the earlier ones are answered.
  func retry() {
    guard isWaiting, endReason == nil else { return }
    if lane != nil, let loss = nodeLink?.outbox.endReason {
      detach(loss)
      if connection.node?.isClosed ?? true { return }
    }
    tick(.now())
    guard let node = connection.node else {
      return giveUp(connection.lastFailure.map { .connectionLost(reason: $0) }) { $0.ticket < connection.ticketMin }
    }
    if lane == nil { openLane(at: node) } else { sendQueue() }
  }

  private func sendQueue() {
    if commandsInFlight == 0 { holdsCommands = false }
    for call in exchange(&queue, with: []).sorted(by: { $0.ticket < $1.ticket }) { route(call) }
    if holdsCommands { connection.requestReview() }
  }

  func tick(_ now: NIODeadline) {
    if !awaited.isEmpty { awaited = Deque(awaited.lazy.filter(\.isAwaited)) }
    guard !queue.isEmpty else { return }
    // A slow failover is no reason to end a stream.
    let awaitsTurn = connection.isShared && connection.node != nil && hasLostNode
    giveUp(nil) { $0.deadline <= now && !(awaitsTurn && $0.isFeed) }
  }

  private func giveUp(_ end: ClientError?, where isOver: (any RoutedCall) -> Bool) {
    let over = queue.filter(isOver)
    guard !over.isEmpty else { return }
    queue.removeAll(where: isOver)
    for call in over.sorted(by: { $0.ticket < $1.ticket }) { call.giveUp(end) }
  }

  /// The refusal of a command that no node has seen.
  func unsentRefusal(_ end: ClientError?) -> RequestRefusal {
    let cause = end?.cause ?? "no node was ready for \(timeouts.requestMilliseconds) ms"
    return RequestRefusal(.notReady, "the command was not sent: \(end == .closed ? "the client was closed" : cause)")
  }

  // MARK: Moving

  /// Whether a request waits for it, so that it moves before the idle accounts.
  var hasRequests: Bool {
    isUrgent || lane?.link.hasCalls == true || queue.contains { !$0.isFeed } || awaited.contains { $0.isAwaited }
  }

  func hurry() {
    if connection.isShared, !exchange(&isUrgent, with: true), link == nil { connection.retryFirst(self) }
  }

  /// Stops sending commands.
  /// - Returns: whether all that were sent are answered and, with `untilFinal`, no longer awaited.
  func holdCommands(untilFinal: Bool) -> Bool {
    holdsCommands = true
    return commandsInFlight == 0 && !(untilFinal && awaited.contains { $0.ticket <= accepted.ticket && $0.isAwaited })
  }

  /// Holds commands back until `endCatchingUp`.
  func beginCatchingUp() {
    (holdsCommands, commandsInFlight) = (true, commandsInFlight + 1)
    connection.note(self, isCatchingUp: true)
  }

  func endCatchingUp(hasSucceeded: Bool) {
    commandsInFlight -= 1
    connection.note(self, isCatchingUp: false)
    guard hasSucceeded else { return }
    isUrgent = false
    retry()
  }

  private func openLane(at node: RialtoClient) {
    guard connection.isShared else { return attach(node, at: node.link) }
    let opened = node.link.openLane(for: account, endsLater: true) { [updates] in updates.deliver($0) }
    if let opened { attach(opened, at: node.link) } else { connection.requestReview() }
  }

  private func attach(_ next: RialtoClient, at node: NodeLink) {
    (lane, nodeLink, stampFloor) = (next, node, accepted.stamp)
    let link = next.link
    if !wantsUpdates || wantsRejections {
      if wantsRejections { _ = link.outbox.put(.ownRejections(Reply())) }
      _ = link.outbox.put(.ownUpdates(wantsUpdates))
    }
    sendQueue()
    link.ended.whenComplete { _ in
      if let error = self.lane?.link.outbox.endReason { self.detach(error) }
    }
  }

  /// Ends the lane, and queues what must be sent again on the next one.
  private func detach(_ error: ClientError) {
    guard let link = lane.take()?.link else { return }
    connection.noteBusy(self)
    link.end(error)
    for command in awaited { command.doubtAccepted(error) }
    updates.renew()
    connection.requestReview()
  }

  /// Ends the client and everything that waits for it; acts once.
  func end(_ error: ClientError) {
    guard endReason == nil else { return }
    endReason = error
    outbox.end(error)
    connection.remove(self, error)
    lane.take()?.link.end(error)
    for command in exchange(&awaited, with: []) { command.doubtAccepted(error) }
    giveUp(error) { _ in true }
    drain()
    updates.finish()
  }
}
