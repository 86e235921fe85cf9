import NIOCore

/// A position in the total order of final entries. It means the same at every node.
package struct FeedPosition: Equatable, Sendable, ByteRecord {
  /// How many entries are final up to here.
  package var entries: UInt64
  /// The timestamp of the last of those entries.
  package var stamp: Stamp

  package init(entries: UInt64, stamp: Stamp) { (self.entries, self.stamp) = (entries, stamp) }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(entries: field(\.entries), stamp: field(\.stamp))
  }
}

/// An event that a `SharedConnection` reports about an account.
package enum AccountFeedEvent: Equatable, Sendable {
  /// All open orders. If it is not the first event, entries were missed.
  /// - Parameter more: the rest of many orders, encoded as in `moreEntries`.
  case opened([AccountOrder], through: Stamp, more: [[UInt8]] = [])
  case entries([AccountEntry])
  /// The rest of a long run of entries, as the bytes of `AccountUpdate`s. The reader can decode them one at a time.
  case moreEntries([[UInt8]])
  /// The connection is moving. `resumed`, `opened` or `ended` follows.
  case interrupted
  /// The entries since the interruption have been delivered, each once.
  case resumed
  case ended(ClientError)
}

/// Merges an account's subscriptions at successive nodes into one feed.
///
/// It forwards updates only once the node has reported their position, so it always knows where to resume.
struct AccountFeed {
  /// Further updates before a position stay encoded: decoded, they take five times the memory.
  private static let decodedUpdatesMax = 2

  /// The reader has everything up to here; nil if it must begin again.
  private(set) var position: FeedPosition?
  /// The current subscription has reported its first position.
  private(set) var isLive = false
  private var opening: (orders: [AccountOrder], through: Stamp)?
  private var held: [AccountEntry] = []
  private var decodedUpdates = 0
  private var encoded: [[UInt8]] = []

  mutating func buffer(bytes: [UInt8]) throws(ClientError) {
    if decodedUpdates < Self.decodedUpdatesMax {
      decodedUpdates += 1
      buffer(try AccountUpdate(received: bytes))
    } else {
      encoded.append(bytes)
    }
  }

  mutating func buffer(_ update: AccountUpdate) {
    switch update {
    case .open(let orders, _, _, let through):
      if opening == nil { opening = ([], through) }
      opening?.orders += orders
    case .entries(let entries):
      if held.isEmpty { held = entries } else { held += entries }
    }
  }

  mutating func release(at reached: FeedPosition, into events: inout [AccountFeedEvent]) {
    (position, decodedUpdates) = (reached, 0)
    let (wasLive, more, opened) = (exchange(&isLive, with: true), exchange(&encoded, with: []), opening.take())
    if let (orders, through) = opened { events.append(.opened(orders, through: through, more: more)) }
    if !held.isEmpty { events.append(.entries(exchange(&held, with: []))) }
    guard opened == nil else { return }
    if !more.isEmpty { events.append(.moreEntries(more)) }
    if !wasLive { events.append(.resumed) }
  }

  /// The node has retracted its updates, so the feed cannot resume from their position.
  mutating func distrust() { position = nil }

  /// - Parameter told: the last position that the node reported for all lanes of the connection.
  mutating func interrupt(reported: FeedPosition?) -> [AccountFeedEvent] {
    if isLive, let reported, reported.entries > position?.entries ?? .max { position = reported }
    (opening, held, decodedUpdates, encoded) = (nil, [], 0, [])
    return exchange(&isLive, with: false) ? [.interrupted] : []
  }
}

/// An `AccountFeed` of a reconnecting client. It is confined to the router's event loop.
final class RoutedAccount: RoutedCall, @unchecked Sendable {
  let ticket: UInt64
  private(set) var deadline: NIODeadline
  var isCommand: Bool { false }
  var isFeed: Bool { true }

  private let notify: (AccountFeedEvent) -> Void
  private let router: CallRouter
  private var feed = AccountFeed()
  private var spareEvents = Spare<AccountFeedEvent>(capacityMax: 1)
  private var link: NodeLink?
  private var lastError: ClientError?

  init(_ notify: @escaping (AccountFeedEvent) -> Void, _ router: CallRouter) {
    (self.notify, self.router) = (notify, router)
    (ticket, deadline) = (router.takeTickets(1), router.deadline)
  }

  func send(on link: NodeLink) {
    self.link = link
    // The entries that were missed show which commands need not be sent again.
    router.beginCatchingUp()
    let attempt = Reply<Void> { if case .failure(let error) = $0 { self.fail(error) } }
    let request: @Sendable (UInt64) -> Request = { [after = feed.position?.entries] in
      .followAccount(request: $0, after: after)
    }
    let call = ClientCall.follow(id: 0, request, { self.receive($0) }, attempt)
    if let error = link.outbox.put(call) { fail(error) }
  }

  private func receive(_ result: Result<FeedMessage, ClientError>) {
    do throws(ClientError) {
      switch try result.get() {
      case .position(let position?): release(at: position)
      case .position(nil): feed.distrust()
      case .update(let bytes): try feed.buffer(bytes: bytes)
      }
    } catch {
      fail(error)
    }
  }

  private func release(at position: FeedPosition) {
    guard link != nil else { return }
    let wasLive = feed.isLive
    var events = spareEvents.take()
    defer { spareEvents.keep(&events) }
    feed.release(at: position, into: &events)
    router.reportedStamp = max(router.reportedStamp, position.stamp)
    for event in events { notify(event) }
    if !wasLive { router.endCatchingUp(hasSucceeded: true) }
  }

  private func fail(_ error: ClientError) {
    guard let link = link.take() else { return }
    if feed.isLive { deadline = router.deadline } else { router.endCatchingUp(hasSucceeded: false) }
    lastError = error
    feed.interrupt(reported: link.reportedPosition).forEach(notify)
    if router.mayRetry(self, after: error) { router.requeue(self, after: error) } else { giveUp(error) }
  }

  func giveUp(_ end: ClientError?) {
    let error = end ?? lastError ?? .timedOut(milliseconds: router.timeouts.requestMilliseconds)
    // No command may be sent whose result nobody would learn.
    router.end(error)
    notify(.ended(error))
  }
}
