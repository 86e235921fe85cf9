import OrderBook
import Present
import Primitives
import RialtoClient

/// Subscriptions to final events: the orders of an account, or all trades.
final class FinalSubscriptions {
  /// Updates that may wait for a slow connection, besides its account's open orders.
  private static let updatesWaitingMax = 4_096
  /// A connection gets no more updates while it has this much queued.
  private static let queuedBytesMax = Limits.clientQueueBytesMax / 4

  private final class Subscription {
    let call: ClientCall
    /// Nil for all trades.
    let account: AccountID?
    /// Updates that wait for room on the connection: open orders may be many.
    var waiting: ArraySlice<AccountUpdate> = []
    var waitingMax = 0

    init(_ call: ClientCall, _ account: AccountID?) { (self.call, self.account) = (call, account) }
  }

  private let present: NodePresent
  private var subscriptions: [Subscription] = []

  init(present: NodePresent) { self.present = present }

  func count(of session: ClientSession) -> Int { subscriptions.count { $0.call.session === session } }

  /// Confirms the subscription, and sends the account's open orders or the number of the last trade.
  func add(_ call: ClientCall, account: AccountID?) {
    let subscription = Subscription(call, account)
    if let account {
      present.follow(account)
      let state = present.state
      let orders = state.openOrders(of: account).map { AccountOrder($0, state.symbol(of: $0.state.order.instrument)) }
      subscription.waiting = AccountUpdate.open(orders, state.fills, through: state.position.stamp)[...]
      subscription.waitingMax = subscription.waiting.count + Self.updatesWaitingMax
    }
    subscriptions.append(subscription)
    call.answer(.subscribed)
    if account != nil { return sendWaiting() }
    call.answer(.inspection(TapeUpdate(through: present.state.fills).bytes))
  }

  /// - Parameter number: nil for all subscriptions of the session.
  func remove(_ session: ClientSession, _ number: UInt64? = nil) {
    remove { $0.call.session === session && (number == nil || $0.call.number == number) }
  }

  /// - Returns: the sessions that had subscribed.
  @discardableResult
  func removeAll() -> [ClientSession] {
    defer { remove { _ in true } }
    return subscriptions.map(\.call.session)
  }

  private func remove(where isMeant: (Subscription) -> Bool) {
    let accounts = subscriptions.filter(isMeant).compactMap(\.account)
    subscriptions.removeAll(where: isMeant)
    for account in accounts where !subscriptions.contains(where: { $0.account == account }) {
      present.unfollow(account)
    }
  }

  /// Another present has replaced `before`. A client whose open orders differ in it must subscribe again.
  func resubscribe(after before: PresentState) {
    for subscription in subscriptions {
      guard let account = subscription.account else { continue }
      present.follow(account)
      guard present.state.openOrders(of: account) != before.openOrders(of: account) else { continue }
      subscription.call.session.drop("this node has learned more about the account's orders; reconnect")
    }
  }

  func publish(_ news: PresentState.News) {
    guard !subscriptions.isEmpty else { return }
    var entries: [AccountID: [AccountEntry]] = [:]
    for change in news.changes {
      guard let entry = AccountEntry(change, symbol: { present.state.symbol(of: $0) }) else { continue }
      entries[change.account, default: []].append(entry)
    }
    for subscription in subscriptions {
      guard let account = subscription.account, let entries = entries[account] else { continue }
      subscription.waiting += AccountUpdate.entries(inParts: entries)
    }
    var fills = subscriptions.contains { $0.account == nil } ? news.fills[...] : []
    sendWaiting()
    while let last = fills.prefix(TapeUpdate.tradesMax).last {
      let bytes = TapeUpdate(through: last.number, trades: Array(fills.prefix(TapeUpdate.tradesMax))).bytes
      fills = fills.dropFirst(TapeUpdate.tradesMax)
      for subscription in subscriptions where subscription.account == nil {
        subscription.call.answer(.inspection(bytes))
      }
    }
  }

  /// Sends the waiting updates, as far as the connections have room.
  func sendWaiting() {
    for subscription in subscriptions where !subscription.waiting.isEmpty {
      let call = subscription.call
      guard subscription.waiting.count <= subscription.waitingMax else {
        call.session.drop("too slow: \(subscription.waiting.count) order updates wait to be read")
        continue
      }
      while call.isOpen, call.session.connection.queuedBytes < Self.queuedBytesMax,
        let update = subscription.waiting.popFirst()
      {
        call.answer(.inspection(update.bytes))
      }
      // An empty slice would keep its whole buffer alive.
      if subscription.waiting.isEmpty { subscription.waiting = [] }
    }
  }
}

extension AccountUpdate {
  /// Open orders in as many parts as it takes, one at least.
  fileprivate static func open(_ orders: [AccountOrder], _ trades: UInt64, through stamp: Stamp) -> [AccountUpdate] {
    stride(from: 0, to: max(orders.count, 1), by: eventsMax).map { start in
      let end = min(start + eventsMax, orders.count)
      return .open(Array(orders[start..<end]), isTruncated: end < orders.count, trades: trades, through: stamp)
    }
  }

  /// Entries in as many updates as it takes: none has more than `eventsMax` entries and events in all.
  static func entries(inParts entries: [AccountEntry]) -> [AccountUpdate] {
    var updates: [AccountUpdate] = []
    var part: [AccountEntry] = []
    var room = eventsMax
    func close() {
      if !part.isEmpty { updates.append(.entries(part)) }
      part = []
      room = eventsMax
    }
    for var entry in entries {
      let size = max(entry.events.count, 1)
      if size > room { close() }
      while entry.events.count > eventsMax {
        var piece = entry
        piece.events = Array(entry.events.prefix(eventsMax))
        piece.rejection = nil
        piece.target = .none
        piece.isTruncated = true
        updates.append(.entries([piece]))
        entry.events.removeFirst(eventsMax)
      }
      part.append(entry)
      room -= max(entry.events.count, 1)
      if room == 0 { close() }
    }
    close()
    return updates
  }
}
