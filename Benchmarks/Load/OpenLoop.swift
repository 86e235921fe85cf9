import Measuring
import PeerSystems
import Synchronization
import Workloads

/// An open-loop load generator for another system: it sends each value when it is due, whether or not earlier values
/// were acknowledged.
package struct OpenLoop: Sendable {
  /// No more values are sent while this many are unanswered. They stay due. Beyond this limit, JetStream and etcd drop
  /// writes.
  static let backlogMax = 8_192
  /// Values that are not stored this long after the end time out, and count with the time that they have waited.
  static let patienceMicroseconds: UInt64 = 2_000_000
  private static let idleMicroseconds: UInt64 = 9_000

  let schedule: ReplicateSchedule
  var window: Range<UInt64>
  var result: PeerSteadyRate
  /// Nil unless the times of single values are wanted.
  var times: AnswerTimes?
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

  mutating func run(_ system: any SteadyPeer, while continues: (_ now: UInt64) -> Bool) throws {
    let perFrame = min(ReplicateSchedule.perFrame(rate: result.rate), Self.backlogMax)
    let (poller, descriptors, cpuBefore) = (try Poller(), system.descriptors, CPUTime.now())
    defer { cpuNanoseconds += CPUTime.now() - cpuBefore }
    for (connection, descriptor) in descriptors.enumerated() { try poller.add(descriptor, tag: connection) }
    while case let now = Timing.microseconds(), continues(now), !isDone {
      var wait = Self.idleMicroseconds
      // A load that is late sends all that is due at once, which is the cheapest way for both sides.
      let due = min(total, schedule.count(before: now + 1), sent + Self.backlogMax - unanswered.count)
      if due > sent, due >= min(total, sent + perFrame) {
        times?.requests += (sent..<due).map { _ in AnswerTimes.Request(sent: Timing.wallMicroseconds()) }
        try system.send(PeerServers.value, numbers: sent..<due, on: turn)
        turn = (turn + 1) % descriptors.count
        unanswered.formUnion(sent..<due)
        sent = due
      }
      if sent < total, unanswered.count + perFrame <= Self.backlogMax {
        let next = UInt64(schedule.due(min(total, sent + perFrame) - 1).rounded(.up))
        wait = min(wait, next - min(next, Timing.microseconds()))
      }
      for connection in poller.readable(waitMicroseconds: wait) {
        try system.receive(on: connection) { record($0, isStored: $1, now: Timing.microseconds()) }
      }
    }
  }

  mutating func record(_ numbers: Range<Int>, isStored: Bool, now: UInt64) {
    for number in numbers { unanswered.remove(number) }
    guard isStored else { return result.failed += numbers.count }
    if times != nil { for number in numbers { times?.requests[number].answered = Timing.wallMicroseconds() } }
    if window.contains(now) { stored += numbers.count }
    result.latency.record(frame(numbers), dueIn: window, now)
  }

  mutating func giveUp() {
    let now = window.upperBound + Self.patienceMicroseconds
    for numbers in unanswered.map({ $0..<$0 + 1 }) + [sent..<total] where !numbers.isEmpty {
      result.failed += numbers.count
      result.latency.record(frame(numbers), dueIn: window, now)
    }
  }
}

/// A load that lasts as long as a fault does.
extension OpenLoop {
  private static let drainMicroseconds: UInt64 = 300_000
  /// Longer than any benchmark.
  private static let dayMicroseconds: UInt64 = 86_400_000_000

  private final class Stop: Sendable { let isDue = Atomic(false) }

  /// Sends `rate` values a second while `work` runs, and then waits briefly for the last answers.
  package static func answerTimes(
    of system: any SteadyPeer, rate: Int, during work: () async throws -> Void
  ) async throws -> AnswerTimes {
    let stop = Stop()
    let task = Task { try await onThread { try answerTimes(of: system, rate: rate, until: stop) } }
    do {
      defer { stop.isDue.store(true, ordering: .relaxed) }
      try await work()
    }
    return try await task.value
  }

  private static func answerTimes(of system: any SteadyPeer, rate: Int, until stop: Stop) throws -> AnswerTimes {
    let start = Timing.microseconds()
    var load = OpenLoop(
      schedule: ReplicateSchedule(start: start, perSecond: rate), window: start..<start + dayMicroseconds,
      result: PeerSteadyRate(rate: rate), times: AnswerTimes())
    try load.run(system) { _ in !stop.isDue.load(ordering: .relaxed) }
    let end = Timing.microseconds() + 1
    load.window = start..<end
    try load.run(system) { $0 < end + drainMicroseconds }
    return load.times ?? AnswerTimes()
  }
}
