import Primitives

/// How the orders of a placed list affect each other. A list has no record of its own: each order's id and role
/// identify the other orders.
/// - Source: `docs/protection.md`.
extension MatchingEngine {
  @inline(__always) func protection(of slot: UInt32) -> Protection {
    orders[slot].terms == noSlot ? Protection() : orders.terms[orders[slot].terms].protection
  }

  /// The slot of a list's first open order; none if it has none, or if the id is not that of a list.
  @inline(never) func firstOrder(ofList list: Dot) -> UInt32 {
    for distance in stride(from: 3 as UInt64, to: 0, by: -1) where list.sequence > distance {
      let slot = checkedSlot(of: Dot(origin: list.origin, sequence: list.sequence - distance))
      if slot != noSlot, protection(of: slot).role?.distance == distance { return slot }
    }
    return noSlot
  }

  /// The slot of an order's other leg; none if it has none that is open.
  func otherLeg(of slot: UInt32) -> UInt32 {
    guard let role = protection(of: slot).role, role.isLeg else { return noSlot }
    return checkedSlot(of: role.otherLeg(of: orders[slot].dot))
  }

  /// Cancels an order and the other open orders of its list, sorted by order id.
  mutating func cancel(withList slot: UInt32, _ cause: CancelCause, _ tape: inout EventTape) {
    let list = protection(of: slot).list(of: orders[slot].dot)
    guard !list.isNone, seam(.listCancel, true) else { return cancel(slot, cause, &tape) }
    cancelOrders(ofList: list, cause, &tape)
  }

  mutating func cancelOrders(ofList list: Dot, _ cause: CancelCause, _ tape: inout EventTape) {
    while case let slot = firstOrder(ofList: list), slot != noSlot { cancel(slot, cause, &tape) }
  }

  /// A resting order has left the book during a match. Its list, if it has one, follows.
  @inline(never) mutating func makerEnded(_ slot: UInt32, isFilled: Bool, _ tape: inout EventTape) {
    guard let role = protection(of: slot).role else { return }
    if role.isLeg, !isFilled { endOtherLeg(of: slot, &tape) }
    guard role.isWorking else { return }
    let order = orders[slot]
    let lots = order.openLots + order.filledLots
    let working = EndedWorkingOrder(
      list: role.list(of: order.dot), side: order.side, isFilled: isFilled, lots: lots,
      placedLots: lots &+ orders.terms[order.terms].reducedLots)
    end(working, &tape)
  }

  // MARK: Legs

  /// Ends the other leg of an order that trades, has triggered or has ended. Does nothing if there is none.
  @inline(never) mutating func endOtherLeg(of slot: UInt32, _ tape: inout EventTape) {
    guard let role = protection(of: slot).role, role.isLeg, seam(.otherLeg, true) else { return }
    let (dot, other) = (orders[slot].dot, role.otherLeg(of: orders[slot].dot))
    if let position = undecidedLegs.slot(of: other) {
      let loser = triggered[position]
      undecidedLegs.remove(other.slotKey)
      triggered[position] = noSlot
      if !orders.terms[orders[loser].terms].sharesLock { reserve(forTriggered: loser, false) }
      tape.append(.cancelled(order: other, reason: .otherLeg, openLots: orders[loser].openLots))
    } else if case let open = checkedSlot(of: other), open != noSlot {
      cancel(open, .otherLeg, &tape)
    }
    if orders.terms[orders[slot].terms].sharesLock, index.slot(of: dot) == slot, seam(.legLock, true) {
      shareLock(slot, false)
    }
  }

  /// An incoming order is done, so no fill can overtake the legs that it has triggered. Each ends its other leg.
  @inline(never) mutating func decideLegs(_ range: Range<Int>, _ tape: inout EventTape) {
    for index in range {
      let slot = triggered[index]
      guard slot != noSlot, undecidedLegs.slot(of: orders[slot].dot) != nil else { continue }
      undecidedLegs.remove(orders[slot].dot.slotKey)
      endOtherLeg(of: slot, &tape)
      if orders.terms[orders[slot].terms].sharesLock { reserve(forTriggered: slot, true) }
    }
  }

