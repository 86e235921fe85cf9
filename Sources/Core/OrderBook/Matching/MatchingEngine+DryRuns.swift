/// Looks at the resting orders that an incoming order would meet, and changes none. The budget bounds each look.
extension MatchingEngine {
  /// A dry run of a match, which ignores price bands and assumes sufficient funds.
  private struct DryRun {
    var wantedLots: Int64
    /// False for a fill-or-kill order, which a decrement would kill.
    var mayDecrement = false
    var steps = 0
    /// In ticks × lots.
    var value: UInt128 = 0
    /// The price of the level that it has reached.
    var ticks: Int64 = 0
    /// Set if it cannot continue.
    var obstacle: CancelCause?

    var isOver: Bool { wantedLots == 0 || obstacle != nil }

    mutating func fill(_ lots: Int64) {
      wantedLots &-= lots
      value &+= notional(ticks, lots)
    }
  }

  /// Why a fill-or-kill order cannot fill completely; nil if it can. The steps of a failed dry run are charged to the
  /// entry.
  /// - Precondition: the order crosses the book.
  @inline(never) mutating func obstacle(toFilling incoming: borrowing Incoming) -> CancelCause? {
    let makers = incoming.side.opposite
    var level = ladder.best(incoming.book, makers)
    var dryRun = DryRun(wantedLots: incoming.openLots)
    let (band, best) = (fillBand(of: incoming), ladder.pages.price(of: level))
    while level != noSlot, !dryRun.isOver, !isDamaged {
      dryRun.ticks = ladder.pages.price(of: level)
      if PriceLadder.key(dryRun.ticks, makers) < PriceLadder.key(incoming.limitTicks, makers) { break }
      tryLevel(level, incoming, &dryRun)
      level = ladder.worse(incoming.book, makers, than: dryRun.ticks)
    }
    if dryRun.wantedLots > 0 {
      dryRun.obstacle = dryRun.obstacle ?? .fillOrKill
    } else if !band.contains(best) || !band.contains(dryRun.ticks) {
      dryRun.obstacle = .priceBand
    } else if spendsFreely(incoming), freeValue(incoming) < dryRun.value {
      dryRun.obstacle = .insufficientFunds
    }
    lookedAt &+= UInt64(dryRun.steps)
    if dryRun.obstacle != nil { progress.steps &+= dryRun.steps }
    return dryRun.obstacle
  }

  /// Whether the free balance pays for all the fills that a new market buy would make. Fees need no room, because a
  /// buyer pays them in the base asset. A self-trade counts at its full cost, although the money returns.
  /// - Precondition: the book is funded, and has a budget.
  /// - Complexity: O(the steps that the order would take), so at most `stepsMax`.
  @inline(never) mutating func coversFills(ofMarketBuy incoming: borrowing Incoming) -> Bool {
    var level = ladder.best(incoming.book, .sell)
    if level == noSlot || progress.mustYield { return true }
    let free = freeValue(incoming)
    // Most orders stay within the best level, and need no dry run.
    if incoming.flags.selfTradePrevention != .cancelOldest, checkedLevel(level).total >= incoming.openLots,
      notional(ladder.pages.price(of: level), incoming.openLots) <= free
    {
      return true
    }
    let (band, isFillOrKill) = (fillBand(of: incoming), incoming.flags.timeInForce == .fillOrKill)
    var dryRun = DryRun(wantedLots: incoming.openLots, mayDecrement: !isFillOrKill)
    while level != noSlot, !dryRun.isOver, !isDamaged {
      dryRun.ticks = ladder.pages.price(of: level)
      if !band.contains(dryRun.ticks) { break }
      tryLevel(level, incoming, &dryRun)
      level = ladder.worse(incoming.book, .sell, than: dryRun.ticks)
    }
    lookedAt &+= UInt64(dryRun.steps)
    return dryRun.value <= free || isFillOrKill && dryRun.wantedLots > 0
  }

  /// Meets each order of a level, and then the icebergs again, as they would go to its tail.
  private mutating func tryLevel(_ level: UInt32, _ incoming: borrowing Incoming, _ dryRun: inout DryRun) {
    // Before protocol version 5, no budget limits a dry run, so it consumes a whole level at once where it can.
    if !hasBudgets, !incoming.flags.preventsSelfTrade {
      dryRun.steps &+= 1
      return dryRun.fill(min(Int64(clamping: checkedLevel(level).total), dryRun.wantedLots))
    }
    refreshed.removeAll()
    var (next, metAgain) = (ladder.pages[level].head, 0)
    while !dryRun.isOver {
      let (slot, open, visible): (UInt32, Int64, Int64)
      if next != noSlot {
        guard check(order: next) else { return }
        (slot, open, visible) = (next, orders[next].openLots, orders.visibleLots(next))
        next = orders[next].next
      } else if metAgain < refreshed.count {
        (slot, open) = refreshed[metAgain]
        metAgain += 1
        // Without a budget the slices need no counting.
        visible = hasBudgets ? min(open, orders.terms[orders[slot].terms].displayLots) : open
      } else {
        return
      }
      guard dryRun.steps < budget.stepsMax else { return dryRun.obstacle = .tooManySteps }
      let lots = min(progress.steps &+ dryRun.steps < budget.slicedSteps ? visible : open, dryRun.wantedLots)
      dryRun.steps &+= 1
      if incoming.flags.preventsSelfTrade, orders[slot].account == incoming.account {
        guard incoming.flags.selfTradePrevention == .decrement, dryRun.mayDecrement else {
          if incoming.flags.selfTradePrevention != .cancelOldest { dryRun.obstacle = .fillOrKill }
          continue
        }
        dryRun.wantedLots &-= lots
        if isReducedTooFar(incoming.book, ticks: dryRun.ticks, lots: open &- lots &+ orders[slot].filledLots) {
          continue
        }
      } else {
        dryRun.fill(lots)
      }
      if lots < open, !dryRun.isOver { refreshed.append((slot, open &- lots)) }
    }
  }

  /// The quantity of an order that specifies a quote value, counting hidden quantities. If the book is too thin or the
  /// budget too small, the remainder is valued at the last price. It stays unfilled, which shows the client that the
  /// value was not used up.
  /// - Returns: 0 if there is no order to trade with; nil if the value is less than one lot at the best price.
  @inline(never) mutating func quantity(for value: Int64, _ incoming: borrowing Incoming) -> Int64? {
    let makers = incoming.side.opposite
    var (lots, left, last, met): (Int64, Int64, Int64, Int) = (0, value, 0, 0)
    let skipsOwn = incoming.flags.selfTradePrevention == .cancelOldest
    let byOrder = hasBudgets || skipsOwn
    defer { lookedAt &+= UInt64(met) }
    var level = ladder.best(incoming.book, makers)
    while level != noSlot, met < budget.stepsMax {
      let ticks = ladder.pages.price(of: level)
      var slot = ladder.pages[level].head
      while slot != noSlot, met < budget.stepsMax {
        guard check(order: slot) else { return nil }
        let maker = orders[slot]
        (slot, met) = (byOrder ? maker.next : noSlot, met + 1)
        if skipsOwn, maker.account == incoming.account { continue }
        let available = byOrder ? maker.openLots : Int64(clamping: checkedLevel(level).total)
        let taken = min(available, left / ticks)
        (lots, left, last) = (lots &+ taken, left &- taken &* ticks, ticks)
        if taken < available { return lots == 0 ? nil : lots }
      }
      level = ladder.worse(incoming.book, makers, than: ticks)
    }
    return last == 0 ? 0 : lots &+ left / last
  }
}
