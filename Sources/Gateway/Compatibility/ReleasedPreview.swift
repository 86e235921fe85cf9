/// The gateway's substitute for an order preview, for nodes before 0.5.0, which cannot preview an order. It does not
/// check funds.
struct ReleasedPreview {
  private static let rulesOfProtection: UInt8 = 4

  let order: Order
  let market: Market
  let conditions: OrderConditions
  /// The best price of the other side; 0 if that is empty, or `needsBestPrice` is false.
  var bestTicks: Int64 = 0

  /// Gathers the facts, and judges by them. Call it on the gateway's event loop.
  static func verdict(
    on query: PreviewQuestion, in known: Market, _ sessions: AccountSessions, _ repeats: RepeatFinder,
    _ marketData: MarketData, isolation: isolated (any Actor)? = #isolation
  ) async throws(APIError) -> OrderVerdict {
    let (order, isReplacing) = (query.order, !query.replaced.isNone)
    var verdict = OrderVerdict()
    if !order.protection.isNone {
      let rules = try await sessions.ask(order.account) { try await $0.briefStatus().rules }
      if rules ?? 0 < Self.rulesOfProtection { verdict.rejectCause = .unsupported }
    }
    if isReplacing {
      let session = try await sessions.session(order.account)
      let old = session[.dot(query.replaced)]?.detail
      verdict.cancelled = old.flatMap { $0.protection.listKind?.orders(of: $0.list) } ?? [query.replaced]
      if try await repeats.first(named: order.clientOrderID, in: session) != nil { verdict.rejectCause = .duplicateID }
    }
    let conditions = try await sessions.conditions(of: order.account, in: known.dot)
    var market = known
    if let listing = conditions.listing { market.update(listing) }
    var preview = ReleasedPreview(order: order, market: market, conditions: conditions)
    if preview.needsBestPrice { preview.bestTicks = try await marketData.bestTicks(of: market, for: order.side) }
    verdict.rejectCause = verdict.rejectCause ?? preview.refusal(isReplacing: isReplacing)
    verdict.isAtCap = conditions.usage.isAtCap()
    return verdict
  }

  private var needsBestPrice: Bool {
    market.status == .postOnly || order.type == .market && (market.minNotional > .zero || order.quoteValue > 0)
  }

  /// The checks have the book's order.
  /// - Parameter isReplacing: the cancelled order frees its place under the cap, and may be the one that this order
  ///   would meet.
  func refusal(isReplacing: Bool) -> RejectCause? {
    if conditions.usage.terms.isFrozen { return .frozen }
    if order.mayStayOpen, conditions.usage.isAtCap(without: isReplacing ? 1 : 0) { return .tooManyOrders }
    guard market.status.takesOrders else { return .notTrading }
    if let cause = market.terms.refusal(of: order, lastTradeTicks: conditions.lastTradeTicks) { return cause }
    if market.status == .postOnly, !isReplacing, wouldTrade { return .wouldTrade }
    return isBelowMinimum ? .belowMinimum : nil
  }

  private var wouldTrade: Bool {
    func reaches(_ ticks: Int64, _ other: Int64) -> Bool { order.side == .buy ? ticks >= other : ticks <= other }
    let last = conditions.lastTradeTicks
    let isReached =
      order.protection.waitsForRise(order.side) ? last >= order.stopPriceTicks : last <= order.stopPriceTicks
    let enters = !order.isStop || !order.protection.isTrailing && last != 0 && isReached
    return enters && bestTicks != 0 && (order.priceTicks == 0 || reaches(order.priceTicks, bestTicks))
  }

  private var isBelowMinimum: Bool {
    // The amount is less than one lot.
    if order.quoteValue > 0, order.quoteValue < bestTicks { return true }
    let price = order.type == .market ? bestTicks : order.type == .stop ? order.stopPriceTicks : order.priceTicks
    let value = UInt128(price) * UInt128(order.quantityLots) + UInt128(order.quoteValue)
    guard value > 0, let amount = market.instrument.amount(ofValue: value) else { return false }
    return amount < market.minNotional
  }
}
