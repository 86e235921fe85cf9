import RialtoClient

/// Explains why the book has stopped an order, with the figures that another attempt must meet.
///
/// The figures are the node's present ones. If it does not give them, the explanation stays general.
struct OrderAdvice {
  let listing: Listing
  let side: Side
  let account: AccountID
  let client: RialtoClient

  private var symbol: Symbol { listing.instrument.symbol }

  func explanation(of cause: RejectCause) async -> CommandError? {
    if cause == .wouldTrade, listing.tradingStatus == .postOnly {
      return CommandError("the order would have traded", advice: "\(symbol) is post-only now: give a price that rests.")
    }
    guard var error = cause.explanation(account: account) else { return nil }
    switch cause {
    case .offPriceStep: error.advice = "The price step of \(symbol) is now \(listing.priceStep)."
    case .offQuantityStep: error.advice = "The quantity step of \(symbol) is now \(listing.quantityStep)."
    case .outsidePriceBand:
      error.advice = await band("may have a limit price", listing.terms.bands.limitPrices) ?? error.advice
    case .tooManyOrders: error.advice = [await caps(), error.advice].compactMap(\.self).joined(separator: " ")
    default: break
    }
    return error
  }

  func explanation(of cause: CancelCause) async -> String? {
    guard cause == .priceBand, let band = await band("may fill", listing.terms.bands.fillPrices) else {
      return cause.explanation
    }
    return cause.explanation.map { "\($0). \(band)" }
  }

  /// Why an earlier order has ended; nil if the name of the reason says enough.
  func explanation(of order: OrderDetail) async -> String? {
    if let cause = order.cancelCause { return await explanation(of: cause) }
    guard let cause = order.rejectCause else { return nil }
    if cause == .frozen { return "the account was frozen" }
    guard cause.isOfTradingTerms || cause == .tooManyOrders, let error = await explanation(of: cause) else {
      return nil
    }
    return [error.message, error.advice].compactMap(\.self).joined(separator: ". ")
  }

  private func conditions() async -> OrderConditions? {
    try? await client.conditions(of: account, in: listing.dot, level: .tentative)
  }

  private func band(_ verb: String, _ prices: (Side, Int64) -> ClosedRange<Int64>) async -> String? {
    guard let last = await conditions()?.lastTradeTicks, last > 0 else { return nil }
    let (band, tick) = (prices(side, last), listing.instrument.tick)
    let end = band.upperBound < Limits.priceTicksMax ? "to \(tick.decimal(band.upperBound))" : "up"
    return "The last trade is now \(tick.decimal(last)), so a \(side.word) \(verb) "
      + "from \(tick.decimal(band.lowerBound)) \(end)."
  }

  private func caps() async -> String? {
    guard let used = await conditions()?.usage else { return nil }
    let open = used.terms.openOrdersMax.map { "\(used.openOrders.grouped) of \($0.grouped) open orders, and " } ?? ""
    return "It now has \(open)\(used.unbackedOrders.grouped) of \(used.terms.unbackedOrdersMax.grouped) "
      + "stop buys without a --price."
  }
}
