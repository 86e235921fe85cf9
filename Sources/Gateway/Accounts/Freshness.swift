import RialtoClient

/// Keeps the old state of a node that is cut off or behind from passing for the present.
extension Trading {
  /// Streams outlast a stale moment: they miss nothing in it, and thousands of clients would reconnect at once.
  private static let streamGraceMilliseconds: Int64 = 500
  /// An order that is not final at this age is overdue.
  private static let overdueMilliseconds: Int64 = 1_000

  /// - Throws: 503 with the cause, if the node is stale and the gateway finds no better one.
  package func requireCurrent() async throws(APIError) {
    if let cause = await upstream.connection.staleness() { throw .stale(cause) }
  }

  /// The connection that reads use. It connects first, because `requireCurrent` passes while there is none.
  package func node() async -> RialtoClient? { try? await upstream.connection.node() }

  /// Returns once the node has everything that is final anywhere now.
  package func requireMajority(for account: AccountID) async throws(APIError) {
    try await requireCurrent()
    let cause = try await ask(account) { (client) throws(ClientError) in
      try await client.staleness(askingMajority: true)
    }
    if let cause { throw .stale(cause) }
  }

  /// Waits until the orders that an account has placed so far are final or overdue.
  /// - Returns: the stamp of the newest one.
  package func awaitOrders(of account: AccountID) async throws(APIError) -> Stamp {
    let session = try await session(account)
    guard let newest = session.newestOrder else { return .zero }
    for pause in pauses(untilOverdue: newest.stamp) {
      guard session[.dot(newest.dot)]?.detail.isFinal == false else { break }
      try? await Task.sleep(for: pause)
    }
    return newest.stamp
  }

  /// As `find`, but waits until the order is final or overdue.
  func awaitOrder(_ references: [OrderReference], of account: AccountID) async throws(APIError) -> AccountOrder? {
    var order = try await find(references, of: account)
    for pause in pauses(untilOverdue: order?.detail.stamp ?? .zero) {
      guard order?.detail.isFinal == false else { break }
      try? await Task.sleep(for: pause)
      order = try await find(references, of: account)
    }
    return order
  }

  /// Growing pauses that add up to the time which an order has left.
  private func pauses(untilOverdue stamp: Stamp) -> [Duration] {
    if accounts.isFinalityStopped { return [] }
    var left = Self.overdueMilliseconds - max(0, Int64(catalog.milliseconds) - Int64(stamp.milliseconds))
    var pauses: [Duration] = []
    while left > 0 {
      let pause = min(left, 1 << (pauses.count / 2))
      pauses.append(.milliseconds(pause))
      left -= pause
    }
    return pauses
  }

  /// Closes the accounts' sockets at a stale node, where silence would say that nothing has happened.
  func checkFollowersAreCurrent() {
    guard accounts.followed > 0, !upstream.connection.isKnownCurrent, freshnessCheck == nil else { return }
    freshnessCheck = Task {
      defer { freshnessCheck = nil }
      guard await upstream.connection.staleness() != nil,
        (try? await Task.sleep(for: .milliseconds(Self.streamGraceMilliseconds))) != nil,
        let cause = await upstream.connection.staleness()
      else { return }
      for follower in accounts.all.values.flatMap(\.allFollowers) { follower.turnAway(because: cause) }
    }
  }
}

extension Operation {
  /// Whether it only asks about accounts. The order count is the gateway's own, and so always current.
  var readsAccounts: Bool { permission == .read && self != .orderLimit || self == .audit || self == .changes }
}

extension APIError {
  fileprivate static func stale(_ cause: String) -> APIError {
    .notReady("The node's data may be out of date (\(cause)). Ask another node, or retry later.")
  }
}
