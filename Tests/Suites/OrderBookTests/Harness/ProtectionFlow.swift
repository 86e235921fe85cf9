import OrderBook
import Primitives

/// Generates take-profits, trailing stops and order lists to mix into another flow, whose prices begin at 1,000.
///
/// Most lists are valid, and their entries are consecutive. Some are malformed, incomplete, interleaved with the
/// entries of other origins, sent again, void, or cancelled before they arrive.
struct ProtectionFlow {
  private var generator: SeededGenerator
  private let profile: FlowProfile
  /// By origin, the entries that its list still lacks.
  private var unsent: [[EngineCommand]] = [[], [], []]
  /// The newest lists.
  private var sent: [(dot: Dot, list: OrderList)] = []
  /// No list has used a greater id.
  private var lastID: UInt64 = 100

  init(seed: UInt64, _ profile: FlowProfile) {
    generator = SeededGenerator(seed: seed ^ 0x0C0_070)
    self.profile = profile
  }

  /// An origin whose list continues with the next entry; nil if any origin may come next.
  mutating func busyOrigin() -> Int? {
    happens(80) ? nil : unsent.firstIndex { !$0.isEmpty }
  }

  /// The next entry of the origin's list; nil if it has begun none.
  mutating func continueList(of origin: Int) -> EngineCommand? {
    unsent[origin].isEmpty ? nil : unsent[origin].removeFirst()
  }

  /// Sends commands as consecutive entries of one origin.
  /// - Returns: the first of them.
  mutating func begin(_ commands: [EngineCommand], at origin: Int) -> EngineCommand? {
    unsent[origin] = commands
    return continueList(of: origin)
  }

  /// Begins a list, or aims at one.
  /// - Returns: nil if the entry is the other flow's.
  mutating func command(_ dot: Dot, _ stamp: Stamp, _ instrument: Dot, _ account: AccountID) -> EngineCommand? {
    if !sent.isEmpty, happens(profile.lists / 4) { return happens(500) ? cancel(dot) : amend() }
    if !sent.isEmpty, happens(profile.lists / 4) { return sweep() }
    guard happens(profile.lists) else { return nil }
    var (list, first) = (newList(instrument, account), Dot.none)
    if !sent.isEmpty, happens(120) { (first, list) = earlierList() }
    let age: UInt64 = happens(profile.invalid) ? pick([599_499, 599_501, 700_000]) : 0
    list.clientTimeMilliseconds = stamp.milliseconds + (happens(profile.invalid / 2) ? 502 : 0) - age
    var commands = list.commands.map { dated($0, stamp) }
    if happens(profile.resubmitted / 2) { commands = void(commands, first: happens(300) ? first : .none) }
    if happens(2 * profile.invalid) { garble(&commands) }
    sent = sent.suffix(11) + [(Dot(origin: dot.origin, sequence: dot.sequence + UInt64(list.orders.count)), list)]
    if !first.isNone, happens(400) {
      // A cancel awaits one of the copy's entries.
      let target = Dot(origin: dot.origin, sequence: dot.sequence + UInt64(generator.pick(1...commands.count)))
      commands.insert(.cancel(Cancel(account: list.orders[0].account, target: .dot(target))), at: 0)
    }
    return begin(commands, at: dot.origin.int)
  }

  /// Makes most stops take-profits or trailing stops, and a few other orders too, which is wrong.
  mutating func protect(_ order: inout Order) {
    guard order.isStop || happens(profile.invalid / 2) else { return }
    if happens(400) {
      order.protection.isTakeProfit = true
      if order.isStop { order.stopPriceTicks = price(isHigh: order.side == .sell) }
    }
    if happens(500) { trail(&order) }
  }

  private mutating func happens(_ chance: UInt64) -> Bool { generator.chance(chance, of: 1000) }
  private mutating func pick<Value>(_ values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }

  // MARK: Orders

  /// Mostly in one half of the band.
  private mutating func price(isHigh: Bool) -> Int64 {
    let step = Int64(generator.below(UInt64(happens(100) ? profile.prices : profile.prices / 2)))
    return isHigh ? 1000 + profile.prices - 1 - step : 1000 + step
  }

  /// Mostly at a distance of a few ticks, on a tick or between two.
  private mutating func trail(_ order: inout Order) {
    order.protection.trailingBasisPoints = happens(500) ? 10 * generator.pick(1...8) : generator.pick(10...90)
    if happens(60) { order.protection.trailingBasisPoints = 2_000 }
    if happens(2 * profile.invalid) { order.protection.trailingBasisPoints = pick([1, 9, 2_001, 65_535]) }
    if happens(500) { order.stopPriceTicks = 0 }
  }

