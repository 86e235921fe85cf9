import RialtoClient

/// Candles, as calls and streams have them.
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

  /// Sorts listings by their first trades. Their dots do not tell which came first.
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
    return try await candles(of: asked, grid, first...last, now: now)
  }

  /// When an instrument was first traded, in milliseconds; nil if it has not been, and 0 if the node lacks that trade.
  private func firstTrade(of asked: Market) async throws(APIError) -> UInt64? {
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

  /// Makes candles that are too old for memory from their trades.
  func oldCandles(
    of asked: Market, _ grid: CandleGrid, _ periods: ClosedRange<UInt64>
  ) async throws(APIError) -> [Candle] {
    let opening = grid.opening(of: periods.lowerBound)
    func joined(_ trades: [StoredFill]) -> [Candle] { grid.join([Candle](trades, length: 1_000), of: .second) }
    // The close before them.
    var candles = joined(try await trades(of: asked, HistoryWindow(until: max(opening, 1) - 1, count: 1)))
    let window = HistoryWindow(since: max(opening, 1), until: grid.closing(of: periods.upperBound))
    try await readTrades(of: asked, window) { page in
      for candle in joined(page) { candles.add(candle) }
      return true
    }
    return candles.filled(periods)
  }

  /// Asks the node up to when all trades are final, then tells followers of candles what is new. A candle that is over
  /// must not change any more.
  func publishCandles() async {
    let isFollowed = followers.feeds.values.contains { $0.contains { $0.stream.content.grid != nil } }
    guard isFollowed, let client, let status = try? await client.briefStatus() else { return }
    // After this, the trades that were final then are known here.
    guard (try? await client.ping()) != nil else { return }
    let now = catalog.milliseconds
    let settled = status.tentative > 0 ? Stamp(status.finalStamp).milliseconds : now - Self.settlingMilliseconds
    for (instrument, feeds) in followers.feeds {
      guard let asked = catalog.markets[instrument] else { continue }
      for feed in feeds {
        if let grid = feed.stream.content.grid { publish(feed, asked, grid, settled, now) }
      }
    }
  }

  /// Tells the candle of now, and those that have ended since one was told.
  private func publish(_ feed: Feed, _ asked: Market, _ grid: CandleGrid, _ settled: UInt64, _ now: UInt64) {
    let newest = grid.part.opening(of: candleBooks[asked.dot]?.newest(grid.part) ?? 0)
    let current = grid.period(of: max(settled, newest))
    guard let candle = knownCandles(of: asked.dot, { $0.rows(grid, current...current, now: now) })?.first else {
      return
    }
    // More trades and later intervals both make it larger.
    feed.publish(current << 32 | UInt64(min(candle.count, Int(Int32.max)))) { sent in
      let first = max((sent + 1) >> 32, current - min(current, Self.candlesSentMax))
      let candles = knownCandles(of: asked.dot) { $0.rows(grid, first...current, now: now) } ?? [candle]
      return candles.map { asked.event($0, grid, isOver: $0.period < current, now) }
    }
  }

  /// How many missed candles a slow client is sent.
  private static let candlesSentMax: UInt64 = 100
}

extension Market {
  /// One of `klines`.
  fileprivate func write(_ candle: Candle, _ grid: CandleGrid, to json: inout JSON) {
    json.element(time: grid.opening(of: candle.period))
    json.element(price(candle.openTicks))
    json.element(price(candle.highTicks))
    json.element(price(candle.lowTicks))
    json.element(price(candle.closeTicks))
    json.element(quantity(candle.lots))
    json.element(time: grid.closing(of: candle.period), isClosing: true)
    json.element(money(candle.value))
    json.element(candle.count)
    json.element(quantity(candle.boughtLots))
    json.element(money(candle.boughtValue))
    json.element("0")
  }

  fileprivate func event(_ candle: Candle, _ grid: CandleGrid, isOver: Bool, _ now: UInt64) -> JSON {
    JSON.event("kline", at: now, self) { json in
      json.object("k") { json in
        json[time: "t"] = grid.opening(of: candle.period)
        json[time: "T", isClosing: true] = grid.closing(of: candle.period)
        json["s"] = name
        json["i"] = grid.interval.rawValue
        json["f"] = candle.firstID
        json["L"] = candle.lastID
        json["o"] = price(candle.openTicks)
        json["c"] = price(candle.closeTicks)
        json["h"] = price(candle.highTicks)
        json["l"] = price(candle.lowTicks)
        json["v"] = quantity(candle.lots)
        json["n"] = candle.count
        json["x"] = isOver
        json["q"] = money(candle.value)
        json["V"] = quantity(candle.boughtLots)
        json["Q"] = money(candle.boughtValue)
        json["B"] = "0"
      }
    }
  }
}
