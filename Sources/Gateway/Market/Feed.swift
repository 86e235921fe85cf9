/// The WebSockets that subscribe to one stream. Belongs to the gateway.
final class Feed {
  private final class Follower {
    let sink: any EventSink
    /// Everything up to this position has been sent.
    var sent: UInt64
    init(_ sink: any EventSink, _ sent: UInt64) { (self.sink, self.sent) = (sink, sent) }
  }

  let stream: Stream
  /// Only streams of all instruments use this.
  var tickers = TickerChanges()
  /// Whether the node has been asked for the next event, and has not answered yet.
  var isAsking = false
  private var followers: [ObjectIdentifier: Follower] = [:]
  /// No subscriber still needs anything up to this position.
  private var sent: UInt64 = 0

  init(_ stream: Stream) { self.stream = stream }

  var isEmpty: Bool { followers.isEmpty }
  /// Everything up to this position has been sent to all subscribers.
  var sentMin: UInt64 { followers.values.reduce(.max) { min($0, $1.sent) } }

  /// Whether a subscriber may not have received everything up to `now`.
  func isBehind(_ now: UInt64) -> Bool { sent < now }

  /// - Parameter sent: what it knows already; 0 for nothing.
  /// - Returns: false if it follows already.
  @discardableResult
  func add(_ sink: any EventSink, sent: UInt64) -> Bool {
    guard followers[ObjectIdentifier(sink)] == nil else { return false }
    followers[ObjectIdentifier(sink)] = Follower(sink, sent)
    self.sent = 0
    return true
  }

  func remove(_ sink: any EventSink) { followers[ObjectIdentifier(sink)] = nil }

  /// Tells all followers at once.
  func publish(_ json: JSON) {
    let event = SocketEvent(json, stream: stream.name)
    for follower in followers.values { follower.sink.send(event) }
  }

  /// Sends each subscriber its new events, up to `now`. Subscribers at the same position get the same text, encoded
  /// once.
  ///
  /// The feed queues nothing for a socket that is not writable. It skips the socket, and later sends it everything at
  /// once.
  /// - Parameters:
  ///   - isForced: also sends to sockets that are not writable.
  ///   - events: the new events for a subscriber that has received everything up to `sent`.
  func publish(_ now: UInt64, isForced: Bool = false, _ events: (_ sent: UInt64) -> [JSON]) {
    guard isBehind(now) else { return }
    sent = now
    var made: [UInt64: [SocketEvent]] = [:]
    for follower in followers.values where follower.sent < now {
      guard isForced || follower.sink.isWritable else {
        sent = 0
        continue
      }
      let new = made[follower.sent] ?? events(follower.sent).map { SocketEvent($0, stream: stream.name) }
      made[follower.sent] = new
      follower.sent = now
      for event in new { follower.sink.send(event) }
    }
  }
}

/// The WebSockets that subscribe to market data, by stream.
struct MarketFollowers {
  /// By instrument. A stream has few forms of its name, so these lists are short.
  private(set) var feeds: [Dot: [Feed]] = [:]
  /// The start of an aggregate row whose other trades may still come.
  var unfinished: (instrument: Dot, trades: AggregateTrade)?
  /// The last second for which updates were sent.
  var second: UInt64 = 0

  func feed(_ instrument: Dot, _ content: Stream.Content) -> [Feed] {
    feeds[instrument]?.filter { $0.stream.content == content } ?? []
  }

  mutating func add(_ sink: any EventSink, _ stream: Stream, sent: UInt64) {
    let known = feeds[stream.instrument]?.first { $0.stream == stream }
    let feed = known ?? Feed(stream)
    if known == nil { feeds[stream.instrument, default: []].append(feed) }
    feed.add(sink, sent: sent)
  }

  mutating func remove(_ sink: any EventSink, _ stream: Stream) {
    guard let feed = feeds[stream.instrument]?.first(where: { $0.stream == stream }) else { return }
    feed.remove(sink)
    guard feed.isEmpty else { return }
    feeds[stream.instrument]?.removeAll { $0 === feed }
    if feeds[stream.instrument]?.isEmpty == true { feeds[stream.instrument] = nil }
  }
}
