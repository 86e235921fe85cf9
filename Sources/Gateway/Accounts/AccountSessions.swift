import NIOCore
import RialtoClient

/// The accounts that somebody trades for or follows, and what they share.
///
/// Belongs to the gateway's event loop.
final class AccountSessions: @unchecked Sendable {
  /// Each has a connection. Beyond it the one that has rested longest is closed; if none rests, new ones are refused.
  static let roomsMax = 512
  /// After so long without a request a room is closed.
  static let restMillisecondsMax: Int64 = 300_000
  static let tickMilliseconds: Int64 = 250
  /// Waits that end within the same so many milliseconds share a timer.
  private static let timerMilliseconds: Int64 = 16

  private(set) weak var gateway: Gateway?
  /// How many nodes may be asked.
  let nodes: Int
  private(set) var all: [AccountID: AccountSession] = [:]
  /// No majority is connected: nothing is worth waiting for.
  var isFinalityStopped = false
  /// A node is being asked whether that is so.
  var isAsking = false
  private var reports: UInt64 = 0
  private var assets = Assets(Markets())
  private let loop: any EventLoop
  private var ticks: RepeatedTask?
  private var due: [Int64: [(room: AccountSession, entry: Dot)]] = [:]
  /// The last client order id that was made up. Its upper half tells gateways apart, its lower half counts.
  private var lastID = UInt64.random(in: 1 << 31..<1 << 32) << 32

  init(_ loop: any EventLoop, nodes: Int) {
    self.loop = loop
    self.nodes = nodes
  }

  /// Milliseconds of a clock that never goes back.
  static func now() -> Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) }

  func makeClientOrderID() -> ClientOrderID {
    lastID &+= 1
    return ClientOrderID(lastID)
  }

  /// Number of the next report to a client.
  func nextReport() -> UInt64 {
    reports += 1
    return reports
  }

  func assets(of markets: Markets) -> Assets {
    // Instruments are added, never changed.
    if assets.marketCount != markets.all.count { assets = Assets(markets) }
    return assets
  }

  // MARK: Rooms

  /// - Throws: `unavailable` if there are too many.
  func add(_ account: AccountID, of gateway: Gateway) throws(APIError) -> AccountSession {
    self.gateway = gateway
    if all.count >= Self.roomsMax {
      let resting = all.values.filter(\.isIdle).min { $0.lastUsedMilliseconds < $1.lastUsedMilliseconds }
      guard let resting else { throw .unavailable("Too many accounts are in use.") }
      close(resting)
    }
    let room = AccountSession(account, self)
    all[account] = room
    if ticks == nil {
      let delay = TimeAmount.milliseconds(Self.tickMilliseconds)
      ticks = loop.scheduleRepeatedTask(initialDelay: delay, delay: delay) { [self] _ in
        self.gateway?.assumeIsolated { $0.tickAccounts() }
      }
    }
    return room
  }

  func close(_ room: AccountSession) {
    room.close()
    guard all[room.account] === room else { return }
    all[room.account] = nil
    if all.isEmpty {
      ticks?.cancel()
      ticks = nil
    }
  }

  // MARK: Time

  /// Stops waiting for an entry to become final.
  func expire(_ entry: Dot, of room: AccountSession, atMilliseconds time: Int64) {
    let timer = time / Self.timerMilliseconds + 1
    due[timer, default: []].append((room, entry))
    guard due[timer]?.count == 1 else { return }
    loop.scheduleTask(deadline: .uptimeNanoseconds(UInt64(timer * Self.timerMilliseconds) * 1_000_000)) { [self] in
      for (room, entry) in due.removeValue(forKey: timer) ?? [] { room.stopWaiting(for: entry) }
    }
  }

  /// - Returns: a room in which somebody waits although nothing becomes final.
  func tick() -> AccountSession? {
    let now = Self.now()
    var stuck: AccountSession?
    for room in Array(all.values) {
      if room.tick(now) { stuck = room }
      if room.isIdle, now - room.lastUsedMilliseconds > Self.restMillisecondsMax { close(room) }
    }
    return stuck
  }
}
