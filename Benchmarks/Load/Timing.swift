import Foundation
import Synchronization
import Workloads

/// Clocks and timed loops.
package enum Timing {
  /// The time of day at first use, in microseconds since 1970, and that instant on the monotonic clock.
  private static let began: (wall: UInt64, since: ContinuousClock.Instant) = (microseconds(CLOCK_REALTIME), .now)

  /// Microseconds since 1970, comparable with the nodes' records. Setting the system clock later does not move it.
  package static func wallMicroseconds() -> UInt64 {
    began.wall + UInt64((ContinuousClock.now - began.since).microseconds)
  }

  package static func microseconds(_ clock: clockid_t = CLOCK_MONOTONIC) -> UInt64 {
    var now = timespec()
    clock_gettime(clock, &now)
    return UInt64(now.tv_sec) * 1_000_000 + UInt64(now.tv_nsec) / 1_000
  }

  /// The processor time of this process.
  static func processMicroseconds() -> UInt64 { microseconds(CLOCK_PROCESS_CPUTIME_ID) }

  /// Runs `body` `count` times on a thread of its own, where it may block.
  /// - Returns: the nanoseconds of each run.
  @discardableResult
  package static func repeated(_ count: Int, _ body: @escaping @Sendable () throws -> Void) async throws -> [UInt64] {
    try await onThread {
      try (0..<count).map { _ in
        let start = ContinuousClock.now
        try body()
        return start.duration(to: .now).nanoseconds
      }
    }
  }
}

extension Duration {
  /// Whole nanoseconds of less than 584 years.
  var nanoseconds: UInt64 {
    UInt64(components.seconds) * 1_000_000_000 + UInt64(components.attoseconds / 1_000_000_000)
  }
}

extension [UInt64] {
  /// The lower median; 0 if the array is empty.
  package var median: UInt64 { percentile(permille: 500) }

  /// The value that `permille` of all do not exceed; 0 if the array is empty.
  package func percentile(permille: Int) -> UInt64 {
    let sorted = self.sorted()
    guard !sorted.isEmpty else { return 0 }
    return sorted[Swift.min(sorted.count - 1, Swift.max(0, (sorted.count * permille + 999) / 1_000 - 1))]
  }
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
