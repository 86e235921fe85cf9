import RialtoClient

/// One account at one node: its open orders, and its commands that are not final yet.
///
/// Belongs to the gateway's event loop. Its connection lives there as well, and calls it directly.
final class AccountSession: @unchecked Sendable {
  /// Entries that are in the log and not final; beyond it new orders are refused.
  static let tentativeMax = 65_536
  /// Beyond it new orders are refused. Other clients may place more.
  static let openOrdersMax = 200_000
  /// So many orders are worth a batch of their own at the node.
  static let outgoingMax = 64

  let account: AccountID
  private unowned let sessions: AccountSessions
  private(set) var book = AccountBook()
  /// Stamp of the last entry that is in `book`.
  private(set) var changed = Stamp.zero
  var lastUsedMilliseconds = Uptime.milliseconds

  /// The node enforces the account's orders a second. This copy predicts its answer.
  var pace = OrderPace()
  /// The last order of the last list of all its orders.
  var lastListed = Dot.none

  // Connection
  /// Connects, and reconnects after a loss.
  var connectionTask: Task<Void, Never>?
  private(set) var client: RialtoClient?
  /// Number of the current connection. Late messages from earlier ones are ignored.
  private(set) var connection = 0
  /// All open orders are known.
  private(set) var isReady = false
  /// Whether the last connection became ready.
  private(set) var wasReady = false
  private(set) var isClosed = false
  private var opening: [AccountOrder] = []
  private var readyWaiters: [CheckedContinuation<APIError?, Never>] = []
  private var interruptionWaiter: CheckedContinuation<ClientError?, Never>?
  private var loss = ClientError.closed
  /// Commands are held back, because the node has refused one or the gateway is moving.
  private var isPaused = false
  /// The newest connection whose node the gateway has left.
  private var left: Int?
  /// The connection that takes over, while the gateway moves.
  private var successor: Successor?
  /// The entries that the current connection repeats from the one before.
  private var overlap: EntryOverlap?
  /// The last entry that was received, and whether more of it follows.
  private var lastEntry = (dot: Dot.none, isTruncated: false)

  private(set) var followers: [any AccountFollower] = []
  /// Streams that also receive the tentative states of orders.
  private(set) var watchers: [any OrderWatcher] = []
  /// News that is held back until the instrument of an entry is known.
  var unreported: [AccountNews] = []
  /// The subscription to the account's money. It begins with the first follower, since it costs the node time.
  var funds: FundsSubscription?

  /// Everything up to here is final, and was received before the last tick.
  var finalStamp = Stamp.zero

  // In flight
  /// In the log and not final, by entry.
  private var tentative: [Dot: Submission] = [:]
  /// The first tentative order with each client order id. Later ones repeat it.
  private var firstTentative: [ClientOrderID: Dot] = [:]
  /// Orders that hold funds back, and that the node has not answered yet.
  private var unanswered: [ObjectIdentifier: Submission] = [:]
  /// The commands of this turn of the event loop. They count as sent, and go to the connection in one call.
  private var outgoing: (client: RialtoClient, connection: Int, submissions: [Submission])?
  /// Waits for the next connection.
  private(set) var unsent: [Submission] = []
  private(set) var counts = Counts()
  private var countsAtTick = Counts()

  /// Totals since the session began.
  struct Counts {
    var submissions: UInt64 = 0
    /// Attempts to submit, and those that have an outcome.
    var sent: UInt64 = 0
    var answered: UInt64 = 0
    var entries: UInt64 = 0
  }

  init(_ account: AccountID, _ sessions: AccountSessions) {
    self.account = account
    self.sessions = sessions
  }

  // MARK: Connection

  /// Resumes `waiter` when the session is ready, or with the reason why it cannot be.
  func whenReady(_ waiter: CheckedContinuation<APIError?, Never>) {
    if isReady { return waiter.resume(returning: nil) }
    if isClosed { return waiter.resume(returning: .closing) }
    readyWaiters.append(waiter)
  }

  /// Resumes `waiter` with the error when the connection is lost, or with nil when the session is paused.
  func whenInterrupted(_ waiter: CheckedContinuation<ClientError?, Never>) {
    if client == nil { return waiter.resume(returning: loss) }
    if isPaused { waiter.resume(returning: nil) } else { interruptionWaiter = waiter }
  }

  func begin(_ client: RialtoClient) {
    if !isClosed { self.client = client }
    wasReady = false
  }

  private func becomeReady() {
    book = AccountBook(opening)
    opening = []
    (isReady, wasReady) = (true, true)
    resumeReadyWaiters(nil)
    sendUnsent()
  }

  private func sendUnsent() {
    for submission in exchange(&unsent, with: []).sorted(by: { $0.number < $1.number }) { send(submission) }
  }

