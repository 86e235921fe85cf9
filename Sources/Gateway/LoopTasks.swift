import NIOCore

/// Tracks the tasks that outlive their requests or connections. The gateway waits for them before it shuts down its
/// event loop. Belongs to that loop.
final class LoopTasks: @unchecked Sendable {
  let executor: LoopExecutor
  private var running = 0

  init(on executor: LoopExecutor) { self.executor = executor }

  @discardableResult
  func run<Value: Sendable>(_ work: @escaping @Sendable (isolated LoopExecutor) async -> Value) -> Task<Value, Never> {
    running += 1
    return executor.spawn { [self] loop in
      defer { running -= 1 }
      return await work(loop)
    }
  }

  /// Returns when none runs, or the time is up.
  func wait(milliseconds: Int64, isolation: isolated (any Actor)? = #isolation) async {
    let end = Uptime.milliseconds + milliseconds
    while running > 0, Uptime.milliseconds < end {
      try? await executor.loop.scheduleTask(in: .milliseconds(5)) {}.futureResult.get()
    }
  }
}
