import NIOCore

/// One connection that any number of accounts share. It fails over to another node like a client with a
/// `ReconnectPolicy`.
///
/// Each account has a *lane*, with its own request numbers, subscriptions, queues and limits at both ends. Use the
/// connection only on its event loop.
///
/// A failover holds new commands back, and lets the old node answer those in flight. It then waits for the new node to
/// catch up, resumes each account's feed, and resends in order the commands whose callers still wait. If the new node
/// has not caught up in time, an accepted amend or cancel-all is not resent: it may still become final, so its outcome
/// is unknown. Accounts move in slices, those with requests first.
package final class SharedConnection: @unchecked Sendable {
  package enum Event: Sendable {
    /// A node was dialled; with the error if that failed.
    case dialled(Address, ClientError?)
    case moved(from: Address, to: Address, reason: String)
  }

  private let connection: MovingConnection
  private let nodes: KnownNodes
  private let supervisor: ConnectionSupervisor
  private let lease: FreshnessLease
  private var supervision: Task<Void, Never>?

  /// - Parameters:
  ///   - patienceMilliseconds: how long a move waits for the old node's answers, and then for the new node to catch
  ///     up. Once no node has been ready for this long, calls fail after one search.
  ///   - onEvent: called on any thread.
  package init(
    to choice: NodeChoice, name: String, credential: Credential?, on loop: any EventLoop, patienceMilliseconds: Int64,
    onEvent: @escaping @Sendable (Event) -> Void
  ) {
    let policy = ReconnectPolicy(giveUpAfterMilliseconds: nil)
    var dialler = NodeDialler(
      account: AccountID(0), name: name, group: loop,
      timeouts: ClientTimeouts(connectMilliseconds: policy.silenceMilliseconds, requestMilliseconds: 10_000),
      credential: credential)
    dialler.features.insert(.reroutes)
    connection = MovingConnection(first: nil, dialler, policy)
    nodes = KnownNodes(choice, dialler) { dialler, address throws(ClientError) in
      do throws(ClientError) {
        let client = try await dialler.connect(to: address, onUpdates: nil)
        onEvent(.dialled(address, nil))
        return client
      } catch {
        onEvent(.dialled(address, error))
        throw error
      }
    }
    supervisor = ConnectionSupervisor(connection, nodes, patienceMilliseconds: patienceMilliseconds) {
      onEvent(.moved(from: $0, to: $1, reason: $2))
    }
    lease = FreshnessLease(connection, supervisor)
  }

  package func start() {
    supervision = Task.detached { [supervisor] in await supervisor.run() }
    connection.requestReview()
  }

  /// Returns once nothing of it needs the event loop any more.
  package nonisolated(nonsending) func close() async {
    connection.end(.closed)
    supervision?.cancel()
    await nodes.close()
    await supervisor.stop()
    await supervision?.value
    await lease.waitForEnd()
  }

  /// - Parameter prepare: gets the next node before any call is sent there.
  package func beforeEachMove(_ prepare: @escaping MovePreparation) async {
    await supervisor.beforeEachMove(prepare)
  }

  /// How many accounts the connection serves at once. The node allows more lanes, since some belong to no account.
  package static let accountsMax = ClientLimits.lanesMax / 2

  /// The connection's own lane, for queries about the node. If no node is connected, it searches once.
  @discardableResult
  package nonisolated(nonsending) func node() async throws(ClientError) -> RialtoClient {
    // A review that is in progress may have begun before the connection was lost.
    for _ in 0..<2 where connection.node?.isClosed ?? true {
      await supervisor.review()
      if connection.lastFailure != nil { break }
    }
    if let node = connection.node { return node }
    throw connection.endReason ?? .connectionLost(reason: connection.lastFailure ?? "no node answers")
  }

  /// A connection to the home, whichever node is used.
  package nonisolated(nonsending) func home() async -> RialtoClient? {
    if let node = connection.node, node.address == nodes.home { node } else { await nodes.probeOfHome() }
  }

  /// Asks the node for its status.
  /// - Parameter moves: first moves to a better node if one is needed.
  /// - Returns: with the reason why an order could not become final there, if there is one.
  package nonisolated(nonsending) func examine(moves: Bool) async -> (status: NodeStatus?, obstacle: String?) {
    if moves { await supervisor.review() }
    let (condition, obstacle) = await examineNode()
    return (condition?.status, obstacle)
  }

  private nonisolated(nonsending) func examineNode() async -> (NodeCondition?, obstacle: String?) {
    let node: RialtoClient
    do { node = try await self.node() } catch { return (nil, connection.lastFailure ?? error.cause) }
    let condition = await NodeCondition.of(node, timeoutMilliseconds: connection.policy.silenceMilliseconds)
    if condition.fitness == .ready { return (condition, nil) }
    if connection.node !== node { return await examineNode() }
    return (condition, "\(node.welcome.nodeName): \(condition.reason)")
  }

  package var isKnownCurrent: Bool { .now() < connection.currentUntil }

  /// Why the node's answers may be out of date; nil if they are current, or if no node is connected. It first moves to
  /// a better node if there is one.
  package nonisolated(nonsending) func staleness() async -> String? {
    isKnownCurrent || connection.node == nil ? nil : await lease.renew()
  }

  /// A client of account 0 that ends when the connection leaves its node.
  package nonisolated(nonsending) func openLane() async throws(ClientError) -> RialtoClient {
    let link = try await node().link
    guard let lane = link.openLane(for: AccountID(0), onUpdates: { _ in }) else {
      throw link.outbox.endReason ?? .closed
    }
    link.ended.whenComplete { [weak lane] _ in lane?.link.end(link.outbox.endReason ?? .closed) }
    return lane
  }

  /// Follows an account from now on.
  /// - Parameter onUpdates: at first, only the final rejections among the lane's own updates.
  /// - Precondition: `node` has succeeded once.
  package func open(
    _ account: AccountID, onUpdates: @escaping @Sendable ([OrderUpdate]) -> Void,
    onEvent: @escaping (AccountFeedEvent) -> Void
  ) -> AccountLane {
    let updates = OwnUpdates(callback: onUpdates)
    let router = CallRouter(account, connection, updates)
    router.route(RoutedAccount(onEvent, router))
    return AccountLane(client: RialtoClient(.reconnecting(router), account: account, updates: updates), router: router)
  }
}