  func resumeReadyWaiters(_ error: APIError?) {
    for waiter in readyWaiters { waiter.resume(returning: error) }
    readyWaiters = []
  }

  /// Queues the commands that were not final, to be sent again. Client order ids keep orders from executing twice.
  func loseConnection(_ error: ClientError) {
    connection = (successor?.connection ?? connection) + 1
    (client, successor, overlap, funds) = (nil, nil, nil, nil)
    (isReady, isPaused, lastEntry) = (false, false, (.none, false))
    book = AccountBook()
    opening = []
    finalStamp = .zero
    loseFollowers()
    requeueAwaited()
    (tentative, firstTentative) = ([:], [:])
    loss = error
    interruptionWaiter.take()?.resume(returning: error)
  }

  private func requeueAwaited() {
    for (dot, submission) in tentative where submission.isAwaited {
      _ = removeTentative(dot)
      submission.wasSentBefore = true
      unsent.append(submission)
    }
  }

  func close() {
    guard !isClosed else { return }
    isClosed = true
    resumeReadyWaiters(.closing)
    loseConnection(.closed)
    giveUpUnsent { _ in true }
  }

  private func giveUpUnsent(where isOver: (Submission) -> Bool) {
    for submission in unsent where isOver(submission) {
      submission.refuse(.unavailable("No node is reachable."))
    }
    unsent.removeAll { !$0.isAwaited }
  }

  // MARK: Moving

  /// Holds commands back until `resume`, `completeMove` or the next connection.
  private func pause() {
    isPaused = true
    interruptionWaiter.take()?.resume(returning: nil)
  }

  func resume() {
    isPaused = mustMove
    sendUnsent()
  }

  /// The gateway has left the node of this connection.
  func leave(_ connection: Int) {
    left = max(left ?? connection, connection)
    if mustMove { pause() }
  }

  var mustMove: Bool { left == connection }

  /// - Returns: the number of the connection that will take over.
  func beginMove() -> Int {
    successor = Successor(connection: connection + 1)
    noteFormerNode()
    return connection + 1
  }

  private func noteFormerNode() { sessions.trading?.marketData.assumeIsolated { $0.noteFormerNode(at: changed) } }

  /// The stamp that the old node must reach: then its entries meet the successor's, and its commands are final or void.
  /// - Returns: nil until the successor has subscribed and the old node has answered all commands.
  /// - Throws: if the move has failed.
  func stampToMove(to connection: Int) throws(ClientError) -> Stamp? {
    guard let successor, successor.connection == connection else { throw loss }
    guard isReady, let start = successor.start, counts.answered == counts.sent else { return nil }
    return tentative.values.reduce(max(start, changed)) { max($0, $1.acceptance?.stamp ?? .zero) }
  }

  /// Continues on the successor, without a gap or a repeat for followers. Void commands that a client waits for are
  /// sent again. Void orders that were answered stay listed until the old node has resubmitted or rejected them.
  /// - Precondition: all entries up to `stamp`, from `stampToMove`, have been received.
  func completeMove(to client: RialtoClient, _ number: Int, through stamp: Stamp) throws(ClientError) {
    guard let next = successor, next.connection == number, !lastEntry.isTruncated else { throw .closed }
    (self.client, connection, successor) = (client, number, nil)
    overlap = EntryOverlap(stamp: max(stamp, changed), last: lastEntry.dot)
    if !watchers.isEmpty { client.setUpdates(true) }
    for entry in next.entries { take(entry) }
    let earlier = exchange(&funds, with: next.funds)
    funds?.follow(earlier)
    // The first follower came during the move.
    if funds == nil, client.keepsMoney, !followers.isEmpty { loseFollowers() }
    for update in next.fundsUpdates { if let news = funds?.news(in: update) { notifyFollowers(.funds(news)) } }
    requeueAwaited()
    resume()
  }

  // MARK: Sending

  /// Why no new order can be taken; nil if one can.
  var refusal: APIError? {
    if tentative.count >= Self.tentativeMax { return .unavailable("Too many orders of the account are not final yet.") }
    if book.orders.count >= Self.openOrdersMax { return .unavailable("The account has too many open orders.") }
    return nil
  }

  func send(_ submission: Submission) {
    guard !isClosed else { return submission.refuse(.closing) }
    if submission.number == 0 {
      counts.submissions += 1
      submission.number = counts.submissions
    }
    guard isReady, !isPaused, let client else { return unsent.append(submission) }
    counts.sent += 1
    if submission.hold != (0, 0) { unanswered[ObjectIdentifier(submission)] = submission }
    if outgoing?.connection != connection {
      flush()
      outgoing = (client, connection, [])
      sessions.loop.execute { [self] in flush() }
    }
    outgoing?.submissions.append(submission)
  }

