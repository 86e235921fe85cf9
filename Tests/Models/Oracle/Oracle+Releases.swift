import OrderBook
import Primitives

/// Rules 5: a list was judged when it was placed, so its release only fits the held orders to the book and the balance.
extension Oracle {
  /// An amend or a decrement has taken lots off an order.
  mutating func noteReduction(of order: RestingOrder, by lots: Int64, _ branch: StopBranch) {
    guard hasBudgets, lots > 0, order.isWorking || order.isHeld else { return }
    reducedLots[order.dot, default: 0] += lots
    count(branch)
  }

  /// Ends the held orders that cannot start, and shrinks exits.
  /// - Returns: the others.
  mutating func fit(_ held: [RestingOrder], after working: RestingOrder, _ book: Int) -> [RestingOrder] {
    let refused = held.filter { $0.postOnly && (wouldTrade($0, book) || $0.isLeg && books[book].isTooGoodToTake($0)) }
    for order in refused { count(wouldTrade(order, book) ? .targetCrosses : .targetBlocks) }
    cancel(refused, .releaseRefused)
    var left = held.filter { !refused.contains($0) }
    if left.first?.side == working.side.opposite { left = shrink(exits: left, after: working, book) }
    var unfunded = left.filter { lacksFunds($0, quoteValue: 0, book) }
    for order in unfunded { count(order.isStopLoss ? .stopLossUnfunded : .otherMemberUnfunded) }
    if unfunded.contains(where: \.isStopLoss) { unfunded = left }
    cancel(unfunded, .releaseUnfunded)
    left.removeAll(where: unfunded.contains)
    for order in left {
      reducedLots[order.dot] = nil
      count(.loneLeg, if: left.count < held.count)
      countWaivedTerms(of: order, book)
    }
    return left
  }

  private mutating func shrink(exits: [RestingOrder], after working: RestingOrder, _ book: Int) -> [RestingOrder] {
    let (open, reduced) = (exits[0].openLots, reducedLots[exits[0].dot, default: 0])
    let filled = Int128(working.filledLots)
    let share = Int64(Int128(open + reduced) * filled / (filled + Int128(reducedLots[working.dot, default: 0])))
    let wanted = min(open, max(1, share))
    let lots = exits.reduce(wanted) { covered($0, of: $1, book) }
    guard lots > 0 else {
      count(.exitsUnfunded)
      cancel(exits, .releaseUnfunded)
      return []
    }
    count(share == 0 ? .shrunkToOneLot : .shrunkInProportion, if: wanted < open)
    count(.shrunkAfterOwnReduction, if: wanted < open && reduced > 0)
    count(working.side == .buy ? .sellShrunkToBalance : .buyShrunkToBalance, if: lots < wanted)
    guard lots < open else { return exits }
    return exits.map { exit in
      var exit = exit
      exit.openLots = lots
      events.append(.adjusted(order: exit.dot, priceTicks: exit.priceTicks, openLots: lots, reducedLots: open - lots))
      return exit
    }
  }

  private mutating func countWaivedTerms(of order: RestingOrder, _ book: Int) {
    count(.releasedBelowMinimum, if: isBelowMinimum(order, quoteValue: 0, book))
    count(.releasedOutsideBand, if: !books[book].allowsLimit(of: order))
    count(.releasedOffStep, if: books[book].offStep(order.priceTicks, order.openLots) != nil)
    guard let adopted = budgets?.stamp else { return }
    count(.heldBeforeAdoption, if: waiting.contains { $0.order.dot == order.dot && $0.key.stamp < adopted })
  }
}
