import OrderBook
import Primitives

/// The cases in which protocol version 7 judges a market buy. The oracle counts them, so a test can require each.
enum MarketBuyBranch: CaseIterable, Sendable {
  // Rejected
  case uncovered, uncoveredFillOrKill, uncoveredPastIceberg, uncoveredPastOwnOrder, uncoveredAfterDecrement

  // Accepted, although the balance does not cover the whole quantity at the best price
  case bookRunsOut, bandEndsIt, stepsEndIt, selfTradeEndsIt, isKilled
}

/// Protocol version 7: the oracle lets a new market buy trade on a copy of itself, where trades cost nothing.
extension Oracle {
  /// Whether the fills that a new order would make cost more than the account has free.
  mutating func isUncoveredMarketBuy(_ order: RestingOrder, _ book: Int) -> Bool {
    guard hasVersion7, order.type == .market, order.openLots > 0, let money = budget(of: order, book) else {
      return false
    }
    let instrument = books[book].instrument
    var trial = self
    trial.events = []
    trial.books[book].instrument.funding = nil
    trial.minimumOfTrial = instrument.funding?.minNotional
    trial.enter(order, book, depth: 0)
    var cost = Wide.zero
    for case .filled(let fill) in trial.events { cost = cost + instrument.worth(fill.priceTicks, fill.quantityLots) }
    if cost > money {
      countRejection(of: order, trial.events)
    } else if let best = books[book].resting[Side.sell.int].first,
      instrument.worth(best.priceTicks, order.openLots) > money
    {
      countAcceptance(of: order, trial.events)
    }
    return cost > money
  }

  private mutating func countRejection(of order: RestingOrder, _ events: [EngineEvent]) {
    count(order.timeInForce == .fillOrKill ? .uncoveredFillOrKill : .uncovered)
    for event in events {
      if case .refreshed = event { count(.uncoveredPastIceberg) }
      if case .reduced = event { count(.uncoveredAfterDecrement) }
      if case .cancelled(let dot, .selfTrade, _) = event, dot != order.dot { count(.uncoveredPastOwnOrder) }
    }
  }

  private mutating func countAcceptance(of order: RestingOrder, _ events: [EngineEvent]) {
    for case .cancelled(order.dot, let cause, _) in events {
      if cause == .market { count(.bookRunsOut) }
      if cause == .priceBand { count(.bandEndsIt) }
      if cause == .tooManySteps { count(.stepsEndIt) }
      if cause == .selfTrade { count(.selfTradeEndsIt) }
      if cause == .fillOrKill { count(.isKilled) }
    }
  }

  private mutating func count(_ branch: MarketBuyBranch) { tally.marketBuys[branch, default: 0] += 1 }
}
