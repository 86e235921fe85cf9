import Primitives

extension MatchingEngine {
  /// Changes price or quantity.
  ///
  /// An order keeps its place if its price stays and its open quantity does not grow, unless the amend forfeits that.
  /// - Parameter key: the amend's own.
  mutating func applyAmend(_ amend: Amend, _ key: OrderKey, _ dot: Dot, _ tape: inout EventTape) {
    let slot: UInt32
    switch resolve(amend.target, amend.account.value) {
    case .resting(let found): slot = found
    case .refused(let reason, let order): return tape.refuse(dot, reason, order)
    case .unknown(let order): return tape.refuse(dot, .unknownOrder, order)
    }
    let order = orders[slot]
    let isBareStop = order.isWaiting && order.flags.type == .stop
    if let reason = amend.flaw(filledLots: order.filledLots, hasLimit: !isBareStop) {
      return tape.refuse(dot, reason, order.dot)
    }
    let open = amend.openLots(openLots: order.openLots, filledLots: order.filledLots)
    if open <= 0 {
      return cancel(slot, .requested, &tape)
    }
    if let reason = books[book(of: slot)].terms.stepRefusal(ticks: amend.priceTicks ?? 0, lots: amend.quantityLots ?? 0)
    {
      return tape.refuse(dot, reason, order.dot)
    }
    let ticksBefore = order.isWaiting ? orders.terms[order.terms].limitTicks : ladder.pages.price(of: order.level)
    let ticks = amend.priceTicks ?? ticksBefore
    if isNotionalTooLarge(ticks, open) { return tape.refuse(dot, .notionalOverflow, order.dot) }
    let keepsPlace = ticks == ticksBefore && open <= order.openLots && !amend.forfeitsPriority
    let display = order.terms == noSlot ? 0 : orders.terms[order.terms].displayLots
    if hasTooManySlices(open, display) { return tape.refuse(dot, .invalidDisplay, order.dot) }
    if !keepsPlace, books[book(of: slot)].hasRules, let reason = refusal(ofReplacing: slot, ticks: ticks, open: open) {
      return tape.refuse(dot, reason, order.dot)
    }
    let worthTicks = isBareStop ? orders.terms[order.terms].stopPriceTicks : ticks
    if open < order.openLots, isReducedTooFar(book(of: slot), ticks: worthTicks, lots: open &+ order.filledLots) {
      return tape.refuse(dot, .belowMinimum, order.dot)
    }
    let isPostOnly = order.flags.isPostOnly || books[book(of: slot)].status == .postOnly && !order.isWaiting
    if isPostOnly, !keepsPlace, crosses(book(of: slot), order.side, ticks) {
      return tape.refuse(dot, .wouldTrade, order.dot)
    }
    tape.append(
      .amended(order: order.dot, by: dot, priceTicks: ticks, openLots: open, reducedLots: order.openLots - open))
    if keepsPlace {
      if open == order.openLots { return }
      // The hidden quantity is reduced first.
      if order.flags.isIceberg, !order.isWaiting, orders.visibleLots(slot) > open { show(slot, open) }
      reduce(slot, by: order.openLots - open)
    } else {
      replace(slot, ticks: ticks, open: open, since: key, &tape)
    }
  }

  private mutating func replace(
    _ slot: UInt32, ticks: Int64, open: Int64, since: OrderKey, _ tape: inout EventTape
  ) {
    let order = orders[slot]
    let terms = order.terms == noSlot ? OrderTerms() : orders.terms[order.terms]
    let book = book(of: slot)
    remove(slot)
    var incoming = Incoming(
      dot: order.dot, account: order.account, openLots: open, filledLots: order.filledLots,
      limitTicks: ticks, book: book, clientRecord: order.clientRecord, flags: order.flags,
      displayLots: terms.displayLots, expiry: terms.expiry, balance: order.balance)
    if order.isWaiting {
      wait(incoming, stop: terms.stopPriceTicks, limit: ticks, since: since)
      tape.append(.waiting(order: order.dot, openLots: open))
      return
    }
    // A resting order is good till cancelled or till a date, whatever its original time in force.
    enter(&incoming, .goodTillCancel, &tape)
    if triggered.count != 0 { enterTriggered(&tape) }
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
