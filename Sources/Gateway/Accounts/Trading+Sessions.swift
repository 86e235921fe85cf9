import RialtoClient

/// The sessions of accounts, and the questions and commands that go through them.
extension Trading {
  /// How long to keep searching for an unknown order without a majority's word: another node may just have taken it.
  private static let searchMilliseconds: Int64 = 250
  private static let searchPauseMilliseconds: Int64 = 25

  /// An account's session, once it is connected and has applied the entries that have arrived.
  func session(_ account: AccountID) async throws(APIError) -> AccountSession {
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
  func stop() async {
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

  func client(of account: AccountID) async throws(APIError) -> RialtoClient {
    guard let client = try await connectedSession(account).client else { throw .unavailable("No node is reachable.") }
    return client
  }

  func ask<Value: Sendable>(
    _ account: AccountID, _ question: (RialtoClient) async throws(ClientError) -> Value
  ) async throws(APIError) -> Value {
    let client = try await client(of: account)
    do { return try await question(client) } catch { throw APIError(reading: error) }
  }

  /// Finds an order in its final state. An order that is not final yet is shown without its outcome.
  /// - Parameters:
  ///   - references: its possible names, the likeliest first.
  ///   - isOpen: only an open order is of use, so history that is behind or lacking does not matter.
  /// - Returns: nil if the node is current and has none.
  /// - Throws: -2013 with the reason, if only history that no node has could have it.
  func find(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool = false
  ) async throws(APIError) -> AccountOrder? {
    // A client places an order again if its client order id is unknown.
    let (order, lack) = try await search(
      references, of: account, needsMajority: !isOpen && references.hasClientID, findsTentative: true
    ) { session, reference in
      session[reference]
    } atNode: { (client, reference) throws(ClientError) in
      try await client.find(reference, isOpen: isOpen)
    }
    if let lack { throw .unknownOrder(because: lack) }
    guard isOpen, references.hasClientID, let open = order, !open.detail.status.isTerminal,
      let session = accounts.all[account], session[.dot(open.dot)] == nil
    else { return order }
    // The node has named a resubmitted order by its copy, but the account's events use its first dot.
    return (try? await session.client?.finalOrder(.dot(open.dot)))?.order ?? open
  }

  /// Looks for an order or a list until it is found, or a current node has said that there is none.
  /// - Parameter findsTentative: whether `atNode` also finds what is not final yet.
  /// - Returns: without a find, what history the node lacks, if any.
  func search<Found: Sendable>(
    _ references: [OrderReference], of account: AccountID, needsMajority: Bool, findsTentative: Bool,
    inSession: (AccountSession, OrderReference) -> Found?,
    atNode: (RialtoClient, OrderReference) async throws(ClientError) -> (Found?, String?)
  ) async throws(APIError) -> (found: Found?, lack: String?) {
    let end = Uptime.milliseconds + Self.searchMilliseconds
    var isConfirmed = false
    while !references.isEmpty {
      let session = try await session(account)
      for reference in references { if let found = inSession(session, reference) { return (found, nil) } }
      var lack: String?
      for reference in references {
        let (found, missing) = try await ask(account) { (client) throws(ClientError) in
          try await atNode(client, reference)
        }
        if let found { return (found, nil) }
        lack = lack ?? missing
      }
      guard exchange(&isConfirmed, with: true) else {
        if needsMajority { try await requireMajority(for: account) } else { try await requireCurrent() }
        continue
      }
      // Every writer has promised since the question came, so this node holds all that they had accepted.
      let isCertain = needsMajority && findsTentative && session.client?.features.contains(.freshness) == true
      guard !isCertain, Uptime.milliseconds < end else { return (nil, lack) }
      try? await Task.sleep(for: .milliseconds(Self.searchPauseMilliseconds))
    }
    return (nil, nil)
  }

  // MARK: Sending

  /// Submits a command, and waits until it is final.
  /// - Parameter hold: a closure, since Swift 6.3 miscompiles async calls with 128-bit arguments.
  func submit(
    _ command: EngineCommand, _ market: Market, name: String? = nil, holding hold: @autoclosure () -> Hold = (0, 0),
    within milliseconds: UInt64,
    _ session: AccountSession
  ) async -> Submission.Completion {
    await withCheckedContinuation { waiter in
      let submission = Submission(command, market.instrument.symbol, name: name, withinMilliseconds: milliseconds) {
        waiter.resume(returning: $0)
      }
      submission.hold = hold()
      session.send(submission)
    }
  }
}

extension RialtoClient {
  /// - Returns: without an order, what history the node lacks, if any.
  func find(
    _ reference: OrderReference, isOpen: Bool
  ) async throws(ClientError) -> (order: AccountOrder?, lack: String?) {
    do throws(ClientError) {
      if !isOpen, let final = try await finalOrder(reference) { return (final.order, nil) }
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.code == .notFound else { throw error }
      return (nil, refusal.text)
    }
    do throws(ClientError) {
      return (AccountOrder(try await order(reference)), nil)
    } catch {
      guard error.refusalCode == .notFound || isOpen && error.refusalCode == .busy else { throw error }
      return (nil, nil)
    }
  }
}
