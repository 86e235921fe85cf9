import OrderBook
import Primitives

/// The simulated clients of the profile `protection`. They place take-profits, trailing stops and order lists, and
/// later amend or cancel them.
///
/// They trade as the ordinary accounts, which are short of money and are subject to freezes, caps, cancel-alls and
/// cancel-afters. They also have accounts of their own with plenty of money, whose lists stay open longer.
struct ProtectiveTraders {
  /// Commands that are sent to one node together.
  struct Request {
    var commands: [EngineCommand]
    /// Counted from the client's usual node.
    var node = 0
    var isRepeatable = true
  }

  private static let ownAccounts = 2
  private static let recentMax = 40
  /// Where the ordinary clients trade.
  private static let usualTicks: ClosedRange<Int64> = 985...1_015

  private struct Market {
    let dot: Dot
    let funding: Funding?
    var lastTicks: Int64 = 1_000
  }

  private var generator: SeededGenerator
  private let ordinaryAccounts: Int
  private var exits: ExitTraders
  /// As in the final state.
  private var markets: [Market] = []
  private var deposits: [EngineCommand] = []
  private var ids = 0
  /// Recent lists that have a client id.
  private var lists: [OrderList] = []
  /// Recent references to protective orders and lists: client ids once they are sent, and order ids once they are
  /// acknowledged.
  private var names: [(account: AccountID, reference: OrderReference)] = []

  init(seed: UInt64, accounts: Int) {
    generator = SeededGenerator(seed: seed ^ 0x4C_4953_5453)
    ordinaryAccounts = accounts
    exits = ExitTraders(seed: seed)
  }

  // MARK: What the nodes say

  mutating func saw(_ item: FinalEntry) {
    for case .filled(let fill) in item.events where Self.usualTicks.contains(fill.priceTicks) {
      if let index = markets.firstIndex(where: { $0.dot == fill.instrument }) {
        markets[index].lastTicks = fill.priceTicks
      }
    }
    guard item.rejection == nil else { return }
    switch item.entry.command {
    case .instrument(let instrument)?:
      exits.saw(instrument, at: item.dot)
      guard instrument.symbol != ExitTraders.symbol else { return }
      markets.append(Market(dot: item.dot, funding: instrument.funding))
      if let funding = instrument.funding { fund([funding.base, funding.quote]) }
    case .change(let change)? where change.tradingStatus == .delisted: markets.removeAll { $0.dot == change.instrument }
    default: break
    }
  }

  mutating func wasReported(_ entry: Acknowledged) {
    switch entry.command {
    case .order(let order) where !order.protection.isNone: remember(.dot(entry.dot), of: order.account)
    case .list(let list): remember(.dot(entry.dot), of: list.account)
    default: break
    }
  }

  private mutating func fund(_ assets: [Asset]) {
    let amount = Amount(units: 2_000 * 1_000_000_000_000_000_000)
    for number in 1...Self.ownAccounts {
      let account = AccountID(UInt64(ordinaryAccounts + number))
      for asset in assets { deposits.append(.transfer(Transfer(.deposit, amount, asset, account: account, id: id()))) }
    }
  }

  private mutating func remember(_ reference: OrderReference, of account: AccountID) {
    names.append((account, reference))
    if names.count > 4 * Self.recentMax { names.removeFirst() }
  }

  // MARK: Requests

  mutating func next(nowMilliseconds now: UInt64) -> [Request] {
    guard !markets.isEmpty else { return [] }
    guard deposits.isEmpty else { return [Request(commands: exchange(&deposits, with: []))] }
    if let round = exits.next(nowMilliseconds: now) { return [round] }
    switch generator.below(20) {
    case 0..<2 where !names.isEmpty:
      let name = pick(names)
      return [Request(commands: [.cancel(Cancel(account: name.account, target: name.reference))])]
    case 2..<5 where !names.isEmpty: return [Request(commands: [.amend(amend())], isRepeatable: false)]
    case 5 where !lists.isEmpty: return [Request(commands: copy(of: pick(lists)).commands)]
    case 6..<11: return [single(now)]
    default: return placeList(now)
    }
  }

  private mutating func amend() -> Amend {
    let name = pick(names)
    // The book must refuse most new prices.
    let ticks = generator.chance(1, of: 6) ? Int64(generator.pick(985...1_015)) : nil
    return Amend(
      account: name.account, target: name.reference, priceTicks: ticks, quantityLots: Int64(generator.pick(1...8)),
      quantityMeaning: generator.chance(1, of: 2) ? .open : .total)
  }

  private mutating func single(_ now: UInt64) -> Request {
    var (order, lastTicks) = blank()
    order = stop(order, isTakeProfit: generator.chance(1, of: 2), around: lastTicks)
    if !order.protection.isTakeProfit, !order.protection.isTrailing { order = trailing(order) }
    name(&order, now)
    return Request(commands: [.order(order)], isRepeatable: !order.clientOrderID.isNone)
  }

  private mutating func placeList(_ now: UInt64) -> [Request] {
    var list = list(now)
    let account = list.orders[0].account
    guard generator.chance(7, of: 8) else { return [Request(commands: list.commands, isRepeatable: false)] }
    (list.clientID, list.clientTimeMilliseconds) = (id(), now)
    remember(.client(list.clientID), of: account)
    lists.append(list)
    if lists.count > Self.recentMax { lists.removeFirst() }
    var requests = [Request(commands: list.commands)]
    if generator.chance(1, of: 4) {
      for node in 1...2 { requests.append(Request(commands: copy(of: list).commands, node: node)) }
    }
    if generator.chance(1, of: 12) {
      // It may overtake the list.
      let id = pick((list.orders.map(\.clientOrderID) + [list.clientID]).filter { !$0.isNone })
      requests.append(Request(commands: [.cancel(Cancel(account: account, target: .client(id)))], node: 1))
    }
    return requests
  }

