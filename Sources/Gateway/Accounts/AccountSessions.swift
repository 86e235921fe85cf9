import NIOCore
import Resources

/// The registry of account sessions. It opens a session for each account that trades or has subscribers, and sends
/// queries and commands on the account's lane (its channel on the shared connection to the node).
///
/// Belongs to the gateway's event loop.
final class AccountSessions: @unchecked Sendable {
  /// Followers may fill only this many eighths of the sessions, so that a customer can always cancel.
  private static let followedEighthsMax = 7
  /// This many orders are worth a batch of their own at the node.
  static let outgoingMax = 64

  let executor: LoopExecutor
  let monitor: SessionMonitor
  /// Runs long answers in slices, for which the accounts take turns.
  let slicer: TimeSlicer
  let silence: SilenceWatch
  private let upstream: Upstream
  private let reporter: AccountReporter
  private let isInNode: Bool
  private let memoryUse: @Sendable () -> MemoryUse?
  private(set) var all = AccountTable<AccountSession>()
  private var outgoing = 0
  /// The last generated client order id. Its upper half distinguishes gateways, its lower half counts.
  private var lastID = UInt64.random(in: 1 << 31..<1 << 32) << 32

  init(
    _ upstream: Upstream, _ monitor: SessionMonitor, _ reporter: AccountReporter, _ silence: SilenceWatch,
    _ configuration: GatewayConfiguration
  ) {
    (self.upstream, self.monitor, self.reporter, self.silence) = (upstream, monitor, reporter, silence)
    (isInNode, memoryUse) = (configuration.isInNode, configuration.memoryUse)
    (executor, slicer) = (monitor.executor, TimeSlicer(on: monitor.executor.loop))
  }

  /// Returns once nothing of it runs any more, since the event loop ends next.
  func stop(isolation: isolated (any Actor)? = #isolation) async {
    let readers = all.values.compactMap(\.funds)
    for session in all.values { session.close() }
    slicer.stop()
    for reader in readers { await reader.waitForEnd() }
    await monitor.waitForEnd()
  }

  /// - Returns: nil if the process is too near its memory limit.
  func claim(bytes: Int) -> MemoryClaim? { MemoryClaim.make(bytes: bytes, memoryUse()) }

  // MARK: Opening

