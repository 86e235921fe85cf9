import Grammar
import OrderBook
import Primitives
import TestSupport
import Testing

/// The one parser of orders, which scenarios and the prompt of a peer share.
@Suite(.takesTurns) struct OrderGrammarTests {
  private static let account = AccountID(7)

  private func parse(_ line: String, in market: Instrument?) throws -> ParsedOrder {
    var words = ScenarioWords(line)
    words.market = market
    let side: Side = try words.choice(["buy": .buy, "sell": .sell])
    let order = try ParsedOrder(side, Self.account, &words)
    try words.end()
    return order
  }

  private func market(tick: String, lot: String) throws -> Instrument {
    let (tick, lot) = (try #require(DecimalText(tick)?.increment), try #require(DecimalText(lot)?.increment))
    return Instrument(symbol: try #require(Symbol("BTC-USD")), tick: tick, lot: lot)
  }

  /// A random order, and its words in whole ticks and lots and in decimals.
  private func draw(in market: Instrument, _ random: inout SeededGenerator) -> (Order, [String], [String]) {
    var order = Order(
      instrument: .none, account: Self.account, side: random.chance(1, of: 2) ? .buy : .sell, priceTicks: 0,
      quantityLots: 0)
    var (whole, decimal) = ([String](), [String]())
    func say(_ words: String...) { (whole, decimal) = (whole + words, decimal + words) }
    func number(after word: String, _ increment: Increment) -> Int64 {
      let count = Int64(random.pick(1...1 << random.pick(0...40)))
      (whole, decimal) = (whole + [word, "\(count)"], decimal + [word, increment.decimal(count)])
      return count
    }
    order.quantityLots = number(after: order.side.word, market.lot)
    order.type = OrderType.allCases[random.pick(0...3)]
    if order.type == .market { say("market") }
    if order.type == .limit || order.type == .stopLimit { order.priceTicks = number(after: "@", market.tick) }
    if order.type == .stop || order.type == .stopLimit {
      order.protection.isTakeProfit = random.chance(1, of: 2)
      order.stopPriceTicks = number(after: order.protection.isTakeProfit ? "take-profit" : "stop", market.tick)
    }
    if random.chance(1, of: 3) { order.displayLots = number(after: "show", market.lot) }
    order.timeInForce = TimeInForce.allCases[random.pick(0...2)]
    if order.timeInForce != .goodTillCancel { say(order.timeInForce.word) }
    order.selfTradePrevention = SelfTradePrevention.allCases[random.pick(0...4)]
    if order.selfTradePrevention != .none { say("stp", order.selfTradePrevention.word) }
    order.postOnly = random.chance(1, of: 3)
    if order.postOnly { say("post-only") }
    return (order, whole, decimal)
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func anOrderReadsTheSameInAScenarioAndAsPeopleTypeIt(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let steps = ["1", "0.01", "0.25", "500", "0.00000001"]
    for _ in 0..<200 {
      let market = try market(tick: steps[random.pick(0...4)], lot: steps[random.pick(0...4)])
      let (order, whole, decimal) = draw(in: market, &random)
      var typed = ""
      for (index, word) in decimal.enumerated() {
        let mayTouch = index == 0 || word == "@" || decimal[index - 1] == "@"
        typed += ["", " ", "   ", "\t", "\u{a0}"][random.pick((mayTouch ? 0 : 1)...4)]
        typed += [word, word.uppercased()][random.pick(0...1)]
      }
      #expect(try parse(whole.joined(separator: " "), in: nil).order == order, "seed \(seed): \(whole)")
      #expect(try parse(typed + " \r", in: market).order == order, "seed \(seed): \(typed)")
    }
  }

  @Test func otherSpellingsMeanTheSame() throws {
    let market = try market(tick: "0.01", lot: "0.001")
    for (line, usual) in [
      ("buy 1 at 5", "buy 1 @ 5"), ("sell 1 at market", "sell 1 market"), ("buy 1.000 @ 05.0 # bid", "buy 1 @ 5"),
      ("buy 1 @ 5 until 1.5S", "buy 1 @ 5 until 1500 ms"), ("buy 1 @ 5 of btc-usd", "buy 1 @ 5 of BTC-USD"),
    ] {
      #expect(try parse(line, in: market) == parse(usual, in: market), "\(line)")
    }
    #expect(try parse("BUY 1 @ 5 ID Me@Home", in: market).order.clientOrderID.description == "Me@Home")
    #expect(try parse("buy 0 @ 0", in: nil).order.quantityLots == 0)
  }

  @Test(arguments: [
    ("buy 0.0005 @ 5", "a quantity in steps of 0.001, found ‘0.0005’"),
    ("buy 1 @ 5.001", "a price in steps of 0.01, found ‘5.001’"), ("buy -1 @ 5", "a quantity, found ‘-1’"),
    ("buy 1 @ 60,000", "a price, found ‘60,000’"), ("buy 1 @", "a price, found the end of the line"),
    ("buy 1 @ 5 stop 0", "a price above 0 and at most 46116860184273879.04, found ‘0’"),
    ("buy 1 @ 60 000", "show, post-only, ioc, fok, until, stp, id, account, of or after, found ‘000’"),
    ("buy 1 @ 60, 000", "nothing more, found ‘,’"), ("buy 1 @ 5 until 5y", "us, ms, s, m, h or d, found ‘y’"),
    ("buy 1 @ 5 ioc fok", "only one of ioc, fok and until, found ‘fok’"),
  ])
  func nothingIsRoundedOrGuessed(line: String, expected: String) throws {
    let market = try market(tick: "0.01", lot: "0.001")
    let error = #expect(throws: ScenarioError.self) { try parse(line, in: market) }
    #expect(error?.problem == "expected " + expected)
  }
}
