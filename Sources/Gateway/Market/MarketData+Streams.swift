extension MarketData {
  static let roundMilliseconds: Int64 = 100
  /// Time for the trades of a second to become final.
  static let settlingMilliseconds: UInt64 = 250

  /// Events begin with the next one after this call: the answer to a subscription is written first.
  func follow(_ stream: Stream, _ sink: any EventSink) {
    // Book changes continue from the current book. The other streams send whole states, and begin with the current one.
    var sent: UInt64 = 0
    if stream.content == .bookChanges, let asked = catalog.markets[stream.instrument] {
      sent = book(of: asked).update
    }
    // Start just before the current candle, which may have closed by the next round.
    if let grid = stream.content.grid {
      sent = max(grid.period(of: catalog.milliseconds - Self.settlingMilliseconds) << 32, 1) - 1
    }
    followers.add(sink, stream, sent: sent)
  }

  func unfollow(_ stream: Stream, _ sink: any EventSink) { followers.remove(sink, stream) }

  // MARK: Rounds

  /// Tells followers what is due at intervals.
  func notifyFollowers() {
    let now = catalog.milliseconds
    let second = (now - Self.settlingMilliseconds) / 1_000
    let isSecond = second != followers.second
    followers.second = second
    finishRow(now)
    // Some of them may have timed out.
    wakeCandleReaders()
    for (instrument, feeds) in followers.feeds {
      guard let asked = catalog.markets[instrument] else { continue }
      for feed in feeds where feed.stream.isFast || isSecond { publish(feed, asked, now) }
    }
    guard isSecond else { return }
    for feed in followers.feeds[.none] ?? [] {
      if case .allTickers(let kind) = feed.stream.content { publishAllTickers(kind, to: feed, now) }
    }
    tendMarketData()
    maintainBooks(now)
    renewListings()
    Task { await publishCandles() }
    if second % 10 == 0 || catalog.clock.hasDrifted { renewClock() }
  }

  func publish(_ feed: Feed, _ asked: Market, _ now: UInt64, isForced: Bool = false) {
    let book = book(of: asked)
    // Books go by symbol, so this one may belong to the next instrument, whose ticks and lots may differ.
    if asked.status == .delisted, !book.isEmpty || catalog.markets.isReplaced(asked.dot) { return }
    switch feed.stream.content {
    case .bookChanges:
      feed.publish(book.update, isForced: isForced) { sent in [asked.changes(of: book, after: sent, now)] }
    case .bestLevels(let count): feed.publish(book.update) { _ in [asked.depth(of: book, limit: count)] }
    case .bookTicker: feed.publish(book.bestUpdate) { _ in [asked.bookTicker(of: book)] }
    case .ticker(let kind): publishTicker(kind, to: feed, asked, now)
    case .averagePrice: publishAveragePrice(to: feed, asked, now)
    case .referencePrice: publishReferencePrice(to: feed, asked)
    // Trades are sent as they arrive, candles by `publishCandles`, and all tickers by `publishAllTickers`.
    case .trades, .aggregateTrades, .candles, .allTickers: break
    }
  }

  private func maintainBooks(_ now: UInt64) {
    for symbol in Array(books.keys) {
      if books[symbol]?.needsMore == true { readDeeperLevels(of: symbol) }
      if books[symbol]?.goneCount != 0 { forgetGoneLevels(of: symbol, now) }
    }
  }

  private func forgetGoneLevels(of symbol: Symbol, _ now: UInt64) {
    let asked = catalog.markets[symbol]
    let feeds = asked.map { followers.feed($0.dot, .bookChanges) } ?? []
    books[symbol]?.forgetGone(through: feeds.map(\.sentMin).min() ?? .max)
    guard let asked, let rest = books[symbol]?.goneCount, rest > LiveBook.goneMax else { return }
    // A client that does not read keeps them in memory. Its socket closes when too much waits there.
    for feed in feeds { publish(feed, asked, now, isForced: true) }
    books[symbol]?.forgetGone(through: .max)
  }

  // MARK: Trades

  /// Tells trades of one instrument as they come.
  /// - Parameter mayContinue: the last trades may be the start of a row.
  func publish(_ trades: ArraySlice<StoredFill>, of instrument: Dot, mayContinue: Bool) {
    guard let feeds = followers.feeds[instrument], let asked = catalog.markets[instrument] else { return }
    let now = catalog.milliseconds
    for feed in feeds where feed.stream.content == .trades {
      for trade in trades { feed.publish(asked.event(trade, now)) }
    }
    guard feeds.contains(where: { $0.stream.content == .aggregateTrades }) else { return }
    if followers.unfinished?.instrument != instrument { finishRow(now) }
    var rows: [AggregateTrade] = followers.unfinished.map { [$0.trades] } ?? []
    for trade in trades { rows.add(AggregateTrade(trade)) }
    followers.unfinished = mayContinue ? rows.popLast().map { (instrument, $0) } : nil
    publish(rows, asked, now)
  }

  private func finishRow(_ now: UInt64) {
    guard let (instrument, row) = followers.unfinished.take() else { return }
    if let asked = catalog.markets[instrument] { publish([row], asked, now) }
  }

  private func publish(_ rows: [AggregateTrade], _ asked: Market, _ now: UInt64) {
    for feed in followers.feed(asked.dot, .aggregateTrades) {
      for row in rows { feed.publish(asked.event(row, now)) }
    }
  }

  // MARK: Reference prices

  private func publishReferencePrice(to feed: Feed, _ asked: Market) {
    if exchange(&feed.isAsking, with: true) { return }
    Task {
      defer { feed.isAsking = false }
      let price = try await referencePrice(of: asked)
      let event = JSON.object { json in
        json["e"] = "referencePrice"
        json["s"] = asked.name
        json["r"] = price
        json[time: "t"] = catalog.milliseconds
      }
      feed.publish(followers.second) { _ in [event] }
    }
  }

  /// The reference of price bands. It comes from the book, since history may have dropped the last trade.
  /// Tentative, as the levels are: the next order meets it, and a final read would cost the node a rollback.
  /// - Returns: nil before the first trade.
  func referencePrice(of market: Market) async throws(APIError) -> String? {
    let client = try await connectedClient()
    let ticks: Int64
    do throws(ClientError) {
      ticks = try await client.conditions(of: nil, in: market.dot, level: .tentative).lastTradeTicks
    } catch {
      throw APIError(reading: error)
    }
    return ticks == 0 ? nil : market.price(ticks)
  }
}
