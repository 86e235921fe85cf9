/// Forwards the final changes of an account's funds to its session. The client library resumes the subscription after a
/// failover to another node.
final class FundsFollower: Sendable {
  private typealias Updates = AsyncThrowingStream<FundsUpdate, any Error>

  private let start: Task<Updates, any Error>
  private let reader: Task<Void, Never>

  init(_ client: RialtoClient, for session: AccountSession, on executor: LoopExecutor) {
    let start = Task(executorPreference: executor) {
      let updates = try await client.fundsUpdates()
      // The first update has all balances and no change.
      _ = try await Self.nextWhole(of: updates)
      return updates
    }
    self.start = start
    reader = executor.spawn { _ in
      while let update = try? await Self.nextWhole(of: start.value), !Task.isCancelled { session.apply(update) }
      if !Task.isCancelled { session.loseFollowers() }
    }
  }

  private static func nextWhole(of updates: Updates) async throws -> FundsUpdate? {
    var whole = FundsUpdate(stamp: .zero, balances: [])
    for try await part in updates {
      whole.stamp = part.stamp
      whole.balances += part.balances
      whole.transfers += part.transfers
      if !part.isTruncated { return whole }
    }
    return nil
  }

  /// Returns once every later change will be reported, or with the reason why not.
  func waitForStart() async -> ClientError? {
    if case .failure(let error) = await start.result { ClientError(error) } else { nil }
  }

  func cancel() {
    reader.cancel()
    start.cancel()
  }

  func waitForEnd() async { await reader.value }
}
