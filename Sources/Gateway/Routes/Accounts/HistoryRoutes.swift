import RialtoClient

/// Balances and history of accounts.
extension Trading {
  // MARK: Balances

  func account(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.signer()
    let omitsZero = try call.parameters.flag("omitZeroBalances") ?? false
    // Assets of new instruments are listed as well.
    try await marketData.synchronize(withInstruments: true)
    let funds = try await ask(account) { (client) throws(ClientError) in
      client.keepsMoney ? try await client.funds() : nil
    }
    let terms = try await conditions(of: account).usage.terms
    catalog.take(ledgerAssets: funds?.balances.map(\.asset) ?? [])
    let session = catalog.assets.onCredit.isEmpty ? try await session(account) : try await sessionWithBalances(account)
    let balances = balances(funds?.balances ?? [], session).filter {
      !omitsZero || $0.total != .zero || $0.locked != .zero
    }
    // The ledger does not know when a balance changed last.
    let changed = funds.flatMap { $0.balances.isEmpty ? nil : $0.stamp } ?? session.changed
    let scopes = call.account?.scopes ?? []
    return JSON.object { json in
      catalog.markets.writeHighestCommissions(under: terms, to: &json)
      json["canTrade"] = !terms.isFrozen && scopes.allows(.orders)
      json["canWithdraw"] = !terms.isFrozen && scopes.contains(.admin)
      json["canDeposit"] = scopes.contains(.admin)
      json["brokered"] = false
      json["requireSelfTradePrevention"] = false
      json["preventSor"] = true
      json[time: "updateTime"] = changed.milliseconds
      json["accountType"] = "SPOT"
      json.array("balances") {
        for balance in balances { $0.element { balance.write("asset", "free", "locked", to: &$0) } }
      }
      json.array("permissions") { $0.element("SPOT") }
      json["uid"] = account.value
      json.object("rialto") { json in
        json.array("ledgerAssets") { for name in catalog.assets.inLedger.sorted() { $0.element(name) } }
        json.write(cancelTime: funds?.deadline?.milliseconds)
        terms.writeControls(to: &json)
        json["accountText"] = account.description
      }
    }
  }

  /// One for every asset, ascending.
  /// - Parameter held: the account's money in the ledger.
  private func balances(_ held: [Balance], _ session: AccountSession) -> [AssetBalance] {
    let assets = catalog.assets
    let money = held.map(assets.balance)
    let known = Dictionary((money + credits(in: session, assets.onCredit)).map { ($0.asset, $0) }) { first, _ in first }
    return assets.names.map { known[$0] ?? AssetBalance(asset: $0, decimals: assets.decimals(of: $0), total: .zero) }
  }

  // MARK: History

  func allOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let (account, asked) = (try call.signer(), try call.parameters.window(first: "orderId"))
    let due = try await awaitOrders(of: account)
    let window = try await byTime(asked, of: account, last: \.lastListed) { (client, dot) throws(ClientError) in
      try await client.find(.dot(dot), isOpen: false).order?.detail.stamp
    }
    let history = SymbolHistory(market, catalog.markets, for: call)
    let isByTime = try await client(of: account).features.contains(.ordersByTime)
    if !isByTime, asked.first > 0, asked.since > 0 {
      call.parameters.warn(ignoring: "startTime", because: "the node's version cannot combine it with 'orderId'")
    }
    // An order whose first fills are gone has no stamp.
    func rank(_ order: AccountOrder) -> UInt64 {
      (order.detail.stamp == .zero ? order.changed : order.detail.stamp).value
    }
    let page = try await history.rows(window, by: rank) { (market) throws(APIError) in
      try await self.orders(of: account, in: market, window, asking: isByTime ? window : asked)
    }
    if let last = page.last { accounts.all[account]?.lastListed = last.row.dot }
    return JSON.array { json in for (market, order) in page { json.element(order.json(market, due: due)) } }
  }

  /// The final orders of a window in one listing, and then the tentative ones.
  /// - Parameter asked: the window as the node understands it.
  private func orders(
    of account: AccountID, in market: Market, _ window: HistoryWindow, asking asked: HistoryWindow
  ) async throws(APIError) -> [AccountOrder] {
    // Read these before the final orders, or an order that becomes final in between would be in neither list.
    let tentative = try await session(account).tentativeOrders.filter {
      $0.isIn(market) && $0.dot.orderNumber >= window.first
        && $0.detail.stamp >= window.start ?? Stamp(milliseconds: window.since)
        && $0.detail.stamp.milliseconds <= window.until
    }
    let final = try await ask(account) { (client) throws(ClientError) in
      try await client.finalOrders(of: market.dot, asked)
    }
    let known = Set(final.map(\.dot))
    // A repeat is not a separate order.
    return final.filter { $0.detail.rejectCause != .repeated }
      + tentative.filter { !known.contains($0.dot) }.oldestFirst(by: \.age)
  }

  /// Turns the id of an order, or of an order list, into a time.
  ///
  /// Numbers of orders ascend within one origin only, but clients use them as a cursor. So the number of one of the
  /// account's orders means "from that order on", and one more means "after it". A number may be both. Then the end of
  /// the last list decides, or else the earlier start counts, which skips nothing.
  /// - Parameter stampAtNode: nil if the account has nothing of that id.
  func byTime(
    _ window: HistoryWindow, of account: AccountID, last: KeyPath<AccountSession, Dot>,
    stampAtNode: (RialtoClient, Dot) async throws(ClientError) -> Stamp?
  ) async throws(APIError) -> HistoryWindow {
    guard window.first > 0 else { return window }
    let session = try await session(account)
    var starts: [Stamp] = []
    for step: UInt64 in [0, 1] {
      guard let dot = Dot(orderNumber: window.first - step) else { continue }
      var stamp = session[.dot(dot)]?.detail.stamp
      if stamp == nil {
        stamp = try await ask(account) { (client) throws(ClientError) in try await stampAtNode(client, dot) }
      }
      guard let start = stamp.map({ Stamp($0.value + step) }) else { continue }
      starts = dot == session[keyPath: last] ? [start] : starts + [start]
      if dot == session[keyPath: last] { break }
    }
    var byTime = window
    (byTime.start, byTime.since) = (max(starts.min() ?? .zero, Stamp(milliseconds: window.since)), 0)
    if !starts.isEmpty { byTime.first = 0 }
    return byTime
  }

  func accountTrades(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let (account, window) = (try call.signer(), try call.parameters.window(first: "fromId"))
    var order = Dot.none
    if let number = try call.parameters.integer("orderId") {
      guard let dot = Dot(orderNumber: number) else { return .raw("[]") }
      order = dot
    }
    let history = SymbolHistory(market, catalog.markets, for: call)
    // A node never parts the two sides of a self-trade, so a page that is one row short may not be a listing's last.
    var wider = window
    if !history.namesakes.isEmpty { wider.count = min(window.count + 1, HistoryWindow.countMax) }
    func isFull(_ page: [AccountTrade]) -> Bool { window.isFromEnd && page.count >= window.count }
    let pages = try await history.pages(needsAll: !order.isNone, isEnough: isFull) {
      [order, wider] (market) throws(APIError) in try await self.trades(of: account, in: market, order: order, wider)
    }
    let rows = SymbolHistory.merge(trades: pages, window)
    return JSON.array { json in for (market, trade) in rows { json.element(trade.json(market)) } }
  }
}
