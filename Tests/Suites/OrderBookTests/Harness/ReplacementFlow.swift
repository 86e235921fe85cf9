import OrderBook
import Primitives

@testable import Oracle

/// Turns orders of another flow into replacements.
///
/// Most replace an open order. Some name no such order, or are sent again, void, cancelled first or incomplete.
struct ReplacementFlow {
  private var generator: SeededGenerator
  /// The newest replacements that have a client order id or are void.
  private var sent: [(replacement: Replacement, order: Order)] = []
  /// No replacement has used a greater number for an id.
  private var lastNumber: UInt64 = 1_000_000

  init(seed: UInt64) { generator = SeededGenerator(seed: seed ^ 0x4E_91ACE) }

  /// - Parameter dot: that of the first command.
  /// - Returns: consecutive entries of one origin.
  mutating func commands(placing order: Order, at dot: Dot, _ stamp: Stamp, in oracle: Oracle) -> [EngineCommand] {
    if !sent.isEmpty, happens(120) {
      var (replacement, copy) = pick(sent)
      if happens(300) { copy.quantityLots &+= 1 }
      if happens(200) { replacement.cancel.target = target(missingAt: dot, in: oracle) }
      return replacement.commands(placing: copy)
    }
    var order = order
    let name = aim(&order, at: dot, in: oracle)
    var replacement = Replacement(Cancel(account: order.account, target: name, targetStamp: pick([.zero, Stamp(1)])))
    lastNumber += 2
    if happens(400) {
      (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID(lastNumber), stamp.milliseconds)
    }
    if happens(180) { void(&order, stamp) }
    if !order.firstDot.isNone { replacement.firstDot = Dot(origin: OriginIndex(3), sequence: lastNumber - 1) }
    if !order.clientOrderID.isNone || !order.firstDot.isNone { sent = sent.suffix(5) + [(replacement, order)] }
    let commands = replacement.commands(placing: order)
    switch generator.below(25) {
    case 0: return [commands[0]]
    case 1: return [commands[0], stray(order)]
    case 2, 3:
      // A cancel awaits one of the two entries, or the client order id.
      let entry = Dot(origin: dot.origin, sequence: dot.sequence + pick([1, 2, 2]))
      let name: OrderReference = order.clientOrderID.isNone ? .dot(entry) : .client(order.clientOrderID)
      return [.cancel(Cancel(account: order.account, target: name))] + commands
    default: return commands
    }
  }

  private mutating func happens(_ chance: UInt64) -> Bool { generator.chance(chance, of: 1000) }
  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }

  /// Chooses the old order, and fits the new one to it.
  /// - Returns: a name of the old order.
  private mutating func aim(_ order: inout Order, at dot: Dot, in oracle: Oracle) -> OrderReference {
    if let part = oracle.pending.first, happens(700) {
      order.account = part.command.account ?? order.account
      return .dot(part.dot)
    }
    let open = oracle.open
    guard !open.isEmpty, happens(820) else { return target(missingAt: dot, in: oracle) }
    let rare = happens(600) ? open.filter(\.isQueued) : happens(400) ? open.filter { !$0.list.isNone } : []
    let old = pick(rare.isEmpty ? open : rare)
    order.account = old.account
    switch generator.below(4) {
    case 0 where old.priceTicks != 0:
      // It needs the money that the old order has locked.
      order = Order(
        instrument: old.instrument, account: old.account, side: old.side, priceTicks: old.priceTicks,
        quantityLots: old.openLots)
    case 1: order = oracle.lastTradePrice(of: old.instrument).map { stop(replacing: old, at: $0) } ?? order
    default: break
    }
    let ids = [old.clientOrderID, old.listClientID].filter { !$0.isNone }
    if !ids.isEmpty, happens(400) { return .client(pick(ids)) }
    return .dot(!old.list.isNone && happens(300) ? old.list : old.dot)
  }

  /// A stop that triggers at once.
  private mutating func stop(replacing old: RestingOrder, at ticks: Int64) -> Order {
    var stop = Order(
      instrument: old.instrument, account: old.account, side: pick([.buy, .sell]), type: .stop, priceTicks: 0,
      quantityLots: pick([1, 3, 10, 40]), stopPriceTicks: ticks)
    stop.timeInForce = pick([.goodTillCancel, .goodTillCancel, .immediateOrCancel, .immediateOrCancel, .fillOrKill])
    stop.selfTradePrevention = happens(300) ? pick(SelfTradePrevention.allCases) : .none
    if happens(600) { (stop.type, stop.priceTicks) = (.stopLimit, ticks + Int64(generator.pick(-4...4))) }
    return stop
  }

  /// Mostly no open order of the account.
  private mutating func target(missingAt dot: Dot, in oracle: Oracle) -> OrderReference {
    switch generator.below(8) {
    case 0, 1: oracle.open.last.map { .dot($0.dot) } ?? .dot(.none)
    case 2, 3: .dot(Dot(origin: dot.origin, sequence: max(4, dot.sequence) - 3 + generator.below(8)))
    case 4, 5: .dot(Dot(origin: OriginIndex(3), sequence: 1 + generator.below(12)))
    case 6: .client(ClientOrderID(lastNumber + 2 * generator.below(4)))
    default: .dot(.none)
    }
  }

  private mutating func void(_ order: inout Order, _ stamp: Stamp) {
    order.firstDot = Dot(origin: OriginIndex(3), sequence: lastNumber)
    order.voidAge = pick([0, 1 << 20, Order.voidAgeMax])
    if order.type == .limit, happens(200) { (order.timeInForce, order.expiry) = (.goodTillDate, stamp) }
  }

  /// An entry that cannot complete the replacement.
  private mutating func stray(_ order: Order) -> EngineCommand {
    var order = order
    switch generator.below(4) {
    case 0: order.account = AccountID(order.account.value ^ 1)
    case 1:
      (order.firstDot, order.voidAge) = (order.firstDot.isNone ? Dot(origin: OriginIndex(3), sequence: 1) : .none, 0)
    case 2:
      order = Order(instrument: order.instrument, account: order.account, side: .buy, priceTicks: 1000, quantityLots: 1)
      order.protection.role = pick(ListRole.allCases)
    default: return OrderList(.oto, [order, order]).commands[2]
    }
    return .order(order)
  }
}
