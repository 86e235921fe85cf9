/// Prevents stale reads: a node that is partitioned or lagging must not have its old state served as current.
actor Freshness: LoopActor {
  /// An order that is not final at this age is overdue.
  private static let overdueMilliseconds: Int64 = 1_000

  private let sessions: AccountSessions
  private let upstream: Upstream
  private let catalog: MarketCatalog
  nonisolated var silence: SilenceWatch { sessions.silence }
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ upstream: Upstream, _ catalog: MarketCatalog) {
    (self.sessions, self.upstream, self.catalog) = (sessions, upstream, catalog)
  }

  /// - Throws: 503 with the cause, if the node is stale and the gateway finds no better one.
  func requireCurrent() async throws(APIError) {
    if upstream.connection.isKnownCurrent { return }
    let cause = try await silence.unlessSilent { [upstream] _ in await upstream.connection.staleness() }
    if let cause { throw .stale(cause) }
  }

  /// - Throws: 503 if the node hangs.
  func requireAnswer() async throws(APIError) {
    try await silence.unlessSilent { [upstream] _ in _ = try? await upstream.connection.node().ping() }
  }

  /// The connection that reads use. It connects first, because `requireCurrent` passes while there is none.
  func node() async -> RialtoClient? { try? await upstream.connection.node() }

  /// Returns once the node has everything that is final anywhere now.
  func requireMajority(for account: AccountID) async throws(APIError) {
    try await requireCurrent()
    let cause = try await ask(account) { try await $0.staleness(askingMajority: true) }
    if let cause { throw .stale(cause) }
  }

  /// As `AccountSessions.ask`, but it does not wait for a node that hangs.
  func ask<Value: Sendable>(
    _ account: AccountID, _ query: @escaping @Sendable (RialtoClient) async throws -> Value
  ) async throws(APIError) -> Value {
    try await silence.unlessSilent { [sessions] (_) throws(APIError) in try await sessions.ask(account, query) }
  }

  /// Waits until the orders that an account has placed so far are final or overdue.
  /// - Returns: the timestamp of the newest order.
  @discardableResult func awaitOrders(of account: AccountID) async throws(APIError) -> Stamp {
    let session = try await sessions.session(account)
    guard let newest = session.submissions.newestOrder else { return .zero }
    for pause in pauses(untilOverdue: newest.stamp) {
      guard session[.dot(newest.dot)]?.detail.isFinal == false else { break }
      try? await Task.sleep(for: pause)
    }
    return newest.stamp
  }

  nonisolated var now: Stamp { Stamp(milliseconds: catalog.milliseconds) }

  /// Growing pauses that add up to the time which an order has left.
  nonisolated func pauses(untilOverdue stamp: Stamp) -> [Duration] {
    if sessions.monitor.isFinalityStopped { return [] }
    var left = Self.overdueMilliseconds - max(0, Int64(catalog.milliseconds) - Int64(stamp.milliseconds))
    var pauses: [Duration] = []
    while left > 0 {
      let pause = min(left, 1 << (pauses.count / 2))
      pauses.append(.milliseconds(pause))
      left -= pause
    }
    return pauses
  }
}

extension APIError {
  static func stale(_ cause: String) -> APIError {
    .notReady("The node's data may be out of date (\(cause)). Ask another node, or retry later.")
  }
}
