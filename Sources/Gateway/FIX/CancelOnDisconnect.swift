/// Implements cancel-on-disconnect for FIX. While a session requests it, this type keeps renewing the account's
/// cancel-after timer, and it cancels the account's orders when the session is lost. If this gateway cannot send the
/// cancel, the timer expires and cancels the orders. Belongs to the gateway's event loop.
final class CancelOnDisconnect: @unchecked Sendable {
  static let timerMilliseconds: Int64 = 10_000
  private static let renewalMilliseconds: Int64 = 3_000
  /// With an older renewal, this gateway was paused or cut off, and its client may be trading elsewhere by now.
  private static let overdueMilliseconds: Int64 = 5_000

  private struct Watch {
    var clients: [FIXClient] = []
    /// When the last renewal that became final was sent.
    var renewedAtMilliseconds = Uptime.milliseconds
    /// When that renewal fires, by the cluster's time.
    var deadlineMilliseconds: UInt64?
    /// Commands go one at a time, so that none undoes a later one.
    var lastCommand: Task<APIError?, Never>?
    var commandsInFlight = 0
  }

  private let sessions: AccountSessions
  private let freshness: Freshness
  private let tasks: FIXTasks
  private var watches: [AccountID: Watch] = [:]

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ tasks: FIXTasks) {
    (self.sessions, self.freshness, self.tasks) = (sessions, freshness, tasks)
  }

  /// Returns when the end of an earlier session here can no longer cancel the client's orders, and the timer runs if
  /// the client wants it.
  func prepare(
    _ client: FIXClient, isWanted: Bool, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) {
    _ = await watches[client.account]?.lastCommand?.value
    guard isWanted, !client.connection.hasEnded else { return }
    watches[client.account, default: Watch()].clients.append(client)
    if let error = await renew(client.account).value { throw error }
  }

  /// - Parameter hasLoggedOut: nil if its session never began. The timer then stays: it may be that of a lost session.
  func remove(_ client: FIXClient, hasLoggedOut: Bool?) {
    let account = client.account
    guard let place = watches[account]?.clients.firstIndex(where: { $0 === client }) else { return }
    watches[account]?.clients.remove(at: place)
    guard let hasLoggedOut, let watch = watches[account], !hasLoggedOut || watch.clients.isEmpty else { return }
    let (isLast, latest) = (watch.clients.isEmpty, watch.renewedAtMilliseconds + Self.overdueMilliseconds)
    enqueue(for: account) { [self] (_) throws(APIError) in
      guard try await ownsTimer(of: account) else { return }
      if !hasLoggedOut {
        guard Uptime.milliseconds < latest else { return }
        try await sessions.apply(.cancelAll(CancelAll(account: account)), as: account)
      }
      if isLast { try await sessions.apply(.cancelAfter(CancelAfter(account: account, milliseconds: 0)), as: account) }
    }
  }

  /// False if a session at another gateway has renewed it last.
  private func ownsTimer(
    of account: AccountID, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> Bool {
    try await freshness.requireMajority(for: account)
    let funds = try await sessions.ask(account) { try await $0.funds() }
    return funds.deadline == nil || funds.deadline?.milliseconds == watches[account]?.deadlineMilliseconds
  }

  /// Called once a second.
  func tick() {
    for (account, watch) in watches {
      let age = Uptime.milliseconds - watch.renewedAtMilliseconds
      if age > Self.timerMilliseconds {
        for client in watch.clients { client.connection.logOut("The account's cancel-after could not be renewed.") }
      }
      guard watch.commandsInFlight == 0 else { continue }
      if watch.clients.isEmpty { watches[account] = nil } else if age >= Self.renewalMilliseconds { renew(account) }
    }
  }

  @discardableResult
  private func renew(_ account: AccountID) -> Task<APIError?, Never> {
    let (start, timer) = (Uptime.milliseconds, UInt64(Self.timerMilliseconds))
    return enqueue(for: account) { [self] (_) throws(APIError) in
      let stamp = try await sessions.apply(
        .cancelAfter(CancelAfter(account: account, milliseconds: timer)), as: account)
      watches[account]?.renewedAtMilliseconds = start
      watches[account]?.deadlineMilliseconds = stamp.milliseconds + timer
    }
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
