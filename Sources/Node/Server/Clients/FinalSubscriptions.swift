import Membership
import NIOCore
import ReadModel
import Replica
import Resources
import RialtoClient

/// Subscriptions to final events: the orders or the funds of an account, the catalog, or all trades.
final class FinalSubscriptions {
  private typealias Subscription = Follower.Subscription

  /// How often a connection with lanes learns its position. Without that, the stream of an idle account could not
  /// resume: its own position would be older than any node's `RecentEntries`.
  private static let positionInterval = TimeAmount.milliseconds(100)

  private let readModel: NodeReadModel
  private let memoryUse: @Sendable () -> MemoryUse?
  private var recent = RecentEntries<EncodedEntry>()
  private var followers: [SessionID: Follower] = [:]
  /// The subscriptions to orders and funds, and those to the tape and the catalog.
  private var ofAccount = AccountTable<[Subscription]>()
  private var ofMarket: [Subscription] = []
  /// The subscriptions that need a read of the final book.
  private var stale: [ObjectIdentifier: Subscription] = [:]
  /// The followers whose updates wait, in turn.
  private var turns: [Follower] = []
  private var nextPosition = NIODeadline.distantPast
  private var spareAccounts = Spare<[Subscription]>()
  private var spareUpdates = Spare<EncodedUpdate>()
  private var spareTurns = Spare<Follower>()

  init(readModel: NodeReadModel, memoryUse: @escaping @Sendable () -> MemoryUse?) {
    (self.readModel, self.memoryUse) = (readModel, memoryUse)
  }

  /// Whether a subscriber to funds or to the catalog needs a read of the final book.
  var awaitsLedger: Bool { !stale.isEmpty }
  /// Whether updates wait for `sendWaiting`.
  var hasWaiting: Bool { !turns.isEmpty }
  /// How many events may be kept from the read model's next run of entries.
  var room: Int { recent.room }

  private var position: FeedPosition {
    FeedPosition(entries: readModel.state.entries, stamp: readModel.state.position.stamp)
  }

  func count(of session: ClientSession) -> Int { followers[session.id]?.subscriptions.count ?? 0 }

  /// Whether the request would begin with open orders whose times the node is still fetching.
  func awaitsTimes(for request: Request, of account: AccountID) -> Bool {
    switch request {
    case .subscribe(let request): request.content == .accountOrders && readModel.awaitsTimes(of: account)
    case .followAccount: readModel.awaitsTimes(of: account)
    default: false
    }
  }

  /// Nil unless the request begins with too many open orders for one turn.
  func draft(for request: Request, of account: AccountID) -> OpeningDraft? {
    switch request {
    case .subscribe(let request) where request.content == .accountOrders: break
    case .followAccount(_, let after) where after.map({ recent.hasAll(after: $0, end: position.entries) }) != true:
      break
    default: return nil
    }
    let isLong = readModel.state.hasOrders(of: account, atLeast: OpeningDraft.ordersPerStep)
    return isLong ? OpeningDraft(of: account, in: readModel.state) : nil
  }

  /// Confirms the subscription, and sends the state that its changes start from.
  /// - Parameter after: see `Request.followAccount`.
  /// - Precondition: `content` is one of `accountOrders`, `tape`, `funds` and `catalog`.
  func add(
    _ call: ClientCall, _ content: SubscribeRequest.Content, isResumable: Bool, after: UInt64?, draft: OpeningDraft?
  ) {
    guard call.isOpen else { return }
    let (subscription, session) = (Subscription(call, content, isResumable: isResumable), call.session)
    // A customer's cancel needs the gateway's subscription. So that may lack times, and its memory is reserved.
    if content == .accountOrders, !isResumable, readModel.lacksTimes(of: session.account) {
      return call.refuse(RequestRefusal.lacksTimes)
    }
    let isForGateway = isResumable && session.confinement == nil
    guard let claim = MemoryClaim.make(bytes: isForGateway ? 0 : draft?.finishedBytes ?? 0, memoryUse()) else {
      return call.refuse(.busy, "this node is too near its memory limit for these orders; retry, or ask another node")
    }
    let follower = followers[session.id] ?? Follower(session)
    followers[session.id] = follower
    follower.subscriptions.append(subscription)
    if subscription.isOfAccount {
      readModel.follow(session.account)
      ofAccount[session.account] = (ofAccount[session.account] ?? []) + [subscription]
    } else {
      ofMarket.append(subscription)
    }
    noteIfStale(subscription)
    call.answer(.subscribed)
    if content == .tape {
      call.answer(.record(TapeUpdate(through: readModel.tradeIDs.position(after: readModel.state.fills)).bytes))
    }
    guard content == .accountOrders else { return }
    let missed = after.flatMap { recent.entries(of: session.account, after: $0, end: position.entries) }
    let opening =
      if let draft, draft.readModel === readModel.state { draft } else {
        OpeningDraft(of: session.account, in: readModel.state)
      }
    let updates = missed.map { EncodedUpdate.parts(of: $0) } ?? opening.finish(readModel.tradeIDs)
    follower.queue(updates, through: position, for: subscription, claim: claim)
    while follower.sendNext() {}
    if follower.isWaiting { _ = turn(of: subscription) }
  }

