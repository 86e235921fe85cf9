import NIOCore
import Synchronization

/// An executor that runs the gateway's actors, and the tasks that prefer this executor, on one event loop.
///
/// An actor executor alone is not enough. A task that waits for a continuation is first resumed on its own task
/// executor. By default that is a thread of the global pool, which costs two more thread switches for each order. A
/// task that prefers this executor also moves between the gateway's actors without suspending.
actor LoopExecutor: SerialExecutor, TaskExecutor {
  nonisolated let loop: any EventLoop
  private nonisolated let takesJobs = Mutex(true)

  nonisolated var unownedExecutor: UnownedSerialExecutor { asUnownedSerialExecutor() }

  init(_ loop: any EventLoop) { self.loop = loop }

  nonisolated func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    takesJobs.withLock { takesJobs in
      guard takesJobs else { return }
      loop.execute { [self] in
        job.runSynchronously(isolatedTo: asUnownedSerialExecutor(), taskExecutor: asUnownedTaskExecutor())
      }
    }
  }

  /// Drops all later jobs, such as the end of a read whose client has just closed. Call it before the loop shuts down:
  /// NIO prints an error for each job that comes after that.
  nonisolated func close() { takesJobs.withLock { $0 = false } }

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
/// Components that are called by channel handlers are classes instead, because `assumeIsolated` allocates twice. Their
/// async methods take `#isolation`, so they stay on their caller's executor, which MUST be the event loop.
protocol LoopActor: Actor {
  nonisolated var executor: LoopExecutor { get }
}

extension LoopActor {
  nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }
}

/// The monotonic clock of the event loop.
enum Uptime {
  static var milliseconds: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) }
}
