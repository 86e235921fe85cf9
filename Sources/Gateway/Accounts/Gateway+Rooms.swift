import NIOCore
import RialtoClient

/// Connections in the names of accounts.
extension Gateway {
  /// Between two rounds over all nodes.
  private static let pauseMilliseconds: Int64 = 200
  /// How long an order is looked for that nobody here has heard of: another node may just have taken it.
  private static let searchMilliseconds: Int64 = 250
  private static let searchPauseMilliseconds: Int64 = 25

  /// The room of an account, connected.
  func room(_ account: AccountID) async throws(APIError) -> AccountSession {
    let room = if let known = accounts.all[account] { known } else { try open(account) }
    room.lastUsedMilliseconds = AccountSessions.now()
    if !room.isReady, let error = await withCheckedContinuation({ room.whenReady($0) }) { throw error }
    return room
  }

  private func open(_ account: AccountID) throws(APIError) -> AccountSession {
    let room = try accounts.add(account, of: self)
    room.keeper = Task { await keepConnected(room) }
    return room
  }

  func closeAccounts() async {
    let rooms = Array(accounts.all.values)
    for room in rooms {
      accounts.close(room)
      room.keeper?.cancel()
    }
    for room in rooms { await room.keeper?.value }
  }

  /// Connects to the chosen node, and again whenever the connection ends; gives up when no node answers.
  private func keepConnected(_ room: AccountSession) async {
    var attempts = 0
    while !room.isClosed {
      var error = ClientError.closed
      do throws(ClientError) {
        let client = try await connect(room)
        error = await withCheckedContinuation { room.whenLost($0) }
        if room.wasReady { attempts = 0 }
        await client.close()
      } catch let failure {
        error = failure
        room.loseConnection(failure)
      }
      attempts += 1
      if room.isClosed { break }
      if await chooser.review(), attempts % configuration.nodes.count != 0 { continue }
      room.tellOpeners(.unavailable("\(error)"))
      if room.unsent.isEmpty { break }
      try? await Task.sleep(for: .milliseconds(Self.pauseMilliseconds))
    }
    accounts.close(room)
  }

  private func connect(_ room: AccountSession) async throws(ClientError) -> RialtoClient {
    let connection = room.connection
    let (client, _) = try await chooser.connect(account: room.account) { room.take($0, connection) }
    try await client.followRejections()
    room.begin(client)
    _ = try await client.follow(.accountOrders) { room.take($0, connection) }
    return client
  }

  func tickAccounts() {
    for room in accounts.all.values where room.expire(market.milliseconds) {
      guard let client = room.client else { continue }
      let connection = room.connection
      Task {
        if let stamp = try? await client.finalStamp(), room.connection == connection { room.finalStamp = stamp }
      }
    }
    guard
      let room = accounts.tick() ?? (accounts.isFinalityStopped ? accounts.all.values.first(where: \.isReady) : nil),
      let client = room.client
    else { return }
    Task {
      guard let status = try? await client.status() else { return }
      accounts.isFinalityStopped = status.isFinalityStopped
      if status.isFinalityStopped { for room in accounts.all.values { room.stopWaiting() } }
    }
  }

  // MARK: Asking

  /// Asks an account's node; if the connection is lost meanwhile, the next one.
  func ask<Value: Sendable>(
    _ account: AccountID, _ question: (RialtoClient) async throws(ClientError) -> Value
  ) async throws(APIError) -> Value {
    var attempts = 0
    while true {
      guard let client = try await room(account).client else { continue }
      do throws(ClientError) {
        return try await question(client)
      } catch {
        attempts += 1
        guard error.isLostConnection, attempts < 2 else { throw APIError(reading: error) }
      }
    }
  }

  /// An order of an account as it is final; one that is not, as if nothing had become of it.
  /// - Parameters:
  ///   - references: its possible names, the likeliest first.
  ///   - isOpen: only an open order is of use, so history that is behind or lacking does not matter.
  /// - Returns: nil if there is none.
  /// - Throws: -2013 with the reason, if only history that no node has could have it.
  func find(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool = false
  ) async throws(APIError) -> AccountOrder? {
    let end = AccountSessions.now() + Self.searchMilliseconds
    while !references.isEmpty {
      let room = try await room(account)
      if let order = references.lazy.compactMap({ room[$0] }).first { return order }
      var lack: String?
      for reference in references {
        let found = try await ask(account) { (client) throws(ClientError) in
          try await client.find(reference, isOpen: isOpen)
        }
        if let order = found.order { return order }
        lack = lack ?? found.lack
      }
      guard AccountSessions.now() < end else {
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
    _ command: Command, _ market: Market, name: String? = nil, holding hold: @autoclosure () -> Hold = (0, 0),
    within milliseconds: UInt64,
    _ room: AccountSession
  ) async -> Submission.Fate {
    await withCheckedContinuation { waiter in
      let submission = Submission(
        command, market.instrument.symbol, name: name,
        deadlineMilliseconds: AccountSessions.now() + Int64(milliseconds),
        waiter)
      submission.hold = hold()
      room.send(submission)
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
      guard case .requestRefused(let refusal) = error, refusal.code == .notFound || isOpen && refusal.code == .busy
      else { throw error }
      return (nil, nil)
    }
  }
}
