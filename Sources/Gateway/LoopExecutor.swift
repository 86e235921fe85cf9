import NIOCore

/// Runs the gateway's actors, and the tasks that prefer it, on one event loop.
///
/// An actor's executor is not enough. A task that waits for a continuation is resumed on its own executor first. Unless
/// it prefers this one, that is a thread of the global pool: two more changes of thread for each order. A task that
/// does prefer it passes from one of the gateway's actors to another without suspending.
actor LoopExecutor: SerialExecutor, TaskExecutor {
  nonisolated let loop: any EventLoop

  nonisolated var unownedExecutor: UnownedSerialExecutor { asUnownedSerialExecutor() }

  init(_ loop: any EventLoop) { self.loop = loop }

  nonisolated func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    loop.execute { [self] in
      job.runSynchronously(isolatedTo: asUnownedSerialExecutor(), taskExecutor: asUnownedTaskExecutor())
    }
  }

  nonisolated func checkIsolated() { loop.preconditionInEventLoop() }

  /// Starts a task for a class that belongs to the loop. The closure's parameter keeps the closure on the loop.
  @discardableResult
  nonisolated func spawn<Value: Sendable>(
    _ work: @escaping @Sendable (isolated LoopExecutor) async -> Value
  ) -> Task<Value, Never> {
    Task(executorPreference: self) { await work(self) }
  }
}

/// An actor that runs on the gateway's event loop.
///
/// Parts that channel handlers call are classes instead, because `assumeIsolated` allocates twice. Their async methods
/// take `#isolation`, so they stay on their caller's executor, which MUST be the loop.
protocol LoopActor: Actor {
  nonisolated var executor: LoopExecutor { get }
}

extension LoopActor {
  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
}

/// The clock of the event loop, which never goes back.
enum Uptime {
  static var milliseconds: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) }
}
