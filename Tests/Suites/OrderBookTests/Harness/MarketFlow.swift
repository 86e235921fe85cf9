import OrderBook
import Primitives

/// Generates a market's typical commands: limit orders, cancels and replacements, by order id or client order id. They
/// come from three origins in quick succession, near a price that drifts and occasionally jumps far.
///
/// Nearly all of them can take the engine's fast path (`MatchingEngine+Usual.swift`), which a `RandomFlow` hardly ever
/// takes. A few thousand entries reach that path's rare cases: new leaves in the index of order ids, and moves of the
/// price window that follows the market.
struct MarketFlow {
  static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  /// Entries between two jumps: the window follows after a thousand orders outside it.
  private static let calm = 2_500

  var generator: SeededGenerator
  private var count = 0
  private var lastOrigin = 0
  private var ids: UInt64 = 0
  private var sequences: [UInt64] = [0, 0, 0]
  private var stamp = Stamp(milliseconds: 1_000_000)
  private var middle: Int64 = 5_000
  /// The newest orders that may rest.
  private var placed: [(dot: Dot, account: AccountID, id: ClientOrderID)] = []
  private var money: MoneyFlow?
  private var controls: ControlsFlow?

  /// - Parameter profile: nil for an instrument that is not funded.
  init(seed: UInt64, _ profile: MoneyProfile? = nil, withControls: Bool = false) {
    controls = withControls ? ControlsFlow(seed: seed) : nil
    generator = SeededGenerator(seed: seed)
    money = profile.map { MoneyFlow(seed: seed, $0, markets: 1, entryMilliseconds: 2) }
  }

  mutating func entries(_ count: Int) -> [Entry] { (0..<count).map { _ in next() } }

  mutating func next() -> Entry {
    count += 1
    // A second has about a thousand entries.
    let origin = count == 1 ? 0 : generator.pick(0...2)
    if origin <= lastOrigin || generator.chance(3, of: 4) { stamp = Stamp(stamp.value + 1 + generator.below(1 << 17)) }
    lastOrigin = origin
    if count % Self.calm == 0 { middle = 1 << Int64(generator.pick(17...40)) }
    if count % 16 == 0 { middle += 1 }
    sequences[origin] += 1
    let dot = Dot(origin: OriginIndex(UInt32(origin)), sequence: sequences[origin])
    if let command = money?.command(dot, priceTicks: middle) { return Entry(command: command, dot: dot, stamp: stamp) }
    let command = count == 1 ? .instrument(Instrument(symbol: Symbol("X")!)) : command(dot)
    return Entry(command: command, dot: dot, stamp: stamp)
  }

  private mutating func command(_ dot: Dot) -> EngineCommand {
    if let command = controls?.command(instruments: money?.instruments ?? [Self.instrument]) { return command }
    let ticks = middle + Int64(generator.below(24)) - 12
    let lots = Int64(1 + generator.below(20))
    let share = generator.below(8)
    guard share < 3, !placed.isEmpty else { return .order(order(dot, ticks, lots)) }
    // Some have traded, and some are another's.
    let index = generator.pick(0...placed.count - 1)
    let (order, owner, id) = placed[index]
    let target: OrderReference = id.isNone || generator.chance(1, of: 3) ? .dot(order) : .client(id)
    let account = generator.chance(1, of: 16) ? AccountID(1 + generator.below(3)) : owner
    // A cancel that has overtaken its order, or waits in vain.
    if generator.chance(1, of: 32) { return .cancel(Cancel(account: account, target: .client(Self.id(ids + 1)))) }
    if share < 2 {
      placed.remove(at: index)
      return .cancel(Cancel(account: account, target: target, targetStamp: Stamp(1)))
    }
    return .amend(
      Amend(
        account: account, target: target, targetStamp: Stamp(1), priceTicks: ticks, quantityLots: lots,
        quantityMeaning: generator.chance(1, of: 2) ? .open : .total, forfeitsPriority: generator.chance(1, of: 2)))
  }

  /// Nearly always on the passive side: bids below the middle, asks above.
  private mutating func order(_ dot: Dot, _ ticks: Int64, _ lots: Int64) -> Order {
    let side: Side = (ticks < middle) != generator.chance(1, of: 8) ? .buy : .sell
    var order = Order(
      instrument: money?.instruments[0] ?? Self.instrument, account: AccountID(1 + generator.below(3)), side: side,
      timeInForce: generator.chance(1, of: 6) ? .immediateOrCancel : .goodTillCancel, priceTicks: ticks,
      quantityLots: lots)
    order.postOnly = generator.chance(1, of: 16)
    if generator.chance(1, of: 8) { order.selfTradePrevention = SelfTradePrevention.allCases[generator.pick(1...4)] }
    if generator.chance(3, of: 4) {
      // Some ids come again, and some are too old or from the future.
      if generator.chance(15, of: 16) { ids += 1 }
      order.clientOrderID = Self.id(ids)
      let times = [stamp.milliseconds - 599_501, stamp.milliseconds - 599_500, stamp.milliseconds + 501]
      order.clientTimeMilliseconds = generator.chance(1, of: 32) ? times[generator.pick(0...2)] : stamp.milliseconds
    }
    if order.timeInForce == .goodTillCancel { placed.append((dot, order.account, order.clientOrderID)) }
    if placed.count > 64 { placed.removeFirst() }
    return order
  }

  /// An integer, or a text of any length.
  private static func id(_ number: UInt64) -> ClientOrderID {
    ClientOrderID(String(repeating: "x", count: number % 2 == 0 ? 0 : Int(number % 31)) + "\(number)")!
  }
}
