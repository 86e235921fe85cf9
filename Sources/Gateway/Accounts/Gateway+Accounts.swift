import RialtoClient

/// Balances and history of accounts.
extension Gateway {
  // MARK: Balances

  func account(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.signer()
    let omitsZero = try call.parameters.flag("omitZeroBalances") ?? false
    // Assets of new instruments are listed as well.
    try await synchronizeMarket(withInstruments: true)
    let session = try await sessionWithBalances(account)
    let balances = balances(in: session, nil).filter { !omitsZero || $0.total != .zero || $0.locked != .zero }
    let canTrade = call.account?.scopes.contains(.trade) ?? false
    return JSON.object { json in
      for name: StaticString in ["makerCommission", "takerCommission", "buyerCommission", "sellerCommission"] {
        json[name] = 0
      }
      json.member("commissionRates", .noCommission)
      json["canTrade"] = canTrade
      json["canWithdraw"] = false
      json["canDeposit"] = false
      json["brokered"] = false
      json["requireSelfTradePrevention"] = false
      json["preventSor"] = true
      json[time: "updateTime"] = session.changed.milliseconds
      json["accountType"] = "SPOT"
      json.array("balances") {
        for balance in balances { $0.element { balance.write("asset", "free", "locked", to: &$0) } }
      }
      json.array("permissions") { $0.element("SPOT") }
      json["uid"] = account.value
    }
  }

  /// - Parameter names: nil for all assets.
  func balances(in session: AccountSession, _ names: [String]?) -> [AssetBalance] {
    let assets = accounts.assets(of: market.markets)
    return session.book.balances(names ?? assets.names, assets, market.markets, credit: configuration.credit)
  }

  /// An account's session, once the totals of its trades are known.
  func sessionWithBalances(_ account: AccountID) async throws(APIError) -> AccountSession {
    while true {
      let session = try await session(account)
      if session.book.isCounted { return session }
      let connection = session.connection
      session.beginCounting()
      let (holdings, last, instruments) = try await ask(account) { (client) throws(ClientError) in
        let (holdings, last) = try await client.holdings()
        return (holdings, last, try await client.instruments())
      }
      // After a reconnect the counting has to start again.
      guard session.connection == connection else { continue }
      let symbols = Dictionary(instruments.map { ($0.dot, $0.instrument.symbol) }) { first, _ in first }
      let sums = holdings.compactMap { holding in
        symbols[holding.instrument].map { (symbol: $0, holding: holding) }
      }
      guard session.count(sums, through: last) else { throw .timeout }
      return session
    }
  }

  // MARK: History

