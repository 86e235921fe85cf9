/// How an incoming order meets those that rest.
extension MatchingEngine {
  /// Why an incoming order stops matching.
  enum MatchEnd {
    /// It has ended, or no order is left within its limit.
    case done
    case outOfSteps
    case outsideBand
  }

  /// Trades the incoming order against the other side while prices allow.
  @inline(never) mutating func trade(
    _ incoming: inout Incoming, within band: ClosedRange<Int64>, _ tape: inout EventTape
  ) -> MatchEnd {
    let stepsEnd = progress.steps &+ budget.stepsMax
    var result = MatchEnd.done
    var last: Int64 = 0
    let makers = incoming.side.opposite
    let limit = PriceLadder.key(incoming.limitTicks, makers)
    while incoming.openLots > 0 {
      let key = ladder.bestKey(incoming.book, makers)
      if key < limit || isDamaged { break }
      let ticks = PriceLadder.key(key, makers)
      guard band.contains(ticks), progress.steps < stepsEnd else {
        result = band.contains(ticks) ? .outOfSteps : .outsideBand
        break
      }
      let filledBefore = incoming.filledLots
      sweep(ladder.address(incoming.book, makers).pointee.best, ticks, stepsEnd, &incoming, &tape)
      if incoming.filledLots == filledBefore { continue }
      last = ticks
      if waitingStops != 0 { counting(asForeign: true) { $0.trigger(incoming.book, ticks, &tape) } }
    }
    if last != 0 && books[incoming.book].lastTradeTicks != last {
      undoLog.push(
        UndoRecord(.lastTrade, slot: incoming.book, old: UInt64(bitPattern: books[incoming.book].lastTradeTicks)))
      books[incoming.book].lastTradeTicks = last
      books[incoming.book].isDirty = true
    }
    return result
  }

  /// Cancels the rest of an incoming order.
  @inline(never) private func end(_ incoming: inout Incoming, _ reason: CancelCause, _ tape: inout EventTape) {
    tape.append(.cancelled(order: incoming.dot, reason: reason, openLots: incoming.openLots))
    (incoming.openLots, incoming.isCancelled) = (0, true)
  }

  /// Meets the orders of one level, first in the queue first, until either side or the steps are used up.
  @inline(__always) private mutating func sweep(
    _ level: UInt32, _ ticks: Int64, _ stepsEnd: Int, _ incoming: inout Incoming, _ tape: inout EventTape
  ) {
    let instrument = books[incoming.book].dot
    let isSpecial = incoming.flags.preventsSelfTrade || books[incoming.book].hasRules
    while progress.steps < stepsEnd {
      let slot = ladder.pages.address(level).pointee.head
      guard slot != noSlot, check(order: slot) else { return }
      let maker = orders.address(slot)
      orders.prefetch(maker.pointee.next)
      if isSpecial || maker.pointee.terms != noSlot {
        meet(slot, ticks, &incoming, &tape)
        if incoming.openLots == 0 { return }
        continue
      }
      progress.steps &+= 1
      let available = maker.pointee.openLots
      let lots = min(available, incoming.openLots)
      incoming.openLots &-= lots
      incoming.filledLots &+= lots
      tape.append(
        .filled(
          Fill(
            instrument: instrument, maker: maker.pointee.dot, taker: incoming.dot, takerSide: incoming.side,
            priceTicks: ticks, quantityLots: lots, makerOpenLots: available &- lots,
            takerOpenLots: incoming.openLots)))
      if lots < available { return fill(slot, lots) }
      remove(slot)
      if incoming.openLots == 0 { return }
    }
  }

  @inline(__always) private mutating func fill(_ slot: UInt32, _ lots: Int64) {
    orders[slot].lower(by: lots, filled: lots)
    lower(slot, lots)
    undoLog.push(UndoRecord(.filled, slot: slot, old: UInt64(bitPattern: lots)))
  }

