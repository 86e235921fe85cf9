import RialtoClient

/// Connections to the node, one for each account.
extension Trading {
  /// Between two rounds over all nodes.
  private static let pauseMilliseconds: Int64 = 200
  /// How long to keep searching for an unknown order: another node may just have taken it.
  private static let searchMilliseconds: Int64 = 250
  private static let searchPauseMilliseconds: Int64 = 25

  /// An account's session, once it is connected.
  func session(_ account: AccountID) async throws(APIError) -> AccountSession {
    let session = if let known = accounts.all[account] { known } else { try open(account) }
    session.lastUsedMilliseconds = Uptime.milliseconds
    if !session.isReady, let error = await withCheckedContinuation({ session.whenReady($0) }) { throw error }
    return session
  }

  /// The same without waiting; nil unless it is connected.
  func readySession(_ account: AccountID) -> AccountSession? {
    guard let session = accounts.all[account], session.isReady else { return nil }
    session.lastUsedMilliseconds = Uptime.milliseconds
    return session
  }

  private func open(_ account: AccountID) throws(APIError) -> AccountSession {
    let session = try accounts.add(account, of: self)
    session.connectionTask = Task { await keepConnected(session) }
    return session
  }

  func stop() async {
    let sessions = Array(accounts.all.values)
    for session in sessions {
      accounts.close(session)
      session.connectionTask?.cancel()
    }
    for session in sessions { await session.connectionTask?.value }
  }

  /// Connects to the chosen node, and again whenever the connection ends; gives up when no node answers.
  private func keepConnected(_ session: AccountSession) async {
    var attempts = 0
    while !session.isClosed {
      var error = ClientError.closed
      do throws(ClientError) {
        let client = try await connect(session, session.connection)
        session.begin(client)
        error = await follow(client, for: session)
        if session.wasReady { attempts = 0 }
      } catch let failure {
        error = failure
        session.loseConnection(failure)
      }
      attempts += 1
      if session.isClosed { break }
      if await chooser.review(), attempts % accounts.attemptsMax != 0 { continue }
      session.resumeReadyWaiters(chooser.unreachable("\(error)"))
      if session.unsent.isEmpty { break }
      try? await Task.sleep(for: .milliseconds(Self.pauseMilliseconds))
    }
    accounts.close(session)
  }

  private func connect(_ session: AccountSession, _ connection: Int) async throws(ClientError) -> RialtoClient {
    let (client, _) = try await chooser.connect(account: session.account) {
      session.take($0, connection)
    } onLeave: { [loop = executor.loop] in
      loop.execute { session.leave(connection) }
    }
    try await client.followRejections()
    return client
  }

  /// Follows the account on this connection, and on those that take over when the gateway moves.
  /// - Returns: why the last one ended.
  private func follow(_ first: RialtoClient, for session: AccountSession) async -> ClientError {
    var client = first
    let connection = session.connection
    do throws(ClientError) {
      _ = try await client.follow(.accountOrders) { session.take($0, connection) }
      while true {
        if let error = await withCheckedContinuation({ session.whenInterrupted($0) }) { throw error }
        if !session.mustMove { await chooser.review() }
        if session.mustMove { client = try await move(session, from: client) } else { session.resume() }
      }
    } catch {
      session.loseConnection(error)
      await client.close()
      return error
    }
  }

