import OrderBook
import Primitives

/// An operator's controls: freezes, caps and own fees of accounts; steps, bands and post-only of instruments.
extension Oracle {
  // MARK: Accounts

  mutating func apply(_ change: AccountChange, _ dot: Dot, _ stamp: Stamp) {
    adoptRules(stamp)
    if case .set(let rate) = change.takerFee, rate.signedBillionths < 0 { return reject(dot, .invalidTerms) }
    let others = ownTerms.filter { $0.account != change.account }
    if others.count == 1_000_000 { return reject(dot, .tooManyAccounts) }
    var terms = terms(of: change.account)
    if terms.isFrozen && change.isFrozen == false {
      var all = CancelAll(account: change.account)
      all.firstStamp = stamp
      remember(all, dot)
    }
    if let isFrozen = change.isFrozen { terms.isFrozen = isFrozen }
    Self.change(&terms.makerFee, by: change.makerFee)
    Self.change(&terms.takerFee, by: change.takerFee)
    Self.change(&terms.openOrdersMax, by: change.openOrdersMax)
    if let cap = change.unbackedOrdersMax { terms.unbackedOrdersMax = cap }
    if let cap = change.paymentsMax { terms.paymentsMax = cap }
    if let cap = change.refusedPaymentsMax { terms.refusedPaymentsMax = cap }
    ownTerms = others + [(change.account, terms)]
    events.append(.done(entry: dot))
    if terms.isFrozen { cancel(orders(of: change.account), .frozen) }
  }

  private static func change<Value>(_ term: inout Value?, by change: TermChange<Value>) {
    if change == .remove { term = nil }
    if case .set(let value) = change { term = value }
  }

  /// Could the order stay open, beside as many others as its account may have?
  func exceedsCap(_ order: RestingOrder) -> Bool {
    guard let cap = terms(of: order.account).openOrdersMax else { return false }
    let mayRest = order.type == .limit && [.goodTillCancel, .goodTillDate].contains(order.timeInForce)
    return (mayRest || order.isStop) && orders(of: order.account).count >= cap
  }

  /// An account's own rate comes before the instrument's, and a rebate is at most the taker's rate.
  func fees(maker: AccountID, taker: AccountID, _ funding: Funding) -> FillFees {
    let takerRate = terms(of: taker).takerFee ?? funding.takerFee
    let wanted = terms(of: maker).makerFee ?? funding.makerFee
    let makerRate = FeeRate(signedBillionths: max(wanted.signedBillionths, -takerRate.signedBillionths)) ?? .zero
    return FillFees(maker: makerRate.exact(funding.hasExactFees), taker: takerRate.exact(funding.hasExactFees))
  }

  // MARK: Instruments

  /// Nil if a step is no price or quantity, or if a band would reach 0 or exclude the last trade.
  static func terms(_ old: TradingTerms, after change: TradingTermsChange) -> TradingTerms? {
    var terms = old
    if let step = change.priceStepTicks { terms.priceStepTicks = step }
    if let step = change.quantityStepLots { terms.quantityStepLots = step }
    for bound in PriceBound.allCases {
      Self.change(&terms.bands[bound], by: change[bound])
      guard let factor = terms.bands[bound]?.millionths else { continue }
      let isUpper = [PriceBound.limitBidUp, .limitAskUp, .fillBidUp, .fillAskUp].contains(bound)
      if isUpper ? factor < 1_000_000 : !(1...1_000_000).contains(factor) { return nil }
    }
    return isPlausible(terms.priceStepTicks) && isPlausible(terms.quantityStepLots) ? terms : nil
  }

  /// Why the instrument's status, steps or band forbid a new order.
  func breach(by order: RestingOrder, _ book: Int) -> RejectCause? {
    if books[book].isHalted { return .notTrading }
    return books[book].refusal(byTermsOf: order) ?? (breaksPostOnly(order, book) ? .wouldTrade : nil)
  }

  /// Would a new order meet another one at once, although the instrument is post-only?
  func breaksPostOnly(_ order: RestingOrder, _ book: Int) -> Bool {
    let enters = !order.isStop || triggersAtOnce(order, book)
    return books[book].status == .postOnly && enters && wouldTrade(order, book)
  }
}

extension Oracle.Book {
  var isHalted: Bool { status == .cancelOnly || status == .delisted }

  func refusal(byTermsOf order: RestingOrder) -> RejectCause? {
    offStep(order.priceTicks, order.openLots) ?? offStep(order.stopPriceTicks, order.displayLots)
      ?? (allowsLimit(of: order) ? nil : .outsidePriceBand)
  }

  func offStep(_ price: Int64, _ lots: Int64) -> RejectCause? {
    if !price.isMultiple(of: terms.priceStepTicks) { return .offPriceStep }
    return lots.isMultiple(of: terms.quantityStepLots) ? nil : .offQuantityStep
  }

  func allowsLimit(of order: RestingOrder) -> Bool {
    if order.priceTicks == 0 { return true }
    return order.side == .buy
      ? has(order.priceTicks, between: .limitBidDown, .limitBidUp, of: lastTrade)
      : has(order.priceTicks, between: .limitAskDown, .limitAskUp, of: lastTrade)
  }

  /// - Parameter reference: the last trade before the taker's first.
  func allowsFill(at price: Int64, by taker: Side, reference: Int64?) -> Bool {
    taker == .buy
      ? has(price, between: .fillBidDown, .fillBidUp, of: reference)
      : has(price, between: .fillAskDown, .fillAskUp, of: reference)
  }

  /// Whether the order offers a better price than the last trade, and the other side may not fill at it.
  func isTooGoodToTake(_ order: RestingOrder) -> Bool {
    guard let lastTrade, (order.priceTicks > lastTrade) == (order.side == .buy) else { return false }
    return !allowsFill(at: order.priceTicks, by: order.side.opposite, reference: lastTrade)
  }

  /// Compares in millionths of a tick, so nothing is rounded.
  private func has(_ price: Int64, between down: PriceBound, _ up: PriceBound, of reference: Int64?) -> Bool {
    guard let reference else { return true }
    let scaled = Int128(price) * 1_000_000
    if let factor = terms.bands[down], scaled < Int128(reference) * Int128(factor.millionths) { return false }
    if let factor = terms.bands[up], scaled > Int128(reference) * Int128(factor.millionths) { return false }
    return true
  }
}
