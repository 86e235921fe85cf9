import RialtoClient

/// A node that takes no operations at present: the reason, and the pauses between retries.
struct Backoff: Sendable {
  /// The user is told after this long.
  static let toldAfter = Duration.seconds(1)

  let since: ContinuousClock.Instant
  var reason: String
  private var attempts = 0

  init(_ reason: String, since: ContinuousClock.Instant) {
    self.reason = reason
    self.since = since
  }

  /// How long to wait before the next attempt.
  mutating func nextPause() -> Duration {
    defer { attempts += 1 }
    return ReconnectPolicy.pause(afterAttempts: attempts)
  }
}

extension RequestRefusalCode {
  /// Whether the same request may well be accepted a little later, or elsewhere.
  package var isPassing: Bool {
    switch self {
    case .notReady, .tailFull, .stampAhead, .busy, .shuttingDown, .storage, .timedOut, .rebuilding: true
    case .malformed, .unknownSymbol, .notFound, .tooMany, .unsupported, .wrongAccount, .notADemo: false
    }
  }
}

extension ClientError {
  var endsConnection: Bool {
    switch self {
    case .connectFailed, .connectTimedOut, .refused, .connectionLost, .goodbye, .closed, .protocolViolation: true
    case .timedOut, .requestRefused, .void, .tooManyWaiting, .cancelled: false
    }
  }
}
