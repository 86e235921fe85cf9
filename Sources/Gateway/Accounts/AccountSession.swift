import Resources

/// The gateway's state for one account: its open orders, and its commands that are not final yet.
///
/// Belongs to the gateway's event loop. The account's lane (its channel on the shared connection to the node) runs on
/// the same loop, and calls the session directly.
final class AccountSession: @unchecked Sendable {
  /// Entries that are in the log and not final; beyond it new orders are refused.
  private static let tentativeMax = 65_536
  /// Beyond it new orders are refused. Other clients may place more.
  static let openOrdersMax = 200_000

  let account: AccountID
  private unowned let monitor: SessionMonitor
  private let reporter: AccountReporter
  /// Whether an answered order stays listed after a move has shown that it is void. The gateway's own node is alive,
  /// and will resubmit or reject it.
  private let listsVoidOrders: Bool
  private let claimMemory: (_ bytes: Int) -> MemoryClaim?
  private let upstream: Upstream
  private let onClose: () -> Void
  private(set) var book = AccountBook()
  /// Stamp of the last entry that is in `book`.
  private(set) var changed = Stamp.zero
  var lastUsedMilliseconds = Uptime.milliseconds

  /// The node enforces the account's orders a second. This copy predicts its answer.
  var pace = OrderPace()
  /// The last order of the last list of all its orders.
  var lastListed = Dot.none
  /// The same for order lists.
  var lastListedList = Dot.none

  private var lane: AccountLane?
  private(set) var phase = SessionPhase.opening
  /// How often the book has begun with the node's open orders.
  private(set) var openings = 0
  /// The book still lacks some of those orders.
  private var isLoading = false
  /// The book has only a part of an entry.
  private var isInsideEntry = false
  private(set) lazy var backlog = AccountBacklog(on: monitor.executor.loop) { [weak self] in
    self?.isCongested ?? false
  }
  private var readyWaiters: [CheckedContinuation<APIError?, Never>] = []
  /// Requests that have called `whenReady`, and do not run again yet. Later commands must not overtake them.
  var waitingRequests = 0
  private(set) var withdrawals = 0

  private(set) var followers: [any SocketFollower] = [] { didSet { noteFollowers() } }
  private(set) var entryFollowers: [any EntryFollower] = [] { didSet { noteFollowers() } }
  /// Streams that also receive the tentative states of orders.
  private(set) var watchers: [EventStream] = [] { didSet { noteFollowers() } }
  private(set) var isFollowed = false
  /// News that is held back until the instrument of an entry is known.
  var unreported: [AccountNews] = []
  /// The subscription to the account's money. It begins with the first follower, since it costs the node time.
  var funds: FundsFollower?

  /// Everything up to here is final, and was received before the last tick.
  private var finalStamp = Stamp.zero

  private(set) var submissions = InFlightCommands()
  /// The monitor's tick in which the last entry arrived.
  private var entryTick: UInt64?

  init(
    _ account: AccountID, _ upstream: Upstream, _ monitor: SessionMonitor, _ reporter: AccountReporter,
    listsVoidOrders: Bool, claimMemory: @escaping (_ bytes: Int) -> MemoryClaim?, onClose: @escaping () -> Void
  ) {
    (self.account, self.upstream, self.monitor, self.reporter) = (account, upstream, monitor, reporter)
    (self.listsVoidOrders, self.claimMemory, self.onClose) = (listsVoidOrders, claimMemory, onClose)
    lane = upstream.connection.open(account) { [self] updates in
      // A tentative state must not overtake the final entries before it.
      backlog.run(updates) { self.apply($0) }
    } onEvent: { [self] in
      handle($0)
    }
  }

  // MARK: Life cycle

  /// Nil once the session is closed.
  var client: RialtoClient? { lane?.client }
  var isReady: Bool { phase == .ready && !isLoading && lane?.hasLostNode == false }
  /// Whether `book` is a state that the account has had between two entries.
  var isBookWhole: Bool { !isLoading && !isInsideEntry }

  /// Resumes `waiter` when the session is ready and has applied all entries so far, or with the reason why it cannot.
  func whenReady(_ waiter: CheckedContinuation<APIError?, Never>) {
    switch phase {
    case .ready where lane?.hasLostNode == false:
      backlog.run { waiter.resume(returning: self.phase == .closed ? .closing : nil) }
    case .opening, .moving, .ready:
      readyWaiters.append(waiter)
      lane?.hurry()
    case .closed: waiter.resume(returning: .closing)
    }
  }

