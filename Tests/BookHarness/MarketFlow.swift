import OrderBook
import Primitives

/// What a market sends most: plain orders, cancels and replaces, close upon each other, of three origins, near a price
/// that wanders and now and then jumps far away.
///
/// Nearly all of it can go the short way of the engine (`MatchingEngine+Usual.swift`), which a `RandomFlow` hardly ever
/// takes. Some thousand entries reach what is rare there: new leaves of the index of dots, and a window of prices that
/// follows the market.
struct MarketFlow {
  static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  /// Entries between two jumps: the window follows after a thousand orders outside it.
  private static let calm = 2_500

  var generator: SeededGenerator
  private var count = 0
  private var sequences: [UInt64] = [0, 0, 0]
  private var stamp = Stamp(milliseconds: 1_000_000)
  private var middle: Int64 = 5_000
  /// The newest orders that may rest.
  private var placed: [(dot: Dot, account: AccountID)] = []
  private var money: MoneyFlow?

  /// - Parameter profile: nil for an instrument that is not funded.
  init(seed: UInt64, _ profile: MoneyProfile? = nil) {
    generator = SeededGenerator(seed: seed)
    money = profile.map { MoneyFlow(seed: seed, $0, markets: 1, entryMilliseconds: 2) }
  }

  mutating func entries(_ count: Int) -> [Entry] { (0..<count).map { _ in next() } }

  mutating func next() -> Entry {
    count += 1
    // A second has about a thousand entries.
    stamp = Stamp(stamp.value + 1 + generator.below(1 << 17))
    if count % Self.calm == 0 { middle = 1 << Int64(generator.pick(17...40)) }
    if count % 16 == 0 { middle += 1 }
    let origin = count == 1 ? 0 : generator.pick(0...2)
    sequences[origin] += 1
    let dot = Dot(origin: OriginIndex(UInt32(origin)), sequence: sequences[origin])
    if let command = money?.command(dot, priceTicks: middle) { return Entry(command: command, dot: dot, stamp: stamp) }
    let command = count == 1 ? .instrument(Instrument(symbol: Symbol("X")!)) : command(dot)
    return Entry(command: command, dot: dot, stamp: stamp)
  }

  private mutating func command(_ dot: Dot) -> Command {
    let ticks = middle + Int64(generator.below(24)) - 12
    let lots = Int64(1 + generator.below(20))
    let share = generator.below(8)
    guard share < 3, !placed.isEmpty else { return .order(order(dot, ticks, lots)) }
    // Some have traded, and some are another's.
    let index = generator.pick(0...placed.count - 1)
    let (target, owner) = placed[index]
    let account = generator.chance(1, of: 16) ? AccountID(1 + generator.below(3)) : owner
    if share < 2 {
      placed.remove(at: index)
      return .cancel(Cancel(account: account, target: .dot(target), targetStamp: Stamp(1)))
    }
    return .amend(
      Amend(
        account: account, target: .dot(target), targetStamp: Stamp(1), priceTicks: ticks, quantityLots: lots,
        quantityMeaning: generator.chance(1, of: 2) ? .open : .total, forfeitsPriority: generator.chance(1, of: 2)))
  }

  /// Nearly always on the passive side: bids below the middle, asks above.
  private mutating func order(_ dot: Dot, _ ticks: Int64, _ lots: Int64) -> Order {
    let side: Side = (ticks < middle) != generator.chance(1, of: 8) ? .buy : .sell
    let order = Order(
      instrument: money?.instruments[0] ?? Self.instrument, account: AccountID(1 + generator.below(3)), side: side,
      timeInForce: generator.chance(1, of: 6) ? .immediateOrCancel : .goodTillCancel, priceTicks: ticks,
      quantityLots: lots)
    if order.timeInForce == .goodTillCancel { placed.append((dot, order.account)) }
    if placed.count > 64 { placed.removeFirst() }
    return order
  }
}
