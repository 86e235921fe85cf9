import Measuring
import PeerSystems
import Workloads

/// Another system under a steady load, measured as `ReplicateLoad` measures Rialto: the same schedule, as many values
/// at a time, and latencies from when each value was due.
package struct PeerSteadyRate: Sendable {
  /// No more values are sent while so many are unanswered. They stay due. Beyond it, JetStream and etcd drop writes.
  static let backlogMax = 8_192
  /// Values that are not stored so long after the end are given up, and count with the time that they have waited.
  static let patienceMicroseconds: UInt64 = 2_000_000
  /// How much less than the rate a system may store, in per cent.
  private static let missedPercentMax = 2
  private static let idleMicroseconds: UInt64 = 9_000

  package let rate: Int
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
    var load = Progress(
      schedule: ReplicateSchedule(start: start, perSecond: rate),
      window: measured..<measured + UInt64(seconds) * 1_000_000,
      result: PeerSteadyRate(rate: rate))
    func run(until end: UInt64) async throws {
      // Short calls let a cancelled task stop.
      while Timing.microseconds() < end, !load.isDone {
        load = try await onThread { [load] in
          var load = load
          try load.run(system, until: min(end, Timing.microseconds() + PeerRate.callMicroseconds.magnitude))
          return load
        }
      }
    }
    try await run(until: load.window.lowerBound)
    let before = try (servers: PeerRate.cpu(system), load: load.cpuNanoseconds)
    try await run(until: load.window.upperBound)
    load.result.cpuPercent = try (PeerRate.cpu(system) - before.servers) / UInt64(seconds * 10_000)
    load.result.loadCPUPercent = (load.cpuNanoseconds - before.load) / UInt64(seconds * 10_000_000)
    try await run(until: load.window.upperBound + patienceMicroseconds)
    load.giveUp()
    load.result.writesPerSecond = load.stored / seconds
    return load.result
  }

  struct Progress: Sendable {
    let schedule: ReplicateSchedule
    let window: Range<UInt64>
    var result: PeerSteadyRate
    var sent = 0
    var unanswered: Set<Int> = []
    /// Within the window.
    var stored = 0
    /// The connections take turns.
    var turn = 0
    var cpuNanoseconds: UInt64 = 0

    private var total: Int { schedule.count(before: window.upperBound) }
    var isDone: Bool { sent == total && unanswered.isEmpty }

    private func frame(_ numbers: Range<Int>) -> ReplicateFrame {
      ReplicateFrame(
        firstRequest: 0, count: numbers.count, firstDue: schedule.due(numbers.lowerBound), step: schedule.step)
    }

    mutating func run(_ system: any SteadyPeer, until end: UInt64) throws {
      let perFrame = min(ReplicateSchedule.perFrame(rate: result.rate), backlogMax)
      let (poller, descriptors, cpuBefore) = (try Poller(), system.descriptors, CPUTime.now())
      defer { cpuNanoseconds += CPUTime.now() - cpuBefore }
      for (connection, descriptor) in descriptors.enumerated() { try poller.add(descriptor, tag: connection) }
      while case let now = Timing.microseconds(), now < end, !isDone {
        var wait = idleMicroseconds
        // A load that is late sends all that is due at once, which is the cheapest way for both sides.
        let due = min(total, schedule.count(before: now + 1), sent + backlogMax - unanswered.count)
        if due > sent, due >= min(total, sent + perFrame) {
          try system.send(PeerServers.value, numbers: sent..<due, on: turn)
          turn = (turn + 1) % descriptors.count
          unanswered.formUnion(sent..<due)
          sent = due
        }
        if sent < total, unanswered.count + perFrame <= backlogMax {
          let next = UInt64(schedule.due(min(total, sent + perFrame) - 1).rounded(.up))
          wait = min(wait, next - min(next, Timing.microseconds()))
        }
        for connection in poller.readable(waitMicroseconds: wait) {
          try system.receive(on: connection) { take($0, isStored: $1, now: Timing.microseconds()) }
        }
      }
    }

    mutating func take(_ numbers: Range<Int>, isStored: Bool, now: UInt64) {
      for number in numbers { unanswered.remove(number) }
      guard isStored else { return result.failed += numbers.count }
      if window.contains(now) { stored += numbers.count }
      result.latency.record(frame(numbers), dueIn: window, now)
    }

    mutating func giveUp() {
      let now = window.upperBound + patienceMicroseconds
      for numbers in unanswered.map({ $0..<$0 + 1 }) + [sent..<total] where !numbers.isEmpty {
        result.failed += numbers.count
        result.latency.record(frame(numbers), dueIn: window, now)
      }
    }
  }
}