  func refuseWaitingRequests(_ error: APIError) {
    for waiter in exchange(&readyWaiters, with: []) { waiter.resume(returning: error) }
  }

  func close() { handle(.ended(.closed)) }

  private func handle(_ event: AccountFeedEvent) {
    switch event {
    case .entries, .moreEntries:
      // The followers' reports take most of the time.
      if backlog.isFull { loseFollowers() }
      backlog.makeRoom()
    // After a move the lane repeats each command that still waits for its entry, so no entry may wait here.
    case .opened, .interrupted, .resumed, .ended: backlog.finish()
    }
    // Most events are entries, which leave the phase as it is.
    if case .entries(let entries) = event, phase != .closed, backlog.isEmpty { return apply(entries) }
    guard case .opened(let orders, _, let more) = event, phase == .opening else { return perform(phase.handle(event)) }
    guard let claim = claimMemory((orders.count + more.count * AccountUpdate.eventsMax) * OpenOrders.bytesPerOrder)
    else {
      // The lane must not close inside its own callback.
      return backlog.append {
        self.refuseWaitingRequests(.accountExceedsMemory)
        self.close()
      }
    }
    perform(phase.handle(event))
    backlog.run { withExtendedLifetime(claim) {} }
  }

  private func apply(_ entries: [AccountEntry]) { for entry in entries { apply(entry) } }

  private func perform(_ actions: [SessionPhase.Action]) {
    for action in actions {
      switch action {
      case .loseFollowers: loseFollowers()
      case .replaceOrders(let orders, let through, let more):
        (book, changed, finalStamp, openings) = (AccountBook(), max(changed, through), .zero, openings + 1)
        isLoading = true
        // The book needs their memory anyway.
        backlog.run(orders, bytesEach: 0) { self.load($0) }
        for bytes in more { backlog.append(events: AccountUpdate.eventsMax, bytes: 0) { self.apply(bytes) } }
        backlog.run { self.isLoading = false }
      case .apply(let entries):
        backlog.run(events: entries.reduce(0) { $0 + max($1.events.count, 1) }) { self.apply(entries) }
      case .applyEncoded(let updates):
        for bytes in updates {
          backlog.append(events: AccountUpdate.eventsMax, bytes: bytes.count) { self.apply(bytes) }
        }
      case .dropTentative(let areVoid):
        // No node will correct the tentative states that watchers have seen.
        if !submissions.tentative.isEmpty { for stream in watchers { stream.close() } }
        for (dot, submission) in submissions.tentative where submission.isAwaited || !areVoid || !listsVoidOrders {
          submissions.removeTentative(dot)
          // The lane sends it again.
          if submission.isAwaited { submissions.unanswered.insert(submission) }
        }
      case .admitRequests: for waiter in exchange(&readyWaiters, with: []) { whenReady(waiter) }
      case .close(let error):
        refuseWaitingRequests(error == .closed ? .closing : upstream.unreachable(error.cause))
        lane.take()?.close()
        monitor.remove(self)
        onClose()
      }
    }
  }

  // MARK: Sending

  /// Why no new order can be taken once this many open ones have ended; nil if one can.
  func refusal(without ended: Int) -> APIError? {
    if submissions.count >= Self.tentativeMax {
      return .unavailable("Too many orders of the account are not final yet.")
    }
    if book.orders.count - ended >= Self.openOrdersMax { return .unavailable("The account has too many open orders.") }
    return nil
  }

  func send(_ submission: InFlightCommand, waiter: @escaping (InFlightCommand.Completion) -> Void) {
    submission.waiter = waiter
    guard let lane else { return submission.refuse(.unavailable("No node is reachable.")) }
    submission.tick = monitor.ticks
    submissions.unanswered.insert(submission)
    monitor.noteBusy(self)
    let end = UInt64(submission.deadlineMilliseconds + SessionMonitor.tickMilliseconds)
    // A closure that captures only one object needs no allocation.
    lane.submit(submission.commands, for: submission, until: .uptimeNanoseconds(end * 1_000_000)) { [self] in
      handle($0, unsafeDowncast($1, to: InFlightCommand.self))
    }
  }

  /// Sends a command before it suspends, and waits for the result.
  func submit(
    _ submission: InFlightCommand, isolation: isolated (any Actor)? = #isolation
  ) async -> InFlightCommand.Completion {
    await withCheckedContinuation { waiter in send(submission) { waiter.resume(returning: $0) } }
  }

