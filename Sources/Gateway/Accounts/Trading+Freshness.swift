import RialtoClient

/// Keeps the old state of a node that is cut off or behind from passing for the present.
extension Trading {
  /// Streams outlast a stale moment: they miss nothing in it, and thousands of clients would reconnect at once.
  private static let streamGraceMilliseconds: Int64 = 500

  /// - Throws: 503 with the cause, if the node is stale and the gateway finds no better one.
  func requireCurrent() async throws(APIError) {
    if let cause = await upstream.connection.staleness() { throw .stale(cause) }
  }

  /// Returns once the node has everything that is final anywhere now.
  func requireMajority(for account: AccountID) async throws(APIError) {
    try await requireCurrent()
    let cause = try await ask(account) { (client) throws(ClientError) in
      try await client.staleness(askingMajority: true)
    }
    if let cause { throw .stale(cause) }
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
      for follower in accounts.all.values.flatMap(\.followers) { follower.turnAway(because: cause) }
    }
  }
}

extension Operation {
  /// Whether it only asks about accounts. The order count is the gateway's own, and so always current.
  var readsAccounts: Bool { permission == .read && self != .orderLimit || self == .audit }
}

extension APIError {
  fileprivate static func stale(_ cause: String) -> APIError {
    .notReady("The node's data may be out of date (\(cause)). Ask another node, or retry later.")
  }
}