  /// Some copies have other order ids, as a gateway gives them. A few have another quantity, and are no repeats.
  private mutating func copy(of list: OrderList) -> OrderList {
    let (hasNewIDs, isLarger) = (generator.chance(1, of: 2), generator.chance(1, of: 10))
    var orders = list.orders
    for index in orders.indices {
      if hasNewIDs, !orders[index].clientOrderID.isNone { orders[index].clientOrderID = id() }
      if isLarger { orders[index].quantityLots += 1 }
    }
    var copy = OrderList(list.kind, orders)
    (copy.clientID, copy.clientTimeMilliseconds) = (list.clientID, list.clientTimeMilliseconds)
    return copy
  }

  // MARK: Orders

  private mutating func list(_ now: UInt64) -> OrderList {
    let (first, lastTicks) = blank()
    let kind = pick([ListKind.oco, .oco, .oto, .otoco, .otoco])
    var orders = kind == .oco ? legs(first, around: lastTicks) : [working(first, around: lastTicks)]
    var exit = first
    if generator.chance(5, of: 6) { exit.side = first.side.opposite }
    // More than the working order brings: its release may lack the money.
    if generator.chance(1, of: 6) { exit.quantityLots *= 100 }
    if kind == .otoco { orders += legs(exit, around: lastTicks) }
    if kind == .oto { orders.append(held(exit, around: lastTicks)) }
    for index in orders.indices { name(&orders[index], now) }
    return OrderList(kind, orders)
  }

  /// A limit order without a price, and the last final trade of its instrument.
  private mutating func blank() -> (order: Order, lastTicks: Int64) {
    let funded = markets.filter { $0.funding != nil }
    let market = pick(funded.isEmpty || generator.chance(1, of: 8) ? markets : funded)
    let own = ordinaryAccounts + generator.pick(1...Self.ownAccounts)
    let account = generator.chance(1, of: 3) ? own : generator.pick(1...ordinaryAccounts)
    let order = Order(
      instrument: market.dot, account: AccountID(UInt64(account)), side: pick([.buy, .sell]), priceTicks: 0,
      quantityLots: Int64(generator.pick(2...10)),
      selfTradePrevention: SelfTradePrevention(rawValue: UInt8(generator.below(8))) ?? .none)
    return (order, market.lastTicks)
  }

  private mutating func working(_ order: Order, around ticks: Int64) -> Order {
    var order = limit(order, at: ticks + Int64(generator.pick(-8...8)))
    switch generator.below(10) {
    case 0: order.postOnly = true
    case 1 where order.displayLots == 0: order.timeInForce = pick([.immediateOrCancel, .fillOrKill])
    default: break
    }
    return order
  }

  private mutating func held(_ order: Order, around ticks: Int64) -> Order {
    if generator.chance(1, of: 2) { return stop(order, isTakeProfit: generator.chance(1, of: 2), around: ticks) }
    if generator.chance(3, of: 4) { return working(order, around: ticks) }
    var order = order
    (order.type, order.timeInForce) = (.market, .immediateOrCancel)
    return order
  }

  private mutating func legs(_ order: Order, around ticks: Int64) -> [Order] {
    var target = limit(order, at: ticks + distance(isAbove: order.side == .sell))
    target.postOnly = true
    if generator.chance(1, of: 3) { target = stop(order, isTakeProfit: true, around: ticks) }
    // The book must refuse the whole list.
    if generator.chance(1, of: 30) { target.quantityLots += 1 }
    let loss = stop(order, isTakeProfit: false, around: ticks)
    return generator.chance(1, of: 2) ? [target, loss] : [loss, target]
  }

  private mutating func limit(_ order: Order, at ticks: Int64) -> Order {
    var order = order
    order.priceTicks = ticks
    if generator.chance(1, of: 6) { order.displayLots = max(1, order.quantityLots / 3) }
    return order
  }

  private mutating func stop(_ order: Order, isTakeProfit: Bool, around ticks: Int64) -> Order {
    var order = order
    order.type = .stop
    order.protection.isTakeProfit = isTakeProfit
    order.stopPriceTicks = ticks + distance(isAbove: (order.side == .buy) != isTakeProfit)
    if generator.chance(1, of: 2) {
      order = limit(order, at: order.stopPriceTicks + Int64(generator.pick(-4...4)))
      order.type = .stopLimit
    }
    return generator.chance(1, of: 3) ? trailing(order) : order
  }

  private mutating func trailing(_ order: Order) -> Order {
    var order = order
    // A tick is about 10 basis points.
    order.protection.trailingBasisPoints = generator.pick(10...300)
    if generator.chance(2, of: 3) { order.stopPriceTicks = 0 }
    return order
  }

  private mutating func distance(isAbove: Bool) -> Int64 { Int64(generator.pick(2...20)) * (isAbove ? 1 : -1) }

  private mutating func name(_ order: inout Order, _ now: UInt64) {
    guard generator.chance(3, of: 4) else { return }
    (order.clientOrderID, order.clientTimeMilliseconds) = (id(), now)
    remember(.client(order.clientOrderID), of: order.account)
  }

  private mutating func id() -> ClientOrderID {
    ids += 1
    return ClientOrderID("p\(ids)") ?? .none
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...(values.count - 1))] }
}
