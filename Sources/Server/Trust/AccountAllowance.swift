import NIOCore
import Primitives
import RialtoClient

/// What an account has left of its limits at one node.
struct AccountAllowance {
  /// The book is not asked for open orders more often than this, unless the account has cancelled something.
  private static let recountAtLimit = TimeAmount.milliseconds(1)
  /// Orders through other nodes count after this at the latest.
  private static let recountAlways = TimeAmount.milliseconds(100)
  private static let second: Int64 = 1_000_000_000

  let limits: AccountLimits
  /// When the account has saved up a whole second of orders again, if it sends none.
  private var rested = NIODeadline.distantPast
  /// As counted last, and those that were taken since.
  private var open = 0
  private var counted = NIODeadline.distantPast
  private var hasCancelled = false

  init(_ limits: AccountLimits) { self.limits = limits }

  mutating func noteCancel() { hasCancelled = true }

  /// Takes a new order, if it is within the limits.
  /// - Parameter countOpen: the account's orders that rest, or are about to.
  /// - Returns: why not.
  mutating func takeOrder(
    of account: AccountID, now: NIODeadline, countOpen: () -> Int
  ) -> (reason: Denial.Reason, refusal: RequestRefusal)? {
    if let limit = limits.openOrders {
      let isDue = open >= limit && (hasCancelled || now - counted >= Self.recountAtLimit)
      if isDue || now - counted >= Self.recountAlways { (open, counted, hasCancelled) = (countOpen(), now, false) }
      guard open < limit else {
        let text = "\(limit.counted("open order")); come again when one is filled or cancelled"
        return (.openOrders, RequestRefusal(.tooMany, limitOf: account, text))
      }
    }
    if let limit = limits.ordersPerSecond {
      let next = max(rested, now) + .nanoseconds(Self.second / Int64(limit))
      let wait = (next - now).nanoseconds - Self.second
      guard wait <= 0 else {
        let text = "\(limit.counted("order")) a second; come again in \(wait / 1_000_000 + 1) ms"
        return (.ordersPerSecond, RequestRefusal(.busy, limitOf: account, text))
      }
      rested = next
    }
    open += 1
    return nil
  }
}
