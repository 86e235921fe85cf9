import NIOCore

/// A rate limiter for an account's orders per second. An idle account saves up a burst of at most one second's orders.
package struct OrderPace: Sendable {
  private static let secondNanoseconds: Int64 = 1_000_000_000

  /// When the account has saved up a whole second again, if it sends no order.
  private var rested = NIODeadline.distantPast

  package init() {}

  /// Why the account may not send an order now; nil if it may.
  package func refusal(of account: AccountID, perSecond limit: Int, now: NIODeadline) -> RequestRefusal? {
    let wait = (next(limit, now) - now).nanoseconds - Self.secondNanoseconds
    guard wait > 0 else { return nil }
    let text = "\(limit.counted("order")) a second; come again in \(wait / 1_000_000 + 1) ms"
    return RequestRefusal(.busy, limitOf: account, text)
  }

  /// Counts an order that was taken.
  package mutating func count(perSecond limit: Int, now: NIODeadline) { rested = next(limit, now) }

  private func next(_ limit: Int, _ now: NIODeadline) -> NIODeadline {
    max(rested, now) + .nanoseconds(Self.secondNanoseconds / Int64(limit))
  }
}
