import Flow
import RialtoClient
import Synchronization

/// A node that receives an order flow.
package struct FlowNode: Sendable {
  var name: String
  package var client: RialtoClient
  /// Makes a new connection after this one was lost; nil if the node is not to be used again then.
  var reconnect: (@Sendable () async throws -> RialtoClient)?

  package init(name: String, client: RialtoClient, reconnect: (@Sendable () async throws -> RialtoClient)? = nil) {
    self.name = name
    self.client = client
    self.reconnect = reconnect
  }
}

/// An operation in flight, and the time at which it was due to be sent. Time that it spends waiting under backpressure
/// counts as latency.
struct FlowPending: Sendable {
  var operation: FlowOperation
  /// By `FlowDriver.microseconds`. With an instant in it, every copy of this struct would call the runtime.
  var dueMicroseconds: Int64
  /// When it was sent, by the nodes' clock. A lifetime counts from it.
  var clientTimeMilliseconds: UInt64
  /// For an operation that names an order: zero lets a cancel wait for an order that may still be on its way.
  var targetStamp = Stamp.zero
  /// It was sent, and nobody knows whether it took effect.
  var isUncertain = false
  /// Why it was not taken when it was sent last.
  var refusal: RequestRefusal?
  /// It has arrived too late once, and was sent again for that reason.
  var wasLate = false

  /// The operation as it is to be sent now. One that may have taken effect keeps its time, because a repeat of another
  /// content is no repeat.
  func renewed(atMilliseconds now: UInt64) -> FlowPending {
    var renewed = self
    if !isUncertain { renewed.clientTimeMilliseconds = now }
    return renewed
  }

  /// Whether the book will reject this entry only because the machine slept between sending and logging it.
  func isLate(as entry: Acceptance) -> Bool {
    let ageMax = Limits.clientOrderIDWindowMilliseconds - Limits.stampAheadMillisecondsMax
    return entry.stamp.milliseconds > clientTimeMilliseconds + ageMax && !isUncertain && !wasLate
      && (operation.kind.isOrder || operation.kind.isList)
  }
}

/// The part of an order flow that is sent to one node.
///
/// A lane uses the client library's retry delays and its classification of failures, but has no `ReconnectPolicy`. That
/// policy would move the lane to another node, or hold back its operations. The driver counts operations per node, so
/// it hands those operations to another lane instead.
final class FlowLane: Sendable {
  enum Reaction: Sendable {
    /// Send nothing on the lane for this long.
    case pause(Duration)
    /// Send nothing on the lane until the node answers a ping. Any other attempt would hold up rows until it times out.
    case ping
    case reconnect
  }

  struct Verdict {
    /// The driver's next steps for the lane; each is given once for a failure.
    var reactions: [Reaction] = []
    var mustRetry = false
    var outstanding = 0
  }

  fileprivate struct Connection: Sendable {
    let client: RialtoClient
    /// Records the book's rejections, and returns the last rejected entry.
    let reader: Task<Dot, Never>
    var unconfirmed = UnconfirmedEntries()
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
    /// All connections so far, the oldest first.
    var connections: [Connection] = []
    var isConfirming = false
    /// Entries that arrived too late. Their operations are sent again, so their rejections do not count.
    var late: Set<Dot> = []
    /// The accepted transfers, in the order of their entries. A file has them in memory too, and a random flow has few.
    var transfers: [(entry: Dot, operation: FlowOperation)] = []
    var rejectedTransfers: [(reason: RejectCause, operation: FlowOperation)] = []
    /// The last accepted entry of each origin. A log loses only its tail, so it stands for all.
    var lastEntries: [Acceptance] = []
    /// The entries that were rejected as `sealed`. Which of them count is known only at the end.
    var sealed: [Dot] = []
    /// Operations that are being timed until they are final, and when the next may begin.
    var samples = 0
    var nextSampleMicroseconds: Int64 = 0
  }

  /// Each sample is a waiting read at the node.
  private static let samplesMax = 32
  /// The entries of the longest operation.
  private static let rowsMax = 1 + FlowOperation.Kind.otoco.orderCount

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
  var accepted: Int { state.withLock { $0.counts.accepted } }
  var newest: Stamp { state.withLock { $0.newest } }
  var backoff: Backoff? { state.withLock { $0.backoff } }
  var lastEntries: [Acceptance] { state.withLock { $0.lastEntries } }
  /// Complete after `finish`.
  var rejectedTransfers: [(reason: RejectCause, operation: FlowOperation)] { state.withLock { $0.rejectedTransfers } }

