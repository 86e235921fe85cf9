import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Any work that grows with the size of the book is done incrementally, or is avoided.
@Suite(.takesTurns) struct LargeBookTests {
  private final class Market {
    var engine = MatchingEngine()
    var log = TestLog()
    var tape = EventTape()
    let instrument: Dot

    init() { instrument = log.define("BTC-USD", in: &engine) }

    @discardableResult func apply(_ command: EngineCommand) -> Dot {
      let entry = log.next()
      tape.removeAll()
      engine.apply(command, at: entry.dot, stamp: entry.stamp, into: &tape)
      return entry.dot
    }

    func order(_ side: Side, at ticks: Int64, lots: Int64 = 1, account: UInt64 = 1) -> Order {
      Order(instrument: instrument, account: AccountID(account), side: side, priceTicks: ticks, quantityLots: lots)
    }

    @discardableResult func bid(_ count: Int64, apart: Int64 = 0) -> [Dot] {
      (0..<count).map { apply(.order(order(.buy, at: 1 + $0 * apart))) }
    }

    func detour(_ command: EngineCommand, _ body: () -> Void = {}) {
      let (mark, before) = (engine.undoMark, log)
      apply(command)
      body()
      engine.rollback(to: mark)
      log = before
    }

    /// Scrubs the first level until its sums are checked.
    func walk(_ between: () -> Void = {}) -> (slices: Int, found: [BookDamage.Kind]) {
      var (cursor, damages, slices) = (ScrubCursor(), [BookDamage](), 0)
      repeat {
        engine.scrub(&cursor, unitsMax: 200, &damages)
        between()
        slices += 1
      } while cursor.walk != nil
      return (slices, damages.map(\.kind))
    }
  }

  @Test(arguments: [0, 100_000] as [Int64]) func hashesInSlices(apart: Int64) {
    let market = Market()
    market.bid(2_000, apart: apart)
    market.apply(.order(market.order(.buy, at: 1, account: 2)))
    for _ in 0..<2 {
      var slices = 1
      while !market.engine.hashSlice(unitsMax: 200) { slices += 1 }
      #expect(slices >= (apart == 0 ? 12 : 180))
      #expect(market.engine.bookHash() == market.engine.recomputedBookHash())
      // At one price, all orders return into the last one's block.
      market.detour(.cancelAll(CancelAll(account: AccountID(1)))) { _ = market.engine.bookHash() }
    }
  }

