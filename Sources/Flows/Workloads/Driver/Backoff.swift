import RialtoClient

/// The retry state for a node that currently accepts no operations: the reason, and the delay between retries.
struct Backoff: Sendable {
  /// The user is notified after this long.
  static let reportedAfter = Duration.seconds(1)

  let since: AwakeClock.Instant
  var reason: String
  private var attempts = 0

  init(_ reason: String, since: AwakeClock.Instant) {
    self.reason = reason
    self.since = since
  }

  /// How long to wait before the next attempt.
  mutating func nextPause() -> Duration {
    defer { attempts += 1 }
    return ReconnectPolicy.pause(afterAttempts: attempts)
  }
}
