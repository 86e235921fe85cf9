import Flow
import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands
@testable import Gateway

/// `rialto demo --market`, without nodes: its instruments, times, past candles and results.
@Suite(.takesTurns) struct DemoMarketTests {
  private static let minute: Int64 = 60_000
  private static let hour = 60 * minute
  private static let day = 24 * hour
  /// Monday, 6 January 2025, and a moment of Friday, 1 January 2027.
  private static let monday: Int64 = 1_736_121_600_000
  private static let now: Int64 = 1_798_812_345_678

  /// Candle `n` is `100 + n`, `110 + n`, `90 + n`, `101 + n`, with the volume `n + 1`.
  private static func candles(_ count: Int64, of length: Int64, from first: Int64 = monday) -> String {
    (0..<count).map { "\(first + $0 * length),\(100 + $0),\(110 + $0),\(90 + $0),\(101 + $0),\($0 + 1)\n" }.joined()
  }

  /// - Parameter files: a pair and the content of its file, for each `--market`.
  private func open(
    _ files: [(pair: String, text: String)], _ options: String = ""
  ) throws -> (markets: [DemoMarket], playback: Playback?) {
    let directory = try TemporaryDirectory()
    let arguments = try files.enumerated().map { place, file in
      try file.text.write(toFile: "\(directory.path)/\(place)", atomically: false, encoding: .utf8)
      return "--market=\(file.pair)=\(directory.path)/\(place)"
    }
    return try withExtendedLifetime(directory) {
      try DemoCommand.parse(arguments + options.split(separator: " ").map(String.init)).markets()
    }
  }

  @Test(arguments: [
    ("SOL-USDT@150", "0.01 0.00000001 667 5"), ("btc/usd@100000", "0.01 0.00000001 1 5"),
    ("ETH-BTC@0.064", "0.000001 0.0001 1560000 0"), ("A-EUR@1", "0.0001 0.00001 100000 0"),
    ("A-BUSD@1234.56789", "0.00001 0.00000001 81 5"), ("A-B@0.00001", "0.000000001 1 10000000000 0"),
    ("A-B@0.000011", "0.000000001 0.1 9090000000 0"), ("A-B@1e-8", "0.000000000001 1 10000000000000 0"),
  ])
  func aPriceDecidesTickLotAllowanceAndMinimum(option: String, expected: String) throws {
    let market = try open([], "--market " + option).markets[0]
    let (tick, lot) = (market.instrument.tick.decimal(Int64(1)), market.instrument.lot.decimal(Int64(1)))
    #expect("\(tick) \(lot) \(market.allowance) \(market.instrument.funding?.minNotional ?? .max)" == expected)
  }

  @Test(arguments: [
    ("--market BTC-USD", "a pair and a price"), ("--market BTC@1", "two assets"), ("--market A-A@1", "two assets"),
    ("--market A-B@0", "is not a price"), ("--market A-B@1,500", "is not a price"),
    ("--market A-USD@1 --market B-EUR@1", "one quote asset"), ("--market A-B@1 --market A-B=f", "named twice"),
    ((1...9).map { "--market A\($0)-B@1" }.joined(separator: " "), "8 markets at most"),
    ("--speed 2", "needs a recording"), ("--market A-B@1 --from 2025-01-06", "needs a recording"),
    ("--market A-B=f --speed 3601", "between 1 and 3600"), ("--market A-B=f --from noon", "Give a time"),
    ("--market A-B=f --from 2025-01-06T00:02", "outside a recording"), ("--market A-B=g", "cannot read g"),
    ("--market A-B=bad", "bad:3: column '3'"), ("--market A-B=huge", "huge has more than 4096 MiB"),
    ("--market A-B=f --market C-B=later", "no time in common"),
    ("--market A-B=f --market A-B=trades", "has both"),
  ])
  func badOptionsAreRefusedBeforeAnyNodeStarts(options: String, cause: String) async throws {
    let directory = try TemporaryDirectory()
    let script = """
      cd "$1"; printf %s "$2" >f; printf %s "$3" >later; (cat f; echo 1,1,1,2,1,1) >bad; truncate -s 4097M huge
      printf 'time,price\\n2025-01-06T00:01,1' >trades; TMPDIR=$1/absent "$0" demo --port 0 \(options)
      """
    let files = [Self.candles(2, of: Self.minute), Self.candles(2, of: Self.minute, from: Self.now)]
    let run = try await shell(script, [directory.path] + files)
    #expect(run.code == 2 && run.errors.contains(cause), "\(run)")
  }

