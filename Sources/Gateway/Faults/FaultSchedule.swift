import NIOCore

/// Decides which requests of one client fail. It has no clock, and its seed fixes every choice.
///
/// Faults follow the time, not the number of requests. So a slow bot meets them soon, and a fast bot can still work.
struct FaultSchedule {
  enum Refusal: Equatable {
    case unavailable
    case rateLimit(seconds: Int)
    /// An earlier rate limit still holds. A request ignores it if the client has had time to read that response.
    case stillLimited(seconds: Int, isIgnored: Bool)
  }

  static let quietMilliseconds = 4_000...8_000
  static let waitSeconds = 2...3
  /// A request that arrives this soon after a 429 may have been in flight already.
  static let inFlightTime = TimeAmount.milliseconds(500)
  /// Timers fire a little early, and a WebSocket's `retryAfter` is on the cluster's clock.
  private static let tolerance = TimeAmount.milliseconds(50)

  /// Spaces out one kind of fault.
  private struct Pace {
    /// A busy client's fault hits one of this many requests, so that it can hit any step of the client's loop.
    private static let spreadMax: UInt64 = 8

    private var quietUntil: NIODeadline?
    /// Counts the requests of the quiet time up, and those after it down. The fault comes at the latest at 1.
    private var passed: UInt64 = 0

    mutating func strikes(at now: NIODeadline, _ random: inout SeededGenerator) -> Bool {
      // The quiet time begins with the first request after a fault, so even the slowest client's retry passes.
      let end = quietUntil ?? now + .milliseconds(Int64(random.pick(quietMilliseconds)))
      quietUntil = end
      if now < end {
        passed = min(passed + 1, Self.spreadMax)
      } else if random.chance(1, of: passed) {
        self = Pace()
        return true
      } else {
        passed -= 1
      }
      return false
    }
  }

  private var random: SeededGenerator
  private var refusals = Pace()
  private var timeouts = Pace()
  /// Nil once an order has got a 503. Few requests of a bot may be orders, so chance alone may never refuse one.
  private var firstRefusedOrder: Pace? = Pace()
  private var wait: Range<NIODeadline>?
  /// How many requests have got 429 in this wait, except for those that may have been in flight.
  private var refused = 0
  private var wasRateLimit = false

  init(_ random: SeededGenerator) { self.random = random }

  /// Call it for each request, before the request has any effect. The two kinds of refusal alternate.
  /// - Parameters:
  ///   - bots: how many programs may share this client. Each learns of a wait only from a 429 of its own.
  ///   - isOrder: whether a second copy of the request could place a second order.
  mutating func refusal(at now: NIODeadline, bots: Int = 1, isOrder: Bool = false) -> Refusal? {
    if let wait, now + Self.tolerance < wait.upperBound {
      let seconds = Int(((wait.upperBound - now).nanoseconds + 999_999_999) / 1_000_000_000)
      let isLate = now > wait.lowerBound + Self.inFlightTime
      if isLate { refused += 1 }
      return .stillLimited(seconds: seconds, isIgnored: isLate && refused > bots)
    }
    if isOrder, firstRefusedOrder?.strikes(at: now, &random) == true {
      firstRefusedOrder = nil
      return .unavailable
    }
    guard refusals.strikes(at: now, &random) else { return nil }
    wasRateLimit.toggle()
    guard wasRateLimit else { return .unavailable }
    let seconds = random.pick(Self.waitSeconds)
    (wait, refused) = (now..<now + .seconds(Int64(seconds)), 1)
    return .rateLimit(seconds: seconds)
  }

  /// Call it for each order that was placed.
  mutating func timesOut(at now: NIODeadline) -> Bool { timeouts.strikes(at: now, &random) }
}
