/// Candles, as streams have them.
extension MarketData {
  /// Asks the node up to what time all trades are final, then sends updates to the subscribers of candles. A closed
  /// candle must not change any more.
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

  /// Sends the current candle, and the candles that have closed since the last one was sent.
  private func publish(_ feed: Feed, _ asked: Market, _ grid: CandleGrid, _ settled: UInt64, _ now: UInt64) {
    let newest = grid.part.opening(of: candleBooks[asked.dot]?.newest(grid.part) ?? 0)
    let current = grid.period(of: max(settled, newest))
    guard let candle = knownCandles(of: asked.dot, { $0.rows(grid, current...current, now: now) })?.first else {
      return
    }
    // More trades and later intervals both make it larger.
    feed.publish(current << 32 | UInt64(min(candle.count, Int(Int32.max)))) { sent in
      let first = max((sent + 1) >> 32, current - min(current, Self.candlesSentMax))
      var candles = knownCandles(of: asked.dot) { $0.rows(grid, first...current, now: now) } ?? [candle]
      if let past = pasts[asked.dot] { candles = candles.map { past.added(to: $0, grid) } }
      return candles.map { asked.event($0, grid, isOver: $0.period < current, now) }
    }
  }

  /// How many missed candles a slow client is sent.
  private static let candlesSentMax: UInt64 = 100
}
