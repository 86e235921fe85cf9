import Formats
import RialtoClient

/// An account's own trades.
extension Trading {
  package func trades(
    of account: AccountID, in market: Market, order: Dot, _ window: HistoryWindow
  ) async throws(APIError) -> [AccountTrade] {
    try await ask(account) { (client) throws(ClientError) in
      let page = try await client.finalTrades(of: market.dot, order: order, window)
      // A node takes one lower bound. Numbers ascend with time, so the later bound covers both.
      guard let first = page.first, first.stamp.milliseconds < window.since else { return page }
      let byTime = HistoryWindow(since: window.since, until: window.until, count: window.count)
      return try await client.finalTrades(of: market.dot, order: order, byTime)
    }
  }
}

extension AccountTrade {
  package func json(_ market: Market) -> JSON {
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
}
