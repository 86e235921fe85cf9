import RialtoClient

/// The sessions of accounts, and the questions and commands that go through them.
extension Trading {
  /// An account's session, once it is connected and has applied the entries that have arrived.
  package func session(_ account: AccountID) async throws(APIError) -> AccountSession {
    if accounts.all[account] == nil {
      do { try await upstream.connection.node() } catch { throw upstream.unreachable(error.cause) }
    }
    let session = if let known = accounts.all[account] { known } else { try accounts.add(account, of: self) }
    session.lastUsedMilliseconds = Uptime.milliseconds
    if session.isReady, session.backlog.isEmpty { return session }
    let withdrawals = session.withdrawals
    session.waitingRequests += 1
    defer { session.waitingRequests -= 1 }
    if let error = await withCheckedContinuation({ session.whenReady($0) }) { throw error }
    guard session.withdrawals == withdrawals else { throw .unavailable("The account's keys have changed meanwhile.") }
    return session
  }

  /// The same without waiting, for new commands: entries may still be in its backlog.
  /// - Returns: nil unless it is connected, and no earlier request waits.
  func readySession(_ account: AccountID) -> AccountSession? {
    guard let session = accounts.all[account], session.isReady, session.waitingRequests == 0 else { return nil }
    session.lastUsedMilliseconds = Uptime.milliseconds
    return session
  }

  /// For a request that has had its turn: it waits only if the session must connect.
  func connectedSession(_ account: AccountID) async throws(APIError) -> AccountSession {
    guard let session = accounts.all[account], session.isReady else { return try await session(account) }
    session.lastUsedMilliseconds = Uptime.milliseconds
    return session
  }

  /// Returns once nothing of it runs any more, since the event loop ends next.
  package func stop() async {
    let readers = accounts.all.values.compactMap(\.funds)
    for session in accounts.all.values { session.close() }
    slicer.stop()
    for reader in readers { await reader.waitForEnd() }
    await examination?.value
    freshnessCheck?.cancel()
    await freshnessCheck?.value
  }

  func tickAccounts() {
    checkFollowersAreCurrent()
    let now = catalog.milliseconds
    for session in accounts.all.values where session.expire(now) {
      let openings = session.openings
      Task {
        if let stamp = try? await session.client?.finalStamp(), session.openings == openings {
          session.finalStamp = stamp
        }
      }
    }
    guard accounts.tick() || accounts.isFinalityStopped, examination == nil else { return }
    examination = Task {
      defer { examination = nil }
      guard let status = await upstream.connection.examine(moves: true).status else { return }
      accounts.isFinalityStopped = status.isFinalityStopped
      if status.isFinalityStopped {
        for session in accounts.all.values { session.backlog.run { session.stopWaiting() } }
      }
    }
  }

  // MARK: Asking

  package func client(of account: AccountID) async throws(APIError) -> RialtoClient {
    guard let client = try await connectedSession(account).client else { throw .unavailable("No node is reachable.") }
    return client
  }

  package func ask<Value: Sendable>(
    _ account: AccountID, _ question: (RialtoClient) async throws(ClientError) -> Value
  ) async throws(APIError) -> Value {
    let client = try await client(of: account)
    do { return try await question(client) } catch { throw APIError(reading: error) }
  }

  // MARK: Sending

  /// Submits a command, and waits until it is final.
  /// - Parameter hold: a closure, since Swift 6.3 miscompiles async calls with 128-bit arguments.
  func submit(
    _ command: EngineCommand, _ market: Market, name: String? = nil, holding hold: @autoclosure () -> Hold = (0, 0),
    within milliseconds: UInt64, acceptsTentative: Bool = false,
    _ session: AccountSession
  ) async -> Submission.Completion {
    await withCheckedContinuation { waiter in
      let submission = Submission(command, market.instrument.symbol, name: name, withinMilliseconds: milliseconds) {
        waiter.resume(returning: $0)
      }
      (submission.hold, submission.acceptsTentative) = (hold(), acceptsTentative)
      session.send(submission)
    }
  }
}
