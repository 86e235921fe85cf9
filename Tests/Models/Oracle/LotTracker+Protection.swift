import OrderBook
import Primitives

/// What the tracker knows of stops and lists: when an order may enter, and which orders must end together.
extension LotTracker {
  // MARK: Stops

  mutating func wait(_ dot: Dot, _ lots: Int64, _ event: EngineEvent, _ place: Place) throws(Mistake) {
    let stop = try account(dot, event)
    try expect(stop.order.isStop && !stop.isTriggered && stop.open == lots && stop.place == nil, "\(event): \(stop)")
    let ticks = lastTrade[stop.order.instrument] ?? 0
    try change(dot, event) {
      ($0.isWaiting, $0.place, $0.keepsRest) = (true, place, false)
      if !$0.order.protection.isTrailing, $0.isReached(at: ticks) { $0.reached = (place, ticks) }
    }
  }

  mutating func track(_ dot: Dot, _ event: EngineEvent) throws(Mistake) {
    let stop = try account(dot, event)
    let ticks = stop.reached?.ticks ?? lastTrade[stop.order.instrument] ?? 0
    try expect(
      stop.order.protection.isTrailing && stop.isWaiting && !stop.isHeld && stop.extremeTicks == nil,
      "\(event): \(stop)")
    try expect(stop.order.stopPriceTicks == 0 || stop.isReached(at: ticks), "\(event), but its price was not reached")
    try change(dot, event) { ($0.extremeTicks, $0.reached) = (ticks, nil) }
  }

  mutating func trigger(_ dot: Dot, _ event: EngineEvent) throws(Mistake) {
    let stop = try account(dot, event)
    try expect(stop.order.isStop && !stop.isTriggered && !stop.isHeld, "\(event): \(stop)")
    try expect(stop.order.protection.isTrailing == (stop.extremeTicks != nil), "\(event), but it does not track")
    try checkTurn(stop, event)
    try checkOtherLeg(of: stop, event)
    try change(dot, event) {
      ($0.isWaiting, $0.isTriggered, $0.place, $0.extremeTicks) = (false, true, nil, nil)
      ($0.reached, $0.isQueued, $0.keepsRest) = (nil, false, true)
    }
  }

  /// Moves the extremes of trailing stops, and notes which stops the trade reaches.
  mutating func showToStops(_ fill: Fill, _ now: Place) {
    let ticks = fill.priceTicks
    for index in openIndices {
      var stop = accounts[index]
      guard stop.isWaiting, !stop.isHeld, stop.reached == nil, stop.order.instrument == fill.instrument else {
        continue
      }
      if let old = stop.extremeTicks {
        stop.extremeTicks = old == 0 ? ticks : stop.order.side == .sell ? max(old, ticks) : min(old, ticks)
      }
      if stop.isReached(at: ticks) { stop.reached = (now, ticks) }
      accounts[index] = stop
    }
  }

  /// Stops are triggered in the order in which trades reached them; of one trade's, the one that waited longest first.
  /// In a queue, that order holds within each account.
  private func checkTurn(_ stop: Account, _ event: EngineEvent) throws(Mistake) {
    let isReached = stop.isWaiting ? stop.reached != nil : stop.isReached(at: lastTrade[stop.order.instrument] ?? 0)
    try expect(isReached, "\(event), but its price was not reached")
    for other in due(in: stop.order.instrument) {
      try expect(progress.servesQueue || !other.isQueued, "\(event), but \(other.dot) is queued")
      guard !progress.servesQueue || other.order.account == stop.order.account else { continue }
      if let turn = stop.turn, let otherTurn = other.turn { try expect(turn <= otherTurn, "\(event) out of turn") }
    }
  }

  // MARK: Lists

  mutating func hold(_ dot: Dot, _ event: EngineEvent, _ place: Place) throws(Mistake) {
    let order = try account(dot, event)
    try expect(
      order.order.protection.role?.isHeldAtFirst == true && order.status == .open && order.place == nil,
      "\(event): \(order)")
    try change(dot, event) { ($0.isWaiting, $0.isHeld, $0.place) = (true, true, place) }
  }

  mutating func release(_ dot: Dot, _ event: EngineEvent) throws(Mistake) {
    let order = try account(dot, event)
    try expect(order.isHeld, "\(event): \(order)")
    try expect(workingOrder(of: order)?.status == .filled, "\(event), but its working order is not filled")
    try change(dot, event) { ($0.isWaiting, $0.isHeld, $0.place, $0.keepsRest) = (false, false, nil, true) }
  }

  /// A leg trades or triggers only after the other one has ended without a trade.
  func checkOtherLeg(of order: Account, _ event: EngineEvent) throws(Mistake) {
    guard let other = otherLeg(of: order) else { return }
    try expect(other.status == .cancelled && other.lots.filled == 0, "\(event), but its other leg is \(other)")
  }

  /// Between entries, an open order has not outlived the order that it depends on.
  func checkList(of order: Account) throws(Mistake) {
    guard let role = order.order.protection.role, order.status != .pending else { return }
    if role.isHeldAtFirst {
      let working = workingOrder(of: order)?.status ?? .rejected
      try expect(order.isHeld ? !working.isTerminal : working == .filled, "\(order), its working order is \(working)")
    }
    guard let other = otherLeg(of: order) else { return }
    // Under rules 5 a stop-loss outlives a target that has ended at their release.
    let isStopLoss = order.order.isStop && !order.order.protection.isTakeProfit
    if budget != .unlimited, isStopLoss, !order.isHeld, other.isHeld, other.status.isTerminal { return }
    // Like a fill, a decrement wins against a trigger by the same incoming order.
    let hasWon =
      order.isTriggered || order.isQueued || order.lots.filled > 0
      || order.lots.reduced > other.lots.reduced && other.status.isTerminal
    try expect(other.status.isTerminal == hasWon, "\(order), but its other leg is \(other)")
    try expect(hasWon || other.open == order.open, "\(order), but its other leg has \(other.open)")
  }

  private func otherLeg(of order: Account) -> Account? {
    order.order.protection.role.flatMap { $0.isLeg ? self[$0.otherLeg(of: order.dot)] : nil }
  }

  private func workingOrder(of order: Account) -> Account? {
    order.order.protection.role.flatMap { self[$0.kind.roles[0].order(of: $0.list(of: order.dot))] }
  }
}

extension LotTracker.Account {
  /// Sorts the stops that a trade has reached while they waited; nil for other orders.
  fileprivate var turn: (entry: Int, step: Int, since: Int, dot: Dot)? {
    guard let trade = reached?.place, let place, trade != place else { return nil }
    return (trade.entry, trade.step, place.entry, dot)
  }

  /// Whether a trade triggers the stop, or makes it track. A price of 0 is no trade.
  fileprivate func isReached(at ticks: Int64) -> Bool {
    if ticks == 0 { return false }
    guard let extreme = extremeTicks else {
      let rises = order.protection.isTakeProfit ? order.side == .sell : order.side == .buy
      return rises ? ticks >= order.stopPriceTicks : ticks <= order.stopPriceTicks
    }
    return Int128(abs(ticks - extreme)) * 10_000 >= Int128(extreme) * Int128(order.protection.trailingBasisPoints)
  }
}
