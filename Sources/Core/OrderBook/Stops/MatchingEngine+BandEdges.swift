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
    let ticks = side == .sell ? max(incoming.limitTicks, edge) : min(incoming.limitTicks, edge)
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

  /// A trade moves the band, so the stalled stops enter again, the oldest first.
  @inline(never) mutating func wakeStalled(in book: UInt32) {
    while progress.wokenStops < budget.wokenStopsMax, !isEmpty(.stalled, of: book) {
      let slot = stops.pages[stops.best(Queue.stalled.row(of: book), Queue.stalled.ladderSide)].head
      remove(slot)
      reserve(forTriggered: slot, true)
      triggered.append(slot)
      progress.wokenStops &+= 1
    }
  }
}
