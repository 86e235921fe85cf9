import Foundation
import Synchronization

/// Clocks and timed loops.
package enum Timing {
  /// The time of day at which the monotonic clock was 0, as of first use.
  private static let epoch = microseconds(CLOCK_REALTIME) - microseconds()

  /// Microseconds since 1970, comparable with the nodes' records. Setting the system clock later does not move it.
  package static func wallMicroseconds() -> UInt64 { epoch + microseconds() }

  package static func nanoseconds(_ clock: clockid_t = CLOCK_MONOTONIC) -> UInt64 {
    var now = timespec()
    clock_gettime(clock, &now)
    return UInt64(now.tv_sec) * 1_000_000_000 + UInt64(now.tv_nsec)
  }

  package static func microseconds(_ clock: clockid_t = CLOCK_MONOTONIC) -> UInt64 { nanoseconds(clock) / 1_000 }

  /// The `wallMicroseconds` during which `work` ran.
  package static func period(of work: () async throws -> Void) async rethrows -> Range<UInt64> {
    let start = wallMicroseconds()
    try await work()
    return start..<wallMicroseconds()
  }

  /// Runs `body` `count` times on a thread of its own, where it may block.
  /// - Returns: the nanoseconds of each run.
  @discardableResult
  package static func repeated(_ count: Int, _ body: @escaping @Sendable () throws -> Void) async throws -> [UInt64] {
    try await onThread {
      try (0..<count).map { _ in
        let start = nanoseconds()
        try body()
        return nanoseconds() - start
      }
    }
  }
}

/// CPU time in nanoseconds, which other processes disturb little.
public enum CPUTime {
  /// The time of this thread.
  public static func now() -> UInt64 { Timing.nanoseconds(CLOCK_THREAD_CPUTIME_ID) }

  public static func ofProcess() -> UInt64 { Timing.nanoseconds(CLOCK_PROCESS_CPUTIME_ID) }

  /// The time that this thread spends in `work`.
  @inlinable @inline(__always) public static func of(_ work: () throws -> Void) rethrows -> UInt64 {
    let start = now()
    try work()
    return now() - start
  }

  /// The cost of one reading.
  public static func cost() -> UInt64 { of { for _ in 0..<20_000 { _ = now() } } / 20_000 }
}

/// Threads that keep the processors busy.
package final class BusyLoops: @unchecked Sendable {
  private let isOver = Atomic(false)

  package init(_ count: Int) {
    for _ in 0..<count {
      Thread.detachNewThread { [self] in
        var value: UInt64 = 1
        while !isOver.load(ordering: .relaxed) {
          for _ in 0..<10_000 { value = value &* 6_364_136_223_846_793_005 &+ 1 }
        }
        withExtendedLifetime(value) {}
      }
    }
  }

  package func stop() { isOver.store(true, ordering: .relaxed) }
}

/// Does work that blocks, on a thread of its own.
package func onThread<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value {
  try Task.checkCancellation()
  return try await withCheckedThrowingContinuation { continuation in
    Thread.detachNewThread { continuation.resume(with: Result(catching: body)) }
  }
}
