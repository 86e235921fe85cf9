/// Lists an account's past orders, lists and trades.
actor HistoryRoutes: LoopActor {
  private static let listWindowHoursMax: UInt64 = 24

  private let sessions: AccountSessions
  private let freshness: Freshness
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ marketData: MarketData) {
    (self.sessions, self.freshness, self.marketData) = (sessions, freshness, marketData)
  }

  func allOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let (account, asked) = (try call.signer(), try call.parameters.window(first: "orderId"))
    let due = try await freshness.awaitOrders(of: account)
    let window = try await byTime(asked, of: account, last: \.lastListed) {
      try await $0.find(.dot($1), isOpen: false).order?.detail.stamp
    }
    let history = SymbolHistory(market, marketData.catalog.markets, for: call)
    // At a node of protocol version 7, an order whose first fills are gone has no timestamp.
    func rank(_ order: AccountOrder) -> UInt64 {
      (order.detail.stamp == .zero ? order.changed : order.detail.stamp).value
    }
    let page = try await history.rows(window, by: rank) { (market) throws(APIError) in
      try await self.orders(of: account, in: market, window)
    }
    if let last = page.last { sessions.all[account]?.lastListed = last.row.dot }
    return JSON.array { json in for (market, order) in page { json.element(order.json(market, due: due)) } }
  }

  /// The final orders of a window in one listing, and then the tentative ones.
  private func orders(
    of account: AccountID, in market: Market, _ window: HistoryWindow
  ) async throws(APIError) -> [AccountOrder] {
    // Read these before the final orders, or an order that becomes final in between would be in neither list.
    let tentative = try await sessions.session(account).tentativeOrders.filter {
      $0.isIn(market) && $0.dot.orderNumber >= window.first
        && $0.detail.stamp >= window.start ?? Stamp(milliseconds: window.since)
        && $0.detail.stamp.milliseconds <= window.until
    }
    let final = try await sessions.ask(account) { try await $0.finalOrders(of: market.dot, window) }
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
  private func byTime(
    _ window: HistoryWindow, of account: AccountID, last: KeyPath<AccountSession, Dot>,
    stampAtNode: (RialtoClient, Dot) async throws -> Stamp?
  ) async throws(APIError) -> HistoryWindow {
    guard window.first > 0 else { return window }
    let session = try await sessions.session(account)
    var starts: [Stamp] = []
    for step: UInt64 in [0, 1] {
      guard let dot = Dot(orderNumber: window.first - step) else { continue }
      var stamp = session[.dot(dot)]?.detail.stamp
      if stamp == nil { stamp = try await sessions.ask(account) { try await stampAtNode($0, dot) } }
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
    let history = SymbolHistory(market, marketData.catalog.markets, for: call)
    // A node never parts the two sides of a self-trade, so a page that is one row short may not be a listing's last.
    var wider = window
    if !history.namesakes.isEmpty { wider.count = min(window.count + 1, HistoryWindow.countMax) }
    func isFull(_ page: [AccountTrade]) -> Bool { window.isFromEnd && page.count >= window.count }
    let pages = try await history.pages(needsAll: !order.isNone, isEnough: isFull) {
      [order, wider] (market) throws(APIError) in
      try await self.sessions.ask(account) { try await $0.ownTrades(in: market, order: order, wider) }
    }
    let rows = SymbolHistory.merge(trades: pages, window)
    return JSON.array { json in for (market, trade) in rows { json.element(trade.json(market)) } }
  }

  func allLists(_ call: Call) async throws(APIError) -> JSON {
    let (account, asked) = (try call.signer(), try call.parameters.window(first: "fromId"))
    let times = ["startTime", "endTime"].filter { call.parameters[$0] != nil }
    if asked.first > 0, let time = times.first { throw .exclusive("fromId", time) }
    if times.count == 2, asked.until > asked.since + Self.listWindowHoursMax * 3_600_000 {
      throw APIError(400, -1127, "More than \(Self.listWindowHoursMax) hours between startTime and endTime.")
    }
    try await freshness.awaitOrders(of: account)
    let window = try await byTime(asked, of: account, last: \.lastListedList) {
      try await $0.findList(.dot($1), isOpen: false).list?.stamp
    }
    let lists = try await sessions.ask(account) { try await $0.finalLists(window) }
    if let last = lists.last { sessions.all[account]?.lastListedList = last.dot }
    var rows: [JSON] = []
    for list in lists { rows.append(try await marketData.json(list)) }
    return .array(rows)
  }
}
