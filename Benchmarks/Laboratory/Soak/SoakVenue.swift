import Measuring
import RialtoClient
import Synchronization

/// The state that all tasks of a soak share: the servers, the instruments, the accounts' keys and the recorder.
final class SoakVenue: Sendable {
  /// Three for each protocol.
  static let traders = (1...9).map { AccountID($0) }
  static let maker = AccountID(10)
  static let hostile = AccountID(11)
  static let customers = traders + [maker, hostile]
  /// It gets the fees, and has the operator's key.
  static let house = AccountID(0)
  /// Whatever has to work must work within this time, at some node.
  static let patienceSeconds = 90
  /// The retention of transfer ids. It is below `SoakServers.keepSeconds`, so statements can have forgotten transfers.
  static let retentionSeconds: UInt64 = 25
  /// An honest client sends a transfer again only within this time. The rest of the retention is for a request that a
  /// faulty server holds up.
  static let resendTime = Duration.seconds(11)

  let servers: SoakServers
  let market: SoakMarket
  let recorder: SoakRecorder
  let reported = ReportedItems()
  private let keys: Mutex<[AccountID: AccountKey]>
  private let removed = Mutex<[AccountKey]>([])
  private let hasEnded = Atomic(false)

  init(_ servers: SoakServers, _ market: SoakMarket, keys: [AccountKey]) {
    (self.servers, self.market, recorder) = (servers, market, servers.recorder)
    self.keys = Mutex(Dictionary(uniqueKeysWithValues: keys.map { ($0.account, $0) }))
  }

  /// Each task finishes what it is doing, and returns.
  var isOver: Bool { hasEnded.load(ordering: .relaxed) }
  func end() { hasEnded.store(true, ordering: .relaxed) }

  func key(of account: AccountID) -> AccountKey { keys.withLock { $0[account]! } }
  func handOut(_ key: AccountKey) { keys.withLock { $0[key.account] = key } }
  var removedKeys: [AccountKey] { removed.withLock { $0 } }
  func noteRemoval(of key: AccountKey) { removed.withLock { $0.append(key) } }

  /// Sleeps, but not beyond the end.
  func rest(_ time: Duration) async throws {
    let end = ContinuousClock.now + time
    while !isOver, .now < end { try await Task.sleep(until: min(end, .now + .milliseconds(250))) }
  }

  func record(_ order: Order, label: String, _ fate: SoakHistory.Fate) {
    let base = SoakMarket.base(of: market.symbol(of: order.instrument))
    let sent = SoakHistory.SentOrder(
      label: label, account: order.account.value, base: base, side: order.side, fate: fate)
    recorder.record { $0.sentOrders["\(order.clientOrderID)"] = sent }
  }

  func record(_ transfer: Transfer, _ fate: SoakHistory.Fate) {
    recorder.record { $0.transfers["\(transfer.id)"] = .init(transfer: transfer, fate: fate) }
  }
}
