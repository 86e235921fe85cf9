import OrderBook
import Primitives

/// Simulated clients that move the stops and plain orders of all other clients with replacements.
///
/// They begin once protocol version 6 is final. They learn of an order when a node acknowledges it, so they also
/// replace orders that later become void.
struct ReplacingTraders {
  typealias Request = ProtectiveTraders.Request

  private static let recentMax = 40

  private struct Target {
    let dot: Dot
    let stamp: Stamp
    let order: Order
  }

  private struct Move {
    let replacement: Replacement
    var order: Order
    var commands: [EngineCommand] { replacement.commands(placing: order) }
  }

  private var generator: SeededGenerator
  private var hasVersion6 = false
  private var ids = 0
  /// Recent orders that no final entry has ended. Stops are rarer, so they have their own array.
  private var stops: [Target] = []
  private var others: [Target] = []
  /// Recent moves whose new order has a client order id, as they were before `spoil`.
  private var sent: [Move] = []

  init(seed: UInt64) { generator = SeededGenerator(seed: seed ^ 0x52_4550_4C41_4345) }

  // MARK: What the nodes say

  mutating func wasReported(_ entry: Acknowledged) {
    guard case .order(let order) = entry.command else { return }
    let target = Target(dot: entry.dot, stamp: entry.stamp, order: order)
    if order.isStop {
      stops = stops.suffix(Self.recentMax - 1) + [target]
    } else {
      others = others.suffix(Self.recentMax - 1) + [target]
    }
  }

  mutating func saw(_ item: FinalEntry) {
    if case .adoptRules(let rules)? = item.entry.command, rules.includesVersion6 { hasVersion6 = true }
    for event in item.events {
      switch event {
      case .rejected(let dot, _, _), .cancelled(let dot, _, _), .expired(let dot, _): forget(dot)
      case .filled(let fill):
        if fill.makerOpenLots == 0 { forget(fill.maker) }
        if fill.takerOpenLots == 0 { forget(fill.taker) }
      default: break
      }
    }
  }

  private mutating func forget(_ dot: Dot) {
    stops.removeAll { $0.dot == dot }
    others.removeAll { $0.dot == dot }
  }

  // MARK: Requests

  mutating func next(nowMilliseconds now: UInt64) -> [Request] {
    guard hasVersion6, generator.chance(1, of: 2) else { return [] }
    // It is a repeat if the book has placed the order. After a rejection its client order id is still free.
    if !sent.isEmpty, generator.chance(1, of: 5) { return [Request(commands: pick(sent).commands, node: 1)] }
    let targets = generator.chance(3, of: 5) ? stops : others
    guard !targets.isEmpty else { return [] }
    var move = makeMove(of: pick(targets), now)
    let hasID = !move.order.clientOrderID.isNone
    if hasID { sent = sent.suffix(Self.recentMax - 1) + [move] }
    if generator.chance(1, of: 6) { spoil(&move.order) }
    return [Request(commands: move.commands, isRepeatable: hasID)] + (hasID ? rivals(of: move, now) : [])
  }

  /// Requests for other nodes at the same time: copies, a cancel of either order, or another replacement.
  private mutating func rivals(of move: Move, _ now: UInt64) -> [Request] {
    switch generator.below(12) {
    case 0..<3: return (1...2).map { Request(commands: move.commands, node: $0) }
    case 3: return [Request(commands: [.cancel(move.replacement.cancel)], node: 1)]
    case 4:
      let cancel = Cancel(account: move.order.account, target: .client(move.order.clientOrderID))
      return [Request(commands: [.cancel(cancel)], node: 1)]
    case 5:
      var rival = move
      name(&rival.order, now)
      return [Request(commands: rival.commands, node: 1)]
    default: return []
    }
  }

  private mutating func makeMove(of target: Target, _ now: UInt64) -> Move {
    let old = target.order
    let isByID = !old.clientOrderID.isNone && generator.chance(1, of: 2)
    let cancel = Cancel(
      account: old.account, target: isByID ? .client(old.clientOrderID) : .dot(target.dot),
      targetStamp: generator.chance(1, of: 2) ? target.stamp : .zero)
    var order = Order(
      instrument: old.instrument, account: old.account, side: old.side, priceTicks: ticks(isAbove: old.side == .sell),
      quantityLots: Int64(generator.pick(1...12)), selfTradePrevention: old.selfTradePrevention)
    if old.isStop { makeStop(&order) }
    switch generator.below(10) {
    case 0: order.timeInForce = pick([.immediateOrCancel, .fillOrKill])
    case 1: (order.timeInForce, order.expiry) = (.goodTillDate, Stamp(milliseconds: now + 20 + generator.below(1_000)))
    default: break
    }
    if generator.chance(7, of: 8) { name(&order, now) }
    return Move(replacement: Replacement(cancel), order: order)
  }

  // MARK: Orders

  private mutating func makeStop(_ order: inout Order) {
    let stopTicks = ticks(isAbove: order.side == .buy)
    (order.type, order.priceTicks, order.stopPriceTicks) = (.stop, 0, stopTicks)
    if generator.chance(1, of: 2) {
      (order.type, order.priceTicks) = (.stopLimit, stopTicks + Int64(generator.pick(-4...4)))
    }
    if generator.chance(1, of: 8) { order.protection.trailingBasisPoints = generator.pick(10...300) }
  }

  /// Changes the order so that the book is likely to reject it.
  private mutating func spoil(_ order: inout Order) {
    switch generator.below(4) {
    case 0: order.quantityLots = 0
    // More than most accounts can pay for. It must not rest, or it would pin the price.
    case 1: (order.timeInForce, order.expiry, order.quantityLots) = (.fillOrKill, .zero, 1_000 * order.quantityLots)
    case _ where order.isStop:
      // It triggers at once, and cannot be filled.
      order.stopPriceTicks = order.side == .buy ? 1 : 200_000
      (order.timeInForce, order.expiry, order.quantityLots) = (.fillOrKill, .zero, 100 * order.quantityLots)
    default: (order.postOnly, order.priceTicks) = (true, order.side == .buy ? 1_020 : 980)
    }
  }

  /// Mostly on this side of the usual price, where the order rests or waits.
  private mutating func ticks(isAbove: Bool) -> Int64 { 1_000 + Int64(generator.pick(-5...25)) * (isAbove ? 1 : -1) }

  private mutating func name(_ order: inout Order, _ now: UInt64) {
    ids += 1
    (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID("m\(ids)") ?? .none, now)
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...(values.count - 1))] }
}
