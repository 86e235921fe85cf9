import CBenchmark
import Measuring

/// The cheapest monotonic clock, for timing single operations.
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
    let start = Timing.nanoseconds()
    var end = start
    while end - start < 20_000_000 { end = Timing.nanoseconds() }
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
