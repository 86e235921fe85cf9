/// Public trades, from memory or from the node's history.
extension MarketData {
  /// How long a request waits for what is read from history.
  static let historyTimeout = Duration.seconds(5)

  func newestRows(of asked: Market, _ window: HistoryWindow) async throws(APIError) -> [AggregateTrade] {
    var rows: [AggregateTrade] = []
    var older = OlderTrades(milliseconds: window.until)
    // The oldest row may lack its first trades, so read one more than is wanted.
    while rows.count <= window.count, !older.isDone {
      let page = try await trades(of: asked, older.window)
      var joined = [AggregateTrade](older.advance(past: page))
      for row in rows { joined.add(row) }
      rows = joined
    }
    return rows.suffix(window.count)
  }

  func rows(of asked: Market, from window: HistoryWindow) async throws(APIError) -> [AggregateTrade] {
    var rows: [AggregateTrade] = []
    var next = window
    // The previous trade determines whether an aggregate row begins here.
    if window.first > 1 { next.first -= 1 }
    try await readTrades(of: asked, next) { page in
      for trade in page { rows.add(AggregateTrade(trade)) }
      if rows.first.map({ $0.first < window.first }) == true, rows.count > 1 { rows.removeFirst() }
      return rows.count <= window.count
    }
    return Array(rows.drop { $0.first < window.first }.prefix(window.count))
  }

  /// Reads a window to its end, page by page, or until `receive` says that it is enough.
  /// - Throws: -1007 if that takes longer than a request should.
  func readTrades(of asked: Market, _ window: HistoryWindow, _ receive: ([StoredFill]) -> Bool) async throws(APIError) {
    let deadline = ContinuousClock.now + Self.historyTimeout
    var next = window
    next.count = HistoryWindow.countMax
    while true {
      let page = try await trades(of: asked, next)
      guard receive(page), page.count == next.count, let last = page.last else { return }
      guard .now < deadline else { throw .timeout }
      next.first = last.number + 1
    }
  }

  /// Trades of a window, from memory if all of them are there.
  /// - Throws: -1001 if no node answers, or it lacks some of them.
  func trades(of asked: Market, _ window: HistoryWindow) async throws(APIError) -> [StoredFill] {
    if let known = recentTrades[asked.dot]?.answer(window) { return known }
    guard let client else { throw unreachable }
    do throws(ClientError) {
      guard window.isFromEnd, window.until == HistoryWindow.timeMax else {
        return try await client.tradeHistory(of: asked.dot, window)
      }
      return try await newestTrades(of: asked.dot, count: window.count, client)
    } catch {
      throw APIError(reading: error)
    }
  }

  /// Fills the memory, too. A node that has joined from a snapshot may have enough for this call, but not for that.
  private func newestTrades(
    of instrument: Dot, count: Int, _ client: RialtoClient
  ) async throws(ClientError) -> [StoredFill] {
    var asked = RecentTrades.countMin
    var newest: [StoredFill]
    do throws(ClientError) {
      newest = try await client.tradeHistory(of: instrument, HistoryWindow(count: asked))
    } catch {
      guard count < asked, error.refusalCode == .notFound || error.refusalCode == .busy else { throw error }
      asked = count
      newest = try await client.tradeHistory(of: instrument, HistoryWindow(count: asked))
    }
    recentTrades[instrument, default: RecentTrades()].fill(from: newest, asked: asked)
    return newest.suffix(count)
  }
}
