/// The candles of one instrument, in every interval. It starts with the candles that the node keeps in memory, and adds
/// new trades as they arrive. Older trades are fetched on demand, page by page and newest first, only as far back as a
/// client requests.
struct CandleBook: Sendable {
  /// Memory covers this many intervals back from now. Older candles are read for each call.
  static let reach: UInt64 = 1_500
  /// The last 24 hours begin within a minute. With more trades than this it counts as a whole.
  private static let edgeTradesMax = 50_000
  private static let minute: UInt64 = 60_000

  /// The minute in which the rolling 24-hour window begins, as candles of one millisecond each.
  private struct Edge {
    let minute: UInt64
    var candles: [Candle] = []
    /// The next page to request; nil if it is complete.
    var window: HistoryWindow?
    /// The node cannot give its trades, so it counts as a whole.
    var isLacking = false

    init(_ minute: UInt64) {
      self.minute = minute
      window = HistoryWindow(
        since: minute * CandleBook.minute, until: (minute + 1) * CandleBook.minute - 1, count: HistoryWindow.countMax)
    }
  }

  private var series: [CandleInterval: CandleSeries] = [:]
  /// The earliest intervals that somebody waits for.
  private var wanted: [CandleInterval: UInt64] = [:]
  private var edge: Edge?
  /// The node's candles are to be asked for.
  private(set) var needsSeed = true
  /// While they are: the trades that have come since.
  private var sinceSeed: [StoredFill]?
  /// When the instrument was first traded, in milliseconds: `.max` if it has not been, 0 if the node lacks that trade,
  /// nil if the node has not said.
  private(set) var firstTrade: UInt64?
  /// Why the last read failed, and how many have.
  private(set) var failure: (count: Int, error: APIError) = (0, .timeout)

  /// - Parameter number: of the last trade that will not be added as a new one.
  init(after number: UInt64) {
    for interval in CandleInterval.allCases { series[interval] = CandleSeries(after: number) }
  }

  mutating func add(_ trades: some Collection<StoredFill>) {
    sinceSeed? += trades
    if let first = trades.first { firstTrade = firstTrade.map { min($0, first.stamp.milliseconds) } }
    let seconds = [Candle](trades, length: 1_000)
    for interval in CandleInterval.allCases { series[interval]?.add([Candle](seconds, interval)) }
  }

  // MARK: The node's candles

  mutating func beginSeed() { sinceSeed = [] }

  /// - Parameter pages: by length, all candles that the node keeps, asked for since `beginSeed` on the connection that
  ///   brings new trades. Empty if the node keeps no candles: then everything is read from trades.
  mutating func endSeed(_ pages: [CandleLength: CandlePage]) {
    guard let newer = sinceSeed.take() else { return }
    needsSeed = false
    for interval in CandleInterval.allCases {
      guard let length = CandleLength.allCases.last(where: { interval.length.isMultiple(of: $0.seconds * 1_000) }),
        let page = pages[length]
      else { continue }
      series[interval] = CandleSeries(page, of: length, interval)
      series[interval]?.add([Candle]([Candle](newer.filter { $0.number > page.through }, length: 1_000), interval))
    }
    guard let days = pages[.day] else { return }
    if days.firstStamp != .zero {
      firstTrade = days.firstStamp.milliseconds
    } else if days.older == .nothing {
      firstTrade = newer.first?.stamp.milliseconds ?? .max
    } else {
      firstTrade = 0
    }
  }

  /// The node did not answer, or lacks the trades. The next call asks again, and for the node's candles if it had none.
  mutating func fail(_ error: APIError) {
    if sinceSeed == nil, wanted.isEmpty, edge?.window != nil {
      edge?.isLacking = true
      return
    }
    needsSeed = needsSeed || firstTrade == 0
    (sinceSeed, wanted, failure) = (nil, [:], (failure.count + 1, error))
  }

  // MARK: Answers

  /// Number of the newest interval with a trade.
  func newest(_ interval: CandleInterval) -> UInt64? { series[interval]?.rows.last?.period }

  /// One candle for each of these intervals, from the first trade on.
  /// - Returns: nil if older trades have to be read first: `query` asks for them from now on.
  mutating func rows(_ interval: CandleInterval, _ periods: ClosedRange<UInt64>) -> [Candle]? {
    if let series = series[interval], series.covers(periods.lowerBound) { return series.rows.filled(periods) }
    wanted[interval] = min(wanted[interval] ?? .max, periods.lowerBound)
    return nil
  }

  /// The last 24 hours, to the millisecond, and the price before them.
  /// - Returns: nil as `rows`.
  mutating func day(until now: UInt64) -> (total: Candle, beforeTicks: Int64?)? {
    let since = now - CandleInterval.dayMilliseconds
    let first = since / Self.minute
    guard rows(.minute, first...first) != nil else { return nil }
    let minutes = series[.minute]?.rows ?? []
    let start = minutes.firstIndex { $0.period >= first } ?? minutes.count
    var before = start > 0 ? minutes[start - 1] : nil
    var parts = minutes[start...]
    let isLacking = edge?.minute == first && edge?.isLacking == true
    if let whole = parts.first, whole.period == first, whole.count <= Self.edgeTradesMax, !isLacking {
      if edge?.minute != first { edge = Edge(first) }
      guard let edge, edge.window == nil else { return nil }
      let index = edge.candles.firstIndex { $0.period >= since } ?? edge.candles.count
      if index > 0 { before = edge.candles[index - 1] }
      parts = edge.candles[index...] + parts.dropFirst()
    }
    guard var total = parts.first else { return (Candle(period: 0, after: before), before?.closeTicks) }
    for part in parts.dropFirst() { total.add(part) }
    return (total, before?.closeTicks)
  }

  // MARK: Older trades

  /// The trades to read next; nil if nobody waits for any.
  mutating func query() -> HistoryWindow? {
    wanted = wanted.filter { interval, period in series[interval].map { !$0.isCut && !$0.covers(period) } ?? false }
    if let interval = CandleInterval.allCases.first(where: { wanted[$0] != nil }) {
      return series[interval]?.older.window
    }
    return edge?.isLacking == true ? nil : edge?.window
  }

  /// - Parameter page: the answer to `query`.
  mutating func backfill(_ page: [StoredFill], for window: HistoryWindow) {
    if window == edge?.window {
      for candle in [Candle](page, length: 1) { edge?.candles.add(candle) }
      edge?.window?.first = (page.last?.number ?? 0) + 1
      if page.count < window.count { edge?.window = nil }
      return
    }
    for interval in CandleInterval.allCases
    where series[interval]?.older.isDone == false && series[interval]?.older.window == window {
      series[interval]?.backfill(page, interval)
    }
  }

  /// The candles of a grid, as `rows` of an interval.
  /// - Precondition: the instrument has no trade in these candles that is older than memory reaches.
  mutating func rows(_ grid: CandleGrid, _ periods: ClosedRange<UInt64>, now: UInt64) -> [Candle]? {
    let part = grid.part
    if part == grid.interval { return rows(part, periods) }
    let first = part.period(of: grid.opening(of: periods.lowerBound))
    let last = part.period(of: grid.closing(of: periods.upperBound))
    let kept = Self.oldestPeriod(of: part, now: now)...(part.period(of: now) + 1)
    return rows(part, (first...last).clamped(to: kept)).map {
      grid.join($0, of: part).filter { periods.contains($0.period) }
    }
  }

  /// The oldest candle that memory covers.
  static func oldestPeriod(of interval: CandleInterval, now: UInt64) -> UInt64 {
    max(interval.period(of: now), reach) - reach
  }
}
