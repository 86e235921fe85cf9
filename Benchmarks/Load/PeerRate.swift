import Measuring
import PeerSystems

/// Another system's write throughput, and the CPU time that each write costs its processes.
package struct PeerRate: Sendable {
  /// No smaller value is written: a node has an order with some bytes around it, too.
  static let encodedBytesMin = 8
  /// Unanswered writes that are tried; the best counts.
  static let windows = [512, 2_048, 8_192, 32_768]

  package var name: String
  package var title: String
  package var writesPerSecond = 0
  package var cpuNanosecondsPerWrite: UInt64 = 0
  /// The second measurement uses values as long as one of Rialto's orders on the wire.
  package var encodedBytes = 0
  package var encodedWritesPerSecond = 0
  /// Nil at the full rate.
  package var steady: PeerSteadyRate?

  /// Starts it, and sends it `rate` values a second.
  /// - Parameter relay: stands between the members. Each of them then has a client; otherwise only the leader does.
  package static func measure(
    _ name: String, _ system: any SteadyPeer, rate: Int, warmUpSeconds: Int, seconds: Int, relay: DelayRelay? = nil
  ) async throws -> PeerRate {
    try await system.start { try relay?.start(to: $0) ?? $0 }
    if relay != nil { try await system.connectToAll() }
    let steady = try await PeerSteadyRate.measure(system, rate: rate, warmUpSeconds: warmUpSeconds, seconds: seconds)
    if relay != nil { try DirectLinks.requireNone(among: system.pids) }
    return PeerRate(
      name: name, title: system.title, writesPerSecond: steady.writesPerSecond,
      cpuNanosecondsPerWrite: steady.cpuPercent * 10_000_000 / UInt64(max(1, steady.writesPerSecond)), steady: steady)
  }

  /// Starts the system, finds its best window size, and measures with that window for this many seconds; then for half
  /// as long with values of `encodedBytes`.
  /// - Parameter now: microseconds of a monotonic clock.
  package static func measure(
    _ name: String, _ system: any PeerSystem, seconds: Double, roundSeconds: Double = 1, encodedBytes: Int,
    now: @escaping @Sendable () -> Int64 = { Int64(Timing.microseconds()) }
  ) async throws -> PeerRate {
    try await system.start()
    var best = (window: windows[0], rate: 0.0)
    for window in windows {
      let (writes, time) = try await run(system, PeerServers.value, window, seconds: roundSeconds, now)
      if Double(writes) / time > best.rate { best = (window, Double(writes) / time) }
    }
    let before = try cpu(system)
    let (writes, time) = try await run(system, PeerServers.value, best.window, seconds: seconds, now)
    let spent = try cpu(system) - before
    var result = PeerRate(name: name, title: "\(system.title); \(best.window) in flight")
    result.writesPerSecond = Int(Double(writes) / time)
    result.cpuNanosecondsPerWrite = spent * 1_000 / UInt64(max(1, writes))
    result.encodedBytes = max(encodedBytesMin, encodedBytes)
    let short = [UInt8](repeating: 0x61, count: result.encodedBytes)
    let (more, longer) = try await run(system, short, best.window, seconds: seconds / 2, now)
    result.encodedWritesPerSecond = Int(Double(more) / longer)
    return result
  }

  static let callMicroseconds: Int64 = 5_000_000

  static func cpu(_ system: any PeerSystem) throws -> UInt64 {
    try system.pids.reduce(0) { $0 + (try ProcessFigures($1).cpuMicroseconds) }
  }

  private static func run(
    _ system: any PeerSystem, _ value: [UInt8], _ window: Int, seconds: Double,
    _ now: @escaping @Sendable () -> Int64
  ) async throws -> (writes: Int, seconds: Double) {
    var writes = 0
    let start = now()
    // Short calls let a cancelled task stop.
    while now() - start < Int64(seconds * 1_000_000) {
      writes += try await onThread {
        let end = min(start + Int64(seconds * 1_000_000), now() + callMicroseconds)
        return try system.write(value, window: window) { now() < end }
      }
    }
    return (writes, Double(now() - start) / 1_000_000)
  }
}
