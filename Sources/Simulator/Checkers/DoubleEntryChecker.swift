import OrderBook
import Primitives
import Replica

/// A client order id takes effect once, wherever and however often its order was sent; so does a void order that its
/// node sends again.
struct DoubleEntryChecker: Checker {
  let name = "double entry"

  private struct Name: Hashable {
    var account: AccountID
    var id: ClientOrderID
  }

  /// Which entry took effect under a name. Looked up only, never walked.
  private var effective: [Name: Dot] = [:]
  /// The same by the first dot that an order ever had.
  private var effectiveDots: [Dot: Dot] = [:]

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard case .command(.order(let order)) = item.entry.payload,
      !order.clientOrderID.isNone || !order.firstDot.isNone
    else { return nil }
    let hasEffect = item.events.contains {
      switch $0 {
      case .accepted(let dot), .waiting(let dot, _): dot == item.dot
      default: false
      }
    }
    guard hasEffect else { return nil }
    // A void order past its date expires before it reaches the book, and leaves its id free.
    let isOver = order.timeInForce == .goodTillDate && order.expiry <= item.entry.stamp
    if !order.firstDot.isNone, let first = effectiveDots.updateValue(item.dot, forKey: order.firstDot) {
      let made = order.firstStamp(at: item.entry.stamp)
      if isOver, world.hostility?.usage.hasFilledShare(order.account, since: made) == true { return nil }
      return "\(order.firstDot) was void, and took effect as \(first) and again as \(item.dot)"
    }
    if order.clientOrderID.isNone || !order.firstDot.isNone && isOver { return nil }
    let name = Name(account: order.account, id: order.clientOrderID)
    if let first = effective.updateValue(item.dot, forKey: name) {
      if world.hostility?.usage.mayHaveLost(.client(name.id), of: name.account) == true { return nil }
      return
        "client order id \(order.clientOrderID) of account \(order.account) took effect as \(first) and again as "
        + "\(item.dot)"
    }
    return nil
  }
}