  /// In minutes: the candle's length, `from` after the first candle, and `start` after the day's midnight.
  @Test(
    arguments: [
      (1, "", 50, 846), (1, "--from 2025-01-06T00:10:59", 10, 846), (60, "--from 2025-01-06T03:30", 180, 900),
      (60, "--speed 60", 3_000, 846), (60, "--speed 12", 3_000, 850), (60, "--speed 7", 3_000, 846),
      (1_440, "--speed 1", 72_000, 1_440), (10_080, "--from 2025-01-19", 10_080, 4_320),
    ] as [(Int64, String, Int64, Int64)])
  func aCandleOfTheFileIsOneOfTheExchange(minutes: Int64, options: String, from: Int64, start: Int64) throws {
    let (length, from, start) = (minutes * Self.minute, from * Self.minute, start * Self.minute)
    let playback = try #require(try open([("A-B", Self.candles(100, of: length))], options).playback)
      .begun(after: Self.now)
    #expect(playback.from == Self.monday + from && playback.start == Self.now / Self.day * Self.day + start)
    #expect(playback.recorded(playback.end) >= Self.monday + 100 * length)
    #expect(playback.recorded(playback.end - 1) < Self.monday + 100 * length)
  }

  @Test func theLongestCandleAndTheLastFileDecide() throws {
    let minutes = { (first: Int64) in Self.candles(100, of: Self.minute, from: Self.monday + first * Self.minute) }
    let files = [("A-B", minutes(100)), ("C-B", Self.candles(9, of: Self.hour)), ("A-B", minutes(0))]
    let (markets, playback) = try open(files, "--market D-B@5")
    #expect(markets.map(\.path?.parts.count) == [1, 1, nil] && playback?.from == Self.monday + Self.hour)
    #expect(playback?.end == 8 * Self.hour)
  }

  /// At speed 60, the file's hours are minutes. The markets open 45.678 s into candle 4,999.
  @Test(arguments: CandleInterval.allCases, [0, 330])
  func pastCandlesEqualTheFiles(interval: CandleInterval, zone: Int) throws {
    let from = "--from \(Self.monday + 5_000 * Self.hour)"
    let (markets, planned) = try open([("A-B", Self.candles(5_001, of: Self.hour))], from + " --speed 60")
    let playback = try #require(planned).begun(after: Self.now)
    let past = try #require(DemoPast(of: markets[0], playback, until: Self.now))
    let (grid, first) = (CandleGrid(interval, zoneMinutes: zone), playback.start - 5_000 * Self.minute)
    let last = grid.period(of: UInt64(Self.now))
    let rows = past.candles(grid, last - min(last, 120)...last + 1, traded: [])
    #expect(rows.first?.period == max(last - min(last, 120), grid.period(of: UInt64(first))))
    #expect(rows.map(\.closeTicks).suffix(2) == [510_000, 510_000] && rows.last?.lots == 0)
    #expect(rows.allSatisfy { $0.count == 0 && $0.highTicks <= 510_900 }, "no trades, and nothing of the future")
    for row in rows.dropLast(2) where interval != .second {
      let numbers = [row.period, row.period + 1].map { max((Int64(grid.opening(of: $0)) - first) / Self.minute, 0) }
      let (low, high) = (numbers[0], numbers[1] - 1)
      let ticks = [100 + low, 110 + high, 90 + low, 101 + high].map { $0 * 100 }
      #expect([row.openTicks, row.highTicks, row.lowTicks, row.closeTicks] == ticks)
      #expect(row.lots == UInt128((low + high + 2) * (high - low + 1) / 2) * 100_000_000)
    }
  }

  @Test func aCandleThatSpansTheOpeningAddsTrades() throws {
    let (markets, planned) = try open([("A-B", Self.candles(4, of: Self.minute))])
    let playback = try #require(planned).begun(after: Self.now)
    // Half of candle 1 has passed: 101, 91, 111.
    let opening = UInt64(playback.start - Self.minute / 2)
    let past = try #require(DemoPast(of: markets[0], playback, until: Int64(opening)))
    let trade = StoredFill(
      number: 7, instrument: .none, maker: .none, taker: .none, priceTicks: 12_000, quantityLots: 5, takerSide: .buy,
      stamp: .zero)
    let traded = Candle(trade, period: opening / 60_000)
    let row = past.added(to: traded, CandleGrid(.minute))
    #expect([row.openTicks, row.highTicks, row.lowTicks, row.closeTicks] == [10_100, 12_000, 9_100, 12_000])
    #expect(row.lots == 100_000_005 && row.count == 1 && row.firstID == 7 && row.period == traded.period)
    #expect(past.added(to: traded, during: opening..<opening + 1) == traded)
  }

