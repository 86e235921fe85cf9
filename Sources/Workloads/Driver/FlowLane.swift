import Flow
import RialtoClient
import Synchronization

/// A node that a flow is sent to, in the name of one account: a connection acts for no other.
package struct FlowNode: Sendable {
  package var name: String
  package var account: AccountID
  package var client: RialtoClient
  /// Makes a new connection after this one was lost; nil if the node is not to be used again then.
  package var reconnect: (@Sendable () async throws -> RialtoClient)?

  package init(
    name: String, account: AccountID, client: RialtoClient,
    reconnect: (@Sendable () async throws -> RialtoClient)? = nil
  ) {
    self.name = name
    self.account = account
    self.client = client
    self.reconnect = reconnect
  }
}

/// An operation under way, and when it should have been sent: waiting for room counts as latency.
struct FlowPending: Sendable {
  var operation: FlowOperation
  var due: ContinuousClock.Instant
  /// When it was first to be sent, by the nodes' clock. Kept when it is sent again: a lifetime counts from it, and a
  /// repeat of another content is no repeat.
  var clientTimeMilliseconds: UInt64
  /// For an operation that names an order: zero lets a cancel wait for an order that may still be on its way.
  var targetStamp = Stamp.zero
  /// It was sent, and nobody knows whether it took effect.
  var isUncertain = false
  /// Why it was not taken when it was sent last.
  var refusal: RequestRefusal?
}

/// One node's share of a flow, for one account.
final class FlowLane: Sendable {
  enum Reaction: Sendable {
    case none
    /// Leave the lane alone for so long.
    case pause(Duration)
    case reconnect
  }

  struct Verdict {
    /// The driver's next step for the lane; given once for each failure.
    var reaction = Reaction.none
    var mustRetry = false
    var outstanding = 0
  }

  fileprivate struct State: Sendable {
    var client: RialtoClient
    var isUp = true
    var isPaused = false
    /// Set while the node takes nothing. It then gets one operation at a time.
    var backoff: Backoff?
    var counts = FlowCounts()
    /// The newest entry that was accepted over this connection.
    var newest = Stamp.zero
    /// A connection ended before everything was final that was accepted over it.
    var isCutOff = false
    /// They record the book's rejections, one for each connection.
    var readers: [Task<Void, Never>] = []
  }

  let name: String
  let reconnect: (@Sendable () async throws -> RialtoClient)?
  private let state: Mutex<State>

  init(_ node: FlowNode) {
    name = node.name
    reconnect = node.reconnect
    state = Mutex(State(client: node.client))
  }

  var client: RialtoClient { state.withLock { $0.client } }
  var counts: FlowCounts { state.withLock { $0.counts } }
  var outstanding: Int { state.withLock { $0.counts.outstanding } }
  var newest: Stamp { state.withLock { $0.newest } }
  var backoff: Backoff? { state.withLock { $0.backoff } }

  /// Whether the node is down for good, or has failed for too long to wait for it.
  func isGivenUp(failingSince limit: ContinuousClock.Instant) -> Bool {
    state.withLock { state in
      reconnect == nil && !state.isUp || state.backoff.map { $0.since <= limit } ?? false
    }
  }

  func capacity(of outstandingMax: Int) -> Int {
    state.withLock { state in
      guard state.isUp, !state.isPaused else { return 0 }
      return max(0, (state.backoff == nil ? outstandingMax : 1) - state.counts.outstanding)
    }
  }

  /// Counts operations as under way on the connection that is returned.
  func begin(_ count: Int) -> RialtoClient {
    state.withLock { state in
      state.counts.outstanding += count
      return state.client
    }
  }

  func resume() { state.withLock { $0.isPaused = false } }

  func resume(with client: RialtoClient) {
    state.withLock { state in
      state.client = client
      state.newest = .zero
      state.isUp = true
      state.isPaused = false
    }
  }

