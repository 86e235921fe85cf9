import NIOCore

/// Runs the timers of all account sessions. A tick visits only the sessions that have requests in flight or an expired
/// deadline, so idle accounts cost almost nothing.
///
/// Belongs to the gateway's event loop.
final class SessionMonitor: @unchecked Sendable {
  static let tickMilliseconds: Int64 = 250
  /// A session is closed after this long without a request.
  static let idleMillisecondsMax: Int64 = 300_000
  /// Waits that end within this many milliseconds share a timer.
  private static let timerMilliseconds: Int64 = 16
  /// Streams outlast a stale moment: they miss nothing in it, and thousands of clients would reconnect at once.
  private static let streamGraceMilliseconds: Int64 = 500

  let executor: LoopExecutor
  private let upstream: Upstream
  private let catalog: MarketCatalog
  /// No majority is connected: nothing is worth waiting for.
  var isFinalityStopped = false
  /// Sessions with a follower or a watcher.
  private(set) var followed: Set<AccountSession> = []
  /// How many ticks have ended, and how many sessions they have visited.
  private(set) var ticks: UInt64 = 0
  private(set) var visits = 0

  private var sessionCount = 0
  private var timer: RepeatedTask?
  /// Sessions that have had a submission since the last tick.
  private var busy: Set<AccountSession> = []
  /// When a session without followers may have been idle for too long, by `Uptime.milliseconds`.
  private var idleChecks = Deadlines<AccountSession, Int64>()
  /// When a session's next order may expire, in milliseconds by the node's clock.
  private var expiries = Deadlines<AccountSession, UInt64>()
  private var timeouts: [Int64: [(session: AccountSession, entry: Dot)]] = [:]
  /// Asks the node why commands are late.
  private var examination: Task<Void, Never>?
  private var freshnessCheck: Task<Void, Never>?

  init(_ upstream: Upstream, _ catalog: MarketCatalog, _ executor: LoopExecutor) {
    (self.upstream, self.catalog, self.executor) = (upstream, catalog, executor)
  }

  func add(_ session: AccountSession) {
    sessionCount += 1
    scheduleIdleCheck(of: session)
    let delay = TimeAmount.milliseconds(Self.tickMilliseconds)
    timer = timer ?? executor.loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { _ in self.tick() }
  }

  func remove(_ session: AccountSession) {
    sessionCount -= 1
    busy.remove(session)
    followed.remove(session)
    idleChecks.remove(session)
    expiries.remove(session)
    if sessionCount == 0 { timer.take()?.cancel() }
  }

  func waitForEnd(isolation: isolated (any Actor)? = #isolation) async {
    await examination?.value
    freshnessCheck?.cancel()
    await freshnessCheck?.value
  }

  // MARK: Work

  func noteBusy(_ session: AccountSession) { busy.insert(session) }

  /// - Parameter expiry: zero for an order without one.
  func noteExpiry(_ expiry: Stamp, in session: AccountSession) {
    if expiry != .zero, session.phase != .closed { expiries.add(session, at: expiry.milliseconds) }
  }

  /// The session has got its first follower, or lost its last.
  func noteFollowers(of session: AccountSession) {
    if session.isFollowed, session.phase != .closed { followed.insert(session) } else { followed.remove(session) }
    scheduleIdleCheck(of: session)
  }

  private func scheduleIdleCheck(of session: AccountSession) {
    guard !session.isFollowed, session.phase != .closed else { return idleChecks.remove(session) }
    idleChecks.add(session, at: session.lastUsedMilliseconds + Self.idleMillisecondsMax)
  }

  /// Stops waiting for an entry to become final.
  func timeOut(_ entry: Dot, of session: AccountSession, atMilliseconds time: Int64) {
    let timer = time / Self.timerMilliseconds + 1
    let timers = timeouts.count
    timeouts[timer, default: []].append((session, entry))
    guard timeouts.count > timers else { return }
    executor.loop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(timer * Self.timerMilliseconds) * 1_000_000)) {
      [self] in
      for (session, entry) in timeouts.removeValue(forKey: timer) ?? [] where session.submissions[.dot(entry)] != nil {
        // The entry may have arrived in time, and wait in the backlog.
        session.backlog.run { session.stopWaiting(for: entry) }
      }
    }
  }

  // MARK: Ticks

  /// - Parameter now: by `Uptime.milliseconds`.
  func tick(now: Int64 = Uptime.milliseconds) {
    checkFollowersAreCurrent()
    let clock = catalog.milliseconds
    let (expiring, unused) = (expiries.popDue(at: clock), idleChecks.popDue(at: now))
    visits += expiring.count + busy.count + unused.count
    for session in expiring {
      guard let next = session.book.orders.nextExpiry else { continue }
      noteExpiry(next, in: session)
      if next.milliseconds <= clock { session.expireOrders() }
    }
    let isStuck = busy.count { $0.reviewSubmissions(now) } > 0
    for session in busy.filter({ $0.submissions.count == 0 }) { busy.remove(session) }
    for session in unused {
      if now - session.lastUsedMilliseconds > Self.idleMillisecondsMax, session.isIdle { session.close() }
      scheduleIdleCheck(of: session)
    }
    ticks += 1
    if isStuck || isFinalityStopped { examineNode() }
  }

  private func examineNode() {
    guard examination == nil else { return }
    examination = executor.spawn { [self] _ in
      defer { examination = nil }
      guard let status = await upstream.connection.examine(moves: true).status else { return }
      isFinalityStopped = status.isFinalityStopped
      if isFinalityStopped { for session in busy { session.backlog.run { session.stopWaiting() } } }
    }
  }

  /// Closes the accounts' sockets at a stale node, where silence would say that nothing has happened.
  private func checkFollowersAreCurrent() {
    guard !followed.isEmpty, !upstream.connection.isKnownCurrent, freshnessCheck == nil else { return }
    freshnessCheck = executor.spawn { [self] _ in
      defer { freshnessCheck = nil }
      guard await upstream.connection.staleness() != nil,
        (try? await Task.sleep(for: .milliseconds(Self.streamGraceMilliseconds))) != nil,
        let cause = await upstream.connection.staleness()
      else { return }
      for follower in followed.flatMap(\.allFollowers) { follower.turnAway(because: cause) }
    }
  }
}