  @Test(arguments: ["BTC-USD@60000", "A-B@0.00000001", "A-B@9999999999.12345678"])
  func aRandomMarketHasAThousandDaysThatEndAtItsPrice(option: String) throws {
    let market = try open([], "--market " + option).markets[0]
    let past = try #require(DemoPast(of: market, Playback(), until: Self.now, seed: 1))
    for interval in [CandleInterval.second, .minute, .minutes5, .hour, .day] {
      let last = interval.period(of: UInt64(Self.now))
      let rows = past.candles(CandleGrid(interval), last - 1_000...last, traded: [])
      #expect(rows.count == 1_001 && rows.last?.closeTicks == market.instrument.tick.count(near: market.price))
      #expect(rows.dropLast().allSatisfy { $0.lots > 0 && $0.lowTicks > 0 })
      #expect(zip(rows, rows.dropFirst()).allSatisfy { $0.closeTicks == $1.openTicks })
      #expect(Set(rows.map(\.closeTicks)).count > 5)
    }
  }

  @Test func theDemoSaysWhereTradingBegins() throws {
    func playback(_ options: String) throws -> Playback {
      try #require(try open([("A-B", Self.candles(100, of: Self.hour))], options).playback).begun(after: Self.now)
    }
    let fast = try playback("--speed 3600")
    #expect(fast.beginning == fast.from - 14_322 * 3_600)
    #expect(fast.beginningText == "2025-01-07T11:40:40Z of the recording, 14.3 hours before --from")
    let early = try playback("--speed 3600 --from 2025-01-06T02:00")
    #expect(early.beginningText == "the first recorded price, which stands still until 2027-01-01T14:05:58Z")
  }

  @Test func profitIsExactAndTransfersStandApart() throws {
    let markets = try open([], "--market BTC-USDT@100000").markets
    func funds(_ account: UInt64, _ amounts: [String: String]) throws -> AccountFunds {
      let balances = try amounts.map {
        Balance(account: AccountID(account), asset: Asset($0)!, free: .zero, locked: try Amount(decimal: $1))
      }
      return AccountFunds(account: AccountID(account), stamp: .zero, balances: balances)
    }
    let allowance = DemoBank(markets, []).allowance
    func account(_ funds: AccountFunds, _ more: [(Transfer.Kind, Amount, Asset)] = []) -> DemoResults.Account {
      let all = allowance.map { (.deposit, $0, $1) } + more
      return (funds, all.map { Transfer($0, $1, $2, account: funds.account, id: TransferID("t")!) })
    }
    let accounts = [
      account(try funds(1, ["BTC": "1", "USDT": "100000"])),
      account(try funds(7, ["BTC": "1.00999", "USDT": "99031.65"])),
      account(
        try funds(8, ["EUR": "1", "USDT": "100000.000000000000000001"]),
        [(.withdrawal, Amount(whole: 1), Asset("BTC")!), (.deposit, Amount(whole: 1), Asset("EUR")!)]),
    ]
    let results = DemoResults(accounts, since: allowance, prices: [(markets[0], 9_696_750)], skipped: [1_000..<5_000])
    #expect(
      results.json.text == #"{"results":[{"account":7,"account_text":"7","changes":{"BTC":"0.00999","USDT":"-968.35"},"#
        + #""profit":"0.355325","trading_profit":"0.355325","transfers":{}},"#
        + #"{"account":8,"account_text":"8","changes":{"BTC":"-1","EUR":"1","USDT":"0.000000000000000001"},"#
        + #""profit":"-96967.499999999999999999","trading_profit":"0.000000000000000001","#
        + #""transfers":{"BTC":"-1","EUR":"1"}}],"skipped":[{"from_ms":1000,"until_ms":5000}]}"#)
    #expect(results.lines[3].hasSuffix("-1 BTC, +1 EUR") && results.lines[4].hasPrefix("An outage skipped"))
  }
}
