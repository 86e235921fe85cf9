import OrderBook
import Primitives

/// How the orders of a list depend on each other once the book has taken them.
extension Oracle {
  /// The orders of a list that are open or triggered, by dot.
  func members(of list: Dot) -> [RestingOrder] {
    list.isNone ? [] : (open + triggered).filter { $0.list == list }.sorted { $0.dot < $1.dot }
  }

  /// Nil if the order is no leg of an OCO, or if the other one has ended.
  func otherLeg(of order: RestingOrder) -> RestingOrder? {
    order.isLeg ? members(of: order.list).first { $0.isLeg && $0.dot != order.dot } : nil
  }

  /// The order has traded, triggered or ended.
  mutating func endOtherLeg(of order: RestingOrder) {
    guard let other = otherLeg(of: order) else { return }
    if !isOpen(other.dot) { tally.triggeredLegsEnded += 1 }
    cancel([other], .otherLeg)
  }

  /// The order has ended without being filled.
  mutating func endDependants(of order: RestingOrder) {
    endOtherLeg(of: order)
    if order.isWorking { cancel(members(of: order.list).filter(\.isHeld), .workingOrderEnded) }
  }

  /// Self-trade prevention has reduced a resting order.
  mutating func reduceOtherLeg(of order: RestingOrder, by lots: Int64) {
    guard let other = otherLeg(of: order) else { return }
    guard let place = place(of: other.dot) else { return endOtherLeg(of: order) }
    self[place].openLots -= lots
    events.append(.reduced(order: other.dot, lots: lots, openLots: other.openLots - lots))
  }

  /// An incoming order is done. Each leg that it has triggered ends its other leg, unless that one came first.
  mutating func decideTriggeredLegs() {
    for leg in triggered where triggered.contains(leg) { endOtherLeg(of: leg) }
  }

  /// The list's working order is filled: its held orders are placed. Before rules 5 they are judged like new ones.
  mutating func release(after working: RestingOrder, _ key: OrderKey, depth: Int) {
    var held = members(of: working.list).filter(\.isHeld)
    guard let book = held.first.flatMap({ book($0.instrument) }) else { return }
    for index in held.indices { held[index].isHeld = false }
    if hasBudgets {
      held = fit(held, after: working, book)
    } else if let reason = refusal(ofStarting: held, book) {
      return cancel(held, reason == .insufficientFunds ? .releaseUnfunded : .releaseRefused)
    }
    for order in held {
      if let place = place(of: order.dot) { remove(place) }
      events.append(.released(order: order.dot))
    }
    start(held, book, key, depth: depth)
  }

  /// Why one order of a list, or both legs of an OCO, cannot be placed now.
  func refusal(ofStarting orders: [RestingOrder], _ book: Int) -> RejectCause? {
    if books[book].isHalted { return .notTrading }
    for order in orders {
      if !books[book].allowsLimit(of: order) { return .outsidePriceBand }
      if breaksPostOnly(order, book) { return .wouldTrade }
      if let reason = refusal(of: order, quoteValue: 0, book) { return reason }
      if order.postOnly && wouldTrade(order, book) { return .wouldTrade }
      if order.postOnly && order.isLeg && books[book].isTooGoodToTake(order) { return .outsidePriceBand }
    }
    return nil
  }

  /// Cancels an open order, and with it the other orders of its list.
  mutating func cancel(withList order: RestingOrder, _ reason: CancelCause) {
    cancel(order.list.isNone ? [order] : members(of: order.list), reason)
  }

  /// Places one order, or both legs of an OCO.
  mutating func start(_ orders: [RestingOrder], _ book: Int, _ key: OrderKey, depth: Int) {
    let winner = orders.first { triggersAtOnce($0, book) }
    if let winner { cancel(orders.filter { $0 != winner }, .otherLeg) }
    for order in winner.map({ [$0] }) ?? orders { start(order, book, key, depth: depth) }
  }
}

extension RestingOrder {
  /// None if it is in no list.
  var list: Dot { protection.list(of: dot) }
  var isLeg: Bool { [.ocoFirst, .ocoSecond, .otocoFirst, .otocoSecond].contains(protection.role) }
  var isWorking: Bool { [.otoWorking, .otocoWorking].contains(protection.role) }
}
