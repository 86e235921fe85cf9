import Measuring
import Workloads

/// The rate and latency of a server at full load.
package struct ServerRate: Sendable {
  package var perSecond = 0
  package var latency = LatencyHistogram()
  /// The server's CPU time for each answer.
  package var cpuNanoseconds: UInt64 = 0
  package var loadCPUNanoseconds: UInt64 = 0

  /// Counts answers in the same way for every protocol. Times are `Timing.microseconds`.
  struct Meter {
    private let pid: Int32
    private let seconds: Int
    private let start: UInt64
    private var before: (server: ProcessFigures, load: UInt64)?
    private var latency = LatencyHistogram()

    init(pid: Int32, warmUp: Int, seconds: Int) {
      (self.pid, self.seconds, start) = (pid, seconds, Timing.microseconds() + UInt64(warmUp) * 1_000_000)
    }

    /// - Returns: false once the time is over.
    mutating func record(sent: UInt64, answered now: UInt64) throws -> Bool {
      guard now >= start else { return true }
      if before == nil { before = (try ProcessFigures(pid), CPUTime.ofProcess()) }
      guard now < start + UInt64(seconds) * 1_000_000 else { return false }
      latency.record(now - sent)
      return true
    }

    func rate() throws -> ServerRate {
      let spent = try ProcessFigures(pid).cpuMicroseconds - (before?.server.cpuMicroseconds ?? 0)
      let count = UInt64(max(1, latency.count))
      return ServerRate(
        perSecond: latency.count / seconds, latency: latency, cpuNanoseconds: spent * 1_000 / count,
        loadCPUNanoseconds: (CPUTime.ofProcess() - (before?.load ?? 0)) / count)
    }
  }
}
