import OrderBook
import Primitives

/// Checks that a stop, take-profit or trailing stop triggers exactly when the final trades require it. Only the budget
/// of matching steps may delay a stop.
///
/// Each trailing stop's extreme price in the nodes' final books must also match those trades. To be independent of the
/// engine, the checker keeps an extreme price for each order, and compares products of prices. The engine does neither.
struct TriggersChecker: Checker {
  let name = "triggers"

  private struct Stop {
    let dot: Dot
    let order: Order
    /// Nil until it tracks; then 0 until the first trade.
    var extremeTicks: Int64?
    var wasReportedTracking = false
    /// The price of the trade that must trigger it.
    var dueAtTicks: Int64?

    mutating func follow(tradeAt ticks: Int64) {
      guard dueAtTicks == nil else { return }
      let isSell = order.side == .sell
      guard let before = extremeTicks else {
        let waitsForFall = isSell != order.protection.isTakeProfit
        guard waitsForFall ? ticks <= order.stopPriceTicks : ticks >= order.stopPriceTicks else { return }
        if order.protection.isTrailing { extremeTicks = ticks } else { dueAtTicks = ticks }
        return
      }
      let extreme = before == 0 ? ticks : isSell ? max(before, ticks) : min(before, ticks)
      extremeTicks = extreme
      let retreat = Int128(isSell ? extreme - ticks : ticks - extreme)
      if retreat * 10_000 >= Int128(extreme) * Int128(order.protection.trailingBasisPoints) { dueAtTicks = ticks }
    }
  }

  /// Stops that wait, oldest first.
  private var stops: [Stop] = []
  /// Stops that are accepted and have not been triggered. Looked up only, like the next.
  private var orderByDot: [Dot: Order] = [:]
  private var lastTicksByInstrument: [Dot: Int64] = [:]
  private var samples = 0

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    for event in item.events {
      if let text = follow(event, of: item) { return "\(item.dot): \(text)" }
    }
    guard !item.events.isEmpty else { return nil }
    for stop in stops {
      if let ticks = stop.dueAtTicks, !world.isQueued(stop.dot) {
        return "\(item.dot): a trade at \(ticks) does not trigger \(stop.dot)"
      }
      if stop.extremeTicks != nil, !stop.wasReportedTracking {
        return "\(item.dot): \(stop.dot) does not begin to track"
      }
    }
    return nil
  }

  private mutating func follow(_ event: EngineEvent, of item: FinalEntry) -> String? {
    switch event {
    case .accepted(let dot):
      if let order = item.order(dot), order.type == .stop || order.type == .stopLimit { orderByDot[dot] = order }
    case .waiting(let dot, _):
      if !stops.contains(where: { $0.dot == dot }), let stop = begin(dot) { stops.append(stop) }
    case .tracking(let dot):
      guard let index = stops.firstIndex(where: { $0.dot == dot }), stops[index].extremeTicks != nil,
        !stops[index].wasReportedTracking
      else { return "\(dot) begins to track, but no trade says so" }
      stops[index].wasReportedTracking = true
    case .triggered(let dot):
      let stop = stops.first { $0.dot == dot } ?? begin(dot)
      end(dot)
      guard stop?.dueAtTicks == nil else { return nil }
      return "\(dot) is triggered, but no trade says so" + (stop?.extremeTicks.map { "; its extreme is \($0)" } ?? "")
    case .cancelled(let dot, _, _), .expired(let dot, _): end(dot)
    case .filled(let fill):
      lastTicksByInstrument[fill.instrument] = fill.priceTicks
      for index in stops.indices where stops[index].order.instrument == fill.instrument {
        stops[index].follow(tradeAt: fill.priceTicks)
      }
    case .held, .released, .rested, .refreshed, .reduced, .amended, .rejected, .instrumentDefined, .sized, .done,
      .adjusted:
      break
    }
    return nil
  }

  /// A stop that is placed now begins with the last trade.
  private func begin(_ dot: Dot) -> Stop? {
    guard let order = orderByDot[dot] else { return nil }
    var stop = Stop(dot: dot, order: order, extremeTicks: order.stopPriceTicks == 0 ? 0 : nil)
    if let ticks = lastTicksByInstrument[order.instrument] { stop.follow(tradeAt: ticks) }
    return stop
  }

  private mutating func end(_ dot: Dot) {
    if orderByDot.removeValue(forKey: dot) != nil { stops.removeAll { $0.dot == dot } }
  }

  // MARK: The nodes' extremes

  mutating func sample(_ world: Simulation) -> String? {
    samples += 1
    // It rolls the tentative entries back: one node each time.
    return wrongExtreme(at: world.nodes[samples % world.nodes.count], world)
  }

  mutating func end(_ world: Simulation) -> String? { world.nodes.compactMap { wrongExtreme(at: $0, world) }.first }

  private func wrongExtreme(at node: SimulatedNode, _ world: Simulation) -> String? {
    let tracking = stops.filter { $0.extremeTicks != nil && $0.dueAtTicks == nil }
    guard !tracking.isEmpty,
      let found = world.readNewestFinalBook(of: node, { book in tracking.map { book.order($0.dot)?.extremeTicks } }),
      let (stop, ticks) = zip(tracking, found).first(where: { $0.extremeTicks != $1 })
    else { return nil }
    return "at \(node.name), the extreme of \(stop.dot) is \(ticks ?? 0), but the trades say \(stop.extremeTicks ?? 0)"
  }
}
