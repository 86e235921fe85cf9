/// Tasks that outlive their connections. The gateway waits for them before it ends its event loop, to which this
/// belongs.
package final class TradingTasks: @unchecked Sendable {
  private let trading: Trading
  private var running = 0

  init(_ trading: Trading) { self.trading = trading }

  @discardableResult
  package func run<Value: Sendable>(_ work: @escaping @Sendable (isolated Trading) async -> Value) -> Task<Value, Never>
  {
    running += 1
    return Task(executorPreference: trading.executor) { [self] in await perform(work, trading) }
  }

  private func perform<Value: Sendable>(
    _ work: @Sendable (isolated Trading) async -> Value, _ trading: isolated Trading
  ) async -> Value {
    defer { running -= 1 }
    return await work(trading)
  }

  /// Returns when none runs, or the time is up.
  package func wait(milliseconds: Int64, _ trading: isolated Trading) async {
    let end = Uptime.milliseconds + milliseconds
    while running > 0, Uptime.milliseconds < end {
      try? await trading.executor.loop.scheduleTask(in: .milliseconds(5)) {}.futureResult.get()
    }
  }
}
