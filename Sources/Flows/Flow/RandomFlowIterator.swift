import OrderBook
import Primitives

/// Generates the operations of a `RandomFlow`. Copies share one book, so advance only one of them.
public struct RandomFlowIterator: IteratorProtocol {
  let configuration: RandomFlow.Configuration
  var generator: SeededGenerator
  let market: FlowBook
  private var nextID: UInt64
  private(set) var midPriceTicks: Int64
  /// Operations left in the current burst, and the side that drives it.
  private var burstLeft: UInt64 = 0
  private var burstSide = Side.buy

  private static let burstOneIn: UInt64 = 10_000
  private static let burstOperations: ClosedRange<Int> = 30...200
  /// Doublings of a size and of a distance at most: ×16,384 and ×4,096.
  static let sizeDoublingsMax = 14
  static let distanceDoublingsMax = 12
  static let takerSizeDoublingsMax = 4

  init(_ flow: RandomFlow) {
    configuration = flow.configuration
    generator = SeededGenerator(seed: flow.seed)
    market = FlowBook(firstID: configuration.firstID)
    nextID = configuration.firstID
    midPriceTicks = configuration.midPriceTicks
  }

  /// Own orders that rest, if nobody else trades.
  public var restingOrders: Int { market.engine.restingOrders }

  /// Own stops that wait, if nobody else trades.
  public var waitingStops: Int { market.engine.waitingStops }

  /// Never nil.
  public mutating func next() -> FlowOperation? { nextOperation() }

  public mutating func nextOperation() -> FlowOperation {
    walk()
    if isMixOfAll { market.expire() }
    let operation = drawOperation()
    market.apply(operation)
    return operation
  }

  /// The protective mix includes `Mix.all`.
  private var isMixOfAll: Bool { configuration.mix != .basic }

  /// A mix draws no number for what it lacks.
  private mutating func drawOperation() -> FlowOperation {
    if isMixOfAll, generator.chance(1, of: Self.cancelAllOneIn) {
      return FlowOperation(.cancelAll, id: 0, account: drawAccount())
    }
    if drawsCancel(), let id = pickTarget() { return cancelOfOrderOrList(id) }
    return drawOther { $0.pickTarget() }
  }

  mutating func drawsCancel() -> Bool { generator.below(1_000) < cancelPermilleNow }

  /// Anything but a cancel.
  /// - Parameter pickTarget: the id of the order to change.
  mutating func drawOther(_ pickTarget: (inout Self) -> UInt64?) -> FlowOperation {
    let draw = generator.below(Swift.max(1, 1_000 - configuration.cancelPermille))
    var bound = configuration.replacePermille
    if draw < bound, let target = pickTarget(&self).flatMap(market.order(id:)) {
      if !target.protection.isNone { return reduction(of: target) }
      return isMixOfAll && generator.chance(1, of: Self.amendOneIn) ? amendment(of: target) : replacement(of: target)
    }
    bound += configuration.marketPermille
    if draw < bound { return taker(.market) }
    bound += configuration.immediateOrCancelPermille
    if draw < bound { return taker(.immediateOrCancel) }
    bound += configuration.fillOrKillPermille
    if draw < bound { return taker(.fillOrKill) }
    if configuration.mix == .protective, let operation = drawProtective() { return operation }
    return isMixOfAll ? limitOrStop() : limit()
  }

  private mutating func pickTarget() -> UInt64? { market.pick(age: recentAge(), forget: !isMixOfAll) }

  // MARK: Operations

  /// A fifth fewer while the book is thin, so that it fills; nothing but cancels once it is full.
  var cancelPermilleNow: UInt64 {
    let resting = UInt64(market.count)
    let enough = UInt64(configuration.restingOrdersMax / 4)
    if resting >= UInt64(configuration.restingOrdersMax) { return 1_000 }
    return configuration.cancelPermille * (4 * enough + Swift.min(resting, enough)) / (5 * enough)
  }

  private mutating func limit() -> FlowOperation {
    let side = drawSide()
    let price = mustCross() ? crossingPrice(side) : limitPrice(side)
    return FlowOperation(.limit, id: takeID(), side: side, priceTicks: price, quantityLots: size())
  }