  /// Records a failed attempt to connect.
  /// - Returns: how long to wait before the next.
  func failedToConnect(_ reason: String) -> Duration {
    state.withLock { $0.nextPause(reason, .now) }
  }

  /// Records an answer.
  /// - Parameter retry: called, before the operation stops counting as outstanding, if it must be sent again.
  func settle(
    _ outcome: Outcome, _ pending: FlowPending, now: ContinuousClock.Instant, of client: RialtoClient,
    retry: (FlowPending) -> Void
  ) -> Verdict {
    state.withLock { state in
      var verdict = Verdict()
      var pending = pending
      switch outcome {
      case .accepted(let acceptance):
        let waited = max(0, pending.due.duration(to: now).microseconds)
        state.counts.accept(acceptance.dot, microseconds: UInt64(waited), at: now)
        if pending.operation.kind.isCancel { state.counts.cancels += 1 }
        if pending.operation.kind.isAmend { state.counts.amends += 1 }
        if pending.isUncertain { state.counts.perhapsTwice += 1 }
        if state.client === client {
          state.backoff = nil
          state.newest = max(state.newest, acceptance.stamp)
        }
      case .refused(let refusal) where refusal.code.isPassing:
        pending.refusal = refusal
        verdict.mustRetry = true
        if state.client === client { verdict.reaction = state.pause(for: refusal.text, now) }
      case .refused(let refusal): state.counts.refuse(refusal)
      case .unknown(let error):
        pending.isUncertain = true
        verdict.mustRetry = true
        // Answers of an older connection may still trickle in.
        guard state.isUp, state.client === client else { break }
        if error.endsConnection {
          state.isUp = false
          state.isCutOff = state.isCutOff || state.newest != .zero
          state.backoff = state.backoff ?? Backoff(error.cause, since: now)
          state.backoff?.reason = error.cause
          verdict.reaction = .reconnect
        } else {
          verdict.reaction = state.pause(for: error.cause, now)
        }
      }
      if verdict.mustRetry {
        state.counts.retried += 1
        retry(pending)
      }
      state.counts.outstanding -= 1
      verdict.outstanding = state.counts.outstanding
      return verdict
    }
  }

  // MARK: Rejections

  /// Records the book's rejections of operations sent over this connection from now on.
  /// - Parameter isAsked: the node can send rejections alone; an older one sends them among all updates.
  func follow(_ client: RialtoClient, isAsked: Bool) async {
    if isAsked { try? await client.followRejections() }
    let updates = client.updates
    let reader = Task { [weak self] in
      for await update in updates where update.flags.contains(.final) {
        if let reason = update.rejectReason { self?.state.withLock { $0.counts.rejections.add(reason) } }
      }
    }
    state.withLock { $0.readers.append(reader) }
  }

  /// Waits until all that was accepted is final and the book's word on it is here, and closes the connection.
  /// - Returns: false if something is missing.
  func finish(waitMilliseconds: UInt64) async -> Bool {
    let (client, newest, isCutOff) = state.withLock { ($0.client, $0.newest, $0.isCutOff) }
    var isComplete = !isCutOff
    if newest != .zero {
      let level = ReadLevel.atLeast(newest, waitMilliseconds: waitMilliseconds)
      if (try? await client.finalStamp(level: level)) == nil { isComplete = false }
    }
    await client.close()
    for reader in state.withLock({ $0.readers }) { await reader.value }
    return isComplete
  }
}

extension FlowLane.State {
  fileprivate mutating func pause(for reason: String, _ now: ContinuousClock.Instant) -> FlowLane.Reaction {
    // One pause for all that was under way together.
    if isPaused { return .none }
    isPaused = true
    return .pause(nextPause(reason, now))
  }

  fileprivate mutating func nextPause(_ reason: String, _ now: ContinuousClock.Instant) -> Duration {
    var next = backoff ?? Backoff(reason, since: now)
    next.reason = reason
    defer { backoff = next }
    return next.nextPause()
  }
}
