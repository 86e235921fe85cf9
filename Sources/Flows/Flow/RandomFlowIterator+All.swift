import OrderBook

/// `Mix.all`: every type of order, several accounts.
extension RandomFlowIterator {
  /// Shares per thousand new orders; a limit order may be several of these at once.
  private static let stopPermille: UInt64 = 80
  private static let postOnlyPermille: UInt64 = 100
  /// One post-only order in this many is priced without checking whether it would trade.
  private static let carelessOneIn: UInt64 = 8
  private static let icebergPermille: UInt64 = 150
  private static let goodTillDatePermille: UInt64 = 120
  private static let selfTradePreventionPermille: UInt64 = 600
  /// A lifetime has 16 to 31 of these, doubled six times at most: an eighth of a second to 16 seconds.
  private static let lifetimeUnitMilliseconds: Int64 = 8
  private static let lifetimeDoublingsMax = 6
  /// One operation in this many cancels all orders of an account.
  static let cancelAllOneIn: UInt64 = 4_000
  /// One change in this many is an amend; the others are replacements.
  static let amendOneIn: UInt64 = 3

  mutating func limitOrStop() -> FlowOperation {
    generator.chance(Self.stopPermille, of: 1_000) ? stop() : limitOfAll()
  }

  /// Mostly a lower quantity, which keeps the queue position; otherwise a higher one, or another price.
  mutating func amendment(of target: RestingOrder) -> FlowOperation {
    let hasPrice = !(target.isWaiting && target.type == .stop)
    let quarters = Int64(generator.below(6))
    let open = Swift.max(1, target.openLots / 4 * quarters)
    let price = hasPrice && generator.chance(1, of: 4) ? limitPrice(target.side) : 0
    return FlowOperation(
      .amend, id: market.id(of: target),
      priceTicks: price != 0 && target.postOnly ? passive(target.side, price) : price,
      quantityLots: target.filledLots + open, account: target.account)
  }

  private mutating func limitOfAll() -> FlowOperation {
    let side = drawSide()
    let crosses = mustCross()
    let postOnly = !crosses && generator.chance(Self.postOnlyPermille, of: 1_000)
    let isCareful = postOnly && !generator.chance(1, of: Self.carelessOneIn)
    let price = crosses ? crossingPrice(side) : limitPrice(side)
    let quantity = size()
    return FlowOperation(
      .limit, id: takeID(), side: side, priceTicks: isCareful ? passive(side, price) : price, quantityLots: quantity,
      account: drawAccount(), timeInForce: drawsGoodTillDate() ? .goodTillDate : .goodTillCancel,
      lifetimeMilliseconds: lifetime(), displayLots: display(of: quantity),
      selfTradePrevention: drawSelfTradePrevention(), postOnly: postOnly)
  }

  /// The stop price lies on the far side of the mid, so the order waits for the market to move that way.
  private mutating func stop() -> FlowOperation {
    let side = drawSide()
    let price = limitPrice(side.opposite)
    let quantity = size(doublingsMax: Self.takerSizeDoublingsMax)
    let timeInForce = drawTimeInForce()
    let canShowLess = timeInForce.rests
    let isMarket = generator.chance(1, of: 2)
    // The limit is a little worse than the stop price, so that the order finds a counterparty.
    let slack = heavyTailed(permille: 400, doublingsMax: 4)
    return FlowOperation(
      isMarket ? .market : .limit, id: takeID(), side: side,
      priceTicks: side == .buy ? price + slack : Swift.max(1, price - slack), quantityLots: quantity,
      account: drawAccount(), timeInForce: timeInForce, lifetimeMilliseconds: lifetime(),
      displayLots: isMarket || !canShowLess ? 0 : display(of: quantity), stopPriceTicks: price,
      selfTradePrevention: drawSelfTradePrevention())
  }

  // MARK: Attributes

  /// The nearest price at which an order of this side does not trade.
  func passive(_ side: Side, _ ticks: Int64) -> Int64 {
    guard let best = market.best(side.opposite), side == .buy ? ticks >= best : ticks <= best else { return ticks }
    return side == .buy ? Swift.max(1, best - 1) : best + 1
  }

  mutating func drawAccount() -> AccountID {
    AccountID(configuration.firstAccount + generator.below(RandomFlow.Configuration.accountCount))
  }

  mutating func drawSelfTradePrevention() -> SelfTradePrevention {
    guard generator.chance(Self.selfTradePreventionPermille, of: 1_000) else { return .none }
    switch generator.below(4) {
    case 0: return .cancelNewest
    case 1: return .cancelOldest
    case 2: return .cancelBoth
    default: return .decrement
    }
  }

  private mutating func drawsGoodTillDate() -> Bool { generator.chance(Self.goodTillDatePermille, of: 1_000) }

  private mutating func drawTimeInForce() -> TimeInForce {
    switch generator.below(10) {
    case 0: .immediateOrCancel
    case 1: .fillOrKill
    case 2, 3: .goodTillDate
    default: .goodTillCancel
    }
  }

  /// Applies only to an order that is good till date.
  private mutating func lifetime() -> Int64 {
    heavyTailed(permille: 500, doublingsMax: Self.lifetimeDoublingsMax) * Self.lifetimeUnitMilliseconds
  }

  /// Mostly everything; else a quarter to a sixteenth.
  private mutating func display(of quantity: Int64) -> Int64 {
    guard generator.chance(Self.icebergPermille, of: 1_000) else { return 0 }
    return Swift.max(1, quantity >> Int64(2 + generator.below(3)))
  }
}
