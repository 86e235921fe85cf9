/// Candles from memory. They begin with the node's candles, and older trades come from its history.
extension MarketData {
  /// Waits until the older trades that `read` needs have been read.
  ///
  /// The gateway continues to read them after this has timed out, so a later call finds more.
  /// - Parameter read: nil while something is missing.
  /// - Throws: -1001 with the reason if the node lacks them; -1007 after `deadline`.
  func readCandles<Value>(
    of asked: Market, until deadline: ContinuousClock.Instant, _ read: (inout CandleBook) -> Value?
  ) async throws(APIError) -> Value {
    let failures = candleBooks[asked.dot]?.failure.count ?? 0
    while true {
      if let value = knownCandles(of: asked.dot, read) { return value }
      if let failure = candleBooks[asked.dot]?.failure, failure.count > failures { throw failure.error }
      guard .now < deadline, isRunning else { throw .timeout }
      await withCheckedContinuation { candleReaders.append($0) }
    }
  }

  /// The same without waiting.
  func knownCandles<Value>(of instrument: Dot, _ read: (inout CandleBook) -> Value?) -> Value? {
    guard let last = tape.last else { return nil }
    let value = read(&candleBooks[instrument, default: CandleBook(after: last)])
    if value == nil, !candlesToFill.contains(instrument) {
      candlesToFill.append(instrument)
      if candlesToFill.count == 1 { Task { await fillCandles() } }
    }
    return value
  }

  /// Lets everything that waits for candles look again.
  func wakeCandleReaders() {
    for reader in exchange(&candleReaders, with: []) { reader.resume() }
  }

  /// Reads one page for each instrument in round robin. It sends one query at a time, which leaves the node time for
  /// other clients.
  private func fillCandles() async {
    while let instrument = candlesToFill.first, isRunning {
      var isMissing = false
      do throws(ClientError) {
        isMissing = try await fillCandles(of: instrument)
      } catch {
        // The next connection may answer.
        isMissing = error.isLoss || error == .closed
        if !isMissing { candleBooks[instrument]?.fail(APIError(reading: error)) }
        if isMissing { try? await Task.sleep(for: .milliseconds(Self.roundMilliseconds)) }
      }
      candlesToFill.removeFirst()
      if isMissing { candlesToFill.append(instrument) }
      wakeCandleReaders()
    }
  }

  /// - Returns: false if nothing was missing.
  private func fillCandles(of instrument: Dot) async throws(ClientError) -> Bool {
    let needsSeed = candleBooks[instrument]?.needsSeed ?? false
    let window = candleBooks[instrument]?.query()
    guard needsSeed || window != nil else { return false }
    guard let client else { throw .closed }
    if needsSeed {
      candleBooks[instrument]?.beginSeed()
      let pages = try await client.keptCandles(of: instrument)
      candleBooks[instrument]?.endSeed(pages)
    } else if let window {
      let page = try await client.tradeHistory(of: instrument, window)
      candleBooks[instrument]?.backfill(page, for: window)
    }
    return true
  }

  /// Makes candles that are too old for memory from the node's candles, or else from their trades.
  func oldCandles(
    of asked: Market, _ grid: CandleGrid, _ periods: ClosedRange<UInt64>
  ) async throws(APIError) -> [Candle] {
    var old = OldCandles(grid, periods)
    while let next = old.next {
      guard let client else { throw unreachable }
      do throws(ClientError) {
        let page = try await client.candles(of: asked.dot, old.length, before: next)
        old.add(page)
      } catch {
        throw APIError(reading: error)
      }
    }
    guard let until = old.tradesUntil else { return old.rows(after: []) }
    let opening = grid.opening(of: periods.lowerBound)
    func joined(_ trades: [StoredFill]) -> [Candle] { grid.join([Candle](trades, length: 1_000), of: .second) }
    // The close before them.
    var candles = joined(try await trades(of: asked, HistoryWindow(until: max(opening, 1) - 1, count: 1)))
    let window = HistoryWindow(since: max(opening, 1), until: until)
    try await readTrades(of: asked, window) { page in
      for candle in joined(page) { candles.add(candle) }
      return true
    }
    return old.rows(after: candles)
  }
}

extension RialtoClient {
  /// By length, all candles that the node keeps of an instrument.
  fileprivate func keptCandles(of instrument: Dot) async throws(ClientError) -> [CandleLength: CandlePage] {
    var pages: [CandleLength: CandlePage] = [:]
    for length in CandleLength.allCases.reversed() {
      // An instrument without a day's candle has no others.
      if let days = pages[.day], days.candles.isEmpty {
        pages[length] = days
        continue
      }
      var page = try await candles(of: instrument, length, before: .max)
      while page.older == .candles, let first = page.candles.first {
        let more = try await candles(of: instrument, length, before: first.period)
        (page.older, page.candles) = (more.older, more.candles + page.candles)
      }
      pages[length] = page
    }
    return pages
  }
}