  /// - Parameter number: nil for all subscriptions of the session.
  func remove(_ session: ClientSession, _ number: UInt64? = nil) {
    guard let follower = followers[session.id] else { return }
    func ends(_ subscription: Subscription) -> Bool {
      subscription.call.session === session && (number == nil || subscription.call.number == number)
    }
    let ended = follower.subscriptions.filter(ends)
    if ended.isEmpty, number != nil { return }
    follower.subscriptions.removeAll(where: ends)
    for subscription in ended { stale[ObjectIdentifier(subscription)] = nil }
    ofAccount[session.account]?.removeAll(where: ends)
    if !ended.allSatisfy(\.isOfAccount) { ofMarket.removeAll(where: ends) }
    if ofAccount[session.account]?.isEmpty == true {
      ofAccount[session.account] = nil
      readModel.unfollow(session.account)
    }
    if follower.subscriptions.isEmpty { followers.removeValue(forKey: session.id)?.discard() }
  }

  /// Called when the read model is wrong, or is about to be replaced.
  /// - Returns: the sessions that had subscribed.
  @discardableResult
  func removeAll() -> [ClientSession] {
    recent.forget()
    return Array(followers.values).map { follower in
      follower.withdrawPositions()
      remove(follower.session)
      return follower.session
    }
  }

  /// Another read model has replaced `before`. A client whose open orders differ in it must subscribe again.
  func resubscribe(after before: ReadModelState) {
    recent.forget()
    for (account, subscriptions) in zip(ofAccount.keys, ofAccount.values) {
      readModel.follow(account)
      guard readModel.state.openOrders(of: account) != before.openOrders(of: account) else { continue }
      for session in subscriptions.filter({ $0.content == .accountOrders }).map(\.call.session) {
        followers[session.id]?.withdrawPositions()
        session.drop("this node has learned more about the account's orders; reconnect")
      }
    }
  }

  func publish(_ encoded: EncodedNews) {
    let (news, position) = (encoded.news, position)
    recent.beginRun(news.entriesBefore...position.entries, at: position.stamp, isWhole: news.isOfAllAccounts)
    // An account's first subscription gathers the entries for all of them.
    var concerned = spareAccounts.take()
    defer { spareAccounts.keep(&concerned) }
    for (index, change) in news.changes.enumerated() {
      guard let entry = encoded.entry(ofChange: index) else { continue }
      recent.add(entry, of: change.account, number: change.number, stamp: change.stamp, events: entry.weight)
      guard let subscriptions = ofAccount[change.account], let first = subscriptions.first else { continue }
      if first.entries.isEmpty { concerned.append(subscriptions) }
      first.entries.append(entry)
    }
    guard !followers.isEmpty else { return }
    for subscriptions in concerned {
      var updates = spareUpdates.take()
      defer { spareUpdates.keep(&updates) }
      EncodedUpdate.addParts(of: &subscriptions[0].entries, to: &updates)
      for subscription in subscriptions where subscription.content == .accountOrders {
        turn(of: subscription)?.queue(updates, through: position, for: subscription)
      }
    }
    noteLedgerChanges(encoded)
    var fills = ofMarket.contains { $0.content == .tape } ? news.fills[...] : []
    sendWaiting()
    let ids = readModel.tradeIDs
    if let first = fills.first?.number, let last = fills.last?.number,
      ids.position(after: last) != ids.position(after: first - 1) + (last - first + 1)
    {
      // The ids of a tape are consecutive. Only a node that is catching up passes a jump.
      for subscription in ofMarket where subscription.content == .tape {
        subscription.call.session.drop("this node has caught up with a restore; reconnect")
      }
      return
    }
    while let last = fills.prefix(TapeUpdate.tradesMax).last {
      let trades = fills.prefix(TapeUpdate.tradesMax).map { ids.shown($0) }
      let bytes = TapeUpdate(through: ids.id(of: last.number), trades: trades).bytes
      fills = fills.dropFirst(TapeUpdate.tradesMax)
      for subscription in ofMarket where subscription.content == .tape { subscription.call.answer(.record(bytes)) }
    }
  }

