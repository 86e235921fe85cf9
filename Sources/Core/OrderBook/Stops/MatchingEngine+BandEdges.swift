import Primitives

/// Keeps a triggered stop open when a price band holds it back.
/// - Source: `docs/reference/matching.md`.
extension MatchingEngine {
  /// A band lets an order neither trade further nor rest at its limit. A stop rests at the edge; other orders end.
  /// - Parameter band: that of its fills when it entered. Its own fills must not move the edge.
  @inline(never) mutating func halt(_ incoming: inout Incoming, at band: ClosedRange<Int64>, _ tape: inout EventTape) {
    guard hasBudgets, incoming.flags.isStop, incoming.flags.timeInForce.rests, seam(.stopRest, true) else {
      return kill(incoming, .priceBand, &tape)
    }
    let (book, side, open) = (incoming.book, incoming.side, incoming.openLots)
    let edge = side == .sell ? band.lowerBound : min(band.upperBound, bounds.priceTicksMax)
    var ticks = side == .sell ? max(incoming.limitTicks, edge) : min(incoming.limitTicks, edge)
    if hasVersion6 {
      // Its own fills may have moved the band in which the other side can take it.
      let takers = books[book].terms.bands.fillPrices(of: side.opposite, lastTradeTicks: books[book].lastTradeTicks)
      ticks = side == .sell ? max(ticks, takers.lowerBound) : min(ticks, takers.upperBound)
      if !crosses(book, side, ticks), isNotionalTooLarge(ticks, open) { return kill(incoming, .priceBand, &tape) }
    }
    if crosses(book, side, ticks) || blocksTakers(book, side, ticks) || isNotionalTooLarge(ticks, open) {
      incoming.hasEntered = true
      return park(&incoming, stopTicks: 0, in: .stalled, at: Queue.onlyLevelTicks)
    }
    if spendsFreely(incoming) {
      let lots = min(open, coveredLots(book, incoming.account, side, ticks))
      guard lots > 0 else { return kill(incoming, .insufficientFunds, &tape) }
      incoming.openLots = lots
      incoming.balance = ledger.find(incoming.account, books.tender(book, side).asset)
    }
    incoming.limitTicks = ticks
    let left = incoming.openLots
    tape.append(.adjusted(order: incoming.dot, priceTicks: ticks, openLots: left, reducedLots: open - left))
    rest(incoming)
    tape.append(.rested(order: incoming.dot, openLots: left))
  }

  /// In protocol version 6, a stop stalls only behind an opposite order whose price is too good for the band. After
  /// each command, the stops that no such order blocks any more enter again, the oldest first.
  /// - Parameter account: that of the entry, if it has one.
  /// - Complexity: O(instruments), plus the stops that it wakes.
  @inline(never) mutating func enterUnblocked(by account: UInt64?, _ tape: inout EventTape) {
    guard hasVersion6, !progress.isEstimate else { return }
    // That binds only the entry's own order.
    progress.mustYield = false
    for book in 0..<books.count where books[book].status == .trading {
      while let slot = oldestStalled(in: book), !isBlocked(orders[slot].side, in: book) { wake(slot) }
    }
    if triggered.count != 0 { enterTriggered(by: account, &tape) }
  }

  private func isBlocked(_ side: Side, in book: UInt32) -> Bool {
    let best = ladder.best(book, side.opposite)
    return best != noSlot && blocksTakers(book, side.opposite, ladder.pages.price(of: best))
  }

  /// In protocol version 5, each trade lets the stalled stops enter again, the oldest first.
  @inline(never) mutating func wakeStalled(in book: UInt32) {
    while progress.wokenStops < budget.wokenStopsMax, let slot = oldestStalled(in: book) {
      wake(slot)
      progress.wokenStops &+= 1
    }
  }

  private func oldestStalled(in book: UInt32) -> UInt32? {
    let level = stops.best(Queue.stalled.row(of: book), Queue.stalled.ladderSide)
    return level != noSlot && check(order: stops.pages[level].head) ? stops.pages[level].head : nil
  }

  private mutating func wake(_ slot: UInt32) {
    remove(slot)
    reserve(forTriggered: slot, true)
    triggered.append(slot)
  }
}
