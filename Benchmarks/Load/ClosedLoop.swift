import Measuring
import Workloads

/// Connections that carry orders in one protocol. Times are `Timing.microseconds`.
package protocol OrderChannel: AnyObject {
  func place(at microseconds: UInt64) throws

  /// Waits for input, and calls `answered` for each order that is now final. That call may place another order.
  /// - Throws: `BenchFailure` if no input comes, or an order has any other answer.
  func readAnswers(_ answered: (_ sent: UInt64, _ now: UInt64) throws -> Void) throws
}

/// A closed-loop load generator: each response releases the next order, so the load is as high as the server allows.
package enum ClosedLoop {
  /// Places one order at a time.
  /// - Returns: the nanoseconds until each one's answer.
  package static func latencies(of channel: some OrderChannel, count: Int) throws -> [UInt64] {
    try (0..<count).map { _ in
      let start = Timing.nanoseconds()
      var end: UInt64?
      try channel.place(at: start / 1_000)
      while end == nil { try channel.readAnswers { _, _ in end = Timing.nanoseconds() } }
      return (end ?? start) - start
    }
  }

  /// Keeps `inFlight` orders outstanding at the server whose process is `pid`.
  package static func rate(
    of channel: some OrderChannel, pid: Int32, inFlight: Int, warmUp: Int, seconds: Int
  ) throws -> ServerRate {
    let start = Timing.microseconds() + UInt64(warmUp) * 1_000_000
    let end = start + UInt64(seconds) * 1_000_000
    var before: (server: ProcessFigures, load: UInt64)?
    var latency = LatencyHistogram()
    for _ in 0..<inFlight { try channel.place(at: Timing.microseconds()) }
    var outstanding = inFlight
    while outstanding > 0 {
      try channel.readAnswers { sent, now in
        if now >= start, before == nil { before = (try ProcessFigures(pid), CPUTime.ofProcess()) }
        guard now < end else { return outstanding -= 1 }
        if now >= start { latency.record(now - sent) }
        try channel.place(at: now)
      }
    }
    let spent = try ProcessFigures(pid).cpuMicroseconds - (before?.server.cpuMicroseconds ?? 0)
    let count = UInt64(max(1, latency.count))
    return ServerRate(
      perSecond: latency.count / seconds, latency: latency, cpuNanoseconds: spent * 1_000 / count,
      loadCPUNanoseconds: (CPUTime.ofProcess() - (before?.load ?? 0)) / count)
  }
}
