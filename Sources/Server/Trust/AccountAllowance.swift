import NIOCore
import Primitives
import RialtoClient

/// Counts an account's orders against its limits at one node.
struct AccountAllowance {
  /// The book is not asked for open orders more often than this, unless the account has cancelled something.
  private static let recountAtLimit = TimeAmount.milliseconds(1)
  /// Orders through other nodes count after this at the latest.
  private static let recountAlways = TimeAmount.milliseconds(100)

  typealias Excess = (reason: Denial.Reason, refusal: RequestRefusal)

  let limits: AccountLimits
  private var pace = OrderPace()
  /// As counted last, and those that were taken since.
  private var open = 0
  private var counted = NIODeadline.distantPast
  private var hasCancelled = false

  init(_ limits: AccountLimits) { self.limits = limits }

  mutating func noteCancel() { hasCancelled = true }

  /// Takes a new order, if it is within the limits.
  /// - Parameter countOpen: the account's orders that rest, or are about to.
  /// - Returns: why not.
  mutating func takeOrder(of account: AccountID, now: NIODeadline, countOpen: () -> Int) -> Excess? {
    if let limit = limits.openOrders {
      let isDue = open >= limit && (hasCancelled || now - counted >= Self.recountAtLimit)
      if isDue || now - counted >= Self.recountAlways { (open, counted, hasCancelled) = (countOpen(), now, false) }
      guard open < limit else {
        let text = "\(limit.counted("open order")); come again when one is filled or cancelled"
        return (.openOrders, RequestRefusal(.tooMany, limitOf: account, text))
      }
    }
    if let excess = takeTurn(of: account, now: now) { return excess }
    open += 1
    return nil
  }

  /// Counts an order or a payment against the limit per second.
  /// - Returns: why it is refused.
  mutating func takeTurn(of account: AccountID, now: NIODeadline) -> Excess? {
    guard let limit = limits.ordersPerSecond else { return nil }
    if let refusal = pace.refusal(of: account, perSecond: limit, now: now) { return (.ordersPerSecond, refusal) }
    pace.count(perSecond: limit, now: now)
    return nil
  }
}
