/// A failover hook. It receives a client of the next node while the connection is leaving the previous node, and
/// returns a closure to run just before calls are routed to the next node.
package typealias MovePreparation = @Sendable (RialtoClient) async -> @Sendable () async -> Void

/// Monitors the node of a `MovingConnection`, and fails over to a better node when that node fails.
///
/// A library client stays at an observer until that refuses a call or stops finalising entries. A gateway leaves an
/// observer as soon as a member is ready. A gateway inside a node leaves it only while that node is a member that
/// cannot accept orders.
actor ConnectionSupervisor {
  /// A node that is being left has this long to answer the commands that it has. It holds them for up to 3 s.
  private static let drainMillisecondsMax: Int64 = 4_000
  /// After this many rounds of refusals, a node is left although its status says that it is ready.
  private static let refusedRoundsMax = 2
  /// The backoff of a shared connection stops growing after this many attempts, at 320 ms.
  private static let sharedAttemptsMax = 4

  private let connection: MovingConnection
  private let nodes: KnownNodes
  private let resolve: NodeSearch.Resolve
  /// Set for a shared connection: see `SharedConnection.init`.
  private let patienceMilliseconds: Int64?
  private let onMove: @Sendable (_ from: Address, _ to: Address, _ reason: String) -> Void
  private var prepareMove: MovePreparation?
  private var running: Task<Bool, Never>?
  /// How often the node has refused calls although it says that it is ready.
  private var refusedRounds = 0
  private var troubleBegan: ContinuousClock.Instant?
  private var isStopped = false

  init(
    _ connection: MovingConnection, _ nodes: KnownNodes, patienceMilliseconds: Int64? = nil,
    onMove: @escaping @Sendable (Address, Address, String) -> Void = { _, _, _ in },
    resolve: @escaping NodeSearch.Resolve = NodeSearch.addresses(of:)
  ) {
    (self.connection, self.nodes, self.resolve) = (connection, nodes, resolve)
    (self.patienceMilliseconds, self.onMove) = (patienceMilliseconds, onMove)
  }

  private var silenceMilliseconds: Int64 { connection.policy.silenceMilliseconds }

  func beforeEachMove(_ prepare: @escaping MovePreparation) { prepareMove = prepare }

  /// Ends with the connection.
  func run() async {
    var attempts = 0
    for await _ in connection.reviews {
      if await review() {
        attempts = 0
        continue
      }
      try? await Task.sleep(for: ReconnectPolicy.pause(afterAttempts: attempts))
      if !connection.isShared || attempts < Self.sharedAttemptsMax { attempts += 1 }
      await connection.onLoop { $0.retry() }
      // A home is not polled, and only a review ends the trouble.
      if connection.isShared { connection.requestReview() }
    }
  }

  /// Returns once no review runs, or will.
  func stop() async {
    isStopped = true
    running?.cancel()
    _ = await running?.value
  }

  /// Moves to a better node if one is needed. Calls that overlap share one review.
  /// - Returns: whether nothing was wrong. A move counts as an attempt, so that failing nodes are not tried in a rush.
  @discardableResult
  func review() async -> Bool {
    guard !isStopped else { return true }
    let task = running ?? Task { await examine() }
    running = task
    return await task.value
  }

  private func examine() async -> Bool {
    defer { running = nil }
    guard let situation = await connection.onLoop({ $0.takeSituation() }) ?? nil else { return true }
    let current = situation.node
    var condition = NodeCondition(fitness: .silent, reason: "the connection failed")
    if let current { condition = await .of(current, timeoutMilliseconds: silenceMilliseconds) }
    if let home = await nodes.homeToReturn(from: current, condition) {
      await move(to: home, from: condition)
      return false
    }
    if condition.fitness == .ready || condition.observes && !connection.isShared, !situation.wasRefused {
      if situation.isWaiting { return false }
      if troubleBegan.take() != nil { await connection.onLoop { $0.ticketMin = 0 } }
      refusedRounds = 0
      return true
    }
    let began = troubleBegan ?? .now
    troubleBegan = began
    // One account's refusals must not move all accounts.
    if condition.fitness == .ready, !connection.isShared {
      refusedRounds += 1
      guard refusedRounds > Self.refusedRoundsMax else { return false }
      condition = NodeCondition(fitness: .cancels, reason: "it keeps refusing requests")
    }
    // A silent connection may be the only thing that is wrong with its node.
    let left = condition.fitness == .silent ? nil : current?.address
    let findings = condition.fitness == .ready ? nil : await search(except: left)
    if let best = findings?.best, best.condition.fitness > (current?.isClosed ?? true ? .silent : condition.fitness) {
      await move(to: best.client, from: condition)
      return false
    }
    let isHopeless = patienceMilliseconds.map { began.duration(to: .now) >= .milliseconds($0) } ?? false
    await connection.onLoop { [cause = findings?.failure?.cause] in
      $0.lastFailure = cause
      if isHopeless { $0.ticketMin = situation.ticket }
    }
    return false
  }

  /// Ends with the first node that is ready. A node that hangs delays the choice among the others only briefly.
  private func search(except left: Address?) async -> NodeSearch.Findings {
    let search = NodeSearch(
      await nodes.addresses, statusMilliseconds: silenceMilliseconds,
      resolve: { [resolve, isPinned = nodes.home != nil] address in
        // The key that a writer must prove goes with its address as the home names it.
        (isPinned ? [address] : await resolve(address)).filter { $0 != left }
      },
      connect: { [nodes] address throws(ClientError) in try await nodes.connect(to: address) })
    await search.wait { $0.best != nil }
    var findings = await search.wait(milliseconds: silenceMilliseconds) { $0.best?.condition.fitness == .ready }
    if connection.latestLink == nil { findings = await search.waitForEarlier() }
    guard let home = nodes.home else { return findings }
    // A writer that takes no orders is no better than a stale home: it may just be too young to know that it is stale.
    findings.candidates = findings.candidates.map { found in
      var condition = found.condition
      if found.client.address != home, condition.fitness == .reads, condition.status?.ready == false {
        condition = NodeCondition(fitness: .stale, reason: condition.reason)
      }
      return NodeSearch.Candidate(position: found.position, client: found.client, condition: condition)
    }
    return findings
  }

  private func move(to next: RialtoClient, from condition: NodeCondition) async {
    let prepare = connection.latestLink == nil ? nil : prepareMove
    let preparation = Task { await prepare?(next) }
    if condition.fitness != .silent { await drain(untilFinal: condition.fitness == .ready) }
    (refusedRounds, troubleBegan) = (0, nil)
    let seen = await connection.onLoop { $0.leave(because: condition.reason) } ?? .zero
    var reached: Stamp?
    if let patienceMilliseconds, seen != .zero {
      // Then the new node shows no less than the old one did, and each accepted command is final or void.
      reached = try? await next.finalStamp(level: .atLeast(seen, waitMilliseconds: UInt64(patienceMilliseconds)))
    }
    if let old = connection.latestLink?.address, old != next.address { onMove(old, next.address, condition.reason) }
    if let finish = await preparation.value { await finish() }
    let isPolled = await nodes.settle(at: next)
    await connection.onLoop { [reached] in
      ($0.isPolled, $0.settledStamp) = (isPolled, reached ?? .zero)
      $0.move(to: next)
    }
  }

  /// Holds new commands back until the node has answered the others, so that none of them ends in doubt.
  private func drain(untilFinal: Bool) async {
    let deadline = ContinuousClock.now + .milliseconds(patienceMilliseconds ?? Self.drainMillisecondsMax)
    while await connection.onLoop({ $0.holdCommands(untilFinal: untilFinal) }) == false, .now < deadline {
      try? await Task.sleep(for: .milliseconds(2))
    }
  }
}