  /// An account's session, once it is connected and has applied the entries that have arrived.
  func session(
    _ account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> AccountSession {
    executor.checkIsolated()
    if all[account] == nil {
      do { try await upstream.connection.node() } catch { throw upstream.unreachable(error.cause) }
    }
    let session = if let known = all[account] { known } else { try open(account) }
    session.lastUsedMilliseconds = Uptime.milliseconds
    if session.isReady, session.backlog.isEmpty { return session }
    let withdrawals = session.withdrawals
    session.waitingRequests += 1
    defer { session.waitingRequests -= 1 }
    let watch = session.phase == .opening ? silence.begin(session.refuseWaitingRequests) : nil
    defer { if let watch { silence.end(watch) } }
    if let error = await withCheckedContinuation({ session.whenReady($0) }) { throw error }
    guard session.withdrawals == withdrawals else { throw .unavailable("The account's keys have changed meanwhile.") }
    return session
  }

  /// The same without waiting, for new commands: entries may still be in its backlog.
  /// - Returns: nil unless it is connected, and no earlier request waits.
  func readySession(_ account: AccountID) -> AccountSession? {
    guard let session = all[account], session.isReady, session.waitingRequests == 0 else { return nil }
    session.lastUsedMilliseconds = Uptime.milliseconds
    return session
  }

  /// For a request that has had its turn: it waits only if the session must connect.
  func connectedSession(
    _ account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> AccountSession {
    executor.checkIsolated()
    guard let session = all[account], session.isReady else { return try await session(account) }
    session.lastUsedMilliseconds = Uptime.milliseconds
    return session
  }

  /// An account's session, once it has asked for the names of ended orders in open lists.
  func sessionWithLists(
    _ account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> AccountSession {
    let session = try await session(account)
    if session.book.lists.isComplete { return session }
    await session.completeLists()
    return try await self.session(account)
  }

  /// At the limit it closes the session that has been idle longest.
  /// - Throws: `unavailable` if none is idle.
  private func open(_ account: AccountID) throws(APIError) -> AccountSession {
    if all.count >= SharedConnection.accountsMax {
      let idle = all.values.filter(\.isIdle).min { $0.lastUsedMilliseconds < $1.lastUsedMilliseconds }
      guard let idle else { throw .unavailable("Too many accounts are in use.") }
      idle.close()
    }
    // A node reserves the memory for its gateway's copy of all open orders.
    let session = AccountSession(
      account, upstream, monitor, reporter, listsVoidOrders: isInNode,
      claimMemory: { [self] in claim(bytes: isInNode ? 0 : $0) }, onClose: { [self] in all[account] = nil })
    all[account] = session
    monitor.add(session)
    return session
  }

  func checkRoom(toFollow session: AccountSession) throws(APIError) {
    let followedMax = SharedConnection.accountsMax / 8 * Self.followedEighthsMax
    guard !session.isFollowed, monitor.followed.count >= followedMax else { return }
    throw .unavailable("Too many accounts are followed at this gateway.")
  }

  // MARK: Queries

  func client(
    of account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> RialtoClient {
    guard let client = try await connectedSession(account).client else { throw .unavailable("No node is reachable.") }
    return client
  }

  func ask<Value: Sendable>(
    _ account: AccountID, _ query: (RialtoClient) async throws -> Value, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> Value {
    let client = try await client(of: account)
    do { return try await query(client) } catch { throw APIError(reading: ClientError(error)) }
  }

  /// Tentative, as listings are: a change may be final at another node already, and the next order will meet it.
  func conditions(
    of account: AccountID, in instrument: Dot = .none, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> OrderConditions {
    try await ask(account) { try await $0.conditions(of: account, in: instrument, level: .tentative) }
  }

  // MARK: Commands

  func makeClientOrderID() -> ClientOrderID {
    lastID &+= 1
    return ClientOrderID(lastID)
  }

  /// Writes the orders of all accounts before the end of this turn, if they are many. The nodes then work on them
  /// while the gateway reads more; otherwise each side would wait for the other.
  /// - Precondition: not called from a callback of the connection.
  func writeEarlyIfMany(after session: AccountSession) {
    outgoing = (outgoing + 1) % Self.outgoingMax
    if outgoing == 0 { session.writeNow() }
  }

  /// Executes an account's own command, and returns its timestamp.
  /// - Throws: also if the book rejects it.
  @discardableResult
  func apply(
    _ command: EngineCommand, as account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> Stamp {
    let outcome = try await execute(as: account) { try await $0.execute(command) }
    if let rejection = outcome.rejectCause { throw .rejectedRequest(rejection) }
    return outcome.acceptance.stamp
  }

  /// Sends a command on an account's lane.
  /// - Throws: -1007 if its outcome is unknown.
  func execute<Value: Sendable>(
    as account: AccountID, _ send: (RialtoClient) async throws -> Value, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> Value {
    let client = try await client(of: account)
    do { return try await send(client) } catch { throw APIError(executing: ClientError(error)) }
  }

  /// Executes an admin's command. The node logs the key's name with it.
  func execute(
    _ command: EngineCommand, for call: Call, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> FinalOutcome {
    try await execute(as: try call.signer()) { try await $0.execute(command, for: call.caller) }
  }

  /// A removed key may have signed the commands in flight, so none of them goes to a node again.
  /// - Parameter revoked: nil stands for all accounts.
  func withdrawCommands(of revoked: Set<AccountID>?) {
    for account in revoked ?? Set(all.keys) { all[account]?.withdrawCommands() }
  }
}
