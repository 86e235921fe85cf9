import OrderBook
import Primitives

/// Checks that an accepted stop order is never lost without a valid cause, from protocol version 5 on.
///
/// A stop may close only because:
/// - it has traded, or the other leg of its list has traded or triggered;
/// - the book is empty, or its account's balance is used up;
/// - its time in force or self-trade prevention requires it;
/// - the working order of its list has closed without being filled;
/// - its owner or an admin has cancelled it, or its owner has replaced it.
///
/// A stop's quantity shrinks no more than its working order's fills and the account's balance require.
///
/// The checker does not trust the reason in an event: it verifies the cause in its own books and balances. A void stop
/// appears in no final entry, so `OutcomesChecker` checks its outcome.
struct StopsChecker: Checker {
  let name = "stops"
  private typealias Item = FinalOrders.Item

  private var orders = FinalOrders()
  private var accounts = FinalAccounts()
  private var requests = FinalRequests()
  /// The buyer whose balance has limited the newest fill of this entry. A self-trade may have refunded it since.
  private var exhausted: Dot?

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    requests.begin(item)
    exhausted = nil
    for event in item.events {
      if orders.hasRules5, let stop = event.subjects.first.flatMap({ orders[$0] }), stop.order.isStop,
        let text = objection(to: event, of: stop, item, world)
      {
        return "\(item.dot): the stop \(stop.dot) \(text)"
      }
      if case .filled(let fill) = event, let taker = orders[fill.taker] {
        let isLimited = fill.makerOpenLots > 0 && coveredLots(of: taker, at: fill.priceTicks) == fill.quantityLots
        exhausted = isLimited ? taker.dot : nil
      }
      orders.follow(event, of: item)
      requests.follow(event, of: item)
      // `FundsChecker` reports wrong balances.
      _ = accounts.follow(event, of: item)
    }
    orders.finish(item)
    requests.finish(item)
    return nil
  }

  /// No stop has left a book without an event.
  mutating func end(_ world: Simulation) -> String? {
    let stops = orders.recent.filter(\.order.isStop)
    for node in world.nodes {
      let lost = world.readNewestFinalBook(of: node) { book in
        stops.filter { book.order($0.dot)?.openLots != $0.openLots }
      }
      if let stop = lost?.first { return "\(node.name) lacks the stop \(stop.dot) of \(stop.openLots) lots" }
    }
    return nil
  }

  /// - Parameter stop: as it is before the event.
  private func objection(to event: EngineEvent, of stop: Item, _ entry: FinalEntry, _ world: Simulation) -> String? {
    switch event {
    case .cancelled(_, let cause, _):
      return isTrue(cause, of: stop, entry, world) ? nil : "ends as \(cause), which is untrue or may end no stop"
    case .expired:
      return stop.order.timeInForce == .goodTillDate && stop.order.expiry <= entry.entry.stamp ? nil : "expires early"
    case .reduced:
      return meetsOwnOrder(stop) || orders.otherLeg(of: stop).map(meetsOwnOrder) == true
        ? nil : "is reduced without a self-trade"
    case .adjusted(_, let ticks, let lots, _):
      let isUnbacked = stop.order.side == .buy && stop.limitTicks == 0
      let covered = isUnbacked ? coveredLots(of: stop, at: ticks) : .max
      let due = stop.phase == .held ? lotsAtRelease(of: stop) : min(stop.openLots, covered)
      return lots == due ? nil : "keeps \(lots) of \(stop.openLots) lots, but should keep \(due)"
    default: return nil
    }
  }

  private func isTrue(_ cause: CancelCause, of stop: Item, _ entry: FinalEntry, _ world: Simulation) -> Bool {
    switch cause {
    case .market, .immediateOrCancel, .fillOrKill, .priceBand, .tooManySteps, .insufficientFunds:
      stop.phase == .taking && isTrue(cause, ofTaker: stop)
    case .selfTrade: meetsOwnOrder(stop)
    case .otherLeg: orders.otherLeg(of: stop).map { wins($0, entry, world) } ?? false
    case .workingOrderEnded: orders.workingOrder(of: stop)?.cancelCause != nil
    case .releaseUnfunded: orders.workingOrder(of: stop)?.openLots == 0 && lotsAtRelease(of: stop) == 0
    default: requests.explains(cause, of: stop, entry, orders)
    }
  }

  // MARK: Takers

  private func isTrue(_ cause: CancelCause, ofTaker stop: Item) -> Bool {
    let (makers, band) = (orders.makers(for: stop), orders.band(of: stop))
    let others = makers.filter { stop.order.selfTradePrevention == .none || $0.order.account != stop.order.account }
    // The fills that it would make without bands and with enough money.
    var (missing, value, leavesBand) = (stop.openLots, Int128(0), false)
    for maker in others where missing > 0 {
      let lots = min(missing, maker.openLots)
      (missing, value) = (missing - lots, value + Int128(lots) * Int128(maker.limitTicks))
      if !band.contains(maker.limitTicks) { leavesBand = true }
    }
    let startsOutside = makers.first.map { !band.contains($0.limitTicks) } ?? false
    let isUnbacked = stop.order.side == .buy && stop.limitTicks == 0
    switch (cause, stop.order.timeInForce) {
    case (.market, _): return stop.limitTicks == 0 && makers.isEmpty
    case (.immediateOrCancel, .immediateOrCancel): return makers.isEmpty
    case (.priceBand, .immediateOrCancel): return startsOutside
    case (.priceBand, .fillOrKill): return startsOutside || leavesBand
    case (.fillOrKill, .fillOrKill): return missing > 0 || others.count < makers.count
    // `ConservationChecker` counts the steps.
    case (.tooManySteps, .fillOrKill): return !makers.isEmpty
    case (.insufficientFunds, .fillOrKill): return isUnbacked && coveredLots(of: stop, at: 1) < value
    case (.insufficientFunds, _):
      guard isUnbacked, let best = makers.first else { return false }
      return exhausted == stop.dot || coveredLots(of: stop, at: min(best.limitTicks, band.upperBound)) == 0
    default: return false
    }
  }

  /// Whether the order crosses one of its own account, and the taker of the two prevents that at this order's cost.
  private func meetsOwnOrder(_ item: Item) -> Bool {
    orders.opposites(of: item).contains { other in
      let (maker, taker) = item.phase == .resting ? (item, other) : (other, item)
      let sparing: SelfTradePrevention = item.phase == .resting ? .cancelNewest : .cancelOldest
      return other.order.account == item.order.account && maker.phase == .resting && taker.phase == .taking
        && taker.allows(maker.limitTicks) && ![.none, sparing].contains(taker.order.selfTradePrevention)
    }
  }

  // MARK: Lists

  /// A leg trades or triggers just after it has ended the other one. `TriggersChecker` checks the trigger's price.
  private func wins(_ leg: Item, _ entry: FinalEntry, _ world: Simulation) -> Bool {
    world.isQueued(leg.dot)
      || entry.events.contains {
        switch $0 {
        case .filled(let fill): fill.maker == leg.dot
        case .triggered(leg.dot): true
        case .reduced(leg.dot, _, _), .cancelled(leg.dot, .selfTrade, _): meetsOwnOrder(leg)
        // The entry that has queued the leg brings a cancel of the list.
        case .cancelled(leg.dot, .tombstone, _): requests.explains(.tombstone, of: leg, entry, orders)
        default: false
        }
      }
  }

  /// The lots that a held stop must keep when its working order is filled.
  private func lotsAtRelease(of stop: Item) -> Int64 {
    guard let working = orders.workingOrder(of: stop), working.openLots == 0, working.cancelCause == nil else {
      return stop.openLots
    }
    let own = coveredLots(of: stop, at: stop.limitTicks)
    let other = orders.otherLeg(of: stop).flatMap { $0.cancelCause == .releaseRefused ? nil : $0 }
    let both = min(own, other.map { coveredLots(of: $0, at: $0.limitTicks) } ?? .max)
    guard stop.order.side != working.order.side else {
      // It is no exit, so it cannot shrink. A take-profit also ends with its stop-loss.
      return (stop.order.protection.isTakeProfit ? both : own) < stop.openLots ? 0 : stop.openLots
    }
    let planned = Int128(working.filledLots + working.reducedLots)
    let share = Int128(stop.openLots + stop.reducedLots) * Int128(working.filledLots) / planned
    return min(stop.openLots, max(1, Int64(share)), both)
  }

  private func coveredLots(of item: Item, at ticks: Int64) -> Int64 { accounts.coveredLots(of: item.order, at: ticks) }
}
