import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Time zones, rolling windows and average prices, against sums over the trades themselves.
@Suite(.takesTurns) struct MarketTickerTests {
  /// Reads older trades until the book can answer.
  private func read<Value>(
    _ book: inout CandleBook, from node: MarketHistory, _ ask: (inout CandleBook) -> Value?
  ) throws -> Value {
    while ask(&book) == nil, let window = book.query() { book.backfill(node.answer(window), for: window) }
    return try #require(ask(&book))
  }

  @Test(
    arguments: [
      ("8", 480), (" 8", 480), ("+08:00", 480), ("-1:00", -60), ("05:45", 345), ("-12", -720), ("14:00", 840),
      ("-0:30", -30), ("14:01", nil), ("-13", nil), ("1:60", nil), ("1:5", nil), ("UTC", nil), ("-", nil), ("8:", nil),
      ("--8", nil),
    ] as [(String, Int?)])
  func zonesAreHoursAndMinutes(text: String, minutes: Int?) {
    #expect((try? Parameters([("timeZone", text)]).zoneMinutes()) == minutes)
  }

  @Test(
    arguments: [
      ("1m", 1), ("59m", 59), ("23h", 1_380), ("7d", 10_080), ("0m", nil), ("60m", nil), ("8d", nil), ("1d2h", nil),
      ("h", nil),
    ] as [(String, UInt64?)])
  func windowsHaveOneUnit(text: String, minutes: UInt64?) {
    #expect((try? TickerSpan(windowSize: text)) == minutes.map { .window(minutes: $0) })
  }

  @Test func aMonthBeginsAtLocalMidnight() {
    // 1 March 2024, 00:00 UTC.
    let march: UInt64 = 1_709_251_200_000
    let (east, west) = (CandleGrid(.month, zoneMinutes: 480), CandleGrid(.month, zoneMinutes: -90))
    #expect(east.opening(of: east.period(of: march - 1)) == march - 28_800_000)
    #expect(west.closing(of: west.period(of: march)) == march + 5_399_999)
    #expect(east.part == .hours8 && west.part == .minutes30)
    #expect(CandleGrid(.hour, zoneMinutes: 480) == CandleGrid(.hour))
  }

  @Test(arguments: [(CandleInterval.hour, 345), (.hours4, -60), (.day, 480), (.week, -210), (.minutes5, 7)])
  func candlesOfAZoneHaveItsTrades(interval: CandleInterval, zone: Int) throws {
    var random = SeededGenerator(seed: 1)
    let node = MarketHistory(&random, count: 2_000, from: 1_700_000_000_000, pause: zone == 7 ? 60_000 : 1_000_000)
    var book = CandleBook(after: node.trades.last!.number)
    let now = node.trades.last!.stamp.milliseconds + 7_200_000
    let grid = CandleGrid(interval, zoneMinutes: zone)
    let periods = grid.period(of: now) - 50...grid.period(of: now)
    let rows = try read(&book, from: node) { $0.rows(grid, periods, now: now) }
    let first = max(periods.lowerBound, grid.period(of: node.trades[0].stamp.milliseconds))
    #expect(rows.map(\.period) == Array(first...periods.upperBound))
    for row in rows {
      let past = node.trades.prefix { $0.stamp.milliseconds <= grid.closing(of: row.period) }
      let own = past.drop { $0.stamp.milliseconds < grid.opening(of: row.period) }
      #expect(row.count == own.count && row.value == own.reduce(0) { $0 + $1.value })
      #expect(row.closeTicks == past.last?.priceTicks && row.openTicks == (own.first ?? past.last)?.priceTicks)
      #expect(row.lowTicks == own.map(\.priceTicks).min() ?? row.closeTicks)
    }
  }

  @Test(arguments: [
    TickerSpan.window(minutes: 1), .window(minutes: 240), .window(minutes: 1_440), .window(minutes: 4_320),
    .tradingDay(zoneMinutes: 0), .tradingDay(zoneMinutes: -345),
  ])
  func aSpanHasItsTrades(span: TickerSpan) throws {
    var random = SeededGenerator(seed: 1)
    let node = MarketHistory(&random, count: 4_000, from: 1_700_000_000_000, pause: 1_000_000)
    var book = CandleBook(after: node.trades.last!.number)
    let now = node.trades.last!.stamp.milliseconds + 100_000
    let total = try read(&book, from: node) { $0.summary(span, now: now) }.total
    let opening = span.opening(now: now)
    let head = span.minutesBeyondMemory(now: now)
    #expect(opening.isMultiple(of: 60_000) && (head?.lowerBound ?? opening / 60_000) * 60_000 == opening)
    #expect((head != nil) == (span == .window(minutes: 4_320)))
    let own = node.trades.filter { $0.stamp.milliseconds >= head.map { ($0.upperBound + 1) * 60_000 } ?? opening }
    #expect(total.count == own.count && total.value == own.reduce(0) { $0 + $1.value })
    #expect(total.openTicks == (own.first ?? node.trades.last)?.priceTicks)
    #expect(total.closeTicks == node.trades.last?.priceTicks)
  }

  @Test func anAveragePriceHasTheLastFiveMinutes() throws {
    let start: UInt64 = 1_700_000_000_000
    var node = MarketHistory()
    node.trades = (1...600 as ClosedRange<UInt64>).map { second in
      StoredFill(
        number: second, instrument: MarketHistory.instrument, maker: .none, taker: .none, priceTicks: 100,
        quantityLots: 1, takerSide: .buy, stamp: Stamp(milliseconds: start + second * 1_000))
    }
    var book = CandleBook(after: 600)
    let total = try read(&book, from: node) { AveragePrice.total(in: &$0, now: start + 600_500) }
    #expect(total.firstID == 300 && total.lastID == 600 && total.count == 301)
  }

  @Test func aStreamOfAllInstrumentsHasThoseThatChanged() {
    var random = SeededGenerator(seed: 1)
    let trades = MarketHistory(&random, count: 2).trades
    var changes = TickerChanges()
    func note(_ total: Candle, best: UInt64 = 0, second: UInt64) -> UInt64 {
      changes.note(TickerChanges.State(total: total, bestUpdate: best), of: MarketHistory.instrument, second: second)
    }
    #expect(note(Candle(sum: []), second: 1) == 0)
    #expect(note(Candle(trades[0], period: 1), second: 2) == 2)
    #expect(note(Candle(trades[0], period: 2), second: 3) == 2)
    #expect(note(Candle(trades[1], period: 2), second: 4) == 4)
    #expect(note(Candle(trades[1], period: 2), best: 9, second: 5) == 5)
  }

  @Test func maximaFitTheNumbersOfBots() {
    let instrument = Instrument(
      symbol: Symbol("ETH-USD")!, tick: Increment(mantissa: 1, scale: 2)!, lot: Increment(mantissa: 1, scale: 4)!)
    let market = Markets([Listing(dot: MarketHistory.instrument, instrument: instrument)]).all[0]
    let text = String(decoding: market.description(showsPermissionSets: true).utf8, as: UTF8.self)
    #expect(text.contains(#""maxQty":"10000000000000.0000""#))
    #expect(text.contains(#""maxNotional":"10000000000000.000000""#))
  }
}