  /// Whether the node is down for good, or has failed for too long to wait for it.
  func isGivenUp(failingSince limit: AwakeClock.Instant) -> Bool {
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

  /// Counts operations as in flight on the connection that is returned.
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

  /// Records the answers to some operations.
  /// - Parameter retry: called, before an operation stops counting as outstanding, if it must be sent again.
  func settle(
    _ outcomes: [Outcome], _ sent: [FlowPending], of client: RialtoClient, retry: (FlowPending) -> Void
  ) -> Verdict {
    let (now, microseconds) = (AwakeClock().now, FlowDriver.microseconds)
    return state.withLock { state in
      var verdict = Verdict()
      let acceptedBefore = state.counts.accepted
      let connection = state.index(of: client)
      for index in sent.indices {
        if case .accepted(let acceptance) = outcomes[index], !sent[index].isLate(as: acceptance) {
          state.accept(sent[index], as: acceptance, by: client, waited: microseconds - sent[index].dueMicroseconds)
          guard let connection, !sent[index].operation.kind.mustBeFinal else { continue }
          for row in acceptance.rows(sent[index].operation.rowCount) {
            state.connections[connection].unconfirmed.add(row)
          }
        } else if let again = state.fail(sent[index], with: outcomes[index], by: client, now, &verdict.reactions) {
          verdict.mustRetry = true
          state.counts.retried += 1
          retry(again)
        }
      }
      if state.counts.accepted > acceptedBefore { state.counts.lastAccepted = now }
      state.counts.outstanding -= sent.count
      verdict.outstanding = state.counts.outstanding
      return verdict
    }
  }

  // MARK: Time until final

  /// - Returns: whether to time the next operation. If so, `endSample` must follow.
  func beginSample(everyMicroseconds interval: Int64) -> Bool {
    let now = FlowDriver.microseconds
    return state.withLock { state in
      guard now >= state.nextSampleMicroseconds, state.samples < Self.samplesMax else { return false }
      state.nextSampleMicroseconds = now + interval
      state.samples += 1
      return true
    }
  }

  /// Waits until an accepted operation is final. If the wait fails, the operation counts with the time until then.
  func endSample(_ outcome: Outcome, since start: Int64, at client: RialtoClient) async {
    defer { state.withLock { $0.samples -= 1 } }
    guard case .accepted(let entry) = outcome else { return }
    _ = try? await client.finalStamp(level: .atLeast(entry.stamp, waitMilliseconds: FlowDriver.finalMillisecondsMax))
    let waited = UInt64(clamping: FlowDriver.microseconds - start)
    state.withLock { $0.counts.finality.record(waited) }
  }

  // MARK: Rejections

  /// Records the book's rejections of operations sent over this connection from now on.
  func follow(_ client: RialtoClient, takesUpdates: Bool = false) async {
    if !takesUpdates { try? await client.followRejections() }
    let updates = client.updates
    let reader = Task { [weak self] in
      // A rejection may arrive before `settle` has marked its entry as late, so the newest ones wait here.
      var newest: [(entry: Dot, reason: RejectCause)] = []
      for await update in updates where update.flags.contains(.final) {
        guard let reason = update.rejectCause else { continue }
        newest.append((update.entry, reason))
        if newest.count > Self.rowsMax { self?.count(newest.removeFirst()) }
      }
      for rejection in newest { self?.count(rejection) }
      return newest.last?.entry ?? Dot.none
    }
    state.withLock { $0.connections.append(Connection(client: client, reader: reader)) }
  }

  private func count(_ rejection: (entry: Dot, reason: RejectCause)) {
    state.withLock { $0.count(rejection.reason, of: rejection.entry) }
  }

  /// Remembers a transfer's row, for its rejection. Call it on the event loop, before the rejection can arrive.
  func noteAccepted(transfer operation: FlowOperation, as entry: Dot) {
    state.withLock { $0.transfers.append((entry, operation)) }
  }

  /// Records a rejection that no connection has reported.
  func add(_ reason: RejectCause, ofTransfer operation: FlowOperation) {
    state.withLock { state in
      state.counts.rejections.add(reason)
      state.rejectedTransfers.append((reason, operation))
    }
  }

  /// Records a final entry whose outcome this connection may never report.
  func add(unconfirmed entry: Acceptance, of client: RialtoClient) {
    state.withLock { state in
      if let index = state.index(of: client) { state.connections[index].unconfirmed.add(entry) }
    }
  }

  /// Asks the node which entries are final, if many are unconfirmed. It does not wait for the answer.
  func confirmIfDue() {
    let client = state.withLock { state -> RialtoClient? in
      guard state.isUp, !state.isConfirming, let index = state.index(of: state.client),
        state.connections[index].unconfirmed.needsConfirmation
      else { return nil }
      state.isConfirming = true
      return state.client
    }
    guard let client else { return }
    Task {
      try? await confirm(.final, at: client)
      state.withLock { $0.isConfirming = false }
    }
  }

  private func confirm(_ level: ReadLevel, at client: RialtoClient) async throws(ClientError) {
    let final = try await client.finalStamp(level: level)
    state.withLock { state in
      if let index = state.index(of: client) { state.connections[index].unconfirmed.confirm(through: final) }
    }
  }

  /// Waits until all accepted operations are final and their outcomes have arrived, and closes the connections.
  /// - Returns: the entries of lost or silent connections, whose outcomes are missing; nil if more is missing.
  func finish(waitMilliseconds: UInt64) async -> [Acceptance]? {
    let (client, newest, connections) = state.withLock { ($0.client, $0.newest, $0.connections) }
    var isComplete = true
    do throws(ClientError) {
      if newest != .zero, connections.contains(where: { !$0.unconfirmed.isEmpty }) {
        try await confirm(.atLeast(newest, waitMilliseconds: waitMilliseconds), at: client)
      }
    } catch {
      isComplete = error.isSilence || !client.isConnected
    }
    var missing: [Acceptance] = []
    for var connection in state.withLock({ $0.connections }) {
      await connection.client.close()
      connection.unconfirmed.confirm(through: await connection.reader.value)
      isComplete = isComplete && connection.unconfirmed.isComplete && connection.client.updatesDropped == 0
      missing += connection.unconfirmed.entries
    }
    state.withLock { $0.countSealed() }
    return isComplete ? missing : nil
  }

  func add(rejections: [RejectCause]) {
    state.withLock { state in for reason in rejections { state.counts.rejections.add(reason) } }
  }
}

extension FlowLane.State {
  fileprivate mutating func accept(_ pending: FlowPending, as entry: Acceptance, by sender: RialtoClient, waited: Int64)
  {
    counts.accept(entry.dot, rows: pending.operation.rowCount, microseconds: UInt64(max(0, waited)))
    if pending.operation.kind.isCancel { counts.cancels += 1 }
    if pending.operation.kind.isAmend { counts.amends += 1 }
    if let index = lastEntries.lastIndex(where: { $0.dot.origin == entry.dot.origin }) {
      if lastEntries[index].dot < entry.dot { lastEntries[index] = entry }
    } else {
      lastEntries.append(entry)
    }
    guard client === sender else { return }
    if backoff != nil { backoff = nil }
    newest = max(newest, entry.stamp)
  }