  /// Writes the commands of this turn before its end, if they are many. The nodes then work on them while the gateway
  /// reads more; otherwise each side would wait for the other.
  /// - Precondition: not called from a callback of the connection.
  func sendEarlyIfMany() {
    guard let client = outgoing?.client, outgoing?.submissions.count ?? 0 >= Self.outgoingMax else { return }
    flush()
    client.writeNow()
  }

  private func flush() {
    guard let (client, connection, submissions) = outgoing.take() else { return }
    client.submit(submissions.map(\.command)) { [self] in take($1, submissions[$0], connection) }
  }

  private func take(_ outcome: Outcome, _ submission: Submission, _ connection: Int) {
    let isCurrent = connection == self.connection
    counts.answered += 1
    unanswered[ObjectIdentifier(submission)] = nil
    switch outcome {
    case .accepted(let acceptance) where isCurrent: take(acceptance, submission)
    case .refused(let refusal):
      submission.refusals += 1
      guard refusal.mayBeTakenElsewhere, submission.refusals < sessions.attemptsMax else {
        return submission.refuse(.refused(refusal))
      }
      if isCurrent { pause() }
      send(submission)
    case .unknown(.timedOut): submission.end(.failed(.timeout))
    case .accepted, .unknown:
      submission.wasSentBefore = true
      // While a connection ends it seems ready.
      if isCurrent { unsent.append(submission) } else { send(submission) }
    }
  }

  private func take(_ acceptance: Acceptance, _ submission: Submission) {
    submission.acceptance = acceptance
    submission.events = []
    tentative[acceptance.dot] = submission
    if let id = submission.clientOrderID, firstTentative[id] == nil { firstTentative[id] = acceptance.dot }
    if sessions.isFinalityStopped || submission.deadlineMilliseconds <= Uptime.milliseconds {
      stopWaiting(for: acceptance.dot)
    } else {
      sessions.expire(acceptance.dot, of: self, atMilliseconds: submission.deadlineMilliseconds)
    }
  }

  /// Stops waiting for an entry that did not become final in time. An order stays listed, since clients may query it.
  func stopWaiting(for dot: Dot) {
    guard let submission = tentative[dot], let acceptance = submission.acceptance else { return }
    submission.end(.taken(acceptance))
    if submission.clientOrderID == nil { tentative[dot] = nil }
  }

  private func removeTentative(_ dot: Dot) -> Submission? {
    let submission = tentative.removeValue(forKey: dot)
    if let id = submission?.clientOrderID, firstTentative[id] == dot { firstTentative[id] = nil }
    return submission
  }

  func stopWaiting() {
    for dot in Array(tentative.keys) { stopWaiting(for: dot) }
  }

  // MARK: Updates from the node

  func take(_ result: Result<[UInt8], ClientError>, _ connection: Int) {
    do {
      if connection == successor?.connection { try successor?.take(try AccountUpdate(bytes: try result.get())) }
      guard connection == self.connection else { return }
      switch try AccountUpdate(bytes: try result.get()) {
      case .open(let orders, let isTruncated, _, let through):
        opening += orders
        changed = max(changed, through)
        if !isTruncated { becomeReady() }
      case .entries(let entries): for entry in entries { take(entry) }
      }
    } catch {
      loseConnection(error as? ClientError ?? .protocolViolation("\(error)"))
    }
  }

  func take(funds result: Result<[UInt8], ClientError>, _ connection: Int) {
    do {
      if connection == successor?.connection { try successor?.take(try FundsUpdate(bytes: try result.get())) }
      guard connection == self.connection else { return }
      let update = try FundsUpdate(bytes: try result.get())
      if let news = funds?.take(update) { notifyFollowers(.funds(news)) }
    } catch {
      loseConnection(error as? ClientError ?? .protocolViolation("\(error)"))
    }
  }

  private func take(_ received: AccountEntry) {
    if overlap?.contains(received) == true { return }
    overlap = nil
    var entry = received
    // The entry's own order may expire at once, if it was void and comes again after its date.
    func isOld(_ event: AccountEvent) -> Bool {
      event.kind == .expired && book.orders[event.order.dot] == nil && event.order.dot != received.entry
    }
    if entry.events.contains(where: isOld) { entry.events.removeAll(where: isOld) }
    counts.entries += 1
    sessions.isFinalityStopped = false
    (changed, lastEntry) = (entry.stamp, (entry.entry, entry.isTruncated))
    if successor != nil { noteFormerNode() }
    for event in entry.events { book.take(event) }
    let submission = entry.isTruncated ? tentative[entry.entry] : removeTentative(entry.entry)
    if isFollowed {
      notifyFollowers(.entry(entry, cancel: submission?.name ?? APINames.name(of: entry.entry)))
    }
    guard let submission else { return }
    if entry.isTruncated || !submission.events.isEmpty { submission.events += entry.events }
    if entry.isTruncated { return }
    var whole = entry
    if !submission.events.isEmpty { whole.events = submission.events }
    submission.end(.final(whole, wasSentBefore: submission.wasSentBefore))
  }

