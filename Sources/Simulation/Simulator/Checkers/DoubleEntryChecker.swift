import OrderBook
import Primitives

/// Checks idempotence: at most one order of an account takes effect under each client order id, however often and to
/// whichever nodes the order was sent.
///
/// The same holds for the new order of a replacement, for an order list's client id, and for the new id that an amend
/// assigns. A void order also takes effect at most once, however often it is resubmitted. An account that has exceeded
/// its quota of remembered ids is exempt (`QuotaUsage`).
struct DoubleEntryChecker: Checker {
  let name = "double entry"

  private struct Name: Hashable {
    var account: AccountID
    var id: ClientOrderID
  }

  /// Which entry took effect under a name. Looked up only, never walked.
  private var effective: [Name: Dot] = [:]
  /// The same, keyed by the order's original id.
  private var effectiveDots: [Dot: Dot] = [:]

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    if let amend = item.renaming?.amend {
      return recordEffect(Name(account: amend.account, id: amend.newClientOrderID), as: item.dot, world)
    }
    if case .list(let list)? = item.entry.command, !list.clientID.isNone, item.rejection == nil,
      let text = recordEffect(Name(account: list.account, id: list.clientID), as: item.dot, world)
    {
      return text
    }
    for (dot, order) in item.placed where !order.clientOrderID.isNone || !order.firstDot.isNone {
      if let text = follow(order, dot, item, world) { return text }
    }
    return nil
  }

  private mutating func follow(_ order: Order, _ dot: Dot, _ item: FinalEntry, _ world: Simulation) -> String? {
    let hasEffect = item.events.contains {
      switch $0 {
      case .accepted(dot), .waiting(dot, _): true
      default: false
      }
    }
    guard hasEffect else { return nil }
    // A void order past its date expires before it reaches the book, and leaves its id free.
    let isOver = order.timeInForce == .goodTillDate && order.expiry <= item.entry.stamp
    if !order.firstDot.isNone, let first = effectiveDots.updateValue(dot, forKey: order.firstDot) {
      let made = order.firstStamp(at: item.entry.stamp)
      if isOver, world.hostility?.usage.hasFilledQuota(order.account, since: made) == true { return nil }
      return "\(order.firstDot) was void, and took effect as \(first) and again as \(dot)"
    }
    if order.clientOrderID.isNone || !order.firstDot.isNone && isOver { return nil }
    return recordEffect(Name(account: order.account, id: order.clientOrderID), as: dot, world)
  }

  private mutating func recordEffect(_ name: Name, as dot: Dot, _ world: Simulation) -> String? {
    guard let first = effective.updateValue(dot, forKey: name),
      world.hostility?.usage.mayHaveLost(.client(name.id), of: name.account) != true
    else { return nil }
    return "client order id \(name.id) of account \(name.account) took effect as \(first) and again as \(dot)"
  }
}
