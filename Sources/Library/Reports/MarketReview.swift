import RialtoClient

/// Explains to an operator why an instrument's terms prevent trading, and what to do about it.
///
/// The sentences are ASCII, because they are also sent as HTTP headers.
package struct MarketReview {
  /// The book rejects an order from this value on, in ticks × lots.
  private static let valueLimit: UInt128 = 1 << 96

  var listing: Listing
  /// 0 before the first trade.
  var lastTradeTicks: Int64 = 0
  var best: (bid: Int64?, ask: Int64?)
  /// The total holdings of all accounts; 0 if unknown.
  var supply = (base: Amount.zero, quote: Amount.zero)
  private let name: @Sendable (PriceBound) -> String

  /// - Parameter name: gives the option or parameter that sets a bound.
  init(_ listing: Listing, naming name: @escaping @Sendable (PriceBound) -> String) {
    (self.listing, self.name) = (listing, name)
  }

  /// Reads the market after a change. The change has happened, so a failure is a warning too.
  package static func warnings(
    after change: InstrumentChange, of listing: Listing, at client: RialtoClient,
    naming name: @escaping @Sendable (PriceBound) -> String
  ) async -> [String] {
    let hasMinimum = listing.instrument.funding?.minNotional ?? .zero > .zero
    guard listing.tradingStatus.takesOrders, hasMinimum || !listing.terms.isDefault else { return [] }
    var review = MarketReview(listing, naming: name)
    let symbol = listing.instrument.symbol
    do throws(ClientError) {
      review.lastTradeTicks = try await client.conditions(of: nil, in: listing.dot, level: .tentative).lastTradeTicks
      let book = try await client.book(symbol: symbol, depth: 1)
      review.best = (book.bids.first?.priceTicks, book.asks.first?.priceTicks)
      // An audit reads every balance.
      let setsSize = change.minNotional != nil || change.terms.quantityStepLots != nil || change.tradingStatus != nil
      if let funding = listing.instrument.funding, setsSize, hasMinimum || listing.terms.quantityStepLots > 1 {
        for audit in try await client.auditFunds().assets {
          if audit.asset == funding.base { review.supply.base = audit.supply }
          if audit.asset == funding.quote { review.supply.quote = audit.supply }
        }
      }
    } catch {
      return review.obstacles + [
        "The change is final, but the check whether \(symbol) can trade failed: \(error.cause)"
      ]
    }
    guard review.lastTradeTicks == 0, !change.terms.isEmpty, !listing.terms.bands.isEmpty else {
      return review.obstacles
    }
    return review.obstacles + ["\(symbol) has had no trade; its band binds only after the first one."]
  }

  var obstacles: [String] {
    [bookObstacle(for: .buy), bookObstacle(for: .sell), stepObstacle, sizeObstacle].compactMap(\.self)
  }

  private var symbol: Symbol { listing.instrument.symbol }
  private var step: Int64 { listing.terms.priceStepTicks }
  private var marketTicks: Int64? { lastTradeTicks > 0 ? lastTradeTicks : best.ask ?? best.bid }
  private func price(_ ticks: Int64) -> String { listing.instrument.tick.decimal(ticks) }

  private func limits(_ side: Side) -> ClosedRange<Int64> {
    listing.terms.bands.limitPrices(of: side, lastTradeTicks: lastTradeTicks)
  }

  private func fills(_ side: Side) -> ClosedRange<Int64> {
    listing.terms.bands.fillPrices(of: side, lastTradeTicks: lastTradeTicks)
  }

  /// The first and the last price of a range that an order may name; nil if there is none.
  private func onStep(_ range: ClosedRange<Int64>) -> ClosedRange<Int64>? {
    let high = min(range.upperBound, Limits.priceTicksMax) / step * step
    return high < range.lowerBound ? nil : (high - (high - range.lowerBound) / step * step)...high
  }

  /// Why a side cannot take the best order of the other.
  private func bookObstacle(for side: Side) -> String? {
    let isBuy = side == .buy
    guard let ticks = isBuy ? best.ask : best.bid else { return nil }
    let (verb, resting) = isBuy ? ("buy", "ask") : ("sell", "bid")
    func cause(_ edge: Int64, _ bound: PriceBound) -> String {
      "the best \(resting), \(price(ticks)), lies \(bound.isUpper ? "above" : "below") the price band, which ends at "
        + "\(price(edge)) (\(name(bound)), last trade \(price(lastTradeTicks)))"
    }
    let (band, widen) = (fills(side), "Widen the band, or wait for \(resting)s within it.")
    if !band.contains(ticks) {
      let isAbove = ticks > band.upperBound
      let bound: PriceBound = isBuy ? (isAbove ? .fillBidUp : .fillBidDown) : (isAbove ? .fillAskUp : .fillAskDown)
      // An order that is too good stands before all others, so new ones do not help.
      let advice = isAbove == isBuy ? widen : "Cancel such \(resting)s, or widen the band until they have traded."
      return "Nobody can \(verb) \(symbol): \(cause(isAbove ? band.upperBound : band.lowerBound, bound)). \(advice)"
    }
    let bound: PriceBound = isBuy ? .limitBidUp : .limitAskDown
    guard lastTradeTicks > 0, listing.terms.bands[bound] != nil, let allowed = onStep(limits(side)) else { return nil }
    let edge = isBuy ? allowed.upperBound : allowed.lowerBound
    guard isBuy ? ticks > edge : ticks < edge else { return nil }
    return "Only market orders can \(verb) \(symbol): \(cause(edge, bound)). \(widen)"
  }

  /// Every band includes the last trade, so bounds exclude each other only through the price step.
  private var stepObstacle: String? {
    func gap(_ range: ClosedRange<Int64>) -> String {
      "no multiple of the price step \(price(step)) lies within the price band, \(price(range.lowerBound)) to "
        + "\(price(range.upperBound)). Lower the step, or widen the band."
    }
    let (bids, asks) = (onStep(limits(.buy)), onStep(limits(.sell)))
    guard let bids, let asks else {
      let orders = bids != nil ? "sell" : asks != nil ? "buy" : "order"
      return "\(symbol) takes no limit \(orders): " + gap(limits(bids == nil ? .buy : .sell))
    }
    for maker in [Side.buy, .sell] {
      let range = limits(maker).clamped(to: fills(maker.opposite))
      if onStep(range) == nil { return "No new \(maker == .buy ? "bid" : "ask") of \(symbol) can fill: " + gap(range) }
    }
    if bids.upperBound < asks.lowerBound {
      return "Limit orders of \(symbol) cannot meet: " + gap(limits(.buy).clamped(to: limits(.sell)))
    }
    guard let marketTicks, step > marketTicks else { return nil }
    return "No order of \(symbol) can name the market's price, \(price(marketTicks)): the price step \(price(step)) "
      + "lies above it. Lower the step."
  }

  /// Whether the smallest order at the market's price is too large for the book, or for everybody's money.
  private var sizeObstacle: String? {
    let (instrument, stepLots) = (listing.instrument, UInt128(listing.terms.quantityStepLots))
    let stepText = "the quantity step \(instrument.lot.decimal(stepLots))"
    let stepValue = stepLots * UInt128(marketTicks ?? step)
    let tooLarge = "such an order is too large for the book"
    func sentence(_ orders: String, _ term: String, _ cause: String) -> String {
      "No \(orders) of \(symbol) can meet \(term): \(cause). Lower it."
    }
    guard stepValue < Self.valueLimit else { return sentence("order", stepText, tooLarge) }
    guard let funding = instrument.funding, let unit = instrument.valueUnits else { return nil }
    guard let stepCost = instrument.amount(ofValue: stepValue) else { return sentence("order", stepText, tooLarge) }
    let minimum = funding.minNotional
    let term = minimum > stepCost ? "the minimum of \(minimum) \(funding.quote)" : stepText
    // Without a price, one step may be worth any minimum.
    let steps = marketTicks == nil || minimum <= stepCost ? 1 : (minimum.units - 1) / stepCost.units + 1
    guard steps <= UInt128(Limits.quantityLotsMax) / stepLots, minimum.units / unit < Self.valueLimit else {
      return sentence("order", term, tooLarge)
    }
    // A new market may get its terms before its first deposit.
    if supply.quote > .zero, max(minimum, stepCost) > supply.quote {
      return sentence("buy", term, "all accounts together hold only \(supply.quote) \(funding.quote)")
    }
    let quantity = try? Amount(decimal: instrument.lot.decimal(steps * stepLots))
    guard supply.base > .zero, quantity ?? .max > supply.base else { return nil }
    return sentence(
      "sell", steps > 1 ? term : stepText, "all accounts together hold only \(supply.base) \(funding.base)")
  }
}
