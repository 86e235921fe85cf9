import RialtoClient

/// Candles, as calls and streams have them.
extension Gateway {
  func klines(_ call: Call) async throws(APIError) -> JSON {
    let asked = try await market(call)
    guard let interval = CandleInterval(rawValue: try call.parameters.text("interval")) else { throw .interval }
    let window = try call.parameters.window()
    try await synchronizeMarket()
    // Bounds are those of opening times.
    let now = interval.period(of: market.milliseconds)
    var last = min(now, interval.period(of: window.until))
    var first = last - min(last, UInt64(window.count) - 1)
    if window.since > 0 {
      guard let begin = try await trades(of: asked, HistoryWindow(first: 1, count: 1)).first else {
        return .array { _ in }
      }
      first = max(interval.firstPeriod(from: window.since), interval.period(of: begin.stamp.milliseconds))
      last = min(last, first + UInt64(window.count) - 1)
    }
    guard first <= last else { return .array { _ in } }
    let isOld = first + CandleBook.reach < now
    let candles =
      isOld
      ? try await oldCandles(of: asked, interval, first...last)
      : try await readCandles(of: asked, until: .now + .milliseconds(Self.historyWaitedMilliseconds)) {
        $0.rows(interval, first...last)
      }
    return JSON.array { json in for candle in candles { json.list { asked.write(candle, interval, to: &$0) } } }
  }

  /// Makes candles that are too old for memory from their trades.
  private func oldCandles(
    of asked: Market, _ interval: CandleInterval, _ periods: ClosedRange<UInt64>
  ) async throws(APIError) -> [Candle] {
    let opening = interval.opening(of: periods.lowerBound)
    // The close before them.
    var candles = [Candle](
      [Candle](try await trades(of: asked, HistoryWindow(until: max(opening, 1) - 1, count: 1)), length: 1_000),
      interval)
    let window = HistoryWindow(since: max(opening, 1), until: interval.closing(of: periods.upperBound))
    try await readTrades(of: asked, window) { page in
      for candle in [Candle]([Candle](page, length: 1_000), interval) { candles.add(candle) }
      return true
    }
    return candles.filled(periods)
  }

  /// Asks the node up to when all trades are final, then tells followers of candles what is new. A candle that is over
  /// must not change any more.
  func tellCandles() async {
    let isFollowed = market.followers.feeds.values.contains { $0.contains { $0.stream.content.interval != nil } }
    guard isFollowed, let client = market.client, let status = try? await client.status() else { return }
    // After this, the trades that were final then are known here.
    guard (try? await client.ping()) != nil else { return }
    let now = market.milliseconds
    let settled = status.tentative > 0 ? Stamp(status.finalStamp).milliseconds : now - Self.settlingMilliseconds
    for (instrument, feeds) in market.followers.feeds {
      guard let asked = market.markets[instrument] else { continue }
      for feed in feeds {
        if let interval = feed.stream.content.interval { tell(feed, asked, interval, settled, now) }
      }
    }
  }

  /// Tells the candle of now, and those that have ended since one was told.
  private func tell(_ feed: Feed, _ asked: Market, _ interval: CandleInterval, _ settled: UInt64, _ now: UInt64) {
    let current = max(interval.period(of: settled), market.candles[asked.dot]?.newest(interval) ?? 0)
    guard let candle = knownCandles(of: asked.dot, { $0.rows(interval, current...current) })?.first else { return }
    // More trades and later intervals both make it larger.
    feed.tell(current << 32 | UInt64(min(candle.count, Int(Int32.max)))) { told in
      let first = max((told + 1) >> 32, current - min(current, Self.candlesToldMax))
      let candles = knownCandles(of: asked.dot) { $0.rows(interval, first...current) } ?? [candle]
      return candles.map { asked.event($0, interval, isOver: $0.period < current, now) }
    }
  }

  /// To a client that reads slowly.
  private static let candlesToldMax: UInt64 = 100
}

extension Market {
  /// One of `klines`.
  fileprivate func write(_ candle: Candle, _ interval: CandleInterval, to json: inout JSON) {
    json.element(interval.opening(of: candle.period))
    json.element(price(candle.openTicks))
    json.element(price(candle.highTicks))
    json.element(price(candle.lowTicks))
    json.element(price(candle.closeTicks))
    json.element(quantity(candle.lots))
    json.element(interval.closing(of: candle.period))
    json.element(money(candle.value))
    json.element(candle.count)
    json.element(quantity(candle.boughtLots))
    json.element(money(candle.boughtValue))
    json.element("0")
  }

  fileprivate func event(_ candle: Candle, _ interval: CandleInterval, isOver: Bool, _ now: UInt64) -> JSON {
    JSON.object { json in
      json["e"] = "kline"
      json["E"] = now
      json["s"] = name
      json.object("k") { json in
        json["t"] = interval.opening(of: candle.period)
        json["T"] = interval.closing(of: candle.period)
        json["s"] = name
        json["i"] = interval.rawValue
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
