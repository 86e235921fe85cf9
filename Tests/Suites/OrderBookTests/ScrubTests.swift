import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// The scrubber detects corruption of the book's memory, and reports no false positives.
@Suite(.takesTurns) struct ScrubTests {
  /// A book after a random flow.
  private static func book(
    seed: UInt64, entries: Int, _ body: (inout MatchingEngine, Int) -> Void = { _, _ in }
  )
    -> MatchingEngine
  {
    var engine = MatchingEngine()
    var flow = RandomFlow(seed: seed, .mixed)
    var tape = EventTape()
    for count in 0..<entries {
      let entry = flow.next()
      engine.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
      tape.removeAll()
      body(&engine, count)
    }
    return engine
  }

  /// One pass in slices.
  private static func pass(_ engine: inout MatchingEngine, slice: Int = 50) -> [BookDamage] {
    var cursor = ScrubCursor()
    var damages: [BookDamage] = []
    var calls = 0
    while cursor.passes == 0, damages.isEmpty {
      engine.scrub(&cursor, unitsMax: slice, &damages)
      calls += 1
      precondition(calls < 1_000_000, "the scrub does not end")
    }
    return damages
  }

  private static func expect(_ kinds: [BookDamage.Kind], _ engine: inout MatchingEngine) {
    let found = pass(&engine).map(\.kind)
    #expect(found == kinds)
  }

  @Test(arguments: (1...20 as ClosedRange<UInt64>).inDebugOnly(3)) func findsNothingInASoundBook(_ seed: UInt64) {
    var cursor = ScrubCursor()
    var damages: [BookDamage] = []
    // Slices while the book changes, is hashed, rolled back and settled.
    var mark: UInt64 = 0
    var engine = Self.book(seed: seed, entries: 3_000) { engine, count in
      if count % 97 == 0 { _ = engine.bookHash() }
      if count % 131 == 0 { engine.settle(through: engine.undoMark) }
      if count % 400 == 0 { mark = engine.undoMark }
      engine.scrub(&cursor, unitsMax: 3 + count % 60, &damages)
    }
    _ = mark
    #expect(damages.isEmpty, "\(damages)")
    #expect(cursor.passes > 3)
    _ = engine.bookHash()
    Self.expect([], &engine)
  }

