/// Prepares an account's session for a new subscriber, so that the subscriber misses no event.
actor AccountSubscriptions: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let credit: CreditCheck
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ credit: CreditCheck) {
    (self.sessions, self.freshness, self.credit) = (sessions, freshness, credit)
  }

  /// An account's session, once it receives every change of the account's credit and money.
  func sessionForFollower(_ account: AccountID) async throws(APIError) -> AccountSession {
    try await freshness.requireCurrent()
    while true {
      _ = try await sessions.sessionWithLists(account)
      let session = try await credit.sessionWithBalances(account)
      try sessions.checkRoom(toFollow: session)
      guard let client = session.client else { return session }
      let funds = session.funds ?? FundsFollower(client, for: session, on: executor)
      session.funds = funds
      if let error = await funds.waitForStart() { throw APIError(reading: error) }
      if session.funds === funds { return session }
    }
  }

  /// An account's session, for an `EntryFollower`.
  func sessionForEntries(_ account: AccountID) async throws(APIError) -> AccountSession {
    try await freshness.requireCurrent()
    let session = try await sessions.session(account)
    try sessions.checkRoom(toFollow: session)
    return session
  }

  nonisolated func unfollow(_ account: AccountID, _ follower: any AccountFollower) {
    sessions.all[account]?.unfollow(follower)
  }
}
