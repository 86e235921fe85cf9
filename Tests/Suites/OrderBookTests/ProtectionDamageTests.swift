import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Corruption of trailing stops' extreme prices and of order lists is detected, both in memory and in a snapshot.
@Suite(.takesTurns) struct ProtectionDamageTests {
  private static let instrument = Dot(origin: OriginIndex(0), sequence: 1)
  /// Both track. The older one has seen a trade at 1,010, and the newer one only that at 1,005.
  private static let older = Dot(origin: OriginIndex(0), sequence: 2)
  private static let newer = Dot(origin: OriginIndex(0), sequence: 7)

  private static func venue() -> Venue {
    var venue = Venue()
    venue.apply(.instrument(Instrument(symbol: Symbol("BTC-USD")!)))
    var stop = Order(
      instrument: instrument, account: AccountID(1), side: .sell, type: .stop, priceTicks: 0, quantityLots: 1)
    stop.protection.trailingBasisPoints = 500
    for ticks: [Int64] in [[1_010, 1_005], []] {
      venue.apply(.order(stop))
      for (price, side) in ticks.flatMap({ [($0, Side.buy), ($0, .sell)] }) {
        venue.apply(
          .order(Order(instrument: instrument, account: AccountID(2), side: side, priceTicks: price, quantityLots: 1)))
      }
    }
    return venue
  }

  private static func scrub(_ engine: inout MatchingEngine) -> [BookDamage] {
    var (cursor, damages) = (ScrubCursor(), [BookDamage]())
    while cursor.passes == 0, damages.isEmpty { engine.scrub(&cursor, unitsMax: 50, &damages) }
    return damages
  }

  private static func group(of stop: Dot, _ engine: borrowing MatchingEngine) -> UInt32 {
    engine.orders.terms[engine.orders[engine.index.slot(of: stop)].terms].group
  }

  @Test(arguments: ["extreme", "group", "checksum", "distance"]) func theScrubFindsDamage(to field: String) {
    var venue = Self.venue()
    let (hash, before) = (venue.engine.bookHash(), Self.scrub(&venue.engine))
    #expect(before.isEmpty)
    let terms = venue.engine.orders[venue.engine.index.slot(of: Self.older)].terms
    let (own, other) = (Self.group(of: Self.older, venue.engine), Self.group(of: Self.newer, venue.engine))
    switch field {
    case "extreme": venue.engine.extremes.groups[own].ticks ^= 16
    case "group": venue.engine.orders.terms[terms].group = other
    case "checksum": venue.engine.books[0].trails[.sell].checksum ^= 16
    default: venue.engine.orders.terms[terms].protection.trailingBasisPoints ^= 16
    }
    let (found, recomputed) = (Self.scrub(&venue.engine), venue.engine.recomputedBookHash())
    // A stop that has moved to another group leaves both groups sound in themselves.
    if field != "group" { #expect(found.first?.instrument == Self.instrument) }
    #expect((recomputed == hash) == (field == "checksum"))
  }

  @Test(arguments: [1, 3, 1 << 9, 1 << 31] as [UInt32]) func theScrubOutlivesADamagedLink(to parent: UInt32) {
    var venue = Self.venue()
    _ = venue.engine.bookHash()
    let group = Self.group(of: Self.older, venue.engine)
    venue.engine.extremes.groups[group].parent = parent
    let found = Self.scrub(&venue.engine)
    #expect(!found.isEmpty)
  }

  /// Any byte of a snapshot may be wrong. What is read all the same is a sound book that continues to trade.
  @Test func aDamagedSnapshotIsRefusedOrSound() {
    var flow = RandomFlow(seed: 4, .fundedLists)
    var engine = MatchingEngine()
    var tape = EventTape()
    for _ in 0..<2_000 where engine.waitingStops < 10 {
      let entry = flow.next()
      engine.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
    }
    let (bytes, later, waiting) = (StateTests.bytes(engine), flow.entries(30), engine.waitingStops)
    #expect(waiting >= 10)
    var refused = 0
    // The books come last.
    for index in bytes.indices.suffix(400) {
      var damaged = bytes
      damaged[index] ^= 1 << UInt8(index % 4)
      do {
        var restored = try StateTests.engine(damaged)
        for entry in later where entry.dot.sequence == restored.appliedSequence(entry.dot.origin) + 1 {
          restored.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
        }
        let broken = restored.brokenInvariant.map { "\($0)" }
        #expect(broken == nil, "byte \(index)")
      } catch {
        refused += 1
      }
    }
    #expect(refused > 100)
  }
}