  /// Self-trade prevention reduces a resting order. Its other leg shrinks alike, or ends if it has triggered already.
  @inline(never) mutating func reduceOtherLeg(of slot: UInt32, by lots: Int64, _ tape: inout EventTape) {
    let other = otherLeg(of: slot)
    guard other != noSlot else { return endOtherLeg(of: slot, &tape) }
    reduce(other, by: lots)
    tape.append(.reduced(order: orders[other].dot, lots: lots, openLots: orders[other].openLots))
  }

  // MARK: One lock for two legs

  /// The leg that needs no lock of its own, since the other one's is at least as large; none if one locks nothing.
  func legThatSharesLock(_ first: UInt32, _ second: UInt32) -> UInt32 {
    guard orders[first].balance != noSlot, orders[second].balance != noSlot else { return noSlot }
    return need(of: orders.address(first), lots: 1) < need(of: orders.address(second), lots: 1) ? first : second
  }

  /// Makes an open leg release its lock on funds, or reacquire it.
  mutating func shareLock(_ slot: UInt32, _ shares: Bool) {
    setSharesLock(slot, shares)
    undoLog.push(UndoRecord(.lockShared, slot: slot, old: shares ? 0 : 1))
  }

  mutating func setSharesLock(_ slot: UInt32, _ shares: Bool) {
    let order = orders.address(slot)
    let units = need(of: order, lots: order.pointee.openLots)
    orders.changeTerms(of: slot) { $0.sharesLock = shares }
    lock(order, units: shares ? 0 &- units : units)
  }

  // MARK: Checking

  /// Whether an open order has the companions that its role demands.
  func fitsItsList(_ slot: UInt32) -> Bool {
    guard let role = protection(of: slot).role else { return true }
    let (order, terms) = (orders[slot], orders.terms[orders[slot].terms])
    let list = role.list(of: order.dot)
    guard isApplied(list), !role.isWorking || order.flags.type == .limit else { return false }
    let slots = role.kind.roles.map { list.sequence > $0.distance ? index.slot(of: $0.order(of: list)) : noSlot }
    let isWorking = role.kind != .oco && slots[0] != noSlot
    for (other, otherRole) in zip(slots, role.kind.roles) where isWorking || other != noSlot {
      guard other != noSlot, protection(of: other).role == otherRole, orders[other].account == order.account,
        book(of: other) == book(of: slot), orders.terms[orders[other].terms].secondRecord == terms.secondRecord,
        isHeld(other) == (isWorking && otherRole.isHeldAtFirst)
      else { return false }
    }
    let other = otherLeg(of: slot)
    guard other != noSlot else {
      let mayHaveLostTarget = hasBudgets && role.isHeldAtFirst && !terms.protection.isTakeProfit
      return !terms.sharesLock && (!role.isLeg || !order.isWaiting || terms.waitsAfterTrigger || mayHaveLostTarget)
    }
    let sharer = legThatSharesLock(slots[slots.count - 2], slots[slots.count - 1])
    return terms.sharesLock == (sharer == slot) && order.side == orders[other].side
      && order.openLots == orders[other].openLots && order.filledLots == 0 && !terms.waitsAfterTrigger
      && (isPair(stop: slot, target: other) || isPair(stop: other, target: slot))
  }

  /// Whether two open orders are the legs that an OCO must have.
  private func isPair(stop: UInt32, target: UInt32) -> Bool {
    let flags = orders[target].flags
    return orders[stop].isWaiting && Order(resting(stop)).isStopLoss
      && (flags.isPostOnly
        ? flags.timeInForce == .goodTillCancel : orders[target].isWaiting && protection(of: target).isTakeProfit)
  }

  func isHeld(_ slot: UInt32) -> Bool { orders[slot].isWaiting && queue(ofWaiting: slot) == .held }
}
