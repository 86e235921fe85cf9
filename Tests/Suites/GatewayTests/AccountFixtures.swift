import RialtoClient

@testable import Gateway

extension Market {
  /// Ticks of 0.01 USD, lots of 10^-8 BTC.
  static let bitcoin = Market(
    dot: Dot("0-1")!,
    instrument: Instrument(
      symbol: Symbol("BTC-USD")!, tick: Increment(mantissa: 1, scale: 2)!, lot: Increment(mantissa: 1, scale: 8)!),
    name: "BTCUSD", base: "BTC", quote: "USD")
}

extension AccountOrder {
  /// An open limit order for bitcoin.
  static func limit(
    _ dot: String, _ side: Side, priceTicks: Int64, lots: Int64, name: String = "", at milliseconds: UInt64 = 1
  ) -> AccountOrder {
    var order = AccountOrder(
      detail: OrderDetail(
        dot: Dot(dot)!, stamp: Stamp(milliseconds: milliseconds), clientOrderID: ClientOrderID(name)!,
        symbol: Market.bitcoin.instrument.symbol, account: AccountID(7), side: side, type: .limit,
        timeInForce: .goodTillCancel, isFinal: true, priceTicks: priceTicks, quantityLots: lots, openLots: lots,
        filledLots: 0, status: .open),
      changed: Stamp(milliseconds: milliseconds))
    order.detail.instrument = Market.bitcoin.dot
    return order
  }

  /// As it is after a trade.
  func filled(lots: Int64, priceTicks: Int64, at milliseconds: UInt64 = 2) -> AccountOrder {
    var order = self
    order.detail.openLots -= lots
    order.detail.filledLots += lots
    order.detail.status = order.detail.openLots == 0 ? .filled : .partiallyFilled
    order.filledValue += UInt128(lots) * UInt128(priceTicks)
    order.changed = Stamp(milliseconds: milliseconds)
    return order
  }

  func cancelled(_ reason: CancelCause = .requested, at milliseconds: UInt64 = 3) -> AccountOrder {
    var order = self
    order.detail.openLots = 0
    order.detail.status = .cancelled
    order.detail.reason = reason.rawValue
    order.changed = Stamp(milliseconds: milliseconds)
    return order
  }

  func trade(_ number: UInt64, lots: Int64, priceTicks: Int64, isMaker: Bool = true) -> AccountTrade {
    AccountTrade(
      number: number, stamp: changed, order: dot, counterparty: Dot("1-1")!, side: detail.side, isMaker: isMaker,
      priceTicks: priceTicks, quantityLots: lots)
  }
}
