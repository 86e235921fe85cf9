/// Implements cancel-on-disconnect for FIX. While a session requests it, this type keeps renewing the account's
/// cancel-after timer, and it cancels the account's orders when the session is lost. If this gateway cannot send the
/// cancel, the timer expires and cancels the orders.
///
/// An account has one timer, so only one gateway at a time may renew it: a second one would hide the loss of the first.
/// Belongs to the gateway's event loop.
///
/// A lost session needs a cancel-all. If the gateway only shortened the timer, another session could renew it.
final class CancelOnDisconnect: @unchecked Sendable {
  static let timerMilliseconds: Int64 = 10_000
  private static let renewalMilliseconds: Int64 = 3_000
  /// With an older renewal, this gateway was paused or cut off, and its client may be trading elsewhere by now.
  private static let overdueMilliseconds: Int64 = 5_000

  private static let pollMilliseconds = 100

  private struct Watch {
    var clients: [FIXClient] = []
    /// When the last renewal that became final was sent.
    var renewedAtMilliseconds = Uptime.milliseconds
    /// When that renewal fires, by the cluster's time; nil if a later one may have taken effect.
    var deadlineMilliseconds: UInt64?
    /// A session was lost while others remain, or follow it. No renewal may follow before its orders are cancelled.
    var owesCancel = false
    /// Commands go one at a time, so that none undoes a later one.
    var lastCommand: Task<APIError?, Never>?
    var commandsInFlight = 0
  }

