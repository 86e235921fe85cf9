/// When the ticker of each instrument last changed, for a stream of all instruments.
struct TickerChanges {
  /// Everything that a ticker shows, apart from times.
  struct State: Equatable {
    var total: Candle
    /// The last update of the best prices; 0 for a ticker without them.
    var bestUpdate: UInt64
  }

  private var known: [Dot: (state: State, second: UInt64)] = [:]

  /// - Returns: the second in which the ticker became what it is; 0 while the instrument has shown nothing.
  mutating func note(_ state: State, of instrument: Dot, second: UInt64) -> UInt64 {
    var state = state
    state.total.period = 0
    if let (old, since) = known[instrument], old == state { return since }
    if state.total.closeTicks == 0, state.bestUpdate == 0 { return 0 }
    known[instrument] = (state, second)
    return second
  }
}

/// Streams of tickers and average prices. Each is published once per second, as soon as its candles are in memory.
extension MarketData {
  private func knownSummary(of asked: Market, _ span: TickerSpan, _ now: UInt64) -> TickerSpan.Summary? {
    knownCandles(of: asked.dot) { $0.summary(span, now: now) }
      .map { addingPast(of: asked, to: $0, since: span.opening(now: now)) }
  }

  func publishTicker(_ kind: Stream.TickerKind, to feed: Feed, _ asked: Market, _ now: UInt64) {
    let second = followers.second
    guard feed.isBehind(second), let summary = knownSummary(of: asked, kind.span, now) else { return }
    let ticker = Ticker(asked, kind.span, summary, book(of: asked), now)
    feed.publish(second) { _ in [ticker.event(kind)] }
  }

  /// A new follower hears of every instrument that has a price, and from then on of those that have changed.
  func publishAllTickers(_ kind: Stream.TickerKind, to feed: Feed, _ now: UInt64) {
    let second = followers.second
    var tickers: [(ticker: Ticker, changed: UInt64)] = []
    for asked in catalog.markets.all {
      guard let summary = knownSummary(of: asked, kind.span, now) else { continue }
      let book = book(of: asked)
      let showsBook = kind == .full && (summary.total.closeTicks != 0 || book.bids.best ?? book.asks.best != nil)
      let state = TickerChanges.State(total: summary.total, bestUpdate: showsBook ? book.bestUpdate : 0)
      let changed = feed.tickers.note(state, of: asked.dot, second: second)
      tickers.append((Ticker(asked, kind.span, summary, book, now), changed))
    }
    feed.publish(second) { sent in
      let new = tickers.filter { $0.changed > sent }
      return new.isEmpty ? [] : [JSON.array { json in for one in new { json.element(one.ticker.event(kind)) } }]
    }
  }

  func publishAveragePrice(to feed: Feed, _ asked: Market, _ now: UInt64) {
    let second = followers.second
    guard feed.isBehind(second), let total = knownCandles(of: asked.dot, { AveragePrice.total(in: &$0, now: now) })
    else { return }
    // An empty round keeps the feed from asking again within this second.
    let last = recentTrades[asked.dot]?.answer(HistoryWindow(count: 1))
    if last == nil { Task { try await trades(of: asked, HistoryWindow(count: 1)) } }
    feed.publish(second) { _ in last.map { [averagePrice(of: asked, total, last: $0.last, now).event(now)] } ?? [] }
  }

  /// - Parameter summary: the trades since a time.
  func addingPast(of asked: Market, to summary: TickerSpan.Summary, since: UInt64) -> TickerSpan.Summary {
    guard let past = pasts[asked.dot] else { return summary }
    let before = past.span.dropFirst().contains(since) ? past.candle(since - 1..<since).closeTicks : nil
    return (past.added(to: summary.total, during: since..<UInt64.max), before ?? summary.beforeTicks)
  }

  /// - Parameter total: the trades of the last `AveragePrice.minutes`.
  func averagePrice(of asked: Market, _ total: Candle, last: StoredFill?, _ now: UInt64) -> AveragePrice {
    let since = (now / 1_000 - AveragePrice.minutes * 60) * 1_000
    return AveragePrice(asked, addingPast(of: asked, to: (total, nil), since: since).total, last: last)
  }
}