  // MARK: The ledger

  private func noteLedgerChanges(_ encoded: EncodedNews) {
    let news = encoded.news
    func note(_ account: AccountID?, _ record: TransferRecord? = nil) {
      for subscription in account.flatMap({ ofAccount[$0] }) ?? [] {
        if let record { subscription.funds?.append([record]) } else { subscription.funds?.isStale = true }
        noteIfStale(subscription)
      }
    }
    for index in news.changes.indices where !ofAccount.isEmpty && encoded.isFunded(change: index) {
      note(news.changes[index].account)
    }
    if ofAccount[.fees] != nil, news.fills.contains(where: { $0.fees != .none }) { note(.fees) }
    for record in news.transfers {
      note(record.transfer.from, record)
      if record.transfer.to != record.transfer.from { note(record.transfer.to, record) }
    }
    guard !news.transfers.isEmpty || news.changesListings else { return }
    for subscription in ofMarket {
      subscription.catalog?.markStale(ifNewAssetIn: news.transfers)
      if news.changesListings { subscription.catalog?.isStale = true }
      noteIfStale(subscription)
    }
  }

  private func noteIfStale(_ subscription: Subscription) {
    guard subscription.funds?.isStale == true || subscription.catalog?.isStale == true else { return }
    stale[ObjectIdentifier(subscription)] = subscription
  }

  /// Queues the changes of funds and of the catalog, and sends nothing.
  /// - Parameter book: with exactly the entries that have been published.
  func look(at book: borrowing MatchingEngine, stamp: Stamp, unstoredFrom: Stamp?) {
    for subscription in exchange(&stale, with: [:]).values {
      let funds = subscription.funds?.look(at: book, stamp: stamp, unstoredFrom: unstoredFrom)
      // The next turn drops all subscribers.
      if book.isDamaged { return }
      let catalog = subscription.catalog?.look(at: book)
      noteIfStale(subscription)
      for update in funds ?? [] { turn(of: subscription)?.queue(update, for: subscription) }
      for update in catalog ?? [] { turn(of: subscription)?.queue(update, for: subscription) }
    }
  }

  // MARK: Sending

  /// The subscription's follower, which gets a turn to send.
  private func turn(of subscription: Subscription) -> Follower? {
    guard let follower = followers[subscription.call.session.id] else { return nil }
    if !exchange(&follower.hasTurn, with: true) { turns.append(follower) }
    return follower
  }

  /// Sends the waiting updates, as far as the connections have room. Followers take turns, so that an account with many
  /// delays no other on its connection.
  func sendWaiting() {
    var blocked: [Follower] = []
    while !turns.isEmpty {
      var round = exchange(&turns, with: spareTurns.take())
      defer { spareTurns.keep(&round) }
      for follower in round {
        let hasSent = follower.sendNext()
        follower.hasTurn = follower.isWaiting
        if follower.hasTurn, hasSent { turns.append(follower) } else if follower.hasTurn { blocked.append(follower) }
      }
    }
    turns += blocked
  }

  func namePosition(to sessions: some Collection<ClientSession>, at now: NIODeadline) {
    guard now >= nextPosition, !ofAccount.isEmpty else { return }
    nextPosition = now + Self.positionInterval
    for session in sessions where session.link.lanes.count > 1 && session.link.waitingEvents == 0 {
      if exchange(&session.link.reportedPosition, with: position) != position {
        session.send(.position(subscription: 0, position))
      }
    }
  }
}