  fileprivate mutating func count(_ reason: RejectCause, of entry: Dot) {
    guard late.remove(entry) == nil else { return }
    guard reason != .sealed else { return sealed.append(entry) }
    counts.rejections.add(reason)
    let index = transfers.indices.firstInOrder { entry <= transfers[$0].entry }
    guard index < transfers.count, transfers[index].entry == entry else { return }
    rejectedTransfers.append((reason, transfers[index].operation))
  }

  /// A void entry that does not count as accepted is a copy of a row that was sent again: that row has its own outcome.
  fileprivate mutating func countSealed() {
    for entry in exchange(&sealed, with: []) {
      let isAccepted = lastEntries.contains { $0.dot.origin == entry.origin && entry <= $0.dot }
      if isAccepted || counts.perhapsTwice == 0 { counts.rejections.add(.sealed) }
    }
  }

  fileprivate func index(of client: RialtoClient) -> Int? { connections.lastIndex { $0.client === client } }

  /// Records an outcome that is no acceptance, or a late one.
  /// - Returns: the operation, if it must be sent again.
  fileprivate mutating func fail(
    _ pending: FlowPending, with outcome: Outcome, by sender: RialtoClient, _ now: AwakeClock.Instant,
    _ reactions: inout [FlowLane.Reaction]
  ) -> FlowPending? {
    var pending = pending
    switch outcome {
    case .accepted(let entry):
      late.formUnion(entry.rows(pending.operation.rowCount).map(\.dot))
      pending.wasLate = true
    case .refused(let refusal) where refusal.cause.isPassing:
      pending.refusal = refusal
      if client === sender { reactions += pause(for: refusal.text, now) }
    case .refused(let refusal):
      // The refusal says nothing about an earlier copy.
      if pending.isUncertain { counts.unknown += 1 } else { counts.refuse(refusal) }
      return nil
    case .unknown(let error):
      pending.isUncertain = true
      counts.perhapsTwice += pending.operation.rowCount
      // Answers of an older connection may still trickle in.
      guard isUp, client === sender else { break }
      if error.endsConnection {
        isUp = false
        backoff = backoff ?? Backoff(error.cause, since: now)
        backoff?.reason = error.cause
        reactions.append(.reconnect)
      } else {
        reactions += pause(for: error.cause, now).map { error.isSilence ? .ping : $0 }
      }
    }
    return pending
  }

  private mutating func pause(for reason: String, _ now: AwakeClock.Instant) -> [FlowLane.Reaction] {
    // All operations that were in flight together share one pause.
    if isPaused { return [] }
    isPaused = true
    return [.pause(nextPause(reason, now))]
  }

  fileprivate mutating func nextPause(_ reason: String, _ now: AwakeClock.Instant) -> Duration {
    var next = backoff ?? Backoff(reason, since: now)
    next.reason = reason
    defer { backoff = next }
    return next.nextPause()
  }
}

extension ClientError {
  /// The connection is open, but the node has not answered.
  var isSilence: Bool { if case .timedOut = self { true } else { false } }
}