  /// Meets one order that may be the incoming one's own account's, an iceberg, of limited time, in a list, or funded.
  @inline(never) private mutating func meet(
    _ slot: UInt32, _ ticks: Int64, _ incoming: inout Incoming, _ tape: inout EventTape
  ) {
    let maker = orders[slot]
    let visible = orders.visibleLots(slot)
    var lots = min(progress.steps < budget.slicedSteps ? visible : maker.openLots, incoming.openLots)
    if incoming.flags.preventsSelfTrade, maker.account == incoming.account {
      progress.steps &+= 1
      return preventSelfTrade(slot, lots, &incoming, &tape)
    }
    let affordable = spendsFreely(incoming) ? Int64(clamping: freeValue(incoming) / UInt128(ticks)) : lots
    let isLast = affordable < lots
    // The order ends even if this fill pays its own account. It would otherwise buy its own ask lot by lot.
    defer { if isLast { end(&incoming, .insufficientFunds, &tape) } }
    lots = min(lots, affordable)
    if lots == 0 { return }
    progress.steps &+= 1
    if maker.terms != noSlot { endOtherLeg(of: slot, &tape) }
    incoming.openLots &-= lots
    incoming.filledLots &+= lots
    var trade = Fill(
      instrument: books[incoming.book].dot, maker: maker.dot, taker: incoming.dot, takerSide: incoming.side,
      priceTicks: ticks, quantityLots: lots, makerOpenLots: maker.openLots - lots, takerOpenLots: incoming.openLots)
    trade.fees = fees(in: incoming.book, maker: maker.account, taker: incoming.account)
    tape.append(.filled(trade))
    if lots == maker.openLots {
      remove(slot)
      if maker.terms != noSlot { makerEnded(slot, isFilled: true, &tape) }
    } else {
      if maker.flags.isIceberg { show(slot, max(0, visible - lots)) }
      fill(slot, lots)
      if lots >= visible { refresh(slot, &tape) }
    }
    if maker.balance != noSlot { settle(lots, at: ticks, trade.fees, maker: orders.address(slot), taker: incoming) }
  }

  private mutating func preventSelfTrade(
    _ slot: UInt32, _ lots: Int64, _ incoming: inout Incoming, _ tape: inout EventTape
  ) {
    switch incoming.flags.selfTradePrevention {
    case .none: preconditionFailure("without self-trade prevention, a self-trade is an ordinary trade")
    case .cancelNewest: end(&incoming, .selfTrade, &tape)
    case .cancelOldest: cancel(maker: slot, &tape)
    case .cancelBoth:
      cancel(maker: slot, &tape)
      end(&incoming, .selfTrade, &tape)
    case .decrement: decrement(slot, lots, &incoming, &tape)
    }
  }

  private mutating func cancel(maker slot: UInt32, _ tape: inout EventTape) {
    cancel(slot, .selfTrade, &tape)
    makerEnded(slot, isFilled: false, &tape)
  }

  /// Reduces both orders. An order that falls below the minimum is cancelled.
  private mutating func decrement(
    _ slot: UInt32, _ lots: Int64, _ incoming: inout Incoming, _ tape: inout EventTape
  ) {
    let maker = orders[slot]
    let visible = orders.visibleLots(slot)
    let left = maker.openLots - lots
    incoming.openLots -= lots
    tape.append(.reduced(order: maker.dot, lots: lots, openLots: left))
    tape.append(.reduced(order: incoming.dot, lots: lots, openLots: incoming.openLots))
    let ticks = ladder.pages.price(of: maker.level)
    if left == 0 || isReducedTooFar(incoming.book, ticks: ticks, lots: left &+ maker.filledLots) {
      remove(slot)
      tape.append(.cancelled(order: maker.dot, reason: .selfTrade, openLots: left))
      makerEnded(slot, isFilled: false, &tape)
    } else {
      reduceOtherLeg(of: slot, by: lots, &tape)
      if maker.flags.isIceberg { show(slot, max(0, visible - lots)) }
      reduce(slot, by: lots)
      if lots >= visible { refresh(slot, &tape) }
    }
    let total = incoming.openLots &+ incoming.filledLots
    let isTooSmall = !incoming.isMarket && isReducedTooFar(incoming.book, ticks: incoming.limitTicks, lots: total)
    if incoming.openLots == 0 || isTooSmall { end(&incoming, .selfTrade, &tape) }
  }

  /// An iceberg's visible quantity is used up: it shows the next slice, last in its queue.
  private mutating func refresh(_ slot: UInt32, _ tape: inout EventTape) {
    let visible = min(orders.terms[orders[slot].terms].displayLots, orders[slot].openLots)
    requeue(slot)
    show(slot, visible)
    tape.append(.refreshed(order: orders[slot].dot, visibleLots: visible))
  }
}
