extension AccountTrade {
  /// The fee that the ledger took from what the account received.
  func commission(_ market: Market) -> String {
    let fee = feeRate.commission(for: side, priceTicks: priceTicks, quantityLots: quantityLots, in: market.instrument)
    guard let amount = fee?.amount else { return market.money(0) }
    return Decimal.padded(amount.description, to: paysInBase(market) ? market.quantityDecimals : market.moneyDecimals)
  }

  func commissionAsset(_ market: Market) -> String { paysInBase(market) ? market.base : market.quote }

  /// Only a maker with a negative rate gets these members.
  func writeRebate(_ market: Market, to json: inout JSON) {
    guard let (asset, amount) = rebate(in: market.instrument) else { return }
    let decimals = side == .sell ? market.quantityDecimals : market.moneyDecimals
    json["rebate"] = Decimal.padded(amount.description, to: decimals)
    json["rebateAsset"] = asset.description
  }

  private func paysInBase(_ market: Market) -> Bool { side == .buy && market.isFunded }

  /// In ticks × lots.
  var value: UInt128 { UInt128(priceTicks.magnitude) * UInt128(quantityLots.magnitude) }

  func json(_ market: Market) -> JSON {
    JSON.object { json in
      json["symbol"] = market.name
      json["id"] = number
      json["orderId"] = order.orderNumber
      json.write(list: list)
      json["price"] = market.price(priceTicks)
      json["qty"] = market.quantity(quantityLots)
      json["quoteQty"] = market.money(value)
      json["commission"] = commission(market)
      json["commissionAsset"] = commissionAsset(market)
      json[time: "time"] = stamp.milliseconds
      json["isBuyer"] = side == .buy
      json["isMaker"] = isMaker
      json["isBestMatch"] = true
      writeRebate(market, to: &json)
    }
  }

  func writeFill(_ market: Market, to json: inout JSON) {
    json["price"] = market.price(priceTicks)
    json["qty"] = market.quantity(quantityLots)
    json["commission"] = commission(market)
    json["commissionAsset"] = commissionAsset(market)
    json["tradeId"] = number
  }
}