  /// Handles tentative states, and entries that were dropped from a sealed log. `AccountUpdate` brings all the rest.
  func take(_ updates: [OrderUpdate], _ connection: Int) {
    guard connection == self.connection else { return }
    for update in updates {
      let (isCutOff, isCorrection) = (update.rejectCause == .sealed, update.flags.contains(.correction))
      if !watchers.isEmpty, isCutOff || isCorrection || !update.flags.contains(.final),
        let order = self[.dot(update.entry)]?.after(update)
      {
        sessions.trading?.assumeIsolated { $0.notifyWatchers(of: self, order, isCorrection: isCorrection) }
      }
      if isCutOff { removeTentative(update.entry)?.refuse(RejectCause.sealed.apiError) }
    }
  }

  // MARK: Followers

  func follow(_ sink: any AccountFollower) { followers.append(sink) }

  func unfollow(_ sink: any AccountFollower) {
    lastUsedMilliseconds = Uptime.milliseconds
    followers.removeAll { $0 === sink }
  }

  private var isFollowed: Bool { !followers.isEmpty || !watchers.isEmpty }

  /// Tentative updates cost the node time, so it sends them only while somebody watches.
  func watch(_ stream: any OrderWatcher) {
    watchers.append(stream)
    client?.setUpdates(true)
  }

  func unwatch(_ stream: any OrderWatcher) {
    lastUsedMilliseconds = Uptime.milliseconds
    watchers.removeAll { $0 === stream }
    if watchers.isEmpty { client?.setUpdates(false) }
  }

  private func notifyFollowers(_ news: AccountNews) {
    sessions.trading?.assumeIsolated { $0.publish(news, in: self) }
  }

  func publish(_ json: JSON) {
    let event = SocketEvent(json)
    for follower in followers { follower.send(event) }
  }

  /// Disconnects all followers, since they would miss events.
  func loseFollowers() {
    unreported = []
    for follower in exchange(&followers, with: []) { follower.lose() }
    for stream in watchers { stream.close() }
  }

  // MARK: Balances

  func beginCounting() { book.beginCounting() }

  /// As `AccountBook.count`.
  func count(_ sums: [AccountHolding], through last: UInt64) -> Bool {
    book.count(sums, through: last)
  }

  // MARK: Asking

  /// Orders that are not final yet, without repeats of other orders.
  var tentativeOrders: [AccountOrder] {
    firstTentative.compactMap { id, dot in book[.client(id)] == nil ? tentative[dot]?.order : nil }
  }

  /// Orders from the moment that they are sent until they are final, each once.
  var ordersInFlight: [Submission] {
    var seen: Set<ClientOrderID> = []
    // If several orders share an id, any one of them may take effect.
    return (Array(tentative.values) + unanswered.values + unsent).sorted { $0.hold > $1.hold }.filter { submission in
      submission.clientOrderID.map { book[.client($0)] == nil && seen.insert($0).inserted } ?? false
    }
  }

  /// An open order, or one that is not final yet.
  subscript(_ reference: OrderReference) -> AccountOrder? {
    if let order = book[reference] { return order }
    switch reference {
    case .dot(let dot): return tentative[dot]?.order
    case .client(let id): return firstTentative[id].flatMap { tentative[$0]?.order }
    }
  }

  /// Includes orders that are not final yet; oldest first.
  var openOrders: [AccountOrder] { (book.orders.values + tentativeOrders).sorted { $0.isOlder(than: $1) } }

  // MARK: Time

  /// Called every `AccountSessions.tickMilliseconds`.
  /// - Returns: whether a command has waited for a whole tick, or waits while nothing becomes final.
  func tick(_ now: Int64) -> Bool {
    giveUpUnsent { $0.deadlineMilliseconds <= now }
    let before = exchange(&countsAtTick, with: counts)
    return counts.answered < before.sent
      || tentative.values.contains {
        $0.isAwaited && ($0.number <= before.submissions || counts.entries == before.entries)
      }
  }

  /// Ends orders whose date has come.
  /// - Parameter now: the node's time, in milliseconds since 1970.
  /// - Returns: whether `finalStamp` should be asked for.
  func expire(_ now: UInt64) -> Bool {
    guard isReady, book.isDue(atMilliseconds: now) else { return false }
    for event in book.expire(through: finalStamp) where isFollowed {
      let entry = AccountEntry(entry: event.order.dot, stamp: event.order.changed, events: [event])
      notifyFollowers(.entry(entry, cancel: ""))
    }
    return true
  }

  /// Whether it can be closed without affecting a client.
  var isIdle: Bool { tentative.isEmpty && unsent.isEmpty && readyWaiters.isEmpty && !isFollowed }
}
