import DequeModule
import Synchronization

/// An event of a market subscription.
public enum MarketEvent: Equatable, Sendable {
  /// Replaces all earlier state of this instrument. It is the first event for each instrument. A later snapshot means
  /// that events were missed (by a slow reader, for example); the trades in the gap are not reported.
  case snapshot(MarketSnapshot)
  case change(MarketChange)
}

/// A bounded buffer of market events between the event loop, which writes them, and the one task that reads them.
///
/// If the reader falls `ClientLimits.marketEventsBufferedMax` events behind, the buffered events are discarded and the
/// subscription pauses. When the reader reads again, the subscription restarts from a fresh snapshot.
final class MarketMailbox: Sendable {
  private struct State {
    var events: Deque<MarketEvent> = []
    /// The reader's, while there is nothing for it.
    var waiting: Reply<MarketEvent>?
    /// The reader is to ask for a fresh snapshot.
    var isOverrun = false
    /// How the stream ends, once `events` is empty.
    var end: ClientError?
  }
  private let state = Mutex(State())
  /// Takes the events at once instead of a reader, and then why no more will come. It answers as `put` does.
  private let notify: (@Sendable (Result<MarketEvent, ClientError>) -> Bool)?

  init(notify: (@Sendable (Result<MarketEvent, ClientError>) -> Bool)? = nil) { self.notify = notify }

  /// - Returns: false if the reader is too far behind; then nothing more is to be put in until it has asked again.
  func put(_ event: MarketEvent) -> Bool {
    if let notify { return notify(.success(event)) }
    return state.withLock { state in
      if state.end != nil { return true }
      if let waiting = state.waiting.take() {
        waiting.resolve(.success(event))
      } else if state.events.count < ClientLimits.marketEventsBufferedMax {
        state.events.append(event)
      } else {
        state.events.removeAll()
        state.isOverrun = true
      }
      return !state.isOverrun
    }
  }

  func finish(_ error: ClientError) {
    _ = notify?(.failure(error))
    state.withLock { state in
      if state.end == nil { state.end = error }
      state.waiting.take()?.resolve(.failure(error))
    }
  }

  /// - Parameter restart: asks the event loop for a fresh snapshot; called when the reader comes back after an overrun.
  /// - Returns: nil once the reading task is cancelled.
  func next(restart: @Sendable () -> Void) async throws(ClientError) -> MarketEvent? {
    let reply = Reply<MarketEvent>()
    let needsRestart = state.withLock { state -> Bool in
      if let event = state.events.popFirst() {
        reply.resolve(.success(event))
      } else if let end = state.end {
        reply.resolve(.failure(end))
      } else if state.waiting != nil {
        reply.resolve(.failure(.protocolViolation("two tasks read one subscription")))
      } else {
        state.waiting = reply
      }
      defer { state.isOverrun = false }
      return state.isOverrun && state.end == nil
    }
    if needsRestart { restart() }
    do throws(ClientError) {
      return try await reply.value()
    } catch .cancelled {
      finish(.cancelled)
      return nil
    }
  }
}

/// Keeps a subscription and its client alive for as long as the subscription's stream exists.
final class SubscriptionHandle: Sendable {
  let mailbox = MarketMailbox()
  private let id: UInt64
  private let outbox: Outbox
  private let client: RialtoClient

  init(id: UInt64, outbox: Outbox, client: RialtoClient) {
    self.id = id
    self.outbox = outbox
    self.client = client
  }

  deinit { _ = outbox.put(.unsubscribe(id: id)) }

  func next() async throws(ClientError) -> MarketEvent? {
    try await mailbox.next { _ = outbox.put(.restart(id: id)) }
  }
}
