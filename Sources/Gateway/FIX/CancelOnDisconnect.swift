import RialtoClient

/// Keeps the cancel-after of accounts running while a FIX session asks for that, and cancels their orders when such a
/// session is lost. If this gateway cannot do so, the timer does. Belongs to the gateway's event loop.
final class CancelOnDisconnect: @unchecked Sendable {
  static let timerMilliseconds: Int64 = 10_000
  static let renewalMilliseconds: Int64 = 3_000

  private struct Watch {
    var clients: [FIXClient] = []
    /// When the last renewal that became final was sent.
    var renewedAtMilliseconds = Uptime.milliseconds
    /// Commands go one at a time, so that none undoes a later one.
    var lastCommand: Task<APIError?, Never>?
    var commandsUnderWay = 0
  }

  private let tasks: TradingTasks
  private var watches: [AccountID: Watch] = [:]

  init(_ tasks: TradingTasks) { self.tasks = tasks }

  /// Returns when the end of an earlier session here can no longer cancel the client's orders, and the timer runs if
  /// the client wants it.
  func prepare(_ client: FIXClient, isWanted: Bool, _ trading: isolated Trading) async throws(APIError) {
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
    guard let hasLoggedOut else { return }
    var commands: [EngineCommand] = hasLoggedOut ? [] : [.cancelAll(CancelAll(account: account))]
    if watches[account]?.clients.isEmpty == true {
      commands.append(.cancelAfter(CancelAfter(account: account, milliseconds: 0)))
    }
    send(commands, for: account) {}
  }

  /// Called once a second.
  func tick() {
    for (account, watch) in watches {
      let age = Uptime.milliseconds - watch.renewedAtMilliseconds
      if age > Self.timerMilliseconds {
        for client in watch.clients { client.connection.logOut("The account's cancel-after could not be renewed.") }
      }
      guard watch.commandsUnderWay == 0 else { continue }
      if watch.clients.isEmpty { watches[account] = nil } else if age >= Self.renewalMilliseconds { renew(account) }
    }
  }

  @discardableResult
  private func renew(_ account: AccountID) -> Task<APIError?, Never> {
    let (start, timer) = (Uptime.milliseconds, UInt64(Self.timerMilliseconds))
    return send([.cancelAfter(CancelAfter(account: account, milliseconds: timer))], for: account) {
      self.watches[account]?.renewedAtMilliseconds = start
    }
  }

  /// Stops at the first command that fails.
  @discardableResult
  private func send(
    _ commands: [EngineCommand], for account: AccountID, onSuccess: @escaping @Sendable () -> Void
  ) -> Task<APIError?, Never> {
    let task = tasks.run { [self, earlier = watches[account]?.lastCommand] trading -> APIError? in
      defer { watches[account]?.commandsUnderWay -= 1 }
      _ = await earlier?.value
      do throws(APIError) {
        for command in commands { try await trading.apply(command, as: account) }
      } catch {
        return error
      }
      onSuccess()
      return nil
    }
    watches[account]?.lastCommand = task
    watches[account]?.commandsUnderWay += 1
    return task
  }
}
