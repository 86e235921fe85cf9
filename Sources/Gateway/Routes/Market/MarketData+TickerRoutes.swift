/// Tickers.
extension MarketData {
  /// `ticker/24hr`, `ticker` and `ticker/tradingDay`.
  func tickers(_ call: Call) async throws(APIError) -> JSON {
    let parameters = call.parameters
    let span: TickerSpan =
      switch call.operation {
      case .tickerWindow: try TickerSpan(windowSize: parameters["windowSize"] ?? "1d")
      case .tickerTradingDay: .tradingDay(zoneMinutes: try parameters.zoneMinutes())
      default: .day
      }
    let isMini = try parameters.word("type", ["FULL": false, "MINI": true]) ?? false
    let (asked, isOne) = try await markets(call)
    try await synchronizeBooks()
    let now = catalog.milliseconds
    let deadline = ContinuousClock.now + Self.historyTimeout
    // Start reading for all of them before waiting for the first.
    for one in asked { _ = knownCandles(of: one.dot) { $0.summary(span, now: now) } }
    var tickers: [JSON] = []
    for one in asked {
      var summary = try await readCandles(of: one, until: deadline) { $0.summary(span, now: now) }
      if let head = span.minutesBeyondMemory(now: now) {
        summary.total = try await total(of: one, minutes: head, before: summary.total, until: deadline)
      }
      await warnOfEarlierTrades(of: one, since: span.opening(now: now), call)
      summary = addingPast(of: one, to: summary, since: span.opening(now: now))
      let ticker = Ticker(one, span, summary, book(of: one), now)
      tickers.append(ticker.json(isMini: isMini))
    }
    return isOne ? tickers[0] : .array(tickers)
  }

  /// Adds the first minutes of a long window to its whole hours.
  private func total(
    of asked: Market, minutes: ClosedRange<UInt64>, before rest: Candle, until deadline: ContinuousClock.Instant
  ) async throws(APIError) -> Candle {
    let hour = minutes.lowerBound / 60
    let whole = try await readCandles(of: asked, until: deadline) { $0.rows(.hour, hour...hour) }
    guard whole.contains(where: { $0.count > 0 }) else { return rest }
    var total = Candle(sum: try await oldCandles(of: asked, CandleGrid(.minute), minutes))
    if total.count == 0 { return rest }
    total.extend(by: rest)
    return total
  }

  func averagePrice(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    try await synchronizeBooks()
    let now = catalog.milliseconds
    let total = try await readCandles(of: asked, until: .now + Self.historyTimeout) {
      AveragePrice.total(in: &$0, now: now)
    }
    let last = try await trades(of: asked, HistoryWindow(count: 1)).last
    await warnOfEarlierTrades(of: asked, since: last == nil ? 0 : now - AveragePrice.minutes * 60_000, call)
    return averagePrice(of: asked, total, last: last, now).json
  }

  func priceTicker(_ call: Call) async throws(APIError) -> JSON {
    let (asked, isOne) = try await markets(call)
    try await synchronizeBooks()
    var tickers: [JSON] = []
    for one in asked {
      let last = try await trades(of: one, HistoryWindow(count: 1)).last
      if last == nil { await warnOfEarlierTrades(of: one, since: 0, call) }
      tickers.append(
        JSON.object {
          $0["symbol"] = one.name
          $0["price"] = one.price(last?.priceTicks ?? 0)
        })
    }
    return isOne ? tickers[0] : .array(tickers)
  }

  func bookTicker(_ call: Call) async throws(APIError) -> JSON {
    let (asked, isOne) = try await markets(call)
    try await synchronizeBooks()
    let tickers = asked.map { one in
      let book = book(of: one)
      return JSON.object {
        $0["symbol"] = one.name
        one.writeBest(of: book, isEvent: false, to: &$0)
      }
    }
    return isOne ? tickers[0] : .array(tickers)
  }

  /// Warns if an earlier listing has traded since a time. Sums over trades cover one tick and one lot.
  private func warnOfEarlierTrades(of market: Market, since milliseconds: UInt64, _ call: Call) async {
    for earlier in catalog.markets.namesakes(of: market) {
      if let last = try? await trades(of: earlier, HistoryWindow(count: 1)),
        last.allSatisfy({ $0.stamp.milliseconds < milliseconds })
      {
        continue
      }
      return call.parameters.warn("\(market.name) was defined again; the answer lacks the earlier listing's trades.")
    }
  }
}
