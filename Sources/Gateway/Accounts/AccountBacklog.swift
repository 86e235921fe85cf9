import NIOCore
import Resources

/// A queue that spreads a burst of one account's events over many event-loop iterations. The account's later work
/// queues behind the burst, which preserves the order.
///
/// Belongs to the gateway's event loop.
///
/// A failover processes all queued events at once. Otherwise the gateway would resend commands whose outcomes it has
/// already received.
final class AccountBacklog: @unchecked Sendable {
  static let bytesMax = ControlGroup.own.fit(128 * 1024 * 1024, parts: 16)
  /// A follower with this many unsent bytes gets time to read them.
  static let congestedBytes = WebSocket.waitingBytesMax / 2
  /// The account's requests wait too, so one backlog pauses only this long in all.
  static let patience = TimeAmount.seconds(3)
  private static let pause = TimeAmount.milliseconds(2)
  /// A longer step has a slice to itself. So a request that a step resumes runs before the next long entry begins.
  static let sliceEvents = 256

  private struct Step {
    let events: Int
    let bytes: Int
    let run: () -> Void
  }

  private let loop: any EventLoop
  private let isCongested: () -> Bool
  private var steps = CircularBuffer<Step>(initialCapacity: 1)
  private var bytes = 0
  private var paused = TimeAmount.zero
  private var isScheduled = false

  init(on loop: any EventLoop, isCongested: @escaping () -> Bool) {
    (self.loop, self.isCongested) = (loop, isCongested)
  }

  var isEmpty: Bool { steps.isEmpty }
  var isFull: Bool { bytes > Self.bytesMax }

  /// Runs a step in a later turn.
  /// - Parameter bytes: the memory that it holds until then; by default that of decoded events.
  func append(events: Int = 1, bytes: Int? = nil, _ run: @escaping () -> Void) {
    let step = Step(events: events, bytes: bytes ?? events * MemoryLayout<AccountEvent>.stride, run: run)
    steps.append(step)
    self.bytes += step.bytes
    if !exchange(&isScheduled, with: true) { schedule() }
  }

  /// Runs a step now, unless earlier ones wait.
  @inline(__always) func run(events: @autoclosure () -> Int = 1, _ step: @escaping () -> Void) {
    if isEmpty { step() } else { append(events: events(), step) }
  }

  /// Applies rows a slice at a time, the first one now unless earlier steps wait.
  func run<Row>(_ rows: [Row], bytesEach: Int = MemoryLayout<Row>.stride, _ apply: @escaping (ArraySlice<Row>) -> Void)
  {
    for start in stride(from: 0, to: rows.count, by: Self.sliceEvents) {
      let part = rows[start...].prefix(Self.sliceEvents)
      if start == 0, isEmpty {
        apply(part)
      } else {
        append(events: part.count, bytes: part.count * bytesEach) { apply(part) }
      }
    }
  }

  /// Runs all steps now.
  func finish() { while !isEmpty { runNext() } }

  /// Runs steps now, until it is no longer full.
  func makeRoom() { while isFull { runNext() } }

  private func runNext() {
    let step = steps.removeFirst()
    bytes -= step.bytes
    step.run()
  }

  private func schedule() { loop.afterPoll(while: { self.continues() }) { self.runSlice() } }

  private func continues() -> Bool {
    if isEmpty { (isScheduled, paused) = (false, .zero) }
    return isScheduled
  }

  private func runSlice() {
    if !isEmpty, paused < Self.patience, bytes < Self.bytesMax / 2, isCongested() {
      paused += Self.pause
      loop.scheduleTask(in: Self.pause) { self.runSlice() }
      return
    }
    var events = 0
    while let more = steps.first?.events, events == 0 || events + more <= Self.sliceEvents {
      events += more
      runNext()
    }
    if continues() { schedule() }
  }
}