  /// - Precondition: not called from a callback of the connection.
  func writeNow() { lane?.writeNow() }

  func withdrawCommands() {
    withdrawals += 1
    lane?.withdrawCommands()
  }

  private func handle(_ outcome: Outcome, _ submission: InFlightCommand) {
    submissions.unanswered.remove(submission)
    switch outcome {
    case .accepted(let acceptance): accept(submission, acceptance)
    case .refused(let refusal): submission.refuse(.refused(refusal))
    case .unknown: submission.end(.failed(.timeout))
    }
  }

  private func accept(_ submission: InFlightCommand, _ acceptance: Acceptance) {
    submissions.accept(submission, acceptance)
    let isHopeless = monitor.isFinalityStopped && !submission.acceptsTentative
    if isHopeless || submission.deadlineMilliseconds <= Uptime.milliseconds {
      stopWaiting(for: acceptance.dot)
    } else {
      monitor.timeOut(acceptance.dot, of: self, atMilliseconds: submission.deadlineMilliseconds)
    }
  }

  /// Stops waiting for an entry that did not become final in time. An order stays listed, since clients may query it.
  func stopWaiting(for dot: Dot) {
    guard let submission = submissions.tentative[dot], let acceptance = submission.acceptance else { return }
    submission.end(.taken(acceptance))
    if submission.clientOrderID == nil { submissions.removeTentative(dot) }
  }

  /// Finality has stopped: ends the waits that an error can answer.
  func stopWaiting() {
    for (dot, submission) in submissions.tentative where !submission.acceptsTentative { stopWaiting(for: dot) }
  }

  // MARK: Updates from the node

  private func load(_ orders: ArraySlice<AccountOrder>) {
    book.add(orders)
    for index in orders.indices { monitor.noteExpiry(orders[index].detail.expiry, in: self) }
  }

  private func apply(_ update: [UInt8]) {
    switch try? AccountUpdate(bytes: update) {
    case .open(let orders, _, _, _): load(orders[...])
    case .entries(let entries): apply(entries)
    // Nobody may get the entries after the gap.
    case nil: perform(phase.handle(.ended(.protocolViolation("an account update is malformed"))))
    }
  }

  private func apply(_ received: AccountEntry) {
    guard phase != .closed else { return }
    var entry = received
    // The entry's own order may expire at once, if it was void and is resubmitted after its expiry.
    func isOld(_ event: AccountEvent) -> Bool {
      event.kind == .expired && book.orders[event.order.dot] == nil && event.order.dot != received.entry
    }
    if entry.events.indices.contains(where: { entry.events[$0].kind == .expired }) {
      entry.events.removeAll(where: isOld)
    }
    entryTick = monitor.ticks
    monitor.isFinalityStopped = false
    (changed, isInsideEntry) = (entry.stamp, entry.isTruncated)
    let formerNames = isFollowed ? book.names(replacedBy: entry.events) : [:]
    let lists = book.apply(entry.events)
    for index in entry.events.indices { monitor.noteExpiry(entry.events[index].order.detail.expiry, in: self) }
    let submission = entry.isTruncated ? submissions.tentative[entry.entry] : submissions.removeTentative(entry.entry)
    if isFollowed {
      let news = EntryNews(entry: entry, lists: lists, formerNames: formerNames, name: submission?.name)
      reporter.publish(.entry(news), in: self)
    }
    guard let submission else { return }
    if entry.isTruncated || !submission.events.isEmpty { submission.keep(entry, openOrders: book.orders.count) }
    if !lists.isEmpty, submission.omittedCancels == nil { submission.changedLists += lists }
    if entry.isTruncated { return }
    var whole = entry
    if !submission.events.isEmpty { whole.events = submission.events }
    submission.end(with: whole)
  }

  /// Balances follow the entries that they cover.
  func apply(_ update: FundsUpdate) { backlog.run { self.reporter.publish(.funds(update), in: self) } }

  /// Handles tentative states, and entries that were dropped from a sealed log. `AccountUpdate` brings all the rest.
  private func apply(_ updates: ArraySlice<OrderUpdate>) {
    for update in updates {
      let isCutOff = update.rejectCause == .sealed && update.flags.contains(.final)
      let isCorrection = update.flags.contains(.correction)
      if !watchers.isEmpty, isCutOff || isCorrection || !update.flags.contains(.final),
        let order = self[.dot(update.entry)]?.after(update)
      {
        reporter.notifyWatchers(of: self, order, isCorrection: isCorrection)
      }
      if isCutOff { submissions.removeTentative(update.entry)?.refuse(RejectCause.sealed.apiError) }
    }
  }

