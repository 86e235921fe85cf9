import OrderBook

/// Counters of final events in runs with an operator. They show whether the operator's controls blocked any commands.
package enum ControlCount: String, CaseIterable, Sendable {
  case freezes
  /// Rejected, or cancelled by the freeze.
  case frozenOrders = "frozen_orders"
  case frozenVoidOrders = "frozen_void_orders"
  case frozenTransfers = "frozen_transfers"
  case atCap = "at_cap"
  case rebates
  case offStep = "off_step"
  case outsideBand = "outside_band"
  case endedByBand = "ended_by_band"
  case postOnly = "post_only"
  case invalidTerms = "invalid_terms"

  fileprivate init?(_ event: EngineEvent, of command: EngineCommand?) {
    switch (event, command) {
    case (.done, .account(let change)?) where change.isFrozen == true: self = .freezes
    case (.cancelled(_, .frozen, _), .order?): self = .frozenVoidOrders
    case (.rejected(_, .frozen, _), .transfer?): self = .frozenTransfers
    case (.cancelled(_, .frozen, _), _), (.rejected(_, .frozen, _), _): self = .frozenOrders
    case (.rejected(_, .tooManyOrders, _), _): self = .atCap
    case (.filled(let fill), _) where fill.fees.maker.isNegative: self = .rebates
    case (.rejected(_, .offPriceStep, _), _), (.rejected(_, .offQuantityStep, _), _): self = .offStep
    case (.rejected(_, .outsidePriceBand, _), _): self = .outsideBand
    case (.cancelled(_, .priceBand, _), _): self = .endedByBand
    case (.rejected(_, .wouldTrade, _), .order(let order)?) where !order.postOnly: self = .postOnly
    case (.rejected(_, .invalidTerms, _), _): self = .invalidTerms
    default: return nil
    }
  }
}

extension Simulation {
  /// - Complexity: O(final events).
  package var controlCounts: [ControlCount: Int] {
    var counts: [ControlCount: Int] = [:]
    for item in history.entries {
      for event in item.countedEvents {
        if let count = ControlCount(event, of: item.entry.command) { counts[count, default: 0] += 1 }
      }
    }
    return counts
  }
}
