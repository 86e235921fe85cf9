import Measuring
import PeerSystems
import Workloads

/// The result of another system under a steady load, measured as `ReplicateLoad` measures Rialto. It has the same
/// schedule and sends the same number of values at a time. Latencies count from when each value was due.
package struct PeerSteadyRate: Sendable {
  /// How much less than the rate a system may store, in per cent.
  private static let missedPercentMax = 2

  let rate: Int
  /// Stored during the measurement.
  var writesPerSecond = 0
  package var latency = LatencyHistogram()
  /// Values that were refused, or given up.
  package var failed = 0
  /// Processor time of its servers, and of the load, in hundredths of a core.
  package var cpuPercent: UInt64 = 0
  package var loadCPUPercent: UInt64 = 0

  package var reachesRate: Bool { failed == 0 && Self.reaches(rate, perSecond: writesPerSecond) }

  package static func reaches(_ rate: Int, perSecond: Int) -> Bool {
    (perSecond + 1) * 100 >= rate * (100 - missedPercentMax)
  }

  /// Sends `rate` values a second to a system that runs.
  static func measure(
    _ system: any SteadyPeer, rate: Int, warmUpSeconds: Int, seconds: Int
  ) async throws -> PeerSteadyRate {
    let start = Timing.microseconds()
    let measured = start + UInt64(warmUpSeconds) * 1_000_000
    var load = OpenLoop(
      schedule: ReplicateSchedule(start: start, perSecond: rate),
      window: measured..<measured + UInt64(seconds) * 1_000_000,
      result: PeerSteadyRate(rate: rate))
    func run(until end: UInt64) async throws {
      // Short calls let a cancelled task stop.
      while Timing.microseconds() < end, !load.isDone {
        load = try await onThread { [load] in
          var load = load
          let pause = min(end, Timing.microseconds() + PeerRate.callMicroseconds.magnitude)
          try load.run(system) { $0 < pause }
          return load
        }
      }
    }
    try await run(until: load.window.lowerBound)
    let before = try (servers: PeerRate.cpu(system), load: load.cpuNanoseconds)
    try await run(until: load.window.upperBound)
    load.result.cpuPercent = try (PeerRate.cpu(system) - before.servers) / UInt64(seconds * 10_000)
    load.result.loadCPUPercent = (load.cpuNanoseconds - before.load) / UInt64(seconds * 10_000_000)
    try await run(until: load.window.upperBound + OpenLoop.patienceMicroseconds)
    load.giveUp()
    load.result.writesPerSecond = load.stored / seconds
    return load.result
  }
}
