import NIOCore
import Synchronization

/// A call from any thread to the connection's event loop.
enum ClientCall: Sendable {
  case submit(commands: [EngineCommand], after: Stamp, sink: SubmitBatch.Sink)
  /// As `submit`, but the node logs the commands in their order.
  case block(commands: [EngineCommand], after: Stamp, sink: SubmitBatch.Sink)
  /// One command, or those of one list. The outcome is that of the last.
  case execute(
    [EngineCommand], after: Stamp = .zero, caller: KeyName?, timeoutMilliseconds: UInt64, Reply<FinalOutcome>)
  case query(Query, Reply<QueryAnswer>)
  case subscribe(id: UInt64, symbol: Symbol?, content: SubscribeRequest.Content, mailbox: MarketMailbox, Reply<Void>)
  /// The reader of this subscription was too slow, and is back.
  case restart(id: UInt64)
  case unsubscribe(id: UInt64)
  /// The request is made from its number. The callback gets each message, and finally the error that ends them.
  case follow(
    id: UInt64, _ request: @Sendable (UInt64) -> Request, @Sendable (Result<FeedMessage, ClientError>) -> Void,
    Reply<Void>)
  case unfollow(id: UInt64)
  case ping(Reply<Void>)
  case ownUpdates(Bool)
  /// Own updates off, but for final rejections.
  case ownRejections(Reply<Void>)

  /// How much room it takes among what waits.
  var weight: Int {
    switch self {
    case .submit(let commands, _, _), .block(let commands, _, _), .execute(let commands, _, _, _, _): commands.count
    case .query, .subscribe, .follow, .ping, .ownRejections: 1
    // Not refused for lack of room: their number is bounded by that of the subscriptions, or they replace each other.
    case .restart, .unsubscribe, .unfollow, .ownUpdates: 0
    }
  }
}

/// A message from a subscription to final events.
enum FeedMessage: Sendable {
  case update([UInt8])
  case position(FeedPosition?)
}

/// Queues calls for the event loop, so that many calls share one event-loop iteration and one socket write.
final class Outbox: Sendable {
  typealias Wake = @Sendable () -> Void

  /// Boxes the closure that wakes the event loop. A bare closure would be wrapped again each time it passed through the
  /// lock's generic result.
  private final class Waker: Sendable {
    let wake: Wake

    init(_ wake: @escaping Wake) { self.wake = wake }
  }

  private struct State {
    var calls: [ClientCall] = []
    var isScheduled = false
    /// The number of commands and queries that wait here, or for room among the requests in flight.
    var waiting = 0
    var end: ClientError?
    /// Nil after the end, so it may hold the outbox's owner.
    var waker: Waker?
    /// There may be thousands of lanes.
    var spare = Spare<ClientCall>(capacityMax: 2)
  }
  private let state: Mutex<State>

  /// - Parameter wake: called on the caller's thread for the first call that waits. It must lead to `take`.
  init(wake: @escaping Wake) { state = Mutex(State(waker: Waker(wake))) }

  /// - Parameter drain: called on the event loop, once for all the calls of a turn.
  convenience init(eventLoop: any EventLoop, drain: @escaping @Sendable () -> Void) {
    self.init { eventLoop.execute(drain) }
  }

  /// - Returns: why the call was not taken; it is then untouched.
  func put(_ call: ClientCall) -> ClientError? {
    let weight = call.weight
    let (refusal, waker) = state.withLock { state -> (ClientError?, Waker?) in
      if let end = state.end { return (end, nil) }
      if weight > 0, state.waiting > 0, state.waiting + weight > ClientLimits.commandsWaitingMax {
        return (.tooManyWaiting, nil)
      }
      state.waiting += weight
      if state.calls.isEmpty { state.calls = state.spare.take() }
      state.calls.append(call)
      defer { state.isScheduled = true }
      return (nil, state.isScheduled ? nil : state.waker)
    }
    waker?.wake()
    return refusal
  }

  /// On the event loop: everything put since the last time.
  func take() -> [ClientCall] {
    state.withLock { state in
      state.isScheduled = false
      defer { state.calls = [] }
      return state.calls
    }
  }

  /// On the event loop: gives back what `take` has returned.
  func reuse(_ calls: inout [ClientCall]) { if !calls.isEmpty { state.withLock { $0.spare.keep(&calls) } } }

  /// Called on the event loop: `count` waiting requests were sent or abandoned.
  func release(_ count: Int) {
    if count > 0 { state.withLock { $0.waiting -= count } }
  }

  /// Why nothing more is taken; nil while calls are.
  var endReason: ClientError? { state.withLock { $0.end } }

  /// On the event loop: nothing more is taken.
  func end(_ error: ClientError) {
    state.withLock { state in
      state.end = error
      state.waker = nil
    }
  }
}