  @Test(arguments: 1...60 as ClosedRange<UInt64>) func findsAFlippedBit(_ seed: UInt64) throws {
    var engine = Self.book(seed: seed, entries: 800 + Int(seed) * 20)
    // Half of them after the hash, as if some levels had changed since.
    let root = engine.bookHash()
    let flipped = engine.flipBit(seed: seed)
    let flip = try #require(flipped)
    let after = engine.bookHash()
    #expect(after == root, "nothing was marked")
    #expect(flip.before != flip.after && (flip.before ^ flip.after).nonzeroBitCount == 1)
    let damages = Self.pass(&engine, slice: 20 + Int(seed))
    let damage = try #require(damages.first)
    #expect(damage.instrument == flip.instrument && damage.side == flip.side)
    #expect(damage.priceTicks == flip.priceTicks)
    if damage.kind == .orders { #expect(damage.orders.contains(flip.order)) }
  }

  /// A link that leads anywhere must not stop the process that looks for it.
  @Test(arguments: 1...60 as ClosedRange<UInt64>) func outlivesDamagedLinks(_ seed: UInt64) throws {
    var engine = Self.book(seed: seed, entries: 1_500)
    _ = engine.bookHash()
    var generator = SeededGenerator(seed: seed)
    let flipped = engine.flipBit(seed: seed)
    let flip = try #require(flipped)
    // Undo the flip by its own kind, then damage a link of the same order.
    let slot = engine.index.slot(of: flip.order)
    switch flip.field {
    case .open: engine.orders[slot].openLots = flip.before
    case .filled: engine.orders[slot].filledLots = flip.before
    case .sum:
      engine.ladder.pages[engine.orders[slot].level].total &+= UInt128(truncatingIfNeeded: flip.before &- flip.after)
    }
    Self.expect([], &engine)
    let bit: UInt32 = 1 << UInt32(generator.pick(0...31))
    switch generator.pick(0...7) {
    case 0: engine.orders[slot].next ^= bit
    case 1: engine.orders[slot].previous ^= bit
    case 2: engine.orders[slot].level ^= bit
    case 3: engine.orders[slot].account ^= UInt64(bit)
    case 4: engine.orders[slot].terms ^= bit
    case 5: engine.orders[slot].clientRecord ^= bit
    case 6: engine.ladder.pages[page: engine.orders[slot].level / LevelPages.width].marked ^= parityShort(UInt64(bit))
    default: engine.ladder.pages[engine.orders[slot].level].head ^= bit
    }
    let found = Self.pass(&engine)
    #expect(!found.isEmpty)
  }

  /// Whether a level has orders is read where they are not: memory that forgets it, or makes it up, loses nobody.
  @Test(arguments: [true, false]) func keepsOrdersWhoseLevelLostItsMark(isTaken: Bool) throws {
    var engine = MatchingEngine()
    var tape = EventTape()
    let instrument = Dot(origin: OriginIndex(0), sequence: 1)
    var sequence: UInt64 = 0
    func apply(_ command: EngineCommand) {
      sequence += 1
      engine.apply(command, at: Dot(origin: OriginIndex(0), sequence: sequence), stamp: Stamp(sequence), into: &tape)
    }
    func order(_ side: Side, _ lots: Int64) -> EngineCommand {
      .order(Order(instrument: instrument, account: AccountID(1), side: side, priceTicks: 100, quantityLots: lots))
    }
    apply(.instrument(Instrument(symbol: try #require(Symbol("X")))))
    apply(order(.buy, 1))
    let level = engine.ladder.find(0, 100)
    if isTaken {
      apply(order(.buy, 2))
      _ = engine.ladder.pages.unmark(level, LevelMark.ofBoth(LevelMark.occupied))
    } else {
      apply(.cancel(Cancel(account: AccountID(1), target: .dot(Dot(origin: OriginIndex(0), sequence: 2)))))
      engine.ladder.pages.mark(covered: level, .buy, adding: LevelMark.occupied, removing: 0)
    }
    apply(order(.buy, 4))
    let broken = engine.brokenInvariant
    #expect(broken == nil)
    tape.removeAll()
    apply(order(.sell, 10))
    var traded: Int64 = 0
    for case .filled(let fill) in tape.all { traded += fill.quantityLots }
    #expect(traded == (isTaken ? 7 : 4))
  }

  @Test func findsWhatIsKeptAboveTheOrders() throws {
    var engine = Self.book(seed: 7, entries: 2_000)
    _ = engine.bookHash()
    engine.books[0].lastTradeTicks ^= 1
    Self.expect([.book], &engine)
    engine.books[0].lastTradeTicks ^= 1
    engine.hasher.$cachedTombstonesHash.raw.word0 ^= 1
    Self.expect([.tombstones], &engine)
    engine.hasher.$cachedTombstonesHash.raw.word0 ^= 1
    engine.hasher.idBlocks[0].hash.word3 ^= 4
    Self.expect([.names], &engine)
    engine.hasher.idBlocks[0].hash.word3 ^= 4
    Self.expect([], &engine)
  }

  /// A book with a few resting orders, and with many client order ids or many tombstones from the same second.
  private struct Crowd: ~Copyable {
    var engine = MatchingEngine()
    var log = TestLog()
    var tape = EventTape()
    let instrument: Dot
    let ofNames: Bool

    init(_ count: UInt64, ofNames: Bool) {
      self.ofNames = ofNames
      instrument = log.define("BTC-USD", in: &engine)
      for number in 0..<20 { place(.none, ticks: 1_000 + Int64(number)) }
      for number in 1...count { add(number) }
    }

    @discardableResult private mutating func place(_ id: ClientOrderID, ticks: Int64) -> Dot {
      let entry = log.next()
      let order = Order(
        instrument: instrument, account: AccountID(1), side: .buy,
        timeInForce: id.isNone ? .goodTillCancel : .immediateOrCancel, priceTicks: ticks, quantityLots: 5,
        clientOrderID: id, clientTimeMilliseconds: entry.stamp.milliseconds)
      engine.apply(.order(order), at: entry.dot, stamp: entry.stamp, into: &tape)
      tape.removeAll()
      return entry.dot
    }

    /// - Returns: an order at the end of the one long queue.
    mutating func join() -> Dot { place(.none, ticks: 2_000) }

    mutating func cancel(_ target: Dot) {
      let entry = log.next()
      let cancel = Cancel(account: AccountID(1), target: .dot(target))
      engine.apply(.cancel(cancel), at: entry.dot, stamp: entry.stamp, into: &tape)
      tape.removeAll()
    }

    mutating func add(_ number: UInt64) {
      if ofNames {
        place(ClientOrderID(number), ticks: 1)
        return
      }
      let entry = log.next()
      let cancel = Cancel(
        account: AccountID(1), target: .dot(Dot(origin: OriginIndex(2), sequence: number)))
      engine.apply(.cancel(cancel), at: entry.dot, stamp: entry.stamp, into: &tape)
      tape.removeAll()
    }

    /// How many slices `passes` whole passes take, with a hash after each slice: more than `max` if they do not end.
    mutating func slices(_ passes: UInt64, max: Int, _ body: (inout Crowd, Int) -> Void = { _, _ in }) -> Int {
      var cursor = ScrubCursor()
      var damages: [BookDamage] = []
      var slices = 0
      while cursor.passes < passes, slices <= max {
        engine.scrub(&cursor, unitsMax: 32, &damages)
        slices += 1
        body(&self, slices)
        _ = engine.bookHash()
      }
      #expect(damages.isEmpty, "\(damages)")
      return slices
    }
  }

  /// Between two slices the book is hashed, as a busy replica does all the time: the pass comes to its end all the
  /// same, for about what it was said to cost.
  @Test(arguments: [true, false]) func endsWhileTheBookIsHashed(_ ofNames: Bool) {
    var crowd = Crowd(600, ofNames: ofNames)
    _ = crowd.engine.bookHash()
    #expect(ofNames ? crowd.engine.ids.total == 600 : crowd.engine.tombstones.count == 600)
    let planned = 3 * crowd.engine.scrubUnits * 9 / 8 / 32
    let slices = crowd.slices(3, max: planned)
    #expect(slices <= planned)
  }

  /// The same, while what it looks at changes all the time, and some of it is rolled back after it was hashed.
  @Test(arguments: [true, false]) func endsWhileTheBookGrows(_ ofNames: Bool) {
    var crowd = Crowd(600, ofNames: ofNames)
    _ = crowd.engine.bookHash()
    // With each slice half of what it may look at is added.
    var mark = crowd.engine.undoMark
    var log = crowd.log
    let slices = crowd.slices(3, max: 1_000) { crowd, slice in
      if slice % 3 == 0 {
        crowd.engine.rollback(to: mark)
        crowd.log = log
      }
      for number in 1...16 { crowd.add(600 + UInt64(slice) * 16 + UInt64(number)) }
      mark = crowd.engine.undoMark
      log = crowd.log
      for number in 1...8 { crowd.add(1 << 20 + UInt64(slice) * 16 + UInt64(number)) }
    }
    #expect(slices <= 1_000)
  }

  /// Orders join a queue and leave it as fast as it is looked at: that is no damage, and the pass ends all the same.
  @Test func aQueueThatMovesOnIsSound() {
    var crowd = Crowd(1, ofNames: false)
    var queue: [Dot] = []
    for _ in 0..<400 { queue.append(crowd.join()) }
    _ = crowd.engine.bookHash()
    let slices = crowd.slices(3, max: 1_000) { crowd, slice in
      for index in 0..<32 {
        queue.append(crowd.join())
        crowd.cancel(queue[(slice - 1) * 32 + index])
      }
    }
    #expect(slices <= 1_000 && crowd.engine.restingOrders == 420)
  }

  /// What was in the middle of names when a bit flipped comes round to it.
  @Test(arguments: [true, false]) func findsAFlipWhileTheBookIsHashed(_ ofNames: Bool) {
    var crowd = Crowd(600, ofNames: ofNames)
    _ = crowd.engine.bookHash()
    var cursor = ScrubCursor()
    var damages: [BookDamage] = []
    let part = StateParts.all.firstIndex { $0 == (ofNames ? ClientIDsPart.self : NameListsPart.self) }
    for _ in 0..<100 where cursor.part != part { crowd.engine.scrub(&cursor, unitsMax: 32, &damages) }
    #expect(cursor.part == part && damages.isEmpty)
    let order = crowd.engine.index.slot(of: Dot(origin: OriginIndex(1), sequence: 2))
    crowd.engine.ladder.pages[crowd.engine.orders[order].level].total += 1 << 15
    for _ in 0..<100 where damages.isEmpty {
      crowd.engine.scrub(&cursor, unitsMax: 32, &damages)
      _ = crowd.engine.bookHash()
    }
    #expect(damages.map(\.kind) == [.sum])
  }

  /// Every block of names is looked at, its hash and its end.
  @Test func findsEveryBlockOfNames() {
    var crowd = Crowd(300, ofNames: true)
    _ = crowd.engine.bookHash()
    for block in crowd.engine.hasher.idBlocks.indices {
      // The newest one may get other records yet.
      if crowd.engine.hasher.idBlocks[block].end == crowd.engine.ids.total { continue }
      crowd.engine.hasher.idBlocks[block].hash.word1 ^= 1
      Self.expect([.names], &crowd.engine)
      crowd.engine.hasher.idBlocks[block].hash.word1 ^= 1
      for bit in [0, 1, 5, 9, 33, 63] as [UInt64] {
        crowd.engine.hasher.idBlocks[block].end ^= 1 << bit
        let found = Self.pass(&crowd.engine)
        #expect(found.first?.kind == .names, "bit \(bit) of the end of block \(block)")
        crowd.engine.hasher.idBlocks[block].end ^= 1 << bit
      }
    }
    Self.expect([], &crowd.engine)
  }

  @Test func anEmptyBookCostsNothing() {
    var engine = MatchingEngine()
    let units = engine.scrubUnits
    #expect(units == 0)
    Self.expect([], &engine)
  }

  /// Two books of the same entries have no difference; after a flip, exactly that order.
  @Test(arguments: 1...10 as ClosedRange<UInt64>) func comparesOrderByOrder(_ seed: UInt64) throws {
    var engine = Self.book(seed: seed, entries: 1_000)
    let other = Self.book(seed: seed, entries: 1_000)
    var none = BookDifference()
    engine.compare(0..<engine.orderSlots, with: other, isMirrored: false, &none)
    other.compare(0..<other.orderSlots, with: engine, isMirrored: true, &none)
    #expect(none == BookDifference())
    let flipped = engine.flipBit(seed: seed)
    let flip = try #require(flipped)
    var found = BookDifference()
    engine.compare(0..<engine.orderSlots, with: other, isMirrored: false, &found)
    switch flip.field {
    case .open, .filled:
      #expect(found.orders.map(\.dot) == [flip.order])
      let difference = try #require(found.orders.first)
      #expect(difference.here != nil && difference.other != nil)
    case .sum: #expect(found == BookDifference())
    }
  }
}