/// An account on a `SharedConnection`. Use it only on that connection's event loop.
package struct AccountLane {
  package let client: RialtoClient
  fileprivate let router: CallRouter

  /// Sends a command, and sends it again after a move for as long as the waiter awaits its final entry.
  /// - Parameters:
  ///   - commands: one command, or the `commands` of one list. A list's outcome is that of its last entry.
  ///   - deadline: the command does not wait for a node beyond it.
  ///   - onOutcome: may be called before this returns.
  package func submit(
    _ commands: [EngineCommand], for waiter: any FinalityWaiter, until deadline: NIODeadline,
    onOutcome: @escaping (Outcome, any FinalityWaiter) -> Void
  ) {
    guard commands.hasWholeGroups else { return onOutcome(.refused(.partOfList), waiter) }
    router.route(awaited: AwaitedCommand(commands, for: waiter, until: deadline, router, onOutcome: onOutcome))
  }

  /// Whether the account has yet to move to the next node. Its feed reports the interruption only when its turn comes.
  package var hasLostNode: Bool { router.hasLostNode }

  /// Moves the account before the idle ones, because a request waits for its feed.
  package func hurry() { router.hurry() }

  /// Writes the commands of all lanes without waiting for the end of the event loop's turn.
  /// - Precondition: not called from a callback of the connection.
  package func writeNow() { router.link?.writeNow() }

  /// Sends none of the commands so far again. Each ends with the outcome of its last attempt.
  package func withdrawCommands() { router.withdrawCommands() }

  package func close() { router.end(.closed) }
}
