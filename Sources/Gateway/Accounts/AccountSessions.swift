import NIOCore
import RialtoClient

/// The accounts that somebody trades for or follows, and what they share.
///
/// Belongs to the gateway's event loop.
final class AccountSessions: @unchecked Sendable {
  /// Each has a connection. At the limit the longest idle one is closed; if none is idle, new ones are refused.
  static let sessionsMax = 512
  /// A session is closed after this long without a request.
  static let idleMillisecondsMax: Int64 = 300_000
  static let tickMilliseconds: Int64 = 250
  /// Waits that end within the same so many milliseconds share a timer.
  private static let timerMilliseconds: Int64 = 16

  private(set) weak var trading: Trading?
  /// How often a command or a connection is tried before its client is refused.
  let attemptsMax: Int
  private(set) var all: [AccountID: AccountSession] = [:]
  /// No majority is connected: nothing is worth waiting for.
  var isFinalityStopped = false
  private var reports: UInt64 = 0
  let loop: any EventLoop
  private var ticks: RepeatedTask?
  private var due: [Int64: [(session: AccountSession, entry: Dot)]] = [:]
  /// The last generated client order id. Its upper half tells gateways apart, its lower half counts.
  private var lastID = UInt64.random(in: 1 << 31..<1 << 32) << 32

  init(_ loop: any EventLoop, attemptsMax: Int) {
    self.loop = loop
    self.attemptsMax = attemptsMax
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

  // MARK: Sessions

  /// - Throws: `unavailable` if there are too many.
  func add(_ account: AccountID, of trading: Trading) throws(APIError) -> AccountSession {
    self.trading = trading
    if all.count >= Self.sessionsMax {
      let idle = all.values.filter(\.isIdle).min { $0.lastUsedMilliseconds < $1.lastUsedMilliseconds }
      guard let idle else { throw .unavailable("Too many accounts are in use.") }
      close(idle)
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

  func close(_ session: AccountSession) {
    session.close()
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
      for (session, entry) in due.removeValue(forKey: timer) ?? [] { session.stopWaiting(for: entry) }
    }
  }

  /// - Returns: a session in which a request has waited for long.
  func tick() -> AccountSession? {
    let now = Uptime.milliseconds
    var stuck: AccountSession?
    for session in Array(all.values) {
      if session.tick(now) { stuck = session }
      if session.isIdle, now - session.lastUsedMilliseconds > Self.idleMillisecondsMax { close(session) }
    }
    return stuck
  }
}
