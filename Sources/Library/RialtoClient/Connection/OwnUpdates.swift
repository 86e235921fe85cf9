import Synchronization

/// Delivers the updates of a client's own entries, either to its callback or to one stream per connection.
final class OwnUpdates: Sendable {
  private struct Connection {
    let stream: AsyncStream<OrderUpdate>
    let writer: AsyncStream<OrderUpdate>.Continuation
    var hasReader = false

    init() {
      (stream, writer) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(ClientLimits.updatesBufferedMax))
    }
  }

  private struct State {
    var current = Connection()
    /// An earlier connection's stream that nobody has asked for yet. It comes first, so that its end shows the gap.
    var unread: AsyncStream<OrderUpdate>?
  }

  private let state = Mutex(State())
  private let droppedCount = Atomic<UInt64>(0)
  private let callback: (@Sendable ([OrderUpdate]) -> Void)?

  init(callback: (@Sendable ([OrderUpdate]) -> Void)?) { self.callback = callback }

  var stream: AsyncStream<OrderUpdate> {
    state.withLock { state in
      if let unread = state.unread.take() { return unread }
      state.current.hasReader = true
      return state.current.stream
    }
  }

  var dropped: UInt64 { droppedCount.load(ordering: .relaxed) }

  func deliver(_ updates: [OrderUpdate]) {
    if let callback { return callback(updates) }
    let writer = state.withLock { $0.current.writer }
    for update in updates {
      if case .dropped = writer.yield(update) { droppedCount.add(1, ordering: .relaxed) }
    }
  }

  /// Ends the stream, and begins the next connection's.
  func renew() {
    let ended = state.withLock { state in
      if !state.current.hasReader, state.unread == nil { state.unread = state.current.stream }
      return exchange(&state.current, with: Connection())
    }
    ended.writer.finish()
  }

  func finish() { state.withLock { $0.current.writer }.finish() }
}
