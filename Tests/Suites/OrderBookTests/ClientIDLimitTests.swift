import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// The operator's limit on remembered client order ids, and how long the ids are remembered.
@Suite(.takesTurns) struct ClientIDLimitTests {
  private struct Desk: ~Copyable {
    var engine: MatchingEngine
    var log = TestLog()
    var instrument = Dot.none

    init(idsMax: Int) {
      engine = MatchingEngine(clientOrderIDsMax: idsMax)
      instrument = log.define("BTC-USD", in: &engine)
    }

    @discardableResult mutating func apply(_ command: EngineCommand) -> [EngineEvent] {
      let entry = log.next()
      return engine.events(of: command, at: entry.dot, stamp: entry.stamp)
    }

    /// Orders that end at once.
    mutating func place(_ ids: Range<UInt64>, pauseSeconds: UInt64 = 0) {
      for id in ids {
        log.stamp = Stamp(milliseconds: log.stamp.milliseconds + pauseSeconds * 1_000)
        apply(
          .order(
            Order(
              instrument: instrument, account: AccountID(1), side: .buy, timeInForce: .immediateOrCancel, priceTicks: 1,
              quantityLots: 1, clientOrderID: ClientOrderID(id), clientTimeMilliseconds: log.stamp.milliseconds)))
      }
    }

    func known() -> [UInt64] {
      (0..<40).filter { engine.order(account: AccountID(1), clientOrderID: ClientOrderID($0)) != nil }
    }

    func seconds(after pause: UInt64 = 0) -> UInt64 {
      engine.rememberedIDs(asOf: Stamp(milliseconds: log.stamp.milliseconds + pause * 1_000)).seconds
    }
  }

  /// With rollbacks, settling and restarts from snapshots.
  @Test func agreesWithTheOracle() {
    var tally = RoughComparison.Tally()
    let failure = explore(.idLimits, seeds: (1...60).inDebugOnly(10), entries: 400) {
      RoughComparison.difference($0, seed: $1, &tally)
    }
    #expect(failure == nil, "\(failure ?? "")")
    #expect(tally.rollbacks > 0 && tally.restarts > 0, "\(tally)")
  }

  @Test(arguments: [false, true]) func aHigherLimitBringsNoIDBack(isSettled: Bool) {
    var desk = Desk(idsMax: 3)
    desk.place(0..<10)
    if isSettled { desk.engine.settle(through: desk.engine.undoMark) }
    desk.apply(.rememberIDs(atMost: 20))
    #expect(desk.known() == [7, 8, 9])
    desk.place(10..<30)
    #expect(desk.known() == Array(10..<30))
  }

  @Test func aLowerLimitThatIsRolledBackLosesNothing() {
    var desk = Desk(idsMax: 20)
    desk.place(0..<10)
    let (mark, hash) = (desk.engine.undoMark, desk.engine.bookHash())
    desk.apply(.rememberIDs(atMost: 2))
    desk.engine.settle(through: mark)
    #expect(desk.known() == [8, 9])
    desk.engine.rollback(to: mark)
    let after = desk.engine.bookHash()
    #expect(desk.known() == Array(0..<10))
    #expect(after == hash)
  }

  @Test(arguments: [UInt64(0), 10_000_001, .max]) func aLimitOutOfRangeIsRejected(count: UInt64) {
    var desk = Desk(idsMax: 5)
    let events = desk.apply(.rememberIDs(atMost: count))
    #expect(events == [.rejected(entry: Dot("1-2")!, reason: .invalidQuantity, order: .none)])
    let isSet = desk.engine.hasSetIDLimit
    #expect(!isSet)
  }

  @Test func itSaysHowLongIDsLast() {
    var desk = Desk(idsMax: 5)
    desk.place(0..<5, pauseSeconds: 10)
    #expect(desk.seconds() == 600)
    desk.place(5..<8, pauseSeconds: 10)
    #expect([desk.seconds(), desk.seconds(after: 100), desk.seconds(after: 5_000)] == [40, 140, 600])
    desk.apply(.rememberIDs(atMost: 1_000))
    desk.place(8..<10, pauseSeconds: 10)
    #expect([desk.seconds(), desk.seconds(after: 600)] == [60, 600])
  }

  /// A lower limit is carried out over several turns, and new ids take the places of old ones.
  @Test func memoryFollowsTheLimit() {
    var desk = Desk(idsMax: 30_000)
    desk.place(0..<20_000)
    desk.engine.settle(through: desk.engine.undoMark)
    desk.apply(.rememberIDs(atMost: 100))
    var counts: [Int] = []
    for round in 0..<UInt64(3) {
      desk.engine.settle(through: desk.engine.undoMark)
      counts.append(desk.engine.ids.count)
      desk.place(20_000 + round * 500..<20_500 + round * 500)
    }
    let places = desk.engine.ids.recordsEnd
    #expect(counts == [20_000 - 16_384, 100, 100] && places == 20_001)
  }
}
