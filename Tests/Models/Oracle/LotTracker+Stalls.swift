import OrderBook
import Primitives

/// What the tracker knows of stops that a band holds back.
///
/// No event says that a stop stalls, wakes or stalls again. So the tracker accepts a stall only if the book explained
/// it at some moment, and again after each trade (protocol version 5) or command (version 6). Until its next event,
/// such a stop may also be in the queue.
extension LotTracker {
  private var wakesMax: Int { max(1, budget.stepsMax / 10) }

  /// The stops that may be stalled, oldest first.
  var stalled: [Account] {
    bands.isEmpty ? [] : openIndices.filter { accounts[$0].mayBeStalled }.map { accounts[$0] }
  }

  func hasStalled(in instrument: Dot) -> Bool { stalled.contains { $0.order.instrument == instrument } }

  /// The book has shrunk a held order, or has moved a stop to the edge.
  mutating func adjust(
    _ dot: Dot, _ event: EngineEvent, ticks: Int64, lots: Int64, reduced: Int64
  ) throws(Mistake) {
    let order = try account(dot, event)
    try expect(budget != .unlimited && lots > 0 && reduced >= 0 && order.open - lots == reduced, "\(event): \(order)")
    if order.isHeld {
      try expect(ticks == order.priceTicks && reduced > 0, "\(event): \(order)")
    } else {
      try expect(order.isTakingStop && isHeldBack(order), "\(event), but no band holds back \(order)")
      let mayRest = ticks == edge(for: order) && !mustStall(order) && Int128(ticks) * order.lots.open < 1 << 96
      try expect(mayRest, "\(event), but it cannot rest there: \(order)")
    }
    try change(dot, event) {
      ($0.priceTicks, $0.open) = (ticks, lots)
      $0.lots.reduced += Int128(reduced)
    }
  }

  /// Marks the stops that would stall if it were their turn now.
  mutating func markStalled() {
    guard budget != .unlimited, !bands.isEmpty else { return }
    for index in openIndices where accounts[index].isTakingStop && mustStall(accounts[index]) {
      if accounts[index].isQueued { progress.unseenStepsMax += 1 }
      (accounts[index].mayBeStalled, accounts[index].isQueued) = (true, false)
      progress.woken.remove(accounts[index].dot)
    }
    guard hasVersion6 else { return }
    // A stop that wakes takes a step without an event.
    for stop in stalled where !isBlocked(stop) && progress.woken.insert(stop.dot).inserted {
      progress.unseenStepsMax += 1
    }
  }

  /// Each stop that a trade wakes may take a step without an event.
  mutating func wakeStalled(in instrument: Dot) {
    for stop in stalled where stop.order.instrument == instrument {
      progress.woken.insert(stop.dot)
      progress.wakes += 1
      if progress.wakes <= wakesMax { progress.unseenStepsMax += 1 }
    }
  }

  func checkWoken() throws(Mistake) {
    guard !progress.woken.isEmpty, progress.wakes <= wakesMax, !mayHaveSpentBudget else { return }
    for stop in stalled { try expect(!progress.woken.contains(stop.dot), "\(stop.dot) stays stalled after a trade") }
  }

  /// Stops wake once per command. A stop that they unblock in turn wakes with the next command.
  func checkUnblocked(after entry: Entry) throws(Mistake) {
    guard entry.command != nil, !progress.hasResumedStop else { return }
    let stops = stalled.filter { !halted.contains($0.order.instrument) && !backlog.contains($0.order.instrument) }
    let blocked = stops.filter(isBlocked).map(\.order.instrument)
    for stop in stops {
      try expect(blocked.contains(stop.order.instrument), "\(stop.dot) stays stalled, although nothing blocks it")
    }
  }

  // MARK: Bands

  /// Whether an order of the other side is too good for the stop's band.
  private func isBlocked(_ stop: Account) -> Bool {
    var unlimited = stop
    unlimited.priceTicks = 0
    return makers(for: unlimited).contains(where: blocksTakers)
  }

  private func mustStall(_ stop: Account) -> Bool {
    guard isHeldBack(stop) else { return false }
    var moved = stop
    moved.priceTicks = edge(for: stop)
    if nextFill(of: moved) != nil { return true }
    return !hasVersion6 && (blocksTakers(moved) || Int128(moved.priceTicks) * stop.lots.open >= 1 << 96)
  }

  private func isHeldBack(_ stop: Account) -> Bool {
    nextFill(of: stop).map { !band(of: stop).contains($0) } ?? (stop.priceTicks != 0 && blocksTakers(stop))
  }

  private func edge(for stop: Account) -> Int64 {
    let own = band(of: stop)
    let takers = hasVersion6 ? band(ofTakersOf: stop) : own
    if stop.order.side == .sell { return max(stop.priceTicks, own.lowerBound, takers.lowerBound) }
    return min(stop.priceTicks == 0 ? Limits.priceTicksMax : stop.priceTicks, own.upperBound, takers.upperBound)
  }

  /// A taker's own fills do not move its band.
  private func band(of taker: Account) -> ClosedRange<Int64> {
    let instrument = taker.order.instrument
    let ticks = progress.sweep?.taker == taker.dot ? progress.sweep?.referenceTicks : lastTrade[instrument]
    return bands[instrument, default: PriceBands()].fillPrices(of: taker.order.side, lastTradeTicks: ticks ?? 0)
  }

  private func band(ofTakersOf maker: Account) -> ClosedRange<Int64> {
    let (instrument, side) = (maker.order.instrument, maker.order.side.opposite)
    return bands[instrument, default: PriceBands()].fillPrices(of: side, lastTradeTicks: lastTrade[instrument] ?? 0)
  }

  private func blocksTakers(_ maker: Account) -> Bool {
    let band = band(ofTakersOf: maker)
    return maker.order.side == .buy ? maker.priceTicks > band.upperBound : maker.priceTicks < band.lowerBound
  }

  private func nextFill(of taker: Account) -> Int64? {
    let prices = makers(for: taker).map(\.priceTicks)
    return taker.order.side == .buy ? prices.min() : prices.max()
  }
}

extension LotTracker.Account {
  /// A triggered stop that may rest, and does not yet.
  fileprivate var isTakingStop: Bool { isTriggered && keepsRest && order.timeInForce.rests }
}