  // MARK: Followers

  var allFollowers: [any AccountFollower] { followers as [any AccountFollower] + entryFollowers }

  private var isCongested: Bool {
    (allFollowers.map(\.unsentBytes) + watchers.map(\.unsentBytes)).contains { $0 > AccountBacklog.congestedBytes }
  }

  func follow(_ sink: any SocketFollower) { followers.append(sink) }
  func follow(entries sink: any EntryFollower) { entryFollowers.append(sink) }

  func unfollow(_ sink: any AccountFollower) {
    lastUsedMilliseconds = Uptime.milliseconds
    followers.removeAll { $0 === sink }
    entryFollowers.removeAll { $0 === sink }
  }

  private func noteFollowers() {
    guard isFollowed == (followers.isEmpty && entryFollowers.isEmpty && watchers.isEmpty) else { return }
    isFollowed.toggle()
    monitor.noteFollowers(of: self)
  }

  /// Tentative updates cost the node time, so it sends them only while somebody watches.
  func watch(_ stream: EventStream) {
    watchers.append(stream)
    client?.setUpdates(true)
  }

  func unwatch(_ stream: EventStream) {
    lastUsedMilliseconds = Uptime.milliseconds
    watchers.removeAll { $0 === stream }
    if watchers.isEmpty { client?.setUpdates(false) }
  }

  func publish(_ json: JSON) {
    let event = SocketEvent(json)
    for follower in followers { follower.send(event) }
  }

  /// Disconnects all followers, since they would miss events.
  func loseFollowers() {
    unreported = []
    funds.take()?.cancel()
    for follower in exchange(&followers, with: []) { follower.lose() }
    for follower in exchange(&entryFollowers, with: []) { follower.lose() }
    for stream in watchers { stream.close() }
  }

  // MARK: What only the node knows

  /// Asks the node for the client order ids of closed orders in open lists. Without an answer, such an order is
  /// identified by its order id, which is better than a cancel that fails.
  func completeLists(isolation: isolated (any Actor)? = #isolation) async {
    if !book.lists.isComplete, let lists = try? await client?.openLists() { book.lists.complete(with: lists) }
  }

  func beginCounting() { book.beginCounting() }

  /// As `AccountBook.count`.
  func count(_ sums: [AccountHolding], through last: UInt64) -> Bool { book.count(sums, through: last) }

  // MARK: Time

  /// Called at each tick of the monitor while there are submissions.
  /// - Returns: whether a command has waited for a whole tick, or waits while nothing becomes final.
  func reviewSubmissions(_ now: Int64) -> Bool {
    // The book rejects a void order that is resubmitted this late.
    let (oldest, tick) = (now - Int64(Limits.clientOrderIDWindowMilliseconds), monitor.ticks)
    for (dot, submission) in submissions.tentative where submission.deadlineMilliseconds < oldest {
      if !monitor.isFinalityStopped { submissions.removeTentative(dot) }
    }
    return submissions.unanswered.all.contains { $0.tick < tick }
      || submissions.tentative.values.contains { $0.isAwaited && ($0.tick < tick || entryTick != tick) }
  }

  /// Ends the orders whose expiry is final, and asks the node how far finality has come.
  func expireOrders() {
    guard isReady, backlog.isEmpty else { return }
    backlog.run(book.orders.expiring(through: finalStamp)) { [self] due in
      for event in book.expire(due) where isFollowed {
        let entry = AccountEntry(entry: event.order.dot, stamp: event.order.changed, events: [event])
        reporter.publish(.entry(EntryNews(entry: entry)), in: self)
      }
    }
    monitor.executor.spawn { [self, openings] _ in
      if let stamp = try? await client?.finalStamp(), self.openings == openings { finalStamp = stamp }
    }
  }

  /// Whether it can be closed without affecting a client.
  var isIdle: Bool { submissions.count == 0 && readyWaiters.isEmpty && backlog.isEmpty && !isFollowed }
}

extension AccountSession: Hashable {
  static func == (one: AccountSession, other: AccountSession) -> Bool { one === other }
  func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
