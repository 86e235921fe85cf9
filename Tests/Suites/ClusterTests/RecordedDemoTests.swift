import Foundation
import RialtoClient
import TestSupport
import Testing

/// `rialto demo --market` on real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct RecordedDemoTests {
  /// At speed 3,600 a candle lasts a second. Every other one is twice as high, far beyond the plain demo's band.
  private static func candle(_ number: Int) -> [Double] {
    [100, 110, 90, 105].map { $0 * Double(1 + number % 2) } + [Double(number + 1)]
  }

  private func start(in place: TemporaryDirectory, candles: Int, options: String = "") async throws -> Demo {
    let rows = (0..<candles).map {
      "\(1_700_002_800 + $0 * 3_600)," + Self.candle($0).map { "\($0)" }.joined(separator: ",")
    }
    try rows.joined(separator: "\n").write(toFile: place.path + "/a.csv", atomically: false, encoding: .utf8)
    let from = 1_700_002_800 + 300 * 3_600
    return try await Demo(in: place, options: "--market A-USDT=a.csv --speed 3600 --from \(from) \(options)")
  }

  private func checkPast(_ demo: Demo) async throws {
    let answer = try await demo.get("klines?symbol=AUSDT&interval=1s&startTime=0&limit=200")
    let rows = try #require(answer as? [[Any]], "\(answer)")
    #expect(rows.first?[0] as? Int64 == demo.start.startMs.map { $0 - 300_000 })
    #expect(rows.map { $0[1...5].map { Double("\($0)") } } == (0..<200).map(Self.candle))
    let ticker = try await demo.get("ticker/24hr?symbol=AUSDT") as? [String: Any]
    #expect(ticker?["openPrice"] as? String == "100.00" && Double("\(ticker?["volume"] ?? 0)") ?? 0 > 20_100)
  }

  /// A resting order at each extreme fills, and a stop triggers.
  private func checkOrders(of client: RialtoClient) async throws {
    let listings = try await client.listings().filter { $0.instrument.symbol == Symbol("A-USDT") }
    let market = try #require(listings.first).dot
    let terms: [(side: Side, type: OrderType, ticks: Int64, stop: Int64)] = [
      (.buy, .limit, 9_000, 0), (.sell, .limit, 22_000, 0), (.sell, .market, 0, 9_001),
    ]
    for (side, type, ticks, stop) in terms {
      let order = Order(
        instrument: market, account: client.account, side: side, type: type, priceTicks: ticks,
        quantityLots: 30_000_000,
        stopPriceTicks: stop)
      var place: Acceptance?
      try await eventually("the node takes \(order)") {
        if case .accepted(let accepted) = try await client.submit([.order(order)])[0] { place = accepted }
        return place != nil
      }
      let dot = try #require(place).dot
      try await eventually("\(order) fills") { try await client.order(.dot(dot), level: .tentative).status == .filled }
    }
  }

  @Test func tradesFollowTheRecordingThroughAKilledNode() async throws {
    let place = try TemporaryDirectory()
    let demo = try await start(in: place, candles: 2_000, options: "--market B-USDT@0.5")
    let client = try await demo.connect("n3", account: 7)
    try await checkPast(demo)
    try await checkOrders(of: client)
    _ = try await demo.paste("rialto cluster kill n1")
    try await eventually("the others have dropped n1") { try await !client.status().writers.contains("n1") }
    try await checkOrders(of: client)
    try await eventually("the page has another node") { try await demo.get("klines?symbol=BUSDT&interval=1h") is [Any] }
    try await checkPast(demo)

    let trades = try #require(try await demo.get("trades?symbol=AUSDT&limit=1000") as? [[String: Any]])
    let prices = trades.compactMap { Double("\($0["price"] ?? "")") }
    #expect(prices.max() == 220 && prices.contains(90) && !prices.contains { (111..<179).contains($0) })

    let last = try await client.funds(level: .tentative).balances
    try await eventually("the fills are final") { try await client.funds().balances == last }
    let dollars = try #require(last.first { $0.asset == Asset("USDT") }).free
    demo.process.signal(SIGINT)
    let end = try await demo.process.outcome()
    let change = try #require(Decimal(string: dollars.description)) - 100_000
    let results = try #require(end.output.split(separator: "\n").last)
    #expect(end.code == 0 && results.hasPrefix(#"{"results":[{"account":7,"#), "\(end)")
    #expect(results.contains(#""USDT":"\#(change)"},"profit""#), "\(change): \(results)")
  }

  /// The price has more digits than a `Double`, and one order at it is worth far more than all accounts have at first.
  @Test func neitherALargePriceNorALargeOrderStopsThePath() async throws {
    let place = try TemporaryDirectory()
    let rows = (0..<2_000).map { "\(1_700_002_800 + $0 * 3_600),100,\($0 % 2 * 9)999999999.12345677,100,100,1\n" }
    try rows.joined().write(toFile: place.path + "/a.csv", atomically: false, encoding: .utf8)
    let demo = try await Demo(in: place, options: "--market A-KRW=a.csv --speed 3600")
    _ = try await demo.paste("rialto order place sell 1000 A-KRW --price 9999999999.12345677 --account 7")
    let client = try await demo.connect("n2", account: 7)
    let proceeds = try Amount(decimal: "9980000000000")
    try await eventually("the order fills") { try await client.funds().balances.contains { $0.free > proceeds } }
    demo.process.signal(SIGINT)
    #expect(try await demo.process.outcome().output.contains(#""A":"-1000""#))
  }

  @Test func anOutageThatLastsUntilCtrlCIsReportedAsSkipped() async throws {
    let place = try TemporaryDirectory()
    let demo = try await start(in: place, candles: 2_000)
    _ = try await demo.paste("rialto cluster kill n2 && rialto cluster kill n3")
    // Longer than the lag that the demo catches up with.
    try await Task.sleep(for: .seconds(3))
    demo.process.signal(SIGINT)
    let end = try await demo.process.outcome()
    #expect(end.code == 0 && end.output.contains(#""skipped":[{"from_ms":"#), "\(end)")
    #expect(end.errors.contains("skipped the recording from"))
  }

  @Test func aSuspendedDemoSkipsThePause() async throws {
    let place = try TemporaryDirectory()
    let demo = try await start(in: place, candles: 2_000)
    let before = demo.process.errors
    demo.process.signal(SIGSTOP)
    // Longer than the lag that the demo catches up with.
    try await Task.sleep(for: .seconds(3))
    demo.process.signal(SIGCONT)
    try await eventually("it skips") { demo.process.errors.dropFirst(before.count).contains("skipped the recording") }
    demo.process.signal(SIGINT)
    #expect(try await demo.process.exitCode() == 0)
  }

  @Test(.needsOptimisedCode) func theDemoEndsWithItsFile() async throws {
    let place = try TemporaryDirectory()
    let demo = try await start(in: place, candles: 301)
    let end = try #require(demo.start.startMs) + 1_000
    // The start is up to a minute away.
    while demo.process.isRunning, Int64(NodeClock.machineMilliseconds) < end {
      try await Task.sleep(for: .milliseconds(100))
    }
    #expect(Int64(NodeClock.machineMilliseconds) >= end)
    let outcome = try await demo.process.outcome()
    #expect(outcome.code == 0 && outcome.output.contains("\n{\"results\":[]"), "\(outcome)")
    #expect(!FileManager.default.fileExists(atPath: demo.start.directory))
  }
}
