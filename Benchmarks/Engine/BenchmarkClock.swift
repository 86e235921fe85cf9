import CBenchmark
import Glibc

private func read(_ clock: clockid_t) -> UInt64 {
  var time = timespec()
  clock_gettime(clock, &time)
  return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
}

/// CPU time in nanoseconds, which other processes disturb little.
package enum CPUTime {
  /// The time of this thread.
  package static func now() -> UInt64 { read(CLOCK_THREAD_CPUTIME_ID) }

  package static func ofProcess() -> UInt64 { read(CLOCK_PROCESS_CPUTIME_ID) }

  /// The cost of one reading, in nanoseconds.
  static func cost() -> UInt64 {
    let readings: UInt64 = 20_000
    let start = now()
    var last = start
    for _ in 0..<readings { last = now() }
    return (last - start) / readings
  }
}

/// The cheapest clock that never goes back, for single operations.
struct TickClock {
  /// Ticks in 1,024 nanoseconds.
  private let ticksPer1024Nanoseconds: UInt64
  /// The median cost of one reading, in ticks.
  let costTicks: UInt64

  static var name: String { String(cString: tick_clock_name()) }

  @inline(__always) static func now() -> UInt64 { tick_clock_now() }

  /// Compares the clock with the system's for a fiftieth of a second.
  init() {
    let startTicks = Self.now()
    let start = read(CLOCK_MONOTONIC)
    var end = start
    while end - start < 20_000_000 { end = read(CLOCK_MONOTONIC) }
    let ticks = Self.now() - startTicks
    ticksPer1024Nanoseconds = max(1, ticks * 1_024 / (end - start))
    var costs: [UInt64] = []
    var last = Self.now()
    for _ in 0..<10_001 {
      let now = Self.now()
      costs.append(now - last)
      last = now
    }
    costTicks = costs.upperMedian
  }

  func nanoseconds(_ ticks: UInt64) -> UInt64 {
    let (high, low) = ticks.multipliedFullWidth(by: 1_024)
    return high < ticksPer1024Nanoseconds ? ticksPer1024Nanoseconds.dividingFullWidth((high, low)).quotient : .max
  }
}

extension [UInt64] {
  /// The middle value, or the upper one of two; 0 if the array is empty.
  package var upperMedian: UInt64 { isEmpty ? 0 : sorted()[count / 2] }
}