  @Test(arguments: 1...3 as ClosedRange<UInt64>) func aHalfHashedLevelMayChange(_ seed: UInt64) {
    let market = Market()
    var generator = SeededGenerator(seed: seed)
    var (dots, cursor, damages) = (market.bid(300), ScrubCursor(), [BookDamage]())
    func hashSome() { _ = market.engine.hashSlice(unitsMax: generator.pick(1...60)) }
    for step in 1...400 {
      switch generator.pick(0...3) {
      case 0: dots += market.bid(3)
      case 1: market.detour(.order(market.order(.sell, at: 1, lots: Int64(generator.pick(1...200)))), hashSome)
      default:
        market.apply(.cancel(Cancel(account: AccountID(1), target: .dot(dots[generator.pick(0...dots.count - 1)]))))
      }
      hashSome()
      market.engine.scrub(&cursor, unitsMax: 30, &damages)
      if step % 20 == 0 { #expect(market.engine.bookHash() == market.engine.recomputedBookHash()) }
    }
    #expect(damages.isEmpty)
  }

  @Test(arguments: [0, 100_000] as [Int64]) func savesInSlicesBetweenRollbacks(apart: Int64) {
    let market = Market()
    market.bid(300, apart: apart)
    var (whole, sliced) = (PieceWriter(pieceBytes: 500), PieceWriter(pieceBytes: 500))
    market.engine.write(to: &whole)
    var (books, slices) = (BooksWriter(), 1)
    while !books.write(market.engine, unitsMax: 50) {
      market.detour(.order(market.order(.sell, at: 1, lots: 400))) { _ = market.engine.bookHash() }
      slices += 1
    }
    var writer = market.engine.beginWriting(books, to: &sliced)
    market.engine.continueWriting(&writer, recordsMax: .max, to: &sliced)
    #expect(slices >= 12 && sliced.finish() == whole.finish())
  }

  @Test func scrubsALongLevelInSlices() {
    let market = Market()
    var dots = market.bid(Int64(LevelWalk.ordersAtOnce) + 100)[...]
    _ = market.engine.bookHash()
    #expect(market.walk() == (11, []))
    let slot = market.engine.index.slot(of: dots[16_000])
    let level = market.engine.orders[slot].level
    market.engine.ladder.pages[level].total += 1
    #expect(market.walk() == (11, [.sum]))
    market.engine.ladder.pages[level].total -= 1
    func change() {
      market.apply(.cancel(Cancel(account: AccountID(1), target: .dot(dots.removeFirst()))))
      market.bid(2)
      _ = market.engine.bookHash()
    }
    #expect(market.walk(change) == (11, []))
    market.engine.orders[slot].previous ^= 1
    #expect(market.walk(change).found == [.links])
  }

  @Test func idlePagesAreReleasedInSlices() {
    let market = Market()
    market.bid(Int64(PriceLadder.releasedAtOnce) + 10, apart: 16)
    market.apply(.cancelAll(CancelAll(account: AccountID(1))))
    _ = market.engine.bookHash()
    // The second time, some of the waiting pages are in use again.
    for more in [0, 7] {
      market.engine.settle(through: market.engine.undoMark)
      #expect(market.engine.ladder.pages.free.count == PriceLadder.releasedAtOnce + more)
      market.bid(3, apart: 16)
    }
  }

  @Test func manyAccountsAwaitOneDot() throws {
    var lists = NameLists()
    var generator = SeededGenerator(seed: 1)
    var slots = [UInt32](repeating: noSlot, count: 300)
    for _ in 0..<3_000 {
      let index = generator.pick(0...generator.pick(0...299))
      let stone = ListRecord(account: UInt64(index / 3), sequence: UInt64(1 + index % 3))
      let found = lists.tombstone(stone.dot, account: stone.account)
      try #require(found == slots[index])
      slots[index] = found == noSlot ? lists.lay(stone) : noSlot
      guard found != noSlot else { continue }
      lists.lift(found)
      lists.release(found)
    }
  }

  /// Each price of a sweep triggers one old stop, and none of the newer ones with lesser distances.
  @Test func aSweepPassesOverMostTrailingDistances() {
    let market = Market()
    for (ticks, distances) in [(1_000_000 as Int64, 1_901...2_000), (810_000, 200...1_900)] {
      for side in Side.allCases { market.apply(.order(market.order(side, at: ticks))) }
      for distance in distances {
        var stop = market.order(.sell, at: 2_000_000)
        stop.type = .stopLimit
        stop.protection.trailingBasisPoints = distance
        market.apply(.order(stop))
      }
    }
    for step in 0..<100 { market.apply(.order(market.order(.buy, at: 800_000 + 100 * Int64(step)))) }
    let (work, stops) = (market.engine.work, market.engine.waitingStops)
    market.apply(.order(market.order(.sell, at: 1, lots: 100)))
    #expect(stops == 1_801 && market.engine.waitingStops == 1_701)
    #expect(market.engine.work - work < 4_000)
  }

  /// The price swings ever closer to the middle, and then rises beyond every sell's extreme.
  @Test(arguments: [1, 60] as [Int64]) func eachOfManyTrailingStopsKeepsItsOwnExtreme(trades: Int64) {
    let (market, middle, reach) = (Market(), 4_000_000_000 as Int64, 1_000_000 as Int64)
    var random = SeededGenerator(seed: 1)
    func trade(at ticks: Int64) { for side in Side.allCases { market.apply(.order(market.order(side, at: ticks))) } }
    let extremes = (0..<400 as Range<Int64>).map { number -> (stop: Dot, ticks: Int64) in
      let (isSell, offset) = (number % 2 == 0, reach - reach * number / 400)
      trade(at: isSell ? middle + offset : middle - offset)
      var stop = market.order(isSell ? .sell : .buy, at: 0, account: 1 + random.below(100))
      stop.type = .stop
      stop.protection.trailingBasisPoints = random.pick(Protection.trailingBasisPointsRange)
      return (market.apply(.order(stop)), isSell ? middle + 2 * reach : middle - offset)
    }
    for step in 0...trades {
      trade(at: middle + 2 * reach * step / trades)
      let (kept, recomputed) = (market.engine.bookHash(), market.engine.recomputedBookHash())
      #expect(kept == recomputed)
    }
    let found = extremes.map { market.engine.order($0.stop)?.extremeTicks }
    #expect(found == extremes.map(\.ticks))
  }

  @Test func undoLogAndTapeShrinkAgain() {
    var log = UndoLog()
    var tape = EventTape()
    while log.end <= UndoLog.keptMax {
      tape.append(.accepted(order: Dot(origin: OriginIndex(0), sequence: log.end)))
      log.push(UndoRecord(.clock, slot: 0, old: log.end))
    }
    log.settle(through: log.end - 1)
    tape.trim(to: tape.end - 2)
    let (capacities, old, events) = ((log.capacity, tape.capacity), log.pop().old, tape.all)
    #expect(capacities == (UndoLog.keptMax, EventTape.keptMax))
    #expect(old == UndoLog.keptMax && events == [.accepted(order: Dot(origin: OriginIndex(0), sequence: old))])
  }
}