  private mutating func limit(_ order: Order) -> Order {
    var order = order
    order.priceTicks = price(isHigh: order.side == .sell)
    if happens(profile.selfTrade) { order.selfTradePrevention = pick(SelfTradePrevention.allCases) }
    if happens(profile.icebergs) { order.displayLots = min(order.quantityLots, Int64(generator.pick(1...3))) }
    if profile.withIDs, happens(300) { order.clientOrderID = id() }
    return order
  }

  private mutating func maker(_ order: Order) -> Order {
    var order = limit(order)
    order.postOnly = true
    return order
  }

  /// A limit order that often trades at once.
  private mutating func taker(_ order: Order) -> Order {
    var order = limit(order)
    if happens(500) { order.priceTicks = price(isHigh: order.side == .buy) }
    if order.displayLots == 0, happens(100) { order.timeInForce = pick([.immediateOrCancel, .fillOrKill]) }
    return order
  }

  private mutating func stop(_ order: Order, isTakeProfit: Bool) -> Order {
    var order = taker(order)
    order.type = .stopLimit
    order.protection.isTakeProfit = isTakeProfit
    order.stopPriceTicks = price(isHigh: (order.side == .buy) != isTakeProfit)
    if isTakeProfit { order.priceTicks = price(isHigh: order.side == .sell) }
    if happens(500) { (order.type, order.priceTicks, order.displayLots) = (.stop, 0, 0) }
    if happens(300) { trail(&order) }
    return order
  }

  private mutating func anyOrder(_ order: Order) -> Order {
    switch generator.below(6) {
    case 0: return maker(order)
    case 1, 2: return taker(order)
    case 3, 4: return stop(order, isTakeProfit: happens(500))
    default:
      var order = limit(order)
      (order.type, order.priceTicks, order.displayLots) = (.market, 0, 0)
      return order
    }
  }

  /// Mostly a new one.
  private mutating func id() -> ClientOrderID {
    if happens(60) { return ClientOrderID(generator.below(12)) }
    if happens(30) { return ClientOrderID(lastID - generator.below(6)) }
    lastID += 1
    return happens(200) ? ClientOrderID("list or leg \(lastID)")! : ClientOrderID(lastID)
  }

  // MARK: Lists

  private mutating func newList(_ instrument: Dot, _ account: AccountID) -> OrderList {
    func blank() -> Order {
      Order(
        instrument: instrument, account: account, side: pick([.buy, .sell]), priceTicks: 0,
        quantityLots: happens(profile.extreme) ? 1 << 61 : 1 + Int64(generator.below(profile.lots)))
    }
    let kind: ListKind = pick([.oco, .oco, .oto, .otoco, .otoco])
    let (working, exit) = (blank(), blank())
    var orders = kind == .oco ? [] : [happens(200) ? maker(working) : taker(working)]
    if kind == .oto {
      orders.append(anyOrder(exit))
    } else {
      let legs = [stop(exit, isTakeProfit: false), happens(600) ? maker(exit) : stop(exit, isTakeProfit: true)]
      orders += happens(500) ? legs : legs.reversed()
    }
    if happens(3 * profile.invalid) { spoil(&orders[generator.pick(0...orders.count - 1)]) }
    var list = OrderList(kind, orders)
    if profile.withIDs, happens(600) { list.clientID = id() }
    return list
  }

  /// The same list, perhaps with other ids for its orders or with another quantity.
  private mutating func earlierList() -> (Dot, OrderList) {
    let (dot, earlier) = pick(sent)
    var orders = earlier.orders
    if happens(300) { for index in orders.indices { orders[index].clientOrderID = happens(500) ? id() : .none } }
    if happens(150) { for index in orders.indices { orders[index].quantityLots += 1 } }
    var list = OrderList(earlier.kind, orders)
    list.clientID = earlier.clientID
    return (dot, list)
  }

  private mutating func spoil(_ order: inout Order) {
    switch generator.below(8) {
    case 0: order.account = AccountID(order.account.value ^ 1)
    case 1: order.instrument = Dot(origin: OriginIndex(0), sequence: 9999)
    case 2: order.quantityLots = pick([0, order.quantityLots + 1])
    case 3: order.side = order.side.opposite
    case 4: (order.timeInForce, order.expiry) = (.goodTillDate, Stamp(1 << 50))
    case 5: order.protection.isTakeProfit.toggle()
    case 6: order.postOnly.toggle()
    default: (order.type, order.priceTicks, order.quantityLots, order.quoteValue) = (.market, 0, 0, 5_000)
    }
  }