  func allOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await self.market(call)
    let (account, asked) = (try call.signer(), try call.parameters.window(first: "orderId"))
    let window = try await byTime(asked, of: account)
    // Read these before the final orders, or an order that becomes final in between would be in neither list.
    let tentative = try await session(account).tentativeOrders.filter {
      $0.detail.symbol == market.instrument.symbol && $0.dot.orderNumber >= window.first
        && $0.detail.stamp >= window.start ?? Stamp(milliseconds: window.since)
        && $0.detail.stamp.milliseconds <= window.until
    }
    let final = try await ask(account) { (client) throws(ClientError) in
      do throws(ClientError) {
        return try await client.finalOrders(of: market.dot, window)
      } catch {
        // A node of an earlier version lists by number only.
        guard error.refusalCode == .unsupported else { throw error }
        return try await client.finalOrders(of: market.dot, asked)
      }
    }
    let known = Set(final.map(\.dot))
    // A repeat is not a separate order.
    let orders =
      final.filter { $0.detail.rejectReason != .repeated }
      + tentative.filter { !known.contains($0.dot) }.sorted { $0.isOlder(than: $1) }
    let page = window.isFromEnd ? orders.suffix(window.count) : orders.prefix(window.count)
    if let last = page.last { accounts.all[account]?.lastListed = last.dot }
    return JSON.array { json in for order in page { json.element(order.json(market)) } }
  }

  /// Turns `orderId` into a time.
  ///
  /// Numbers of orders ascend within one origin only, but clients use them as a cursor. So the number of one of the
  /// account's orders means "from that order on", and one more means "after it". A number may be both. Then the end of
  /// the last list decides, or else the earlier start counts, which skips nothing.
  private func byTime(_ window: HistoryWindow, of account: AccountID) async throws(APIError) -> HistoryWindow {
    guard window.first > 0 else { return window }
    let session = try await session(account)
    var starts: [Stamp] = []
    for step: UInt64 in [0, 1] {
      guard let dot = Dot(orderNumber: window.first - step) else { continue }
      var stamp = session[.dot(dot)]?.detail.stamp
      if stamp == nil {
        stamp = try await ask(account) { (client) throws(ClientError) in
          try await client.find(.dot(dot), isOpen: false).order?.detail.stamp
        }
      }
      guard let start = stamp.map({ Stamp($0.value + step) }) else { continue }
      starts = dot == session.lastListed ? [start] : starts + [start]
      if dot == session.lastListed { break }
    }
    var byTime = window
    (byTime.start, byTime.since) = (starts.min() ?? .zero, 0)
    if !starts.isEmpty { byTime.first = 0 }
    return byTime
  }

  func accountTrades(_ call: Call) async throws(APIError) -> JSON {
    let market = try await self.market(call)
    let window = try call.parameters.window(first: "fromId")
    var order = Dot.none
    if let number = try call.parameters.integer("orderId") {
      guard let dot = Dot(orderNumber: number) else { return .raw("[]") }
      order = dot
    }
    let trades = try await ask(try call.signer()) { (client) throws(ClientError) in
      try await client.finalTrades(of: market.dot, order: order, window)
    }
    return JSON.array { json in for trade in trades { json.element(trade.json(market)) } }
  }

  // MARK: Commissions and limits

  func commission(_ call: Call) async throws(APIError) -> JSON {
    let market = try await self.market(call)
    return JSON.object { json in
      json["symbol"] = market.name
      for name: StaticString in ["standardCommission", "specialCommission", "taxCommission"] {
        json.member(name, .noCommission)
      }
      json.member("discount", .noDiscount)
    }
  }

  func orderLimit(_ call: Call) throws(APIError) -> JSON {
    let count = limits.orders(of: try call.signer())
    return JSON.array { $0.element { limits.writeOrderLimit(count: count, to: &$0) } }
  }
}

extension JSON {
  /// The answer of `order/test` with `computeCommissionRates`.
  static let commissionsOfOrder = JSON.object { json in
    for name: StaticString in ["standardCommissionForOrder", "specialCommissionForOrder", "taxCommissionForOrder"] {
      json.literal(name, #"{"maker":"0.00000000","taker":"0.00000000"}"#)
    }
    json.member("discount", noDiscount)
  }

  fileprivate static let noCommission = raw(
    #"{"maker":"0.00000000","taker":"0.00000000","buyer":"0.00000000","seller":"0.00000000"}"#)
  fileprivate static let noDiscount = raw(
    #"{"enabledForAccount":false,"enabledForSymbol":false,"discountAsset":null,"discount":"0.00000000"}"#)
}

extension AccountTrade {
  fileprivate func json(_ market: Market) -> JSON {
    JSON.object { json in
      json["symbol"] = market.name
      json["id"] = number
      json["orderId"] = order.orderNumber
      json["orderListId"] = -1
      json["price"] = market.price(priceTicks)
      json["qty"] = market.quantity(quantityLots)
      json["quoteQty"] = market.money(value)
      json["commission"] = market.money(0)
      json["commissionAsset"] = market.quote
      json[time: "time"] = stamp.milliseconds
      json["isBuyer"] = side == .buy
      json["isMaker"] = isMaker
      json["isBestMatch"] = true
    }
  }
}
