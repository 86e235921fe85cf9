import Oracle
import OrderBook
import Primitives
import TestSupport
import Testing

/// The five worked scenarios of Binance's "Spot Trailing Stop order FAQ" give its results, in engine and oracle.
/// - Source: `faqs/trailing-stop-faq.md` in the repository `binance/binance-spot-api-docs`.
@Suite(.takesTurns) struct TrailingScenarioTests {
  /// Prices are in dollars; a tick is half a dollar. Every scenario begins with a trade at 40,000.
  struct Scenario: Sendable, CustomTestStringConvertible {
    var testDescription: String
    var side: Side
    var isTakeProfit = false
    var stop: Int64
    var basisPoints: Int
    var limit: Int64
    /// Where each series of trades ends, and the order's extreme then; nil while it does not track.
    var turns: [(price: Int64, extreme: Int64?)]
    var triggerTicks: Int64
  }

  static let scenarios = [
    Scenario(
      testDescription: "A: stop-loss buy", side: .buy, stop: 44_000, basisPoints: 500, limit: 45_000,
      turns: [(37_000, nil), (45_000, 44_000), (46_000, 44_000), (42_000, 42_000)], triggerTicks: 2 * 44_100),
    Scenario(
      testDescription: "B: stop-loss sell", side: .sell, stop: 39_000, basisPoints: 1_000, limit: 38_000,
      turns: [(41_500, nil), (39_000, 39_000), (37_000, 39_000), (41_000, 41_000)], triggerTicks: 2 * 36_900),
    Scenario(
      testDescription: "C: take-profit buy", side: .buy, isTakeProfit: true, stop: 38_000, basisPoints: 850,
      limit: 38_500, turns: [(42_000, nil), (38_000, 38_000), (37_000, 37_000), (39_000, 37_000), (38_000, 37_000)],
      triggerTicks: 2 * 40_145),
    Scenario(
      testDescription: "D: take-profit sell", side: .sell, isTakeProfit: true, stop: 42_000, basisPoints: 750,
      limit: 41_000,
      turns: [(41_500, nil), (39_000, nil), (42_000, 42_000), (45_000, 45_000), (44_000, 45_000), (46_500, 46_500)],
      triggerTicks: 2 * 43_012 + 1),
    Scenario(
      testDescription: "E: no stop price", side: .sell, stop: 0, basisPoints: 700, limit: 39_000,
      turns: [(40_000, 40_000), (42_000, 42_000), (39_500, 42_000), (45_500, 45_500)], triggerTicks: 2 * 42_315),
  ]

  @Test(arguments: scenarios) func givesTheResultOfThePage(_ scenario: Scenario) {
    Market<MatchingEngine>.run(scenario)
    Market<Oracle>.run(scenario)
  }

  private struct Market<Book: BookUnderTest & ~Copyable>: ~Copyable {
    var book = Book()
    var log = TestLog()
    var ticks: Int64 = 2 * 40_000
    let instrument = Dot(origin: OriginIndex(1), sequence: 1)

    static func run(_ scenario: Scenario) {
      var market = Market()
      market.apply(.instrument(Instrument(symbol: Symbol("BTC-USD")!)))
      market.trade(at: market.ticks)
      var order = Order(
        instrument: market.instrument, account: AccountID(2), side: scenario.side, type: .stopLimit,
        priceTicks: 2 * scenario.limit, quantityLots: 1, stopPriceTicks: 2 * scenario.stop)
      order.protection = Protection(isTakeProfit: scenario.isTakeProfit, trailingBasisPoints: scenario.basisPoints)
      let dot = market.apply(.order(order)).dot
      for turn in scenario.turns {
        market.move(to: 2 * turn.price)
        let found = market.book.order(dot)
        #expect(found?.isWaiting == true && found?.isTracking == (turn.extreme != nil), "at \(turn.price)")
        #expect(found?.extremeTicks == 2 * (turn.extreme ?? 0), "at \(turn.price)")
      }
      market.move(to: scenario.triggerTicks + (scenario.side == .sell ? 1 : -1))
      let before = market.book.order(dot)
      #expect(before?.isWaiting == true, "one tick before its trigger")
      let events = market.trade(at: scenario.triggerTicks)
      #expect(events.suffix(2) == [.triggered(order: dot), .rested(order: dot, openLots: 1)])
      let after = market.book.order(dot)
      #expect(after?.priceTicks == 2 * scenario.limit)
    }

    /// A series of trades, 500 dollars apart.
    mutating func move(to end: Int64) {
      while ticks != end { trade(at: end > ticks ? min(end, ticks + 1_000) : max(end, ticks - 1_000)) }
    }

    @discardableResult mutating func trade(at price: Int64) -> [EngineEvent] {
      ticks = price
      apply(
        .order(Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: price, quantityLots: 1)))
      let sell = Order(instrument: instrument, account: AccountID(1), side: .sell, priceTicks: price, quantityLots: 1)
      return apply(.order(sell)).events
    }

    @discardableResult mutating func apply(_ command: EngineCommand) -> (dot: Dot, events: [EngineEvent]) {
      let (dot, stamp) = log.next()
      return (dot, book.events(of: command, at: dot, stamp: stamp))
    }
  }
}
