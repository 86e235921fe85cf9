import DequeModule
import Resources
import RialtoClient

/// One session's subscriptions to final events, and the updates that are queued until its connection is writable.
final class Follower {
  /// Updates that may wait, besides the account's open orders.
  static let updatesWaitingMax = 4_096
  /// For all lanes of a connection together. Beyond it, lanes with more than their share are dropped.
  private static let eventsWaitingMax = ControlGroup.own.fit(2_097_152, unitBytes: 512, parts: 4)
  /// A connection gets no more updates while it has this much queued.
  static let queuedBytesMax = Limits.clientQueueBytesMax / 4

  final class Subscription {
    let call: ClientCall
    let content: SubscribeRequest.Content
    /// Whether its updates are followed by their position.
    let isResumable: Bool
    /// Each is set only for its content.
    var funds: FundsFeed?
    var catalog: CatalogFeed?
    /// The account's entries in the run that is being published.
    var entries: [EncodedEntry] = []

    init(_ call: ClientCall, _ content: SubscribeRequest.Content, isResumable: Bool) {
      (self.call, self.content, self.isResumable) = (call, content, isResumable)
      if content == .funds { funds = FundsFeed(account: call.session.account) }
      if content == .catalog { catalog = CatalogFeed() }
    }

    /// Whether the subscriber needs its account's changes from the read model.
    var isOfAccount: Bool { content == .accountOrders || content == .funds }
  }

  private enum Content {
    case entries(EncodedUpdate)
    /// It is encoded when it is sent.
    case message(any ByteMessage)

    var bytes: [UInt8] {
      switch self {
      case .entries(let update): update.bytes
      case .message(let message): message.bytes
      }
    }
  }

  private struct Update {
    let call: ClientCall
    var content: Content?
    var weight = 1
    var position: FeedPosition?
    var claim: MemoryClaim?
  }

  let session: ClientSession
  var subscriptions: [Subscription] = []
  /// Whether `FinalSubscriptions` has it among those that wait for their turn.
  var hasTurn = false
  private var waiting: Deque<Update> = []
  private var hasBacklog = false
  private var openingParts = 0
  private var weight = 0 { didSet { session.link.waitingEvents += weight - oldValue } }

  init(_ session: ClientSession) { self.session = session }

  var isWaiting: Bool { !waiting.isEmpty }

  func queue(_ message: some ByteMessage, for subscription: Subscription) {
    queue(Update(call: subscription.call, content: .message(message)))
  }

  private func queue(_ update: Update) {
    waiting.append(update)
    weight += update.weight
  }

  /// - Parameter claim: lives until the last of them is sent.
  func queue(
    _ updates: [EncodedUpdate], through position: FeedPosition, for subscription: Subscription,
    claim: MemoryClaim? = nil
  ) {
    let call = subscription.call
    for update in updates {
      queue(Update(call: call, content: .entries(update), weight: update.weight ?? 1, claim: claim))
    }
    openingParts = max(openingParts, updates.count { $0.weight == nil })
    guard subscription.isResumable else { return }
    if updates.isEmpty { queue(Update(call: call)) }
    waiting[waiting.count - 1].position = position
  }

  /// Sends one update if the connection has room. A session that is too far behind is dropped.
  /// - Returns: whether it has.
  func sendNext() -> Bool {
    let isCrowding =
      session.link.waitingEvents > Self.eventsWaitingMax && weight * session.link.lanes.count > Self.eventsWaitingMax
    if waiting.count > Self.updatesWaitingMax + openingParts || isCrowding {
      session.drop("too slow: \(waiting.count) updates wait to be read")
    }
    if session.isDropped { discard() }
    guard session.connection.isWritable || session.connection.queuedBytes < Self.queuedBytesMax,
      let update = waiting.popFirst()
    else { return false }
    weight -= update.weight
    // An empty queue would keep its whole buffer.
    if exchange(&hasBacklog, with: !waiting.isEmpty), waiting.isEmpty { waiting = [] }
    let bytes = update.content?.bytes
    session.send { writer in
      let number = update.call.number
      if let bytes { Response.answer(request: number, .record(bytes)).write(to: &writer) }
      if let position = update.position { Response.position(subscription: number, position).write(to: &writer) }
    }
    return true
  }

  func discard() { (waiting, weight) = ([], 0) }

  /// Prevents the client from resuming at a position that this node has sent it.
  func withdrawPositions() {
    for subscription in subscriptions where subscription.isResumable {
      session.send(.position(subscription: subscription.call.number, nil))
    }
  }
}