  /// Gives the client's time to what has an id, and to nothing else.
  private func dated(_ command: EngineCommand, _ stamp: Stamp) -> EngineCommand {
    guard case .order(var order) = command else { return command.canonical }
    order.clientTimeMilliseconds = stamp.milliseconds
    return EngineCommand.order(order).canonical
  }

  /// The entries as a node resubmits them.
  /// - Parameter first: none stands for a list of an origin of which nothing is here.
  private mutating func void(_ commands: [EngineCommand], first: Dot) -> [EngineCommand] {
    let list = first.isNone ? voidList() : first
    let age = happens(100) ? Order.voidAgeMax : 1 + generator.below(Stamp(milliseconds: 5_000).value)
    return commands.map { command in
      switch command {
      case .order(var order):
        (order.firstDot, order.voidAge) = (order.protection.role?.order(of: list) ?? .none, age)
        return .order(order)
      case .list(var entry):
        entry.firstDot = list
        return .list(entry)
      default: return command
      }
    }
  }

  private mutating func voidList() -> Dot { Dot(origin: OriginIndex(3), sequence: 4 * (3 + generator.below(8))) }

  /// Makes the entries no list.
  private mutating func garble(_ commands: inout [EngineCommand]) {
    let index = generator.pick(0...commands.count - 1)
    switch generator.below(6) {
    case 0, 1: commands.removeLast()
    case 2: commands.remove(at: index)
    case 3: commands.insert(pick([.tick, commands[0], commands[index]]), at: index)
    case 4: commands.swapAt(0, index)
    default:
      guard case .list(var entry) = commands.removeLast() else { return }
      if happens(500) { entry.kind = ListKind(rawValue: UInt8(generator.below(5))) } else { entry.account = .fees }
      commands.append(.list(entry))
    }
  }

  // MARK: Commands that aim at lists

  /// An order that takes from the side of a recent OCO, often of the same account. A sell that sweeps from a high bid
  /// to a low one can reach both legs.
  private mutating func sweep() -> EngineCommand {
    let leg = sent.last { $0.list.kind == .oco }?.list.orders[0] ?? sent[0].list.orders[0]
    return .order(
      Order(
        instrument: leg.instrument, account: leg.account, side: leg.side.opposite, timeInForce: .immediateOrCancel,
        priceTicks: leg.side == .sell ? 1000 + profile.prices : 999, quantityLots: Int64(generator.pick(1...8)),
        selfTradePrevention: pick([.none, .cancelOldest, .decrement, .decrement, .decrement])))
  }

  /// One of the names of a recent list, or of one of its orders.
  private mutating func target() -> (account: AccountID, name: OrderReference) {
    let (dot, list) = pick(sent)
    let ids = (list.orders.map(\.clientOrderID) + [list.clientID]).filter { !$0.isNone }
    let dots = list.kind.roles.map { $0.order(of: dot) } + [dot]
    let account = happens(50) ? AccountID(1) : list.orders[0].account
    return (account, !ids.isEmpty && happens(400) ? .client(pick(ids)) : .dot(pick(dots)))
  }

  /// Also of a list that is still to come.
  private mutating func cancel(_ dot: Dot) -> EngineCommand {
    var (account, name) = target()
    switch generator.below(8) {
    case 0 where profile.withIDs: name = .client(ClientOrderID(lastID + 1 + generator.below(3)))
    case 1: name = .dot(Dot(origin: dot.origin, sequence: dot.sequence + 1 + generator.below(6)))
    case 2 where profile.resubmitted > 0: name = .dot(pick(ListRole.allCases).order(of: voidList()))
    case 3 where profile.resubmitted > 0: name = .dot(voidList())
    default: break
    }
    return .cancel(Cancel(account: account, target: name, targetStamp: happens(800) ? .zero : Stamp(1)))
  }

  /// Mostly one that reduces.
  private mutating func amend() -> EngineCommand {
    let (account, name) = target()
    return .amend(
      Amend(
        account: account, target: name, targetStamp: Stamp(1), priceTicks: happens(100) ? price(isHigh: true) : nil,
        quantityLots: Int64(generator.pick(1...4)), quantityMeaning: pick([.total, .open]),
        forfeitsPriority: happens(50)))
  }
}
