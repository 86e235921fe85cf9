import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// One account's work neither delays another account's stops, nor is charged to the wrong account.
@Suite(.takesTurns) struct FairnessTests {
  private static let market = Dot(origin: OriginIndex(0), sequence: 1)

  private static func venue(under rules: BookRules = .version6(.standard)) -> Venue {
    var venue = Venue()
    venue.apply(.instrument(Instrument(symbol: Symbol("A")!)))
    venue.apply(.adoptRules(rules))
    return venue
  }

  private static func limit(_ account: UInt64, _ side: Side, _ lots: Int64, at ticks: Int64 = 100) -> Order {
    Order(instrument: market, account: AccountID(account), side: side, priceTicks: ticks, quantityLots: lots)
  }

  private static func sellStop(_ account: UInt64, _ lots: Int64, at ticks: Int64 = 100) -> Order {
    var order = limit(account, .sell, lots, at: 0)
    (order.type, order.stopPriceTicks) = (.stop, ticks)
    return order
  }

  /// Account 2 has 600 fill-or-kill stops, each of which fails after 2,000 steps. Account 3 has 300 cheap stops.
  private static func cheapStopsLeftAfterOneTick(under rules: BookRules) -> Int {
    var venue = venue(under: rules)
    var failing = sellStop(2, 5_000)
    failing.timeInForce = .fillOrKill
    for _ in 0..<2_000 { venue.apply(.order(limit(1, .buy, 1))) }
    for _ in 0..<600 { venue.apply(.order(failing)) }
    for _ in 0..<300 { venue.apply(.order(sellStop(3, 1))) }
    venue.apply(.order(limit(1, .sell, 1)))
    venue.apply(.tick)
    return venue.engine.openOrderCount(of: AccountID(3))
  }

  @Test func aBrokersCheapStopsShareOneTurn() {
    #expect(Self.cheapStopsLeftAfterOneTick(under: .version6(.standard)) == 0)
    #expect((290..<300).contains(Self.cheapStopsLeftAfterOneTick(under: .budgets(.standard))))
  }

  /// Account 1 replaces the bid that blocks the stop. Its new order must yield to a queue in another instrument.
  @Test func aWokenStopTradesAlthoughTheSenderMayNot() {
    var venue = Self.venue(under: .version6(StepBudget(slicedSteps: 20, stepsMax: 20)))
    for order in [Self.limit(2, .buy, 2), Self.limit(2, .sell, 1), Self.limit(1, .buy, 1, at: 110)] {
      venue.apply(.order(order))
    }
    let blocker = venue.newest
    var change = InstrumentChange(instrument: Self.market)
    change.terms.setBands(width: Multiplier(millionths: 50_000))
    venue.apply(.change(change))
    venue.apply(.order(Self.sellStop(3, 1)))
    let stalled = venue.newest

    venue.apply(.instrument(Instrument(symbol: Symbol("B")!)))
    let other = venue.newest
    var (iceberg, new) = (Self.limit(2, .buy, 60), Self.limit(1, .buy, 1, at: 90))
    (iceberg.displayLots, new.instrument) = (1, other)
    // The first of these stops leaves one step, which is too little for a turn.
    for var order in [
      iceberg, Self.sellStop(4, 18), Self.sellStop(5, 1), Self.sellStop(1, 1), Self.limit(2, .sell, 20),
    ] {
      order.instrument = other
      venue.apply(.order(order))
    }
    venue.apply(.replace(Replacement(Cancel(account: new.account, target: .dot(blocker)))))
    venue.apply(.order(new))
    let (last, queued) = (venue.events.last, venue.engine.queuedOrders)
    let taker: Dot? = if case .filled(let fill) = last { fill.taker } else { nil }
    #expect(taker == stalled && queued == 2, "\(String(describing: last))")
  }

  @Test func ownersAreChargedForTheirStops() {
    var venue = Self.venue()
    venue.apply(.order(Self.limit(1, .buy, 100)))
    for account: UInt64 in [3, 3, 2, 4] { venue.apply(.order(Self.sellStop(account, 1))) }
    let before = venue.engine.foreignWork
    venue.apply(.order(Self.limit(2, .sell, 1)))
    let (owners, foreign) = (venue.engine.takeOwnersWork(), venue.engine.foreignWork - before)
    let (accounts, works) = (owners.map { $0.account.value }, owners.map { $0.work })
    let isTaken = venue.engine.takeOwnersWork().isEmpty
    #expect(accounts == [3, 4] && isTaken)
    #expect(works == works.sorted(by: >) && !works.contains(0) && works.reduce(0, +) <= foreign)
  }

  @Test func theBookKnowsWhenACancelAfterLastFired() throws {
    var venue = Self.venue()
    let account = AccountID(1)
    venue.apply(.cancelAfter(CancelAfter(account: account, milliseconds: 1_000)))
    let (deadline, armed) = (venue.engine.deadline(of: account), venue.stamp)
    let due = try #require(deadline).stamp
    let before = [venue.engine.lastFiring(of: account, asOf: armed), venue.engine.lastFiring(of: account, asOf: due)]
    #expect(before == [nil, due])

    venue.stamp = Stamp(milliseconds: due.milliseconds + 50)
    venue.apply(.tick)
    let fired = venue.stamp
    var after: [Stamp?] = []
    for delay: UInt64 in [1, 599_999, 600_001] {
      after.append(venue.engine.lastFiring(of: account, asOf: Stamp(milliseconds: fired.milliseconds + delay)))
    }
    #expect(after == [fired, fired, nil])
  }

  /// The new stop would fill one of its two lots, at a price that triggers all other stops.
  private static func workOfRejectedReplacement(among stops: Int) -> UInt64 {
    var venue = venue()
    for order in [limit(1, .buy, 1), limit(1, .sell, 1), limit(1, .buy, 1, at: 99), sellStop(2, 2, at: 50)] {
      venue.apply(.order(order))
    }
    let old = venue.newest
    for _ in 0..<stops { venue.apply(.order(sellStop(3, 1, at: 99))) }
    let before = venue.engine.work
    venue.apply(.replace(Replacement(Cancel(account: AccountID(2), target: .dot(old)))))
    let cause = venue.apply(.order(sellStop(2, 2)))
    let (waiting, resting) = (venue.engine.waitingStops, venue.engine.restingOrders)
    #expect(cause == .wouldTrigger && waiting == stops + 1 && resting == 1)
    return venue.engine.work - before
  }

  @Test func aRejectedReplacementTriggersOnlyASampleOfStops() {
    let sample = MatchingEngine.estimatedStopsMax
    let few = Self.workOfRejectedReplacement(among: 2 * sample)
    let many = Self.workOfRejectedReplacement(among: 10 * sample)
    #expect(many == few && many < UInt64(10 * sample))
  }
}
