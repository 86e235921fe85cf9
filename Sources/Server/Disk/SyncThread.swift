import Foundation
import NIOCore
import Resources

/// The thread that does a node's writes which end in a sync, one at a time and in order.
///
/// The event loop waits a bounded time for each. On a healthy disk the write ends within that time, and the loop
/// continues as if it had written itself. Otherwise the loop continues without the result.
final class SyncThread: @unchecked Sendable {
  /// One piece of work.
  final class Job<Value>: @unchecked Sendable {
    // Under the thread's lock.
    fileprivate var result: Value?
    fileprivate var whenLate: (@Sendable (Value) -> Void)?
  }

  static let stalledMilliseconds: Int64 = 100

  /// Not `NSCondition`: its timeouts follow the wall clock, which may jump.
  private let lock = UnsafeMutablePointer<pthread_mutex_t>.allocate(capacity: 1)
  private let hasWork = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
  private let hasResult = UnsafeMutablePointer<pthread_cond_t>.allocate(capacity: 1)
  // Under the lock.
  private var queue: [() -> Void] = []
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

  /// Whether the present job has lasted far longer than a healthy disk needs. Any thread may ask.
  var isStalled: Bool {
    locked { workingSince.map { .now() - $0 >= .milliseconds(Self.stalledMilliseconds) } ?? false }
  }

  /// Runs `body` after all earlier work.
  @discardableResult
  func start<Value>(_ body: @escaping @Sendable () -> Value) -> Job<Value> {
    let job = Job<Value>()
    locked {
      queue.append { [self] in
        let value = body()
        let whenLate = locked {
          job.result = value
          return job.whenLate.take()
        }
        pthread_cond_broadcast(hasResult)
        whenLate?(value)
      }
    }
    pthread_cond_signal(hasWork)
    return job
  }

  /// - Parameters:
  ///   - milliseconds: how long to wait; nil for as long as it takes.
  ///   - whenLate: called on the thread if the job ends after this wait.
  /// - Returns: nil if the job has not ended.
  @discardableResult
  func wait<Value>(
    for job: Job<Value>, milliseconds: Int?, whenLate: (@Sendable (Value) -> Void)? = nil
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
      if job.result == nil, let whenLate { job.whenLate = whenLate }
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
    while let work = takeWork() { work() }
  }

  private func takeWork() -> (() -> Void)? {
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
