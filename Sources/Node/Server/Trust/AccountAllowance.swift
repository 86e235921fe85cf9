import NIOCore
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

  /// Takes a new order, or all orders of a list, if they are within the limits.
  /// - Parameter countOpen: the account's orders that rest, or are about to.
  /// - Returns: why not.
  mutating func takeOrders(_ count: Int, of account: AccountID, now: NIODeadline, countOpen: () -> Int) -> Excess? {
    if let limit = limits.openOrders {
      let isDue = open + count > limit && (hasCancelled || now - counted >= Self.recountAtLimit)
      if isDue || now - counted >= Self.recountAlways { (open, counted, hasCancelled) = (countOpen(), now, false) }
      guard open + count <= limit else {
        let text = "\(limit.counted("open order")); come again when one is filled or cancelled"
        return (.openOrders, RequestRefusal(.tooMany, limitOf: account, text))
      }
    }
    if let excess = takeTurns(count, of: account, now: now) { return excess }
    open += count
    return nil
  }

  /// Counts orders or a payment against the limit per second.
  ///
  /// A list passes if one order would, so no limit is too low for it. Later orders then wait longer.
  /// - Returns: why they are refused.
  mutating func takeTurns(_ count: Int, of account: AccountID, now: NIODeadline) -> Excess? {
    guard let limit = limits.ordersPerSecond else { return nil }
    if let refusal = pace.refusal(of: account, perSecond: limit, now: now) { return (.ordersPerSecond, refusal) }
    for _ in 0..<count { pace.count(perSecond: limit, now: now) }
    return nil
  }
}