  /// Subscribes at the chosen node before it leaves the old one, so that the account's streams stay open.
  private func move(_ session: AccountSession, from old: RialtoClient) async throws(ClientError) -> RialtoClient {
    guard session.client === old, old.isConnected else { throw .closed }
    let connection = session.beginMove()
    let client = try await connect(session, connection)
    let limit = Task {
      try? await Task.sleep(for: .milliseconds(configuration.moveMilliseconds))
      await old.close()
    }
    do throws(ClientError) {
      // Money first: the old node then catches up with the start of both subscriptions. A node may delay its updates of
      // money, but sends them before it answers a final read of funds.
      if client.keepsMoney, !session.followers.isEmpty {
        _ = try await client.follow(.funds) { session.take(funds: $0, connection) }
        _ = try await client.funds()
      }
      _ = try await client.follow(.accountOrders) { session.take($0, connection) }
      let stamp = try await drain(old, of: session, for: connection)
      let level = ReadLevel.atLeast(stamp, waitMilliseconds: configuration.moveMilliseconds)
      if session.funds != nil { _ = try await old.funds(level: level) }
      _ = try await client.finalStamp(level: level)
      try session.completeMove(to: client, connection, through: stamp)
    } catch {
      await client.close()
      limit.cancel()
      await limit.value
      throw error
    }
    limit.cancel()
    await limit.value
    return client
  }

  /// Waits until the old node has told everything that the new one will not.
  /// - Returns: the stamp up to which it has.
  private func drain(
    _ old: RialtoClient, of session: AccountSession, for connection: Int
  ) async throws(ClientError) -> Stamp {
    while true {
      guard let stamp = try session.stampToMove(to: connection) else {
        try? await Task.sleep(for: .milliseconds(1))
        continue
      }
      _ = try await old.finalStamp(level: .atLeast(stamp, waitMilliseconds: configuration.moveMilliseconds))
      // That answer may overtake entries which wait for room on the connection.
      var entries: UInt64
      repeat {
        entries = session.counts.entries
        try await old.ping()
      } while session.counts.entries != entries && session.changed <= stamp
      return stamp
    }
  }

  func tickAccounts() {
    for session in accounts.all.values where session.expire(catalog.milliseconds) {
      guard let client = session.client else { continue }
      let connection = session.connection
      Task {
        if let stamp = try? await client.finalStamp(), session.connection == connection { session.finalStamp = stamp }
      }
    }
    guard
      let session = accounts.tick() ?? (accounts.isFinalityStopped ? accounts.all.values.first(where: \.isReady) : nil),
      let client = session.client
    else { return }
    Task {
      guard let status = try? await client.briefStatus() else { return }
      accounts.isFinalityStopped = status.isFinalityStopped
      if status.isFinalityStopped { for session in accounts.all.values { session.stopWaiting() } }
      if status.needsWriter { await chooser.review() }
    }
  }

  // MARK: Asking

  /// Asks an account's node; if the connection is lost meanwhile, the next one.
  func ask<Value: Sendable>(
    _ account: AccountID, _ question: (RialtoClient) async throws(ClientError) -> Value
  ) async throws(APIError) -> Value {
    var attempts = 0
    while true {
      guard let client = try await session(account).client else { continue }
      do throws(ClientError) {
        return try await question(client)
      } catch {
        attempts += 1
        guard error.isLostConnection, attempts < 2 else { throw APIError(reading: error) }
      }
    }
  }

  /// Finds an order in its final state. An order that is not final yet is shown as new.
  /// - Parameters:
  ///   - references: its possible names, the likeliest first.
  ///   - isOpen: only an open order is of use, so history that is behind or lacking does not matter.
  /// - Returns: nil if there is none.
  /// - Throws: -2013 with the reason, if only history that no node has could have it.
  func find(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool = false
  ) async throws(APIError) -> AccountOrder? {
    let end = Uptime.milliseconds + Self.searchMilliseconds
    while !references.isEmpty {
      let session = try await session(account)
      if let order = references.lazy.compactMap({ session[$0] }).first { return order }
      var lack: String?
      for reference in references {
        let found = try await ask(account) { (client) throws(ClientError) in
          try await client.find(reference, isOpen: isOpen)
        }
        if let order = found.order { return order }
        lack = lack ?? found.lack
      }
      guard Uptime.milliseconds < end else {
        if let lack { throw .unknownOrder(because: lack) }
        break
      }
      try? await Task.sleep(for: .milliseconds(Self.searchPauseMilliseconds))
    }
    return nil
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
