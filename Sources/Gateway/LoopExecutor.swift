import NIOCore

/// Runs the gateway's actors, and the tasks that prefer it, on one event loop.
///
/// An actor's executor is not enough. A task that waits for a continuation is resumed on its own executor first. Unless
/// it prefers this one, that is a thread of the global pool: two more changes of thread for each order.
package final class LoopExecutor: SerialExecutor, TaskExecutor {
  let loop: any EventLoop

  package init(_ loop: any EventLoop) { self.loop = loop }

  package func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    loop.execute { [self] in
      job.runSynchronously(isolatedTo: asUnownedSerialExecutor(), taskExecutor: asUnownedTaskExecutor())
    }
  }

  package func checkIsolated() { loop.preconditionInEventLoop() }
}

/// The clock of the event loop, which never goes back.
package enum Uptime {
  package static var milliseconds: Int64 { Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) }
}