  private let sessions: AccountSessions
  private let freshness: Freshness
  private let tasks: LoopTasks
  private var watches: [AccountID: Watch] = [:]

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ tasks: LoopTasks) {
    (self.sessions, self.freshness, self.tasks) = (sessions, freshness, tasks)
  }

  /// Returns when the end of an earlier session here can no longer cancel the client's orders, and the timer runs if
  /// the client wants it.
  /// - Throws: also if another gateway keeps renewing the timer.
  func prepare(
    _ client: FIXClient, isWanted: Bool, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) {
    _ = await watches[client.account]?.lastCommand?.value
    guard isWanted else { return }
    let isAbandoned = try await awaitTimer(for: client)
    guard !client.connection.hasEnded else { return }
    watches[client.account, default: Watch()].clients.append(client)
    if isAbandoned { watches[client.account]?.owesCancel = true }
    let renewal = enqueue(for: client.account) { [self] (_) throws(APIError) in try await renew(client.account) }
    if let error = await renewal.value { throw error }
  }

  /// Waits until no other gateway holds the timer: it has turned the timer off, or its renewal is overdue.
  /// - Returns: whether the timer is about to fire. A new session must not save the orders of the lost one.
  private func awaitTimer(
    for client: FIXClient, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> Bool {
    let (account, timer) = (client.account, UInt64(Self.timerMilliseconds))
    var first: UInt64?
    while !client.connection.hasEnded, watches[account]?.clients.isEmpty ?? true {
      try await freshness.requireMajority(for: account)
      guard let deadline = try await deadline(of: account), deadline != watches[account]?.deadlineMilliseconds,
        watches[account]?.clients.isEmpty ?? true
      else { return false }
      guard deadline == first ?? deadline else { throw .timerOfOtherGateway }
      first = deadline
      let left = deadline - min(deadline, freshness.now.milliseconds)
      if left < timer - UInt64(Self.overdueMilliseconds) { return true }
      // No gateway sets a longer timer, so the client has set that one itself.
      if left > timer + Limits.stampAheadMillisecondsMax { return false }
      try? await Task.sleep(for: .milliseconds(Self.pollMilliseconds))
    }
    return false
  }

  /// - Parameter hasLoggedOut: nil if its session never began. The timer then stays: it may be that of a lost session.
  func remove(_ client: FIXClient, hasLoggedOut: Bool?) {
    let account = client.account
    guard let index = watches[account]?.clients.firstIndex(where: { $0 === client }) else { return }
    watches[account]?.clients.remove(at: index)
    guard let hasLoggedOut, let watch = watches[account], !hasLoggedOut || watch.clients.isEmpty else { return }
    let (isLast, latest) = (watch.clients.isEmpty, watch.renewedAtMilliseconds + Self.overdueMilliseconds)
    if !isLast { watches[account]?.owesCancel = true }
    enqueue(for: account) { [self] (_) throws(APIError) in
      guard isLast else { return try await cancelIfOwed(account) }
      try await freshness.requireMajority(for: account)
      let isOwn = try await deadline(of: account).map { $0 == watches[account]?.deadlineMilliseconds } ?? true
      if !hasLoggedOut {
        guard Uptime.milliseconds < latest else { return }
        watches[account]?.owesCancel = true
      }
      try await cancelIfOwed(account)
      if isOwn { try await sessions.apply(.cancelAfter(CancelAfter(account: account, milliseconds: 0)), as: account) }
    }
  }

  private func cancelIfOwed(_ account: AccountID, isolation: isolated (any Actor)? = #isolation) async throws(APIError)
  {
    guard watches[account]?.owesCancel == true else { return }
    watches[account]?.owesCancel = false
    do throws(APIError) {
      try await sessions.apply(.cancelAll(CancelAll(account: account)), as: account)
    } catch {
      watches[account]?.owesCancel = true
      throw error
    }
  }

  /// When the account's timer fires, by the cluster's time; nil if it is off.
  private func deadline(
    of account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> UInt64? {
    try await sessions.ask(account) { try await $0.funds() }.deadline?.milliseconds
  }

  /// Called once a second.
  func tick() {
    for (account, watch) in watches {
      let age = Uptime.milliseconds - watch.renewedAtMilliseconds
      if age > Self.timerMilliseconds {
        for client in watch.clients { client.connection.logOut("The account's cancel-after could not be renewed.") }
      }
      guard watch.commandsInFlight == 0 else { continue }
      if watch.clients.isEmpty {
        watches[account] = nil
      } else if age >= Self.renewalMilliseconds {
        renewIfOwn(account)
      }
    }
  }

  /// Another gateway may have taken the timer, while this one was paused or at the moment of the Logon here.
  private func renewIfOwn(_ account: AccountID) {
    enqueue(for: account) { [self] (_) throws(APIError) in
      if let own = watches[account]?.deadlineMilliseconds, try await deadline(of: account) ?? 0 > own {
        for client in watches[account]?.clients ?? [] { client.connection.logOut(APIError.timerOfOtherGateway.message) }
        return
      }
      try await renew(account)
    }
  }

  private func renew(_ account: AccountID, isolation: isolated (any Actor)? = #isolation) async throws(APIError) {
    try await cancelIfOwed(account)
    let (start, timer) = (Uptime.milliseconds, UInt64(Self.timerMilliseconds))
    watches[account]?.deadlineMilliseconds = nil
    let stamp = try await sessions.apply(.cancelAfter(CancelAfter(account: account, milliseconds: timer)), as: account)
    watches[account]?.renewedAtMilliseconds = start
    watches[account]?.deadlineMilliseconds = stamp.milliseconds + timer
  }

  @discardableResult
  private func enqueue(for account: AccountID, _ work: @escaping FIXClient.Work) -> Task<APIError?, Never> {
    let task = tasks.run { [self, earlier = watches[account]?.lastCommand] loop -> APIError? in
      defer { watches[account]?.commandsInFlight -= 1 }
      _ = await earlier?.value
      do throws(APIError) { try await work(loop) } catch { return error }
      return nil
    }
    watches[account]?.lastCommand = task
    watches[account]?.commandsInFlight += 1
    return task
  }
}

extension APIError {
  fileprivate static let timerOfOtherGateway = rejected(
    "Another gateway or client renews this account's cancel-after timer, so cancel on disconnect (8013=Y) cannot work "
      + "here. Send 8013=Y at one gateway only.")
}
