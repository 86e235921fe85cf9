import RialtoClient

/// Balances, and what an account has done.
extension Gateway {
  // MARK: Balances

  func account(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.signer()
    let omitsZero = try call.parameters.flag("omitZeroBalances") ?? false
    // Assets of new instruments are listed as well.
    try await synchronizeMarket(withInstruments: true)
    let room = try await countedRoom(account)
    let balances = balances(in: room, nil).filter { !omitsZero || $0.total != .zero || $0.locked != .zero }
    let canTrade = call.account?.scopes.contains(.trade) ?? false
    return JSON.object { json in
      for name: StaticString in ["makerCommission", "takerCommission", "buyerCommission", "sellerCommission"] {
        json[name] = 0
      }
      json.object("commissionRates") { $0.writeNoCommission() }
      json["canTrade"] = canTrade
      json["canWithdraw"] = false
      json["canDeposit"] = false
      json["brokered"] = false
      json["requireSelfTradePrevention"] = false
      json["preventSor"] = true
      json[time: "updateTime"] = room.changed.milliseconds
      json["accountType"] = "SPOT"
      json.array("balances") { json in
        for balance in balances {
          json.element { json in
            json["asset"] = balance.asset
            json["free"] = balance.free.text(decimals: balance.decimals)
            json["locked"] = balance.locked.text(decimals: balance.decimals)
          }
        }
      }
      json.array("permissions") { $0.element("SPOT") }
      json["uid"] = account.value
    }
  }

  /// - Parameter names: nil for all assets.
  func balances(in room: AccountRoom, _ names: [String]?) -> [Balance] {
    let assets = accounts.assets(of: market.markets)
    return room.book.balances(names ?? assets.names, assets, market.markets, credit: configuration.credit)
  }

  /// The room of an account, once the sums of its trades are known.
  func countedRoom(_ account: AccountID) async throws(APIError) -> AccountRoom {
    while true {
      let room = try await room(account)
      if room.book.isCounted { return room }
      let connection = room.connection
      room.beginCounting()
      let (holdings, last, instruments) = try await ask(account) { (client) throws(ClientError) in
        let (holdings, last) = try await client.holdings()
        return (holdings, last, try await client.instruments())
      }
      // What a new connection has told was not counted.
      guard room.connection == connection else { continue }
      let symbols = Dictionary(instruments.map { ($0.dot, $0.instrument.symbol) }) { first, _ in first }
      let sums = holdings.compactMap { holding in
        symbols[holding.instrument].map { (symbol: $0, holding: holding) }
      }
      guard room.count(sums, through: last) else { throw .timeout }
      return room
    }
  }

  /// Refuses an order that costs more than its account has.
  ///
  /// What is known here counts: not what other nodes have just taken. Nobody knows what a market order will cost; it
  /// needs something to pay with.
  func checkFunds(_ order: Order, _ market: Market) async throws(APIError) {
    let room = try await countedRoom(order.account)
    let asset = order.side == .buy ? market.quote : market.base
    let new = AccountOrder(tentative: order, Acceptance(dot: .none, stamp: .zero), market.instrument.symbol)
    // Orders that are not final yet hold back as much as if they were open.
    let underWay = AccountBook(room.tentativeOrders + [new])
    let assets = accounts.assets(of: self.market.markets)
    let costs = underWay.balances([asset], assets, self.market.markets, credit: 0)
    guard let balance = balances(in: room, [asset]).first, let cost = costs.first else { return }
    let rest = balance.free - cost.locked
    if rest.isNegative || new.locked == (0, 0) && rest == .zero { throw .funds }
  }

  // MARK: History

  func allOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await self.market(call)
    let window = try call.parameters.window(first: "orderId")
    // First, so that one that becomes final meanwhile is not lost between the two.
    let tentative = try await room(try call.signer()).tentativeOrders.filter {
      $0.detail.symbol == market.instrument.symbol && $0.dot.orderNumber >= window.first
        && $0.detail.stamp.milliseconds >= window.since && $0.detail.stamp.milliseconds <= window.until
    }
    let final = try await ask(try call.signer()) { (client) throws(ClientError) in
      try await client.finalOrders(of: market.dot, window)
    }
    let known = Set(final.map(\.dot))
    // A repeated order is none of its own.
    let orders =
      final.filter { $0.detail.rejectReason != .repeated }
      + tentative.filter { !known.contains($0.dot) }.sorted { $0.isOlder(than: $1) }
    return JSON.array { json in
      for order in window.isFromEnd ? orders.suffix(window.count) : orders.prefix(window.count) {
        json.element(order.json(market))
      }
    }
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
        json.object(name) { $0.writeNoCommission() }
      }
      json.object("discount") { json in
        json["enabledForAccount"] = false
        json["enabledForSymbol"] = false
        json.null("discountAsset")
        json["discount"] = "0.00000000"
      }
    }
  }

  func orderLimit(_ call: Call) -> JSON {
    JSON.array { json in
      json.element { json in
        json["rateLimitType"] = "ORDERS"
        json["interval"] = "SECOND"
        json["intervalNum"] = 10
        json["limit"] = configuration.ordersPerTenSeconds
        json["count"] = call.account.map { limits.orders(of: $0.account) } ?? 0
      }
    }
  }
}

extension JSON {
  fileprivate mutating func writeNoCommission() {
    for name: StaticString in ["maker", "taker", "buyer", "seller"] { self[name] = "0.00000000" }
  }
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
      json["quoteQty"] = market.money(UInt128(priceTicks.magnitude) * UInt128(quantityLots.magnitude))
      json["commission"] = market.money(0)
      json["commissionAsset"] = market.quote
      json[time: "time"] = stamp.milliseconds
      json["isBuyer"] = side == .buy
      json["isMaker"] = isMaker
      json["isBestMatch"] = true
    }
  }
}
