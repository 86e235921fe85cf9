/// Candles, as calls have them.
extension MarketData {
  func klines(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    guard let interval = CandleInterval(rawValue: try call.parameters.text("interval")) else { throw .interval }
    let grid = CandleGrid(interval, zoneMinutes: try call.parameters.zoneMinutes())
    let window = try call.parameters.window()
    try await synchronizeBooks()
    let (now, history) = (catalog.milliseconds, SymbolHistory(asked, catalog.markets, for: call))
    // Even a full page may share its first candle with an earlier listing.
    let pages = try await history.pages(isEnough: { (_: [Candle]) in false }) { (market) throws(APIError) in
      try await self.candles(of: market, grid, window, now: now)
    }
    // A listing repeats its last price for ever, so each one replaces the candles of those before it.
    var rows: [(market: Market, candle: Candle)] = []
    for (market, page) in try await oldestFirst(pages.filter { !$0.page.isEmpty }) {
      if let shared = rows.first(where: { $0.candle.period >= page[0].period && $0.candle.count > 0 }) {
        call.parameters.warn(
          "\(asked.name) was defined again; the candle that opens at \(grid.opening(of: shared.candle.period)) lacks "
            + "the earlier listing's trades.")
      }
      rows = rows.filter { $0.candle.period < page[0].period } + page.map { (market, $0) }
    }
    return JSON.array { json in
      for (market, candle) in rows.prefix(window.count) { json.list { market.write(candle, grid, to: &$0) } }
    }
  }

  /// Sorts listings by their first trades. Their entry ids do not show which came first.
  private func oldestFirst(
    _ pages: [(market: Market, page: [Candle])]
  ) async throws(APIError) -> [(market: Market, page: [Candle])] {
    guard pages.count > 1 else { return pages }
    var starts: [Dot: UInt64] = [:]
    for (market, _) in pages where market.status == .delisted { starts[market.dot] = try await firstTrade(of: market) }
    return pages.sorted { starts[$0.market.dot, default: .max] < starts[$1.market.dot, default: .max] }
  }

  private func candles(
    of asked: Market, _ grid: CandleGrid, _ window: HistoryWindow, now: UInt64
  ) async throws(APIError) -> [Candle] {
    // Bounds are those of opening times.
    var last = grid.period(of: min(now, window.until))
    var first = last - min(last, UInt64(window.count) - 1)
    if window.since > 0 {
      guard let begin = try await firstTrade(of: asked) else { return [] }
      first = max(grid.firstPeriod(from: window.since), grid.period(of: begin))
      last = min(last, first + UInt64(window.count) - 1)
    }
    guard first <= last else { return [] }
    guard let past = pasts[asked.dot] else { return try await candles(of: asked, grid, first...last, now: now) }
    // No node is asked about the time before the opening: it might lack that history.
    let firstTraded = max(first, grid.period(of: past.span.upperBound))
    let traded = firstTraded <= last ? try await candles(of: asked, grid, firstTraded...last, now: now) : []
    return past.candles(grid, first...last, traded: traded)
  }

  /// When an instrument was first traded, or its past begins, in milliseconds; nil if it has neither, and 0 if the node
  /// lacks that trade.
  private func firstTrade(of asked: Market) async throws(APIError) -> UInt64? {
    if let past = pasts[asked.dot] { return past.span.lowerBound }
    let deadline = ContinuousClock.now + Self.historyTimeout
    let known = try await readCandles(of: asked, until: deadline) { $0.needsSeed ? nil : [$0.firstTrade] }[0]
    if let known { return known == .max ? nil : known }
    return try await trades(of: asked, HistoryWindow(first: 1, count: 1)).first?.stamp.milliseconds
  }

  private func candles(
    of asked: Market, _ grid: CandleGrid, _ periods: ClosedRange<UInt64>, now: UInt64
  ) async throws(APIError) -> [Candle] {
    let deadline = ContinuousClock.now + Self.historyTimeout
    let (part, oldest) = (grid.part, CandleBook.oldestPeriod(of: grid.part, now: now))
    var isOld = part.period(of: grid.opening(of: periods.lowerBound)) < oldest
    // Shorter parts reach less far back, but often to the instrument's first trade.
    if isOld, part != grid.interval {
      isOld = try await readCandles(of: asked, until: deadline) { $0.rows(part, oldest...oldest) }.count > 0
    }
    if isOld { return try await oldCandles(of: asked, grid, periods) }
    return try await readCandles(of: asked, until: deadline) { $0.rows(grid, periods, now: now) }
  }
}
