import OrderBook
import Primitives

/// Orders that were void and come again with their age, and the cancel-alls that they must not escape.
extension Oracle {
  /// Whether the order's first dot is a name already, or an entry that is here.
  func isKnown(_ order: Order) -> Bool {
    taken(order.account, .dot(order.firstDot)) != nil || isApplied(order.firstDot)
  }

  /// - Returns: true if the order has ended without reaching the book.
  mutating func endsVoid(_ order: Order, _ dot: Dot, _ stamp: Stamp) -> Bool {
    if order.voidAge == 0 || isKnown(order) { return false }
    if taken(order.account, order.clientOrderID)?.content == .order(order) { return false }
    let mayRest = order.type == .limit && [.goodTillCancel, .goodTillDate].contains(order.timeInForce)
    if mayRest, Self.isOver(order, stamp) {
      events += [.accepted(order: dot), .expired(order: dot, openLots: order.quantityLots)]
    } else if !mayRest || mayHaveForgottenCancel(of: order, stamp) {
      reject(dot, .sealed)
    } else {
      return false
    }
    take(.dot(order.firstDot), dot, .order(order))
    removeStones { $0.account == order.account && $0.target == .dot(order.firstDot) }
    return true
  }

  private func mayHaveForgottenCancel(of order: Order, _ stamp: Stamp) -> Bool {
    let first = Int128(order.firstStamp(at: stamp).milliseconds)
    let since = max(0, min(first, order.clientOrderID.isNone ? first : Int128(order.clientTimeMilliseconds)) - 500)
    if order.voidAge == 1 << 40 - 1 || since + 600_000 < stamp.milliseconds { return true }
    if let idsSet, idsSet.second >= since / 1000 { return true }
    let from = UInt64(since / 1000)
    let hasDropped = taken.count >= idsMax && taken.suffix(idsMax).allSatisfy { $0.second >= from }
    guard hasQuotas else {
      return hasDropped || 2 * stones.count >= idsMax && stones.first.map { $0.second >= from } ?? false
    }
    let names = taken.count { $0.content.account == order.account && $0.second >= from }
    return hasDropped && names >= ownLimits.perAccount || from < lostBeforeSecond
      || losses.contains { $0.account == order.account && $0.stoneSecond >= from }
  }

  /// Those that are remembered.
  func cancelAlls(of account: AccountID) -> [CancelAll] {
    (liveOwnNames + taken.indices.filter(isRecent)).compactMap { taken[$0].cancelAll }.filter { $0.account == account }
  }

  mutating func remember(_ all: CancelAll, _ dot: Dot) {
    forgetOld()
    var kept = all
    if kept.instrument.isNone { kept.instrument = .none }
    for earlier in cancelAlls(of: all.account) where earlier.instrument == kept.instrument {
      kept.firstStamp = max(kept.firstStamp, earlier.firstStamp)
    }
    let owner = Order(instrument: .none, account: all.account, side: .buy, priceTicks: 0, quantityLots: 0)
    append(Taken(dot: dot, name: .dot(.none), content: .order(owner), second: second, cancelAll: kept))
  }

  func precedesCancelAll(_ order: Order, _ stamp: Stamp) -> Bool {
    order.voidAge != 0
      && cancelAlls(of: order.account).contains {
        ($0.instrument.isNone || $0.instrument == order.instrument) && $0.firstStamp >= order.firstStamp(at: stamp)
      }
  }
}
