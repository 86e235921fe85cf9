import CommandSupport
import Inspect
import RialtoClient

/// Messages about clock skew.
enum ClockDifference {
  /// Smaller differences are not reported.
  private static let millisecondsMin: UInt64 = 1_000

  /// Nil if this machine's clock shows what the cluster's do.
  static func words(_ clock: NodeClock) -> String? {
    let ahead = clock.machineAheadMilliseconds
    return ahead.magnitude < millisecondsMin ? nil : words("this machine's clock", aheadMilliseconds: ahead)
  }

  private static func words(_ subject: String, aheadMilliseconds ahead: Int64) -> String {
    let size = ahead.magnitude < 10_000 ? "\(ahead.magnitude) ms" : "\((ahead.magnitude / 1_000).grouped) s"
    return "\(subject) is \(size) \(ahead > 0 ? "ahead of" : "behind") the cluster's"
  }

  /// Why an order was rejected for what it says of time; nil if it was not.
  static func words(_ reason: RejectCause, of order: Order, stamp: Stamp) -> String? {
    switch reason {
    case .stale, .clientTimeAhead:
      let ahead = Int64(clamping: order.clientTimeMilliseconds) - Int64(stamp.milliseconds)
      return words("the clock that set the order's client timestamp", aheadMilliseconds: ahead)
        + ": correct it, then send the order again" + (reason == .stale ? "" : " with a new client order id")
    case .invalidExpiry where order.expiry != .zero:
      return "it expired at \(EntryText.time(order.expiry)); its node received it at \(EntryText.time(stamp))"
    default: return nil
    }
  }
}