  /// Once the book is half full, more and more orders cross the spread: an order that is not cancelled has to trade.
  mutating func mustCross() -> Bool {
    let half = UInt64(configuration.restingOrdersMax / 2)
    let crowd = UInt64(market.count) > half ? UInt64(market.count) - half : 0
    return generator.chance(crowd, of: half)
  }

  private mutating func taker(_ kind: FlowOperation.Kind) -> FlowOperation {
    let side = drawSide()
    let price = crossingPrice(side)
    // Takers stay small; otherwise one of them would empty the book.
    let quantity = size(doublingsMax: Self.takerSizeDoublingsMax)
    return FlowOperation(
      kind, id: takeID(), side: side, priceTicks: price, quantityLots: quantity,
      account: isMixOfAll ? drawAccount() : nil, selfTradePrevention: isMixOfAll ? drawSelfTradePrevention() : .none)
  }

  func cancel(_ id: UInt64) -> FlowOperation {
    FlowOperation(.cancel, id: id, account: isMixOfAll ? market.order(id: id)?.account : nil)
  }

  /// A market stop has no price to change: it is cancelled instead.
  private mutating func replacement(of target: RestingOrder) -> FlowOperation {
    if target.isWaiting && target.type == .stop { return cancel(market.id(of: target)) }
    let price = limitPrice(target.side)
    return FlowOperation(
      .replace, id: market.id(of: target), priceTicks: target.postOnly ? passive(target.side, price) : price,
      quantityLots: size(), account: isMixOfAll ? target.account : nil)
  }

  mutating func takeID() -> UInt64 {
    defer { nextID += 1 }
    return nextID
  }

  // MARK: Prices, sizes, ages

  /// The mid moves a tick now and then; in a burst, often and one way.
  private mutating func walk() {
    if burstLeft > 0 {
      burstLeft -= 1
      let step = Int64(generator.below(3))
      midPriceTicks += burstSide == .buy ? step : -step
    } else if generator.chance(1, of: Self.burstOneIn) {
      burstLeft = UInt64(generator.pick(Self.burstOperations))
      burstSide = generator.chance(1, of: 2) ? .buy : .sell
    } else {
      switch generator.below(128) {
      case 0: midPriceTicks += 1
      case 1: midPriceTicks -= 1
      default: break
      }
    }
    let start = configuration.midPriceTicks
    midPriceTicks = Swift.min(Swift.max(midPriceTicks, start / 2), start + start / 2)
  }

  /// Either side alike; in a burst, three of four follow it.
  mutating func drawSide() -> Side {
    if burstLeft > 0 { return generator.chance(3, of: 4) ? burstSide : burstSide.opposite }
    return generator.chance(1, of: 2) ? .buy : .sell
  }

  /// At the mid or behind it, by a distance with a heavy tail (half as many orders at twice the distance).
  mutating func limitPrice(_ side: Side) -> Int64 {
    let distance = heavyTailed(permille: 500, doublingsMax: Self.distanceDoublingsMax) - 15
    switch side {
    case .buy: return Swift.max(1, midPriceTicks - distance)
    case .sell: return midPriceTicks + 1 + distance
    }
  }

  /// At the other side's best price or a little through it.
  mutating func crossingPrice(_ side: Side) -> Int64 {
    let depth = heavyTailed(permille: 400, doublingsMax: 6) / 16
    let best = market.best(side.opposite) ?? midPriceTicks
    return side == .buy ? best + depth : Swift.max(1, best - depth)
  }

  /// Sizes above x are about as frequent as x to the power of -1.5.
  mutating func size(doublingsMax: Int = sizeDoublingsMax) -> Int64 {
    heavyTailed(permille: 354, doublingsMax: doublingsMax) * configuration.quantityUnitLots
  }

  /// The age, counted in orders, of the order to cancel or replace: mostly a recent one.
  mutating func recentAge() -> Int {
    Int(heavyTailed(permille: 600, doublingsMax: Self.distanceDoublingsMax)) - 16
  }

  /// 16 to 31, doubled again and again with this chance.
  mutating func heavyTailed(permille: UInt64, doublingsMax: Int) -> Int64 {
    var doublings = 0
    while doublings < doublingsMax, generator.chance(permille, of: 1_000) { doublings += 1 }
    return Int64(16 + generator.below(16)) << Int64(doublings)
  }
}
