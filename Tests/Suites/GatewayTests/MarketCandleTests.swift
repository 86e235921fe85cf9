import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct MarketCandleTests {
  @Test func intervalsBeginWhereTheCalendarSays() {
    // 1 March 2024, 00:00 UTC, a Friday, and the millisecond before.
    let march: UInt64 = 1_709_251_200_000
    #expect(CandleInterval.month.opening(of: CandleInterval.month.period(of: march)) == march)
    #expect(CandleInterval.month.opening(of: CandleInterval.month.period(of: march - 1)) == 1_706_745_600_000)
    #expect(CandleInterval.month.closing(of: CandleInterval.month.period(of: march - 1)) == march - 1)
    #expect(CandleInterval.month.period(of: 0) == 0)
    // Monday, 26 February.
    #expect(CandleInterval.week.opening(of: CandleInterval.week.period(of: march)) == 1_708_905_600_000)
    #expect(
      CandleInterval.hours8.opening(of: CandleInterval.hours8.period(of: march + 30_000_000)) == march + 28_800_000)
  }

  @Test(arguments: CandleInterval.allCases)
  func intervalsFollowOneAnother(interval: CandleInterval) {
    var random = SeededGenerator(seed: 3)
    for _ in 0..<1_000 {
      let time = random.below(4_000_000_000_000)
      let period = interval.period(of: time)
      #expect((interval.opening(of: period)...interval.closing(of: period)).contains(time))
      #expect(interval.period(of: interval.closing(of: period) + 1) == period + 1)
      #expect(interval.firstPeriod(from: time) == (interval.opening(of: period) == time ? period : period + 1))
    }
  }

  /// What a candle book must say, trade by trade.
  private func candles(_ trades: [StoredFill], _ interval: CandleInterval, _ periods: ClosedRange<UInt64>) -> [Candle] {
    var before: Candle?
    var byPeriod: [UInt64: Candle] = [:]
    for trade in trades {
      let candle = Candle(trade, period: interval.period(of: trade.stamp.milliseconds))
      byPeriod[candle.period]?.add(candle)
      if byPeriod[candle.period] == nil { byPeriod[candle.period] = candle }
      if candle.period < periods.lowerBound { before = candle }
    }
    var rows: [Candle] = []
    for period in periods {
      if let candle = byPeriod[period] { before = candle }
      if before != nil { rows.append(byPeriod[period] ?? Candle(period: period, after: before)) }
    }
    return rows
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func candlesGrowAtBothEnds(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let all = MarketHistory(&random, count: 5_000, from: 1_700_000_000_000, pause: random.pick(1...60_000))
    var node = MarketHistory()
    node.trades = Array(all.trades.prefix(3_000))
    var book = CandleBook(after: node.trades.last!.number)
    while node.trades.count < all.trades.count {
      let more = all.trades[node.trades.count...].prefix(random.pick(1...200))
      node.trades += more
      book.add(more)
      let interval = CandleInterval.allCases.randomElement(using: &random)!
      let last = interval.period(of: node.trades.last!.stamp.milliseconds) + random.below(3)
      let periods = last - min(last, random.below(1_000))...last
      var rows: [Candle]?
      for _ in 0..<100 {
        rows = book.rows(interval, periods)
        guard rows == nil, let window = book.query() else { break }
        book.backfill(node.answer(window), for: window)
      }
      #expect(rows == candles(node.trades, interval, periods))
    }
  }

  /// The node's candles are asked for one length after the other, while trades go on.
  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func candlesBeginWithThoseOfTheNode(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let all = MarketHistory(&random, count: 4_000, from: 1_700_000_000_000, pause: random.pick(1...60_000))
    var node = MarketHistory()
    node.trades = Array(all.trades.prefix(3_000))
    var book = CandleBook(after: node.trades.last!.number)
    book.beginSeed()
    var pages: [CandleLength: CandlePage] = [:]
    for length in CandleLength.allCases {
      let kept = [Candle](node.trades, length: length.seconds * 1_000)
      pages[length] = CandlePage(
        through: node.trades.last!.number, firstStamp: node.trades[0].stamp,
        older: kept.count > 50 ? .trades : .nothing,
        candles: kept.suffix(50))
      let more = all.trades[node.trades.count...].prefix(random.pick(1...200))
      node.trades += more
      book.add(more)
    }
    book.endSeed(pages)
    #expect(book.firstTrade == node.trades[0].stamp.milliseconds)
    for interval in CandleInterval.allCases {
      let last = interval.period(of: node.trades.last!.stamp.milliseconds)
      #expect(book.rows(interval, last...last) == candles(node.trades, interval, last...last), "it needs no trades")
      let periods = last - min(last, 900)...last
      while book.rows(interval, periods) == nil, let window = book.query() {
        book.backfill(node.answer(window), for: window)
      }
      #expect(book.rows(interval, periods) == candles(node.trades, interval, periods))
    }
  }

  @Test(arguments: 1...5 as ClosedRange<UInt64>)
  func aDayBeginsWithinAMinute(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let start: UInt64 = 1_700_000_000_000
    let node = MarketHistory(&random, count: 5_000, from: start, pause: 60_000)
    var book = CandleBook(after: node.trades.last!.number)
    let end = node.trades.last!.stamp.milliseconds
    for _ in 0..<20 {
      let now = end + random.below(2 * CandleInterval.dayMilliseconds)
      var day: (total: Candle, beforeTicks: Int64?)?
      for _ in 0..<100 {
        day = book.day(until: now)
        guard day == nil, let window = book.query() else { break }
        book.backfill(node.answer(window), for: window)
      }
      let found = try #require(day)
      let since = now - CandleInterval.dayMilliseconds
      let trades = node.trades.filter { $0.stamp.milliseconds >= since }
      #expect(found.total.count == trades.count)
      #expect(found.total.value == trades.reduce(0) { $0 + $1.value })
      #expect(found.total.highTicks == trades.map(\.priceTicks).max() ?? node.trades.last!.priceTicks)
      #expect(found.total.firstID == trades.first.map { Int($0.number) } ?? -1)
      #expect(found.total.lastLots == node.trades.last!.quantityLots)
      #expect(found.beforeTicks == node.trades.last { $0.stamp.milliseconds < since }?.priceTicks)
    }
  }
}
