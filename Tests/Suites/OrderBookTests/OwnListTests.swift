import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// An account's newest client order ids and tombstones are remembered for their full ten minutes, whatever another
/// account sends.
@Suite(.takesTurns) struct OwnListTests {
  private struct Desk: ~Copyable {
    var engine = MatchingEngine(clientOrderIDsMax: 200)
    var log = TestLog()
    var instrument = Dot.none

    init(hasQuotas: Bool = true) {
      instrument = log.define("BTC-USD", in: &engine)
      if hasQuotas { apply(.adoptRules(.shares)) }
    }

    @discardableResult mutating func apply(_ command: EngineCommand) -> [EngineEvent] {
      let entry = log.next()
      engine.settle(through: engine.undoMark)
      return engine.events(of: command, at: entry.dot, stamp: entry.stamp)
    }

    /// Places an order that ends at once.
    /// - Returns: why it has ended.
    @discardableResult mutating func place(_ id: UInt64, by account: UInt64 = 1) -> String {
      let order = Order(
        instrument: instrument, account: AccountID(account), side: .buy, timeInForce: .immediateOrCancel, priceTicks: 1,
        quantityLots: 1, clientOrderID: ClientOrderID(id), clientTimeMilliseconds: log.stamp.milliseconds)
      switch apply(.order(order)).last {
      case .rejected(_, let reason, _)?: return "\(reason)"
      case .cancelled(_, let reason, _)?: return "\(reason)"
      default: return ""
      }
    }

    mutating func cancel(_ id: UInt64, by account: UInt64 = 1) {
      apply(.cancel(Cancel(account: AccountID(account), target: .client(ClientOrderID(id)))))
    }

    mutating func flood() {
      for id in 0..<UInt64(400) {
        place(id, by: 2)
        cancel(1_000 + id, by: 2)
      }
    }

    mutating func wait(seconds: UInt64) {
      log.stamp = Stamp(milliseconds: log.stamp.milliseconds + seconds * 1_000)
      apply(.tick)
    }

    func known() -> [UInt64] {
      (0..<200).filter { engine.order(account: AccountID(1), clientOrderID: ClientOrderID($0)) != nil }
    }

    func count(_ list: NameList) -> Int { engine.lists[list].count }
  }

  /// With rollbacks, settling, restarts from snapshots, and shares so small that they overflow.
  @Test func agreesWithTheOracle() {
    var tally = RoughComparison.Tally()
    let failure = explore(.ownLists, seeds: (1...60).inDebugOnly(10), entries: 400) {
      RoughComparison.difference($0, seed: $1, &tally)
    }
    #expect(failure == nil, "\(failure ?? "")")
    #expect(tally.slicedSnapshots > 100)
  }

  @Test(arguments: [false, true]) func aResendAfterAFloodIsARepeatUnderRules4(hasQuotas: Bool) {
    var desk = Desk(hasQuotas: hasQuotas)
    desk.place(7)
    desk.flood()
    #expect(desk.place(7) == (hasQuotas ? "repeated" : "immediateOrCancel"))
  }

  @Test func theNewestHundredIDsLastTenMinutes() {
    var desk = Desk()
    for id in 0..<UInt64(130) { desk.place(id) }
    desk.flood()
    desk.wait(seconds: 599)
    #expect(desk.known() == Array(30..<130))
    desk.wait(seconds: 2)
    #expect(desk.known() == [])
    #expect(desk.engine.lists.count == 0)
  }

  @Test func expiredIDsLeaveInStepsAndAreFreeAtOnce() {
    var desk = Desk()
    desk.engine.ownLimits.expiredAtOnce = 30
    for id in 0..<UInt64(100) { desk.place(id) }
    desk.flood()
    desk.wait(seconds: 601)
    #expect(desk.count(.ownNames) == 70)
    #expect(desk.known() == [])
    #expect(desk.place(99) == "immediateOrCancel")
    desk.wait(seconds: 1)
    #expect(desk.count(.ownNames) == 40)
  }

  @Test func theNewestHundredCancelsStillWait() {
    var desk = Desk()
    for id in 0..<UInt64(130) { desk.cancel(id) }
    desk.flood()
    let cancelled = (0..<UInt64(130)).filter { desk.place($0) == "tombstone" }
    #expect(cancelled == Array(30..<130))
  }

  @Test func aLowerLimitLeavesTheShare() {
    var desk = Desk()
    for id in 0..<UInt64(130) { desk.place(id) }
    desk.apply(.rememberIDs(atMost: 1))
    #expect(desk.known() == Array(30..<130))
  }

  @Test func aFloodCopiesNoNamesAndKeepsOneShareOfCancels() {
    var desk = Desk()
    desk.flood()
    let counts = NameList.allCases.map { desk.count($0) }
    #expect(counts == [200, 100, 0, 1])
  }

  @Test func theScrubFindsADamagedRecord() {
    var desk = Desk()
    desk.place(7)
    desk.flood()
    let hash = desk.engine.bookHash()
    desk.engine.lists.records[desk.engine.lists[.ownNames].oldest].value ^= 4
    var (cursor, damages) = (ScrubCursor(), [BookDamage]())
    desk.engine.scrub(&cursor, unitsMax: 10_000, &damages)
    #expect(damages.map(\.kind) == [.tombstones])
    #expect(desk.engine.recomputedBookHash() != hash)
  }

  @Test func aCancelThatWaitsForADotLeavesOthersOnTheFastPath() {
    var desk = Desk()
    desk.apply(.cancel(Cancel(account: AccountID(2), target: .dot(Dot(origin: OriginIndex(1), sequence: 999)))))
    let order = Order(instrument: desk.instrument, account: AccountID(1), side: .buy, priceTicks: 5, quantityLots: 1)
    for _ in 1...2 { desk.apply(.order(order)) }
    let (kind, awaited) = (desk.engine.undoLog[desk.engine.undoMark - 1].kind, desk.engine.lists.awaitedDots)
    #expect(kind == .placed && awaited == 1)
  }

  /// Such ids collide under any hash that combines two of their words before it mixes them.
  @Test func idsThatRepeatTheirEndDoNotCollide() {
    let ids = (1_000..<2_000).compactMap { ClientOrderID(String(repeating: "x", count: 24) + "\($0)xxxx\($0)") }
    #expect(Set(ids.map { NameMixer().mix(1, $0) }).count == 1_000)
  }
}
