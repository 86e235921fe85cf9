import Dispatch
import Synchronization

/// A clock that stands still while this process does not run, as after Ctrl-Z or while the machine sleeps.
///
/// A schedule on this clock continues after a pause. On a system clock, all work of the pause would be due at once.
/// No system clock omits both kinds of pause, so a timer reads this clock often, and a long gap counts as a pause.
package struct AwakeClock: Clock {
  package struct Instant: InstantProtocol {
    fileprivate let offset: Swift.Duration

    package static var now: Instant { AwakeClock().now }
    package static func < (left: Instant, right: Instant) -> Bool { left.offset < right.offset }
    package static func + (left: Instant, right: Swift.Duration) -> Instant { left.advanced(by: right) }
    package static func - (left: Instant, right: Swift.Duration) -> Instant { left.advanced(by: .zero - right) }
    package func advanced(by duration: Swift.Duration) -> Instant { Instant(offset: offset + duration) }
    package func duration(to other: Instant) -> Swift.Duration { other.offset - offset }
  }

  /// Subtracts the pauses from readings of a system clock.
  struct Readings {
    /// A longer gap between two readings is a pause.
    static let gapMax = Swift.Duration.seconds(1)

    private var last = Swift.Duration.zero
    private(set) var paused = Swift.Duration.zero

    mutating func awake(at elapsed: Swift.Duration) -> Swift.Duration {
      if elapsed - last > Self.gapMax { paused += elapsed - last }
      last = elapsed
      return elapsed - paused
    }
  }

  private static let readings = Mutex(Readings())
  /// The timer has a thread of its own, so that busy tasks do not look like a pause.
  nonisolated(unsafe) private static let start: (instant: ContinuousClock.Instant, timer: any DispatchSourceTimer) = {
    let timer = DispatchSource.makeTimerSource(queue: DispatchQueue(label: "awake clock"))
    timer.schedule(deadline: .now() + .milliseconds(100), repeating: .milliseconds(100))
    timer.setEventHandler { _ = AwakeClock.read() }
    timer.resume()
    return (.now, timer)
  }()

  private static func read() -> (awake: Swift.Duration, paused: Swift.Duration) {
    let start = Self.start.instant
    return readings.withLock { ($0.awake(at: start.duration(to: .now)), $0.paused) }
  }

  package init() {}

  package var now: Instant { Instant(offset: Self.read().awake) }
  package var minimumResolution: Swift.Duration { .microseconds(1) }
  /// The sum of all pauses since this process first read the clock.
  package var pausedTime: Swift.Duration { Self.read().paused }

  package func sleep(until deadline: Instant, tolerance: Swift.Duration? = nil) async throws {
    repeat { try await Task.sleep(for: now.duration(to: deadline), tolerance: tolerance) } while now < deadline
  }
}
