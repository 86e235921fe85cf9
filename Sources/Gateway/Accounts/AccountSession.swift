import Formats
import RialtoClient

/// One account: its open orders, and its commands that are not final yet.
///
/// Belongs to the gateway's event loop. Its lane lives there as well, and calls it directly.
package final class AccountSession: @unchecked Sendable {
  /// Entries that are in the log and not final; beyond it new orders are refused.
  static let tentativeMax = 65_536
  /// Beyond it new orders are refused. Other clients may place more.
  static let openOrdersMax = 200_000

  let account: AccountID
  private unowned let sessions: AccountSessions
  private(set) var book = AccountBook()
  /// Stamp of the last entry that is in `book`.
  package private(set) var changed = Stamp.zero
  var lastUsedMilliseconds = Uptime.milliseconds

  /// The node enforces the account's orders a second. This copy predicts its answer.
  var pace = OrderPace()
  /// The last order of the last list of all its orders.
  package var lastListed = Dot.none
  /// The same for order lists.
  package var lastListedList = Dot.none

  private var lane: AccountLane?
  private(set) var phase = SessionPhase.opening
  /// How often the book has begun with the node's open orders.
  private(set) var openings = 0
  /// The book still lacks some of those orders.
  private var isLoading = false
  /// The book has only a part of an entry.
  private var isInsideEntry = false
  private(set) lazy var backlog = AccountBacklog(on: sessions.loop) { [weak self] in self?.isCongested ?? false }
  private var readyWaiters: [CheckedContinuation<APIError?, Never>] = []
  /// Requests that have called `whenReady`, and do not run again yet. Later commands must not overtake them.
  var waitingRequests = 0
  private(set) var withdrawals = 0

  private(set) var followers: [any SocketFollower] = [] { didSet { countFollowed() } }
  private(set) var entryFollowers: [any EntryFollower] = [] { didSet { countFollowed() } }
  /// Streams that also receive the tentative states of orders.
  private(set) var watchers: [any OrderWatcher] = [] { didSet { countFollowed() } }
  private(set) var isFollowed = false
  /// News that is held back until the instrument of an entry is known.
  var unreported: [AccountNews] = []
  /// The subscription to the account's money. It begins with the first follower, since it costs the node time.
  var funds: FundsFollower?

  /// Everything up to here is final, and was received before the last tick.
  var finalStamp = Stamp.zero

  // In flight
  /// In the log and not final, by entry. A list is here by its own entry.
  private(set) var tentative: [Dot: Submission] = [:]
  /// The first tentative order or list with each client order id. Later ones repeat it.
  private(set) var firstTentative: [ClientOrderID: Dot] = [:]
  /// The order that a node has accepted last.
  private(set) var newestOrder: Acceptance?
  /// The current node has not answered them yet.
  private(set) var unanswered = SubmissionSet()
  private(set) var counts = Counts()
  private var countsAtTick = Counts()

  /// Totals since the session began.
  struct Counts {
    var submissions: UInt64 = 0
    var entries: UInt64 = 0
  }

  init(_ account: AccountID, _ sessions: AccountSessions) {
    self.account = account
    self.sessions = sessions
    lane = sessions.upstream.connection.open(account) { [self] updates in
      // A tentative state must not overtake the final entries before it.
      backlog.run(updates) { self.take($0) }
    } onEvent: { [self] in
      take($0)
    }
  }

  // MARK: Life cycle

  /// Nil once the session is closed.
  var client: RialtoClient? { lane?.client }
  var isReady: Bool { phase == .ready && !isLoading }
  /// Whether `book` is a state that the account has had between two entries.
  var isBookWhole: Bool { !isLoading && !isInsideEntry }

  /// Resumes `waiter` when the session is ready and has applied all entries so far, or with the reason why it cannot.
  func whenReady(_ waiter: CheckedContinuation<APIError?, Never>) {
    switch phase {
    case .opening, .moving: readyWaiters.append(waiter)
    case .ready: backlog.run { waiter.resume(returning: self.phase == .closed ? .closing : nil) }
    case .closed: waiter.resume(returning: .closing)
    }
  }

  func close() { take(.ended(.closed)) }

  private func take(_ event: AccountFeedEvent) {
    switch event {
    case .entries, .moreEntries:
      // The followers' reports take most of the time.
      if backlog.isFull { loseFollowers() }
      backlog.makeRoom()
    // After a move the lane repeats each command that still waits for its entry, so no entry may wait here.
    case .opened, .interrupted, .resumed, .ended: backlog.finish()
    }
    // Most events are entries, which leave the phase as it is.
    if case .entries(let entries) = event, phase != .closed, backlog.isEmpty { return take(entries) }
    perform(phase.take(event))
  }

  private func take(_ entries: [AccountEntry]) { for entry in entries { take(entry) } }

  private func perform(_ actions: [SessionPhase.Action]) {
    for action in actions {
      switch action {
      case .loseFollowers: loseFollowers()
      case .replaceOrders(let orders, let through, let more):
        (book, changed, finalStamp, openings) = (AccountBook(), max(changed, through), .zero, openings + 1)
        isLoading = true
        // The book needs their memory anyway.
        backlog.run(orders, bytesEach: 0) { self.book.add($0) }
        for bytes in more { backlog.append(events: AccountUpdate.eventsMax, bytes: 0) { self.take(bytes) } }
        backlog.run { self.isLoading = false }
      case .apply(let entries):
        backlog.run(events: entries.reduce(0) { $0 + max($1.events.count, 1) }) { self.take(entries) }
      case .applyEncoded(let updates):
        for bytes in updates {
          backlog.append(events: AccountUpdate.eventsMax, bytes: bytes.count) { self.take(bytes) }
        }
      case .dropTentative(let areVoid):
        // No node will correct the tentative states that they were told.
        if !tentative.isEmpty { for stream in watchers { stream.close() } }
        for (dot, submission) in tentative where submission.isAwaited || !areVoid || !sessions.listsVoidOrders {
          _ = removeTentative(dot)
          // The lane sends it again.
          if submission.isAwaited { unanswered.insert(submission) }
        }
      case .admitRequests: for waiter in exchange(&readyWaiters, with: []) { whenReady(waiter) }
      case .close(let error):
        let refusal = error == .closed ? .closing : sessions.upstream.unreachable(error.cause)
        for waiter in exchange(&readyWaiters, with: []) { waiter.resume(returning: refusal) }
        lane.take()?.close()
        sessions.remove(self)
      }
    }
  }

  // MARK: Sending

  /// Why no new order can be taken once so many open ones have ended; nil if one can.
  func refusal(without ended: Int) -> APIError? {
    if tentative.count + unanswered.all.count >= Self.tentativeMax {
      return .unavailable("Too many orders of the account are not final yet.")
    }
    if book.orders.count - ended >= Self.openOrdersMax { return .unavailable("The account has too many open orders.") }
    return nil
  }

  func send(_ submission: Submission) {
    guard let lane else { return submission.refuse(.unavailable("No node is reachable.")) }
    counts.submissions += 1
    submission.number = counts.submissions
    unanswered.insert(submission)
    let end = UInt64(submission.deadlineMilliseconds + AccountSessions.tickMilliseconds)
    let commands = submission.list?.commands ?? [submission.command]
    // A closure that captures only one object needs no allocation.
    lane.submit(commands, for: submission, until: .uptimeNanoseconds(end * 1_000_000)) { [self] in
      take($0, unsafeDowncast($1, to: Submission.self))
    }
  }

  /// Writes the orders of all accounts before the end of this turn, if they are many. The nodes then work on them
  /// while the gateway reads more; otherwise each side would wait for the other.
  /// - Precondition: not called from a callback of the connection.
  func sendEarlyIfMany() { if sessions.countOutgoing() { lane?.writeNow() } }

  func withdrawCommands() {
    withdrawals += 1
    lane?.withdrawCommands()
  }

  private func take(_ outcome: Outcome, _ submission: Submission) {
    unanswered.remove(submission)
    switch outcome {
    case .accepted(let acceptance): take(acceptance, submission)
    case .refused(let refusal): submission.refuse(.refused(refusal))
    case .unknown: submission.end(.failed(.timeout))
    }
  }

  private func take(_ acceptance: Acceptance, _ submission: Submission) {
    submission.acceptance = acceptance
    (submission.events, submission.changedLists) = ([], [])
    tentative[acceptance.dot] = submission
    if case .order = submission.command { newestOrder = acceptance }
    if let id = submission.clientOrderID, firstTentative[id] == nil { firstTentative[id] = acceptance.dot }
    if let last = submission.list?.kind.roles.last {
      newestOrder = Acceptance(dot: last.order(of: acceptance.dot), stamp: acceptance.stamp)
      for id in submission.memberIDs where firstTentative[id] == nil { firstTentative[id] = acceptance.dot }
    }
    let isHopeless = sessions.isFinalityStopped && !submission.acceptsTentative
    if isHopeless || submission.deadlineMilliseconds <= Uptime.milliseconds {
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
    guard let submission = tentative.removeValue(forKey: dot) else { return nil }
    func forget(_ id: ClientOrderID) {
      if let place = firstTentative.index(forKey: id), firstTentative[place].value == dot {
        firstTentative.remove(at: place)
      }
    }
    if let id = submission.clientOrderID { forget(id) }
    for id in submission.memberIDs { forget(id) }
    return submission
  }

  /// Finality has stopped: ends the waits that an error can answer.
  func stopWaiting() {
    for (dot, submission) in tentative where !submission.acceptsTentative { stopWaiting(for: dot) }
  }

  // MARK: Updates from the node

  private func take(_ update: [UInt8]) {
    switch try? AccountUpdate(bytes: update) {
    case .open(let orders, _, _, _): book.add(orders[...])
    case .entries(let entries): take(entries)
    // Nobody may get the entries after the gap.
    case nil: perform(phase.take(.ended(.protocolViolation("an account update is malformed"))))
    }
  }

  private func take(_ received: AccountEntry) {
    guard phase != .closed else { return }
    var entry = received
    // The entry's own order may expire at once, if it was void and comes again after its date.
    func isOld(_ event: AccountEvent) -> Bool {
      event.kind == .expired && book.orders[event.order.dot] == nil && event.order.dot != received.entry
    }
    if entry.events.indices.contains(where: { entry.events[$0].kind == .expired }) {
      entry.events.removeAll(where: isOld)
    }
    counts.entries += 1
    sessions.isFinalityStopped = false
    (changed, isInsideEntry) = (entry.stamp, entry.isTruncated)
    let formerNames = isFollowed ? book.names(replacedBy: entry.events) : [:]
    let lists = book.take(entry.events)
    let submission = entry.isTruncated ? tentative[entry.entry] : removeTentative(entry.entry)
    if isFollowed {
      notifyFollowers(.entry(EntryNews(entry: entry, lists: lists, formerNames: formerNames, name: submission?.name)))
    }
    guard let submission else { return }
    if entry.isTruncated || !submission.events.isEmpty { submission.keep(entry, openOrders: book.orders.count) }
    if !lists.isEmpty { submission.changedLists += lists }
    if entry.isTruncated { return }
    var whole = entry
    if !submission.events.isEmpty { whole.events = submission.events }
    submission.end(with: whole)
  }

  /// Balances follow the entries that they cover.
  func take(_ update: FundsUpdate) { backlog.run { self.notifyFollowers(.funds(update)) } }

  /// Handles tentative states, and entries that were dropped from a sealed log. `AccountUpdate` brings all the rest.
  private func take(_ updates: ArraySlice<OrderUpdate>) {
    for update in updates {
      let isCutOff = update.rejectCause == .sealed && update.flags.contains(.final)
      let isCorrection = update.flags.contains(.correction)
      if !watchers.isEmpty, isCutOff || isCorrection || !update.flags.contains(.final),
        let order = self[.dot(update.entry)]?.after(update)
      {
        sessions.trading?.assumeIsolated { $0.notifyWatchers(of: self, order, isCorrection: isCorrection) }
      }
      if isCutOff { removeTentative(update.entry)?.refuse(RejectCause.sealed.apiError) }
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

  private func countFollowed() {
    guard isFollowed == (followers.isEmpty && entryFollowers.isEmpty && watchers.isEmpty) else { return }
    isFollowed.toggle()
    sessions.followed += isFollowed ? 1 : -1
  }

  /// Tentative updates cost the node time, so it sends them only while somebody watches.
  package func watch(_ stream: any OrderWatcher) {
    watchers.append(stream)
    client?.setUpdates(true)
  }

  package func unwatch(_ stream: any OrderWatcher) {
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
    funds.take()?.cancel()
    for follower in exchange(&followers, with: []) { follower.lose() }
    for follower in exchange(&entryFollowers, with: []) { follower.lose() }
    for stream in watchers { stream.close() }
  }

  // MARK: What only the node knows

  func complete(_ lists: [ListDetail]) { book.lists.complete(with: lists) }

  func beginCounting() { book.beginCounting() }

  /// As `AccountBook.count`.
  func count(_ sums: [AccountHolding], through last: UInt64) -> Bool {
    book.count(sums, through: last)
  }

  // MARK: Time

  /// Called every `AccountSessions.tickMilliseconds`.
  /// - Returns: whether a command has waited for a whole tick, or waits while nothing becomes final.
  func tick(_ now: Int64) -> Bool {
    let before = exchange(&countsAtTick, with: counts)
    guard !tentative.isEmpty || !unanswered.all.isEmpty else { return false }
    // The book rejects a void order that comes again so late.
    let oldest = now - Int64(Limits.clientOrderIDWindowMilliseconds)
    for (dot, submission) in tentative where submission.deadlineMilliseconds < oldest && !sessions.isFinalityStopped {
      _ = removeTentative(dot)
    }
    return unanswered.all.contains { $0.number <= before.submissions }
      || tentative.values.contains {
        $0.isAwaited && ($0.number <= before.submissions || counts.entries == before.entries)
      }
  }

  /// Ends orders whose date has come.
  /// - Parameter now: the node's time, in milliseconds since 1970.
  /// - Returns: whether `finalStamp` should be asked for.
  func expire(_ now: UInt64) -> Bool {
    guard isReady, backlog.isEmpty, book.isDue(atMilliseconds: now) else { return false }
    backlog.run(book.dueOrders(through: finalStamp)) { [self] due in
      for event in book.expire(due) where isFollowed {
        let entry = AccountEntry(entry: event.order.dot, stamp: event.order.changed, events: [event])
        notifyFollowers(.entry(EntryNews(entry: entry)))
      }
    }
    return true
  }

  /// Whether it can be closed without affecting a client.
  var isIdle: Bool {
    tentative.isEmpty && unanswered.all.isEmpty && readyWaiters.isEmpty && backlog.isEmpty && !isFollowed
  }
}
