import RialtoClient

/// A node that takes no operations at present: the reason, and the pauses between retries.
struct Backoff: Sendable {
  /// The user is told after this long.
  static let toldAfter = Duration.seconds(1)
  private static let pauseMillisecondsMin = 20
  private static let pauseMillisecondsMax = 2_000

  let since: ContinuousClock.Instant
  var reason: String
  private var attempts = 0

  init(_ reason: String, since: ContinuousClock.Instant) {
    self.reason = reason
    self.since = since
  }

  /// How long to wait before the next attempt: twice as long each time, up to two seconds. Up to half of it is random,
  /// so that many clients do not come back at once.
  mutating func nextPause() -> Duration {
    let whole = min(Self.pauseMillisecondsMin << min(attempts, 10), Self.pauseMillisecondsMax)
    attempts += 1
    return .milliseconds(Int.random(in: whole / 2...whole))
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

  /// The cause without advice, since a flow retries by itself.
  package var cause: String {
    switch self {
    case .connectFailed(let address, let reason): "cannot connect to \(address): \(reason)"
    case .connectTimedOut(let address, let milliseconds): "no connection to \(address) within \(milliseconds) ms"
    case .connectionLost(let reason): "the connection was lost: \(reason)"
    case .goodbye(let text): text
    case .timedOut(let milliseconds): "no answer within \(milliseconds) ms"
    case .requestRefused(let refusal): refusal.text
    case .refused, .closed, .void, .protocolViolation, .tooManyWaiting, .cancelled: "\(self)"
    }
  }
}
