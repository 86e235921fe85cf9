import OrderBook
import Present
import Primitives
import RialtoClient

/// Subscriptions to final events: the orders or the funds of an account, the catalog, or all trades.
final class FinalSubscriptions {
  /// Updates that may wait for a slow connection, besides its account's open orders.
  private static let updatesWaitingMax = 4_096
  /// A connection gets no more updates while it has this much queued.
  private static let queuedBytesMax = Limits.clientQueueBytesMax / 4

  private final class Subscription {
    let call: ClientCall
    let content: SubscribeRequest.Content
    /// Each is set only for its content.
    var funds: FundsFeed?
    var catalog: CatalogFeed?
    /// Updates that wait for room on the connection: open orders may be many.
    var waiting: ArraySlice<any ByteMessage> = []
    var waitingMax = FinalSubscriptions.updatesWaitingMax

    init(_ call: ClientCall, _ content: SubscribeRequest.Content) { (self.call, self.content) = (call, content) }

    /// The account whose changes it needs from the present.
    var account: AccountID? { content == .accountOrders || content == .funds ? call.session.account : nil }

    func queue(_ updates: [AccountUpdate]) {
      for update in updates { waiting.append(call.session.features.contains(.money) ? update : update.withoutMoney) }
    }
  }

  private let present: NodePresent
  /// Those of orders come first, so that a connection gets its events before the balances that follow from them.
  private var subscriptions: [Subscription] = []
  /// Whether a follower of funds or of the catalog needs a look at the final book.
  private(set) var awaitsLedger = false

  init(present: NodePresent) { self.present = present }

  func count(of session: ClientSession) -> Int { subscriptions.count { $0.call.session === session } }

  /// Confirms the subscription, and sends the state that its changes start from.
  /// - Precondition: `content` is one of `accountOrders`, `tape`, `funds` and `catalog`.
  func add(_ call: ClientCall, _ content: SubscribeRequest.Content) {
    let subscription = Subscription(call, content)
    if let account = subscription.account { present.follow(account) }
    let (state, account) = (present.state, call.session.account)
    if content == .accountOrders {
      let orders = state.openOrders(of: account).map { AccountOrder($0, state.symbol(of: $0.state.order.instrument)) }
      subscription.queue(AccountUpdate.open(orders, state.fills, through: state.position.stamp))
      subscription.waitingMax += subscription.waiting.count
    }
    if content == .funds { subscription.funds = FundsFeed(account: account) }
    if content == .catalog { subscription.catalog = CatalogFeed() }
    awaitsLedger = awaitsLedger || content == .funds || content == .catalog
    subscriptions.insert(subscription, at: content == .accountOrders ? 0 : subscriptions.count)
    call.answer(.subscribed)
    if content == .tape { call.answer(.record(TapeUpdate(through: state.fills).bytes)) }
    sendWaiting()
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
      guard subscription.content == .accountOrders,
        present.state.openOrders(of: account) != before.openOrders(of: account)
      else { continue }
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
    for subscription in subscriptions where subscription.content == .accountOrders {
      guard let entries = entries[subscription.call.session.account] else { continue }
      subscription.queue(AccountUpdate.entries(inParts: entries))
    }
    noteLedgerChanges(news)
    var fills = subscriptions.contains { $0.content == .tape } ? news.fills[...] : []
    sendWaiting()
    while let last = fills.prefix(TapeUpdate.tradesMax).last {
      let bytes = TapeUpdate(through: last.number, trades: Array(fills.prefix(TapeUpdate.tradesMax))).bytes
      fills = fills.dropFirst(TapeUpdate.tradesMax)
      for subscription in subscriptions where subscription.content == .tape {
        subscription.call.answer(.record(bytes))
      }
    }
  }

  private func noteLedgerChanges(_ news: PresentState.News) {
    var accounts: Set<AccountID> = []
    for change in news.changes
    where change.steps.contains(where: { present.state.isFunded($0.order.state.order.instrument) }) {
      accounts.insert(change.account)
    }
    if news.fills.contains(where: { $0.fees != .none }) { accounts.insert(.fees) }
    guard !accounts.isEmpty || !news.transfers.isEmpty || news.changesListings else { return }
    for subscription in subscriptions {
      subscription.funds?.take(news.transfers)
      subscription.catalog?.take(news.transfers)
      if accounts.contains(subscription.call.session.account) { subscription.funds?.isStale = true }
      if news.changesListings { subscription.catalog?.isStale = true }
      if subscription.funds?.isStale == true || subscription.catalog?.isStale == true { awaitsLedger = true }
    }
  }

  /// Queues the changes of funds and of the catalog, and sends nothing.
  /// - Parameter book: with exactly the entries that have been published.
  func look(at book: borrowing MatchingEngine, stamp: Stamp) {
    guard exchange(&awaitsLedger, with: false) else { return }
    for subscription in subscriptions {
      if subscription.funds?.isStale == true, let updates = subscription.funds?.look(at: book, stamp: stamp) {
        for update in updates { subscription.waiting.append(update) }
      }
      if subscription.catalog?.isStale == true, let updates = subscription.catalog?.look(at: book) {
        for update in updates { subscription.waiting.append(update) }
      }
    }
  }

  /// Sends the waiting updates, as far as the connections have room.
  func sendWaiting() {
    for subscription in subscriptions where !subscription.waiting.isEmpty {
      let call = subscription.call
      guard subscription.waiting.count <= subscription.waitingMax else {
        call.session.drop("too slow: \(subscription.waiting.count) updates wait to be read")
        continue
      }
      while call.isOpen, call.session.connection.queuedBytes < Self.queuedBytesMax,
        let update = subscription.waiting.popFirst()
      {
        call.answer(.record(update.bytes))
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
        piece.rejectCause = nil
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
