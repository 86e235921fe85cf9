import Foundation
import NIOCore
import Resources

/// The thread that performs all writes of a node that end in an fsync, one at a time and in order.
///
/// The event loop waits a bounded time for each write. On a healthy disk the write completes within that time, and the
/// loop continues as if the write had been synchronous. Otherwise the loop continues without the result.
final class SyncThread: @unchecked Sendable {
  private protocol Work: AnyObject {
    func run(on thread: SyncThread)
  }

  /// One unit of work for the thread. It may be started again once its result is available.
  final class Job<Value>: Work, @unchecked Sendable {
    private let body: @Sendable () -> Value
    // Under the thread's lock.
    fileprivate var result: Value?
    fileprivate var whenLate: (@Sendable (Value) -> Void)?

    init(_ body: @escaping @Sendable () -> Value) { self.body = body }

    fileprivate func run(on thread: SyncThread) {
      let value = body()
      var late: (@Sendable (Value) -> Void)?
      thread.locked {
        result = value
        swap(&late, &whenLate)
      }
      pthread_cond_broadcast(thread.hasResult)
      late?(value)
    }
  }

  static let stalledMilliseconds: Int64 = 100

  /// Not `NSCondition`: its timeouts follow the wall clock, which may jump.
  private let lock = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
  private let hasWork = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
  private let hasResult = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
  // Under the lock.
  private var queue: [any Work] = []
  private var isEnding = false
  private var workingSince: NIODeadline?

  init() {
    var attributes = pthread_condattr_t()
    pthread_condattr_init(&attributes)
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC)
    pthread_mutex_init(lock, nil)
    pthread_cond_init(hasWork, nil)
    pthread_cond_init(hasResult, &attributes)
    let thread = Thread { [self] in run() }
    thread.start()
  }

  deinit {
    lock.deallocate()
    hasWork.deallocate()
    hasResult.deallocate()
  }

  /// Whether the current job has lasted far longer than a healthy disk needs. Any thread may call this.
  var isStalled: Bool {
    locked { workingSince.map { .now() - $0 >= .milliseconds(Self.stalledMilliseconds) } ?? false }
  }

  /// Runs `body` after all earlier work.
  @discardableResult
  func start<Value>(_ body: @escaping @Sendable () -> Value) -> Job<Value> {
    let job = Job(body)
    start(job)
    return job
  }

  func start<Value>(_ job: Job<Value>) {
    locked {
      job.result = nil
      queue.append(job)
    }
    pthread_cond_signal(hasWork)
  }

  /// - Parameters:
  ///   - milliseconds: how long to wait; nil for as long as it takes.
  ///   - whenLate: called on the thread if the job ends after this wait.
  /// - Returns: nil if the job has not ended.
  @discardableResult
  func wait<Value>(
    for job: Job<Value>, milliseconds: Int?, whenLate: @autoclosure () -> (@Sendable (Value) -> Void)? = nil
  ) -> Value? {
    var deadline = timespec()
    clock_gettime(CLOCK_MONOTONIC, &deadline)
    let nanoseconds = deadline.tv_nsec + (milliseconds ?? 0) * 1_000_000
    deadline = timespec(tv_sec: deadline.tv_sec + nanoseconds / 1_000_000_000, tv_nsec: nanoseconds % 1_000_000_000)
    return locked {
      var hasTime = milliseconds != 0
      while job.result == nil, hasTime {
        let code =
          milliseconds == nil ? pthread_cond_wait(hasResult, lock) : pthread_cond_timedwait(hasResult, lock, &deadline)
        hasTime = code == 0
      }
      if job.result == nil, let whenLate = whenLate() { job.whenLate = whenLate }
      return job.result
    }
  }

  /// Ends the thread after the work that was started.
  func end() {
    locked { isEnding = true }
    pthread_cond_signal(hasWork)
  }

  private func run() {
    nameThisThread("sync")
    while let work = takeWork() { work.run(on: self) }
  }

  private func takeWork() -> (any Work)? {
    locked {
      workingSince = nil
      while queue.isEmpty, !isEnding { pthread_cond_wait(hasWork, lock) }
      workingSince = .now()
      return queue.isEmpty ? nil : queue.removeFirst()
    }
  }

  private func locked<Value>(_ body: () -> Value) -> Value {
    pthread_mutex_lock(lock)
    defer { pthread_mutex_unlock(lock) }
    return body()
  }
}
