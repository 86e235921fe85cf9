import OrderBook

/// `Mix.protective`: take-profits, trailing stops and lists.
extension RandomFlowIterator {
  /// The share of all five kinds together, per thousand new orders that may rest or wait.
  private static let protectivePermille: UInt64 = 200
  private static let protectiveKinds: [FlowOperation.Kind] = [.takeProfit, .trailingStop, .oco, .oto, .otoco]
  /// One cancel in this many names the list instead of its order.
  private static let listCancelOneIn: UInt64 = 3
  /// These orders stay near the market, so that many of them trigger.
  private static let reachDoublingsMax = 3

  /// - Returns: nil if the next order is of another kind.
  mutating func drawProtective() -> FlowOperation? {
    guard generator.chance(Self.protectivePermille, of: 1_000) else { return nil }
    let kind = Self.protectiveKinds[generator.pick(0...Self.protectiveKinds.count - 1)]
    let position = Position(
      account: drawAccount(), side: drawSide(), quantityLots: size(doublingsMax: Self.takerSizeDoublingsMax),
      ticks: market.lastTradeTicks ?? midPriceTicks)
    let orders: [FlowOperation]
    switch kind {
    case .takeProfit: return takeProfit(of: position)
    case .trailingStop: return stopLoss(of: position, trails: true)
    case .oco: orders = pair(of: position)
    default:
      let entry = entry(into: position)
      var entered = position
      entered.ticks = entry.priceTicks
      orders = [entry] + (kind == .otoco ? pair(of: entered) : [exit(from: entered)])
    }
    return FlowOperation(list: kind, id: takeID(), account: position.account, orders)
  }

  mutating func cancelOfOrderOrList(_ id: UInt64) -> FlowOperation {
    guard configuration.mix == .protective, let order = market.order(id: id), order.protection.listKind != nil,
      generator.chance(1, of: Self.listCancelOneIn)
    else { return cancel(id) }
    return FlowOperation(.cancel, id: market.listID(of: order), account: order.account)
  }

  /// The one change that every protective order allows. An order that cannot shrink is cancelled.
  mutating func reduction(of target: RestingOrder) -> FlowOperation {
    guard target.openLots > 1 else { return cancel(market.id(of: target)) }
    return FlowOperation(
      .amend, id: market.id(of: target), quantityLots: target.filledLots + target.openLots / 2, account: target.account)
  }

  // MARK: Orders

  /// A position that an account wants to protect with exit orders.
  private struct Position {
    let account: AccountID
    /// The side of the orders that close it.
    let side: Side
    let quantityLots: Int64
    /// Stop-losses lie on one side of this price, and targets on the other.
    var ticks: Int64
  }

  /// Half of them trade at once.
  private mutating func entry(into position: Position) -> FlowOperation {
    let side = position.side.opposite
    let price = generator.chance(1, of: 2) ? crossingPrice(side) : limitPrice(side)
    return FlowOperation(
      .limit, id: takeID(), side: side, priceTicks: price, quantityLots: position.quantityLots,
      selfTradePrevention: drawSelfTradePrevention())
  }

  private mutating func exit(from position: Position) -> FlowOperation {
    generator.chance(1, of: 2) ? target(of: position) : stopLoss(of: position, trails: generator.chance(1, of: 3))
  }

  private mutating func pair(of position: Position) -> [FlowOperation] {
    let trails = generator.chance(1, of: 3)
    return generator.chance(1, of: 2)
      ? [target(of: position), stopLoss(of: position, trails: trails)]
      : [stopLoss(of: position, trails: trails), target(of: position)]
  }

  private mutating func target(of position: Position) -> FlowOperation {
    if generator.chance(1, of: 2) { return takeProfit(of: position) }
    let price = passive(position.side, price(of: position, isGain: true))
    return FlowOperation(
      .limit, id: takeID(), side: position.side, priceTicks: price, quantityLots: position.quantityLots,
      selfTradePrevention: drawSelfTradePrevention(), postOnly: true)
  }

  private mutating func takeProfit(of position: Position) -> FlowOperation {
    let ticks = price(of: position, isGain: true)
    let trail = generator.chance(1, of: 4) ? trail() : 0
    return waiting(.takeProfit, position, stop: ticks, limit: generator.chance(1, of: 2) ? ticks : 0, trail: trail)
  }

  private mutating func stopLoss(of position: Position, trails: Bool) -> FlowOperation {
    let ticks = price(of: position, isGain: false)
    let limit = generator.chance(1, of: 2) ? ticks : 0
    guard trails else { return waiting(limit == 0 ? .market : .limit, position, stop: ticks, limit: limit, trail: 0) }
    return waiting(.trailingStop, position, stop: generator.chance(1, of: 4) ? ticks : 0, limit: limit, trail: trail())
  }

  private mutating func waiting(
    _ kind: FlowOperation.Kind, _ position: Position, stop: Int64, limit: Int64, trail: Int64
  ) -> FlowOperation {
    FlowOperation(
      kind, id: takeID(), side: position.side, priceTicks: limit, quantityLots: position.quantityLots,
      account: position.account, stopPriceTicks: stop, selfTradePrevention: drawSelfTradePrevention(),
      trailingBasisPoints: trail)
  }

  /// A price at which the position has gained, or lost.
  private mutating func price(of position: Position, isGain: Bool) -> Int64 {
    let distance = heavyTailed(permille: 500, doublingsMax: Self.reachDoublingsMax) - 15
    return isGain == (position.side == .sell) ? position.ticks + distance : Swift.max(1, position.ticks - distance)
  }

  /// Mostly near the smallest distance.
  private mutating func trail() -> Int64 {
    Int64(Protection.trailingBasisPointsRange.lowerBound) + heavyTailed(permille: 300, doublingsMax: 6) - 16
  }
}
