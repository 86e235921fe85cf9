import RialtoClient

/// What the book would say to an order now, whatever money its account has.
///
/// A new order is never judged here, since it may repeat one that the book took under earlier terms.
struct OrderPreview {
  let order: Order
  let market: Market
  let conditions: OrderConditions
  /// The best price of the other side; 0 if that is empty, or `needsBestPrice` is false.
  var bestTicks: Int64 = 0

  var needsBestPrice: Bool {
    market.status == .postOnly || order.type == .market && (market.minNotional > .zero || order.quoteValue > 0)
  }

  var refusal: APIError? { refusal(isReplacing: false) }
  /// The cancelled order frees its place under the cap, and may be the one that this order would meet.
  var refusalAsReplacement: APIError? { refusal(isReplacing: true) }

  /// The checks have the book's order.
  private func refusal(isReplacing: Bool) -> APIError? {
    if conditions.usage.terms.isFrozen { return .frozen }
    if order.mayStayOpen, conditions.usage.isAtCap(without: isReplacing ? 1 : 0) { return .orderCap }
    guard market.status.takesOrders else { return .marketClosed }
    if let cause = market.terms.refusal(of: order, lastTradeTicks: conditions.lastTradeTicks) { return cause.apiError }
    if market.status == .postOnly, !isReplacing, wouldTrade { return .wouldTrade }
    return isBelowMinimum ? .notional : nil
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

extension AccountUsage {
  func isAtCap(without ended: Int = 0) -> Bool {
    terms.openOrdersMax.map { max(0, openOrders - ended) >= $0 } ?? false
  }
}

extension Trading {
  private static let rulesOfProtection: UInt8 = 4

  func testOrder(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let preview = try await preview(try orderRequest(call, market).order, in: market)
    if let refusal = preview.refusal { throw refusal }
    guard try call.parameters.flag("computeCommissionRates") == true else { return .raw("{}") }
    try await requireCurrent()
    return preview.market.commissionsOfOrder(under: preview.conditions.usage.terms)
  }

  func preview(_ order: Order, in known: Market) async throws(APIError) -> OrderPreview {
    if !order.protection.isNone { try await requireProtection(for: order.account) }
    let conditions = try await conditions(of: order.account, in: known.dot)
    var market = known
    if let listing = conditions.listing { market.update(listing) }
    var preview = OrderPreview(order: order, market: market, conditions: conditions)
    if preview.needsBestPrice { preview.bestTicks = try await marketData.bestTicks(of: market, for: order.side) }
    return preview
  }

  /// A node refuses take-profits and trailing stops until the cluster has the rules for them.
  private func requireProtection(for account: AccountID) async throws(APIError) {
    let rules = try await ask(account) { (client) throws(ClientError) in try await client.briefStatus().rules }
    if rules ?? 0 >= Self.rulesOfProtection { return }
    throw .unavailable("Take-profits and trailing stops need version 0.4.0 on every node.")
  }

  /// The book has one reason for the cap and for the share of unbacked orders. The API has a filter for each.
  func error(for reason: RejectCause, of order: OrderDetail) async -> APIError {
    guard reason == .tooManyOrders, order.type == .stop, order.side == .buy else { return reason.apiError }
    return (try? await conditions(of: order.account))?.usage.isAtCap() == true ? .orderCap : .unbackedOrders
  }
}
