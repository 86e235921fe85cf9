/// Watches a reconnecting client's node, and gives its router a better one when that fails.
struct ConnectionSupervisor: Sendable {
  /// A node that is being left has this long to answer the commands that it has. It holds them for up to 3 s.
  private static let drainMillisecondsMax = 4_000
  /// After this many rounds of refusals, a node is left although its status says that it is ready.
  private static let refusedRoundsMax = 2

  let router: CallRouter
  let addresses: [Address]
  let policy: ReconnectPolicy
  let connect: NodeSearch.Connect

  /// Ends with the router.
  func run() async {
    var (attempts, refusedRounds) = (0, 0)
    for await _ in router.reviews {
      if await review(&refusedRounds) {
        (attempts, refusedRounds) = (0, 0)
        continue
      }
      try? await Task.sleep(for: ReconnectPolicy.pause(afterAttempts: attempts))
      attempts += 1
      await router.onLoop { $0.retry() }
    }
  }

  /// - Parameter refusedRounds: how often the node has refused calls although it says that it is ready.
  /// - Returns: whether nothing was wrong. A move counts as an attempt, so that failing nodes are not tried in a rush.
  private func review(_ refusedRounds: inout Int) async -> Bool {
    guard let (current, wasRefused) = await router.onLoop({ $0.situation }) ?? nil else { return true }
    var condition = NodeCondition(fitness: .silent)
    if let current { condition = await .of(current, timeoutMilliseconds: policy.silenceMilliseconds) }
    if condition.fitness == .ready || condition.observes, !wasRefused { return true }
    if condition.fitness == .ready {
      refusedRounds += 1
      guard refusedRounds > Self.refusedRoundsMax else { return false }
      condition = NodeCondition(fitness: .reads, reason: "it keeps refusing requests")
    }
    // A silent connection may be the only thing that is wrong with its node.
    let findings = await search(except: condition.fitness == .silent ? nil : current?.address)
    let isLost = current?.isClosed ?? true
    guard let best = findings.best, best.condition.fitness > (isLost ? .silent : condition.fitness) else {
      let cause = findings.failure?.cause
      await router.onLoop { $0.lastFailure = cause }
      return false
    }
    if condition.fitness != .silent { await drain() }
    refusedRounds = 0
    let reason = condition.reason
    await router.onLoop { $0.move(to: best.client, because: reason) }
    return false
  }

  /// Ends with the first node that is ready. A node that hangs delays the choice among the others only briefly.
  private func search(except left: Address?) async -> NodeSearch.Findings {
    let needsMoney = router.latestLink.features.contains(.money)
    let search = NodeSearch(
      addresses, statusMilliseconds: policy.silenceMilliseconds,
      resolve: { await NodeSearch.addresses(of: $0).filter { $0 != left } },
      connect: { address throws(ClientError) in
        let client = try await connect(address)
        guard client.keepsMoney || !needsMoney else {
          throw .refused(Refusal(.version, "the node at \(address) keeps no money; upgrade it"))
        }
        return client
      })
    await search.wait { $0.best != nil }
    return await search.wait(milliseconds: policy.silenceMilliseconds) { $0.best?.condition.fitness == .ready }
  }

  /// Holds new commands back until the node has answered the others, so that none of them ends in doubt.
  private func drain() async {
    let deadline = ContinuousClock.now + .milliseconds(Self.drainMillisecondsMax)
    while await router.onLoop({ $0.holdCommands() }) == false, .now < deadline {
      try? await Task.sleep(for: .milliseconds(2))
    }
  }
}
