import NIOCore
import RialtoClient

/// The accounts that somebody trades for or follows, and what they share.
///
/// Belongs to the gateway's event loop.
package final class AccountSessions: @unchecked Sendable {
  /// Followers may fill only so many eighths of the sessions, so that a customer can always cancel.
  private static let followedEighthsMax = 7
  /// A session is closed after this long without a request.
  static let idleMillisecondsMax: Int64 = 300_000
  static let tickMilliseconds: Int64 = 250
  /// Waits that end within the same so many milliseconds share a timer.
  private static let timerMilliseconds: Int64 = 16
  /// So many orders are worth a batch of their own at the node.
  static let outgoingMax = 64

  private(set) weak var trading: Trading?
  let upstream: Upstream
  /// Whether an answered order stays listed after a move has shown that it is void. The gateway's own node is alive,
  /// and will resubmit or reject it.
  let listsVoidOrders: Bool
  /// How many sessions have a follower or a watcher.
  var followed = 0
  package private(set) var all: [AccountID: AccountSession] = [:]
  /// No majority is connected: nothing is worth waiting for.
  var isFinalityStopped = false
  private var reports: UInt64 = 0
  private var outgoing = 0
  let loop: any EventLoop
  private var ticks: RepeatedTask?
  private var due: [Int64: [(session: AccountSession, entry: Dot)]] = [:]
  /// The last generated client order id. Its upper half tells gateways apart, its lower half counts.
  private var lastID = UInt64.random(in: 1 << 31..<1 << 32) << 32

  init(_ loop: any EventLoop, _ upstream: Upstream, listsVoidOrders: Bool) {
    (self.loop, self.upstream, self.listsVoidOrders) = (loop, upstream, listsVoidOrders)
  }

  func makeClientOrderID() -> ClientOrderID {
    lastID &+= 1
    return ClientOrderID(lastID)
  }

  /// Number of the next report to a client.
  func nextReport() -> UInt64 {
    reports += 1
    return reports
  }

  /// Counts an order that was sent.
  /// - Returns: true for every `outgoingMax`-th.
  func countOutgoing() -> Bool {
    outgoing = (outgoing + 1) % Self.outgoingMax
    return outgoing == 0
  }

  // MARK: Sessions

  package func checkRoom(toFollow session: AccountSession) throws(APIError) {
    guard !session.isFollowed, followed >= upstream.connection.accountsMax / 8 * Self.followedEighthsMax else { return }
    throw .unavailable("Too many accounts are followed at this gateway.")
  }

  /// At the limit it closes the session that has been idle longest.
  /// - Throws: `unavailable` if none is idle.
  func add(_ account: AccountID, of trading: Trading) throws(APIError) -> AccountSession {
    self.trading = trading
    if all.count >= upstream.connection.accountsMax {
      let idle = all.values.filter(\.isIdle).min { $0.lastUsedMilliseconds < $1.lastUsedMilliseconds }
      guard let idle else { throw .unavailable("Too many accounts are in use.") }
      idle.close()
    }
    let session = AccountSession(account, self)
    all[account] = session
    if ticks == nil {
      let delay = TimeAmount.milliseconds(Self.tickMilliseconds)
      ticks = loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { [self] _ in
        self.trading?.assumeIsolated { $0.tickAccounts() }
      }
    }
    return session
  }

  func remove(_ session: AccountSession) {
    guard all[session.account] === session else { return }
    all[session.account] = nil
    if all.isEmpty {
      ticks?.cancel()
      ticks = nil
    }
  }

  // MARK: Time

  /// Stops waiting for an entry to become final.
  func expire(_ entry: Dot, of session: AccountSession, atMilliseconds time: Int64) {
    let timer = time / Self.timerMilliseconds + 1
    let timers = due.count
    due[timer, default: []].append((session, entry))
    guard due.count > timers else { return }
    loop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(timer * Self.timerMilliseconds) * 1_000_000)) { [self] in
      for (session, entry) in due.removeValue(forKey: timer) ?? [] where session.tentative[entry] != nil {
        // The entry may have arrived in time, and wait in the backlog.
        session.backlog.run { session.stopWaiting(for: entry) }
      }
    }
  }

  /// - Returns: whether a request has waited for long.
  func tick() -> Bool {
    let now = Uptime.milliseconds
    var isStuck = false
    for session in all.values {
      if session.tick(now) { isStuck = true }
      if now - session.lastUsedMilliseconds > Self.idleMillisecondsMax, session.isIdle { session.close() }
    }
    return isStuck
  }
}
