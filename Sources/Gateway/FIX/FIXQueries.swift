import FIX

/// The queries with which a FIX client recovers after a reconnect.
actor FIXQueries: LoopActor {
  private static let tradesMax = 100_000

  private let sessions: AccountSessions
  private let freshness: Freshness
  private let finder: OrderFinder
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ finder: OrderFinder, _ marketData: MarketData) {
    (self.sessions, self.freshness, self.finder, self.marketData) = (sessions, freshness, finder, marketData)
  }

  func reportStatus(_ request: FIXRequest) async throws(APIError) {
    let account = request.client.account
    try await freshness.requireMajority(for: account)
    var report: FIXBody
    do throws(APIError) {
      let found = try await request.findOrder { (references) throws(APIError) in
        try await finder.awaitOrder(references, of: account)
      }
      guard let order = found else { throw .unknownOrder }
      guard order.detail.stamp != .zero else { throw .lacksTimes }
      let market = try await marketData.market(order.instrument)
      report = FIXBody(
        status: try await finder.reported(order), market, askedAs: request.message.text(.clOrdID),
        request.client.names.ending(of: order))
    } catch {
      guard error.code == APIError.unknownOrder.code else { throw error }
      report = FIXBody(reportWithoutOrder: request.message, execType: "I", id: "0")
      report.add(.ordRejReason, 5)
      report.add(.text, error.message)
    }
    report.echo(.ordStatusReqID, of: request.message)
    request.client.finish(request, report)
  }

  func reportOpenOrders(_ request: FIXRequest) async throws(APIError) {
    let (message, client) = (request.message, request.client)
    try message.checkScope(.massStatusReqType)
    let (only, side) = (try await request.market(in: marketData), message.has(.side) ? try message.side() : nil)
    try await freshness.requireMajority(for: client.account)
    try await marketData.synchronize(withInstruments: true)
    let session = try await sessions.session(client.account)
    func numbered(_ report: consuming FIXBody, of count: Int, isLast: Bool) -> FIXBody {
      report.echo(.massStatusReqID, of: message)
      report.add(.totNumReports, count)
      if isLast { report.add(.lastRptRequested, true) }
      return report
    }
    // The orders and their place among the reports are taken in one step.
    let isTaken = sessions.slicer.run(for: client.account) { [marketData] in
      let markets = marketData.catalog.markets
      // An order whose instrument is not known yet has not been reported either.
      var rows = session.book.orders.rows { (only == nil || only?.dot == $0) && markets[$0] != nil }
      if let side { rows.removeAll { $0.order.detail.side != side } }
      let known = rows.oldestFirst(by: \.order.age)
      if known.first?.order.detail.stamp == .zero {
        client.refuse(request, .lacksTimes)
        return true
      }
      client.connection.send(known, bytesEach: MemoryLayout<AccountOrder>.stride) { row, isLast in
        numbered(FIXBody(status: row.order, markets[row.order.instrument]!), of: known.count, isLast: isLast)
      }
      let none = numbered(FIXBody(reportWithoutOrder: message, execType: "I", id: "0"), of: 0, isLast: true)
      client.finish(request, known.isEmpty ? none : nil)
      return true
    }
    if !isTaken { throw .crowded }
  }

  func reportTrades(_ request: FIXRequest) async throws(APIError) {
    let (message, client) = (request.message, request.client)
    let (period, only) = (try message.tradePeriod(), try await request.market(in: marketData))
    let asked = await freshness.node()
    try await freshness.requireMajority(for: client.account)
    try await marketData.synchronize(withInstruments: true)
    let markets =
      only.map { [$0] + marketData.catalog.markets.namesakes(of: $0) } ?? marketData.catalog.markets.includingDelisted
    var rows: [(market: Int, trade: AccountTrade)] = []
    for (index, market) in markets.enumerated() {
      var window = period
      while !client.connection.hasEnded {
        let page = try await sessions.ask(client.account) { [window] lane in
          try await lane.ownTrades(in: market, order: .none, window)
        }
        rows += page.map { (index, $0) }
        guard rows.count <= Self.tradesMax else {
          throw .rejected("There are more than \(Self.tradesMax) fills; ask for a shorter time.")
        }
        // A node never parts the two sides of a self-trade, so a full page may be one row short.
        guard page.count >= window.count - 1, let last = page.last else { break }
        window.first = last.number + 1
      }
    }
    guard await freshness.node() === asked else { throw .notReady("The gateway has moved to another node; ask again.") }
    rows.sort { $0.trade.number < $1.trade.number }
    var ack = FIXBody(acknowledging: message, result: 0)
    ack.add(.totNumTradeReports, rows.count)
    client.finish(request, ack)
    client.connection.send(rows) { [count = rows.count] row, isLast in
      FIXBody(row.trade, markets[row.market], for: message, count: count, isLast: isLast)
    }
  }
}

extension FIXMessage {
  /// The first page that a TradeCaptureReportRequest asks for.
  fileprivate func tradePeriod() throws(APIError) -> HistoryWindow {
    guard integer(.tradeRequestType) ?? 0 <= 1 else { throw .value(of: .tradeRequestType, mustBe: "0 or 1") }
    guard integer(.subscriptionRequestType) ?? 0 == 0 else {
      throw .value(of: .subscriptionRequestType, mustBe: "0; new fills come as ExecutionReports")
    }
    let times = all(.transactTime).compactMap { FIXTime($0)?.milliseconds }
    let days = all(.tradeDate).compactMap { FIXTime(date: $0)?.milliseconds }
    guard max(times.count, days.count) <= 2, times.isEmpty || times.count >= days.count else {
      throw .value(of: .noDates, mustBe: "a start and perhaps an end, both with TransactTime (60) or both without")
    }
    let end = times.dropFirst().first ?? days.dropFirst().first.map { $0 + FIXTime.dayMilliseconds - 1 }
    return HistoryWindow(
      since: max(times.first ?? days.first ?? 0, 1), until: end ?? .max, count: HistoryWindow.countMax)
  }
}
