import Primitives

extension MatchingEngine {
  /// Changes price, quantity or client order id.
  ///
  /// An order keeps its place if its price stays and its open quantity does not grow, unless the amend forfeits that.
  /// - Parameter key: the amend's own.
  mutating func applyAmend(_ amend: Amend, _ key: OrderKey, _ dot: Dot, _ tape: inout EventTape) {
    if amend.renames, rejectsTakenID(of: amend, dot, &tape) { return }
    let slot: UInt32
    switch resolve(amend.target, amend.account.value) {
    case .resting(let found): slot = found
    case .refused(let reason, let order): return tape.refuse(dot, reason, order)
    case .unknown(let order): return tape.refuse(dot, .unknownOrder, order)
    }
    let order = orders[slot]
    let ticksBefore = limitTicks(of: slot)
    if let reason = amend.flaw(filledLots: order.filledLots, hasLimit: ticksBefore != 0) {
      return tape.refuse(dot, reason, order.dot)
    }
    let open = amend.openLots(openLots: order.openLots, filledLots: order.filledLots)
    if open <= 0 { return cancel(withList: slot, .requested, &tape) }
    let ticks = amend.priceTicks ?? ticksBefore
    // In protocol version 5, an amend may repeat a price or quantity that is not a multiple of the step.
    let newTicks = hasBudgets && ticks == ticksBefore ? nil : amend.priceTicks
    let newLots = hasBudgets && open == order.openLots ? nil : amend.quantityLots
    if let reason = books[book(of: slot)].terms.stepRefusal(ticks: newTicks ?? 0, lots: newLots ?? 0) {
      return tape.refuse(dot, reason, order.dot)
    }
    if isNotionalTooLarge(ticks, open) { return tape.refuse(dot, .notionalOverflow, order.dot) }
    let keepsPlace = ticks == ticksBefore && open <= order.openLots && !amend.forfeitsPriority
    let terms = order.terms == noSlot ? OrderTerms() : orders.terms[order.terms]
    // Entering again would lose an extreme or a turn, or break what the list was checked for.
    if !keepsPlace,
      terms.protection.role != nil || terms.protection.isTrailing && order.isWaiting || terms.waitsAfterTrigger
    {
      return tape.refuse(dot, .onlyReducible, order.dot)
    }
    if amend.renames, terms.protection.role != nil { return tape.refuse(dot, .onlyReducible, order.dot) }
    if hasTooManySlices(open, terms.displayLots) { return tape.refuse(dot, .invalidDisplay, order.dot) }
    if !keepsPlace, books[book(of: slot)].hasRules, let reason = refusal(ofReplacing: slot, ticks: ticks, open: open) {
      return tape.refuse(dot, reason, order.dot)
    }
    let other = otherLeg(of: slot)
    if open < order.openLots,
      isTooSmall(slot, ticks: ticks, open: open)
        || other != noSlot && isTooSmall(other, ticks: limitTicks(of: other), open: open)
    {
      return tape.refuse(dot, .belowMinimum, order.dot)
    }
    let isPostOnly = order.flags.isPostOnly || books[book(of: slot)].status == .postOnly && !order.isWaiting
    if isPostOnly, !keepsPlace, crosses(book(of: slot), order.side, ticks) {
      return tape.refuse(dot, .wouldTrade, order.dot)
    }
    if amend.renames, rename(slot, by: amend) {
      // The cancel has overtaken the amend, so the order must not trade at its new price.
      tape.append(
        .amended(order: order.dot, by: dot, priceTicks: ticks, openLots: open, reducedLots: order.openLots - open))
      remove(slot)
      return tape.append(.cancelled(order: order.dot, reason: .tombstone, openLots: open))
    }
    guard keepsPlace else { return replace(slot, by: dot, ticks: ticks, open: open, since: key, &tape) }
    shrink(slot, to: open, by: dot, &tape)
    if other != noSlot { shrink(other, to: open, by: dot, &tape) }
  }

  /// An open order's limit price; 0 if it has none.
  @inline(__always) func limitTicks(of slot: UInt32) -> Int64 {
    orders[slot].isWaiting ? orders.terms[orders[slot].terms].limitTicks : ladder.pages.price(of: orders[slot].level)
  }

  /// Whether the minimum forbids reducing an order to this open quantity.
  /// - Parameter ticks: its limit price. Without one it counts at its stop price, or else at the last trade.
  private func isTooSmall(_ slot: UInt32, ticks: Int64, open: Int64) -> Bool {
    var worth = ticks != 0 ? ticks : orders.terms[orders[slot].terms].stopPriceTicks
    if worth == 0 { worth = books[book(of: slot)].lastTradeTicks }
    return worth != 0 && isReducedTooFar(book(of: slot), ticks: worth, lots: open &+ orders[slot].filledLots)
  }

  private mutating func shrink(_ slot: UInt32, to open: Int64, by entry: Dot, _ tape: inout EventTape) {
    let order = orders[slot]
    let less = order.openLots - open
    tape.append(
      .amended(order: order.dot, by: entry, priceTicks: limitTicks(of: slot), openLots: open, reducedLots: less))
    if less == 0 { return }
    // The hidden quantity is reduced first.
    if order.flags.isIceberg, !order.isWaiting, orders.visibleLots(slot) > open { show(slot, open) }
    reduce(slot, by: less)
  }

  private mutating func replace(
    _ slot: UInt32, by entry: Dot, ticks: Int64, open: Int64, since: OrderKey, _ tape: inout EventTape
  ) {
    let order = orders[slot]
    tape.append(
      .amended(order: order.dot, by: entry, priceTicks: ticks, openLots: open, reducedLots: order.openLots - open))
    remove(slot)
    var incoming = incoming(slot)
    (incoming.openLots, incoming.limitTicks) = (open, ticks)
    if order.isWaiting {
      let stop = orders.terms[order.terms].stopPriceTicks
      return arm(incoming, Trigger(stopTicks: stop, limitTicks: ticks, since: since), &tape)
    }
    incoming.mayQueue = hasBudgets && order.flags.isStop
    if incoming.mayQueue, crosses(incoming.book, order.side, ticks), mustQueue(in: incoming.book) {
      return enqueue(&incoming, stopTicks: 0)
    }
    // A resting order is good till cancelled or till a date, whatever its original time in force.
    enter(&incoming, .goodTillCancel, &tape)
    if triggered.count != 0 { enterTriggered(by: order.account, &tape) }
  }
}

extension Amend {
  /// Why the values could never be taken by an order that has traded `filledLots`; nil if they could.
  func flaw(filledLots: Int64, hasLimit: Bool) -> RejectCause? {
    if let price = priceTicks, price < 1 || price > Limits.priceTicksMax || !hasLimit { return .invalidPrice }
    if let quantity = quantityLots {
      if quantity < 1 || quantity > Limits.quantityLotsMax { return .invalidQuantity }
      if quantityMeaning == .open && quantity > Limits.quantityLotsMax - filledLots { return .invalidQuantity }
    }
    return nil
  }

  /// The open quantity that is asked for; 0 or less ends the order.
  func openLots(openLots: Int64, filledLots: Int64) -> Int64 {
    guard let quantity = quantityLots else { return openLots }
    switch quantityMeaning {
    case .total: return quantity - filledLots
    case .open: return quantity
    }
  }
}
