import CEngineABI
import CMemory
import OrderBook
import Primitives

/// An adapter from the matching engine to the interface of flash1-dev/matching-engine-benchmark. The engine uses the
/// protocol version of a new cluster.
///
/// Every message becomes an entry in one origin's log. The undo log and both kinds of change tracking are on. The undo
/// log is released every 256 messages; a replica keeps more, namely everything that is not final. Like a gateway, the
/// adapter maps client ids to orders. It refuses a cancel or a modify with an unknown id, and creates no entry for it.
///
/// The benchmark forbids looking at a message before the previous message is matched and reported. So the adapter does
/// not look ahead. A replica does: it has its entries in batches, and prefetches the memory that later entries need.
///
/// A client may reuse an id as soon as its order has left the book, but not before, because the interface cannot refuse
/// an order.
struct EngineABI: ~Copyable {
  private static let origin = OriginIndex(0)
  private static let instrument = Dot(origin: origin, sequence: 2)
  private static let account = AccountID(1)
  /// Messages between two settlings.
  private static let settled: UInt64 = 256
  /// Messages between two looks at the changed levels: some twenty milliseconds, as a node's.
  private static let published: UInt64 = 1280 * settled

  /// Cells for ids in little memory.
  private static let recentCount: UInt64 = 4096
  /// A cell that names no order: as one of the highest id, which no client may use.
  private static let nobody = UInt64(UInt32.max)

  private var engine = MatchingEngine(origins: 1)
  private var tape = EventTape()
  private var changes: [LevelChange] = []
  private var sequence = Self.instrument.sequence
  /// The journal is settled after the message of this sequence, and the changed levels are taken after that one.
  private var nextSettling = Self.settled
  private var nextPublishing = Self.published
  /// The entry of the message that is being applied.
  private let entry = rialto_memory_allocate(MemoryLayout<PackedEntry>.size).bindMemory(
    to: PackedEntry.self, capacity: 1)
  private var ring: UnsafeMutablePointer<abi_ring>
  /// By client's id, the sequence of the order that it names, unless that is a recent one; 0: none. Ids come in no
  /// order, and no near cache holds all of this.
  private var named: UnsafeMutablePointer<UInt32>
  private var namedCount: UInt64 = 1 << 21
  /// The same of orders that rest since a short time, by the lowest bits of their ids: the id in the low half, the
  /// sequence in the high one; or `nobody`. Most orders leave before another one needs their cell.
  private let recent = UnsafeMutablePointer<UInt64>.allocate(capacity: Int(Self.recentCount))
  /// By cell, whether an order has made way for another one.
  private let hasMadeWay = UnsafeMutablePointer<Bool>.allocate(capacity: Int(Self.recentCount))
  /// The details of an order that a report needs and the tape lacks.
  private struct SentOrder {
    /// Where it rests, or did last.
    var ticks: Int64
    /// The client's id in the low half, the side in the high one.
    var idAndSide: UInt64
  }
  /// By sequence of an order's entry.
  private var sent: UnsafeMutablePointer<SentOrder>
  private var sentCount = 1 << 21

  init(ring: UnsafeMutablePointer<abi_ring>) {
    self.ring = ring
    // Large pages, touched now: page faults belong to the start.
    named = rialto_memory_allocate(Self.bytes(of: UInt32.self, Int(namedCount))).bindMemory(
      to: UInt32.self, capacity: Int(namedCount))
    named.update(repeating: 0, count: Int(namedCount))
    sent = rialto_memory_allocate(Self.bytes(of: SentOrder.self, sentCount)).bindMemory(
      to: SentOrder.self, capacity: sentCount)
    sent.update(repeating: SentOrder(ticks: 0, idAndSide: 0), count: sentCount)
    recent.initialize(repeating: Self.nobody, count: Int(Self.recentCount))
    hasMadeWay.initialize(repeating: false, count: Int(Self.recentCount))
    engine.tracksChangedLevels = true
    guard let symbol = Symbol("BENCH") else { preconditionFailure("BENCH is a symbol") }
    engine.apply(.adoptRules(.newest), at: Dot(origin: Self.origin, sequence: 1), stamp: Stamp(1), into: &tape)
    engine.apply(.instrument(Instrument(symbol: symbol)), at: Self.instrument, stamp: Stamp(2), into: &tape)
    tape.removeAll()
  }

  deinit {
    recent.deallocate()
    hasMadeWay.deallocate()
    rialto_memory_release(entry, MemoryLayout<PackedEntry>.size)
    rialto_memory_release(named, Self.bytes(of: UInt32.self, Int(namedCount)))
    rialto_memory_release(sent, Self.bytes(of: SentOrder.self, sentCount))
  }

  private static func bytes<Element>(of type: Element.Type, _ count: Int) -> Int {
    count * MemoryLayout<Element>.stride
  }

  // MARK: Messages

  /// A run of messages. The benchmark's rules want each matched and reported before the next one is looked at.
  mutating func apply(_ messages: UnsafePointer<abi_message>, _ count: Int) {
    for index in 0..<count {
      // The message's payload starts after its first word.
      let message = UnsafeRawPointer(messages + index) + 8
      switch messages[index].type {
      case 0: place(message.assumingMemoryBound(to: abi_new_order.self))
      case 1: cancel(message.assumingMemoryBound(to: abi_cancel.self))
      default: modify(message.assumingMemoryBound(to: abi_modify.self))
      }
    }
  }

  @inline(__always) mutating func place(_ order: UnsafePointer<abi_new_order>) {
    let id = order.pointee.order_id
    sequence &+= 1
    sent[Int(truncatingIfNeeded: sequence)] = SentOrder(
      ticks: order.pointee.price_ticks, idAndSide: id | UInt64(order.pointee.side) &<< 32)
    entry.initialize(
      to: PackedEntry(
        orderIn: Self.instrument, account: Self.account, side: order.pointee.side == 0 ? .buy : .sell,
        isImmediate: order.pointee.ioc != 0, priceTicks: order.pointee.price_ticks,
        quantityLots: Int64(order.pointee.quantity), at: next, stamp: Stamp(sequence)))
    let outcome = engine.apply(order: entry, into: &tape)
    let side = UInt64(order.pointee.side) &<< 8
    report(
      0 | side, order.pointee.sequence_number, id, order.pointee.price_ticks, order.pointee.quantity)
    if outcome == .plain {
      name(id)
    } else {
      let left = reportTrades(order.pointee.sequence_number, id, order.pointee.quantity)
      if left > 0 {
        if order.pointee.ioc != 0 {
          report(2 | side, order.pointee.sequence_number, id, order.pointee.price_ticks, left)
        } else {
          name(id)
        }
      }
    }
    finish()
  }

  @inline(__always) mutating func cancel(_ cancel: UnsafePointer<abi_cancel>) {
    let id = cancel.pointee.order_id
    let target = find(id, forgets: true)
    if target.sequence == 0 { return report(4, cancel.pointee.sequence_number, id, 0, 0) }
    sequence &+= 1
    entry.initialize(
      to: PackedEntry(
        cancelOf: target, account: Self.account, targetStamp: Stamp(target.sequence), at: next, stamp: Stamp(sequence)))
    if engine.apply(cancel: entry, into: &tape) == .rejected {
      report(4, cancel.pointee.sequence_number, id, 0, 0)
    } else {
      let order = sent + Int(truncatingIfNeeded: target.sequence)
      report(2 | (order.pointee.idAndSide &>> 32) &<< 8, cancel.pointee.sequence_number, id, order.pointee.ticks, 0)
    }
    finish()
  }

  @inline(__always) mutating func modify(_ modify: UnsafePointer<abi_modify>) {
    let id = modify.pointee.order_id
    let target = find(id, forgets: false)
    if target.sequence == 0 { return report(5, modify.pointee.sequence_number, id, 0, 0) }
    sequence &+= 1
    entry.initialize(
      to: PackedEntry(
        replaceOf: target, account: Self.account, priceTicks: modify.pointee.price_ticks,
        openLots: Int64(modify.pointee.quantity), at: next, stamp: Stamp(sequence)))
    let outcome = engine.apply(replace: entry, into: &tape)
    if outcome == .rejected {
      report(5, modify.pointee.sequence_number, id, 0, 0)
    } else {
      report(
        3 | UInt64(modify.pointee.side) &<< 8, modify.pointee.sequence_number, id, modify.pointee.price_ticks,
        modify.pointee.quantity)
      sent[Int(truncatingIfNeeded: target.sequence)].ticks = modify.pointee.price_ticks
      if outcome == .more { _ = reportTrades(modify.pointee.sequence_number, id, modify.pointee.quantity) }
    }
    finish()
  }

  /// The dot of the newest message's entry.
  @inline(__always) private var next: Dot { Dot(origin: Self.origin, sequence: sequence) }

  /// From here on the id names the newest message's order, which rests.
  @inline(__always) private mutating func name(_ id: UInt64) {
    let cell = recent + Int(truncatingIfNeeded: id % Self.recentCount)
    if cell.pointee != Self.nobody || id >= Self.nobody { makeWay(cell, id) }
    cell.pointee = id | sequence &<< 32
  }

  /// Moves a cell's contents into the table of all ids.
  @inline(never) private mutating func makeWay(_ cell: UnsafeMutablePointer<UInt64>, _ id: UInt64) {
    guard id < Self.nobody else { abi_refuse("order ids from 2^32 - 1 on are not served") }
    let older = cell.pointee & 0xFFFF_FFFF
    if older >= namedCount { widenNamed(older) }
    named[Int(older)] = UInt32(truncatingIfNeeded: cell.pointee &>> 32)
    hasMadeWay[cell - recent] = true
  }

  /// The order that an id names, or none.
  /// - Parameter forgets: it is about to leave the book.
  @inline(__always) private func find(_ id: UInt64, forgets: Bool) -> Dot {
    let index = Int(truncatingIfNeeded: id % Self.recentCount)
    let newest = recent[index]
    if newest & 0xFFFF_FFFF == id {
      if forgets { recent[index] = Self.nobody }
      return Dot(origin: Self.origin, sequence: newest &>> 32)
    }
    let isKept = hasMadeWay[index] && id < namedCount
    return Dot(origin: Self.origin, sequence: isKept ? UInt64(named[Int(truncatingIfNeeded: id)]) : 0)
  }

  @inline(__always) private mutating func finish() {
    tape.removeAll()
    if sequence >= nextSettling { settle() }
  }

  @inline(never) private mutating func settle() {
    engine.settle(through: engine.undoMark)
    if sequence >= nextPublishing {
      engine.takeChangedLevels(into: &changes)
      nextPublishing = sequence + Self.published
    }
    nextSettling = sequence + Self.settled
    if Int(sequence + 2 * Self.settled) >= sentCount { widenSent() }
  }

  // MARK: Reports

  /// The trades of the entry just applied.
  /// - Returns: what they left of its quantity.
  @inline(never) private mutating func reportTrades(_ number: UInt64, _ id: UInt64, _ quantity: UInt32) -> UInt32 {
    var left = Int64(quantity)
    var run = tape.run(from: tape.start, to: tape.end)
    while let fill = run.nextFill() {
      left = fill.takerOpenLots
      let maker = sent[Int(fill.maker.sequence)].idAndSide & 0xFFFF_FFFF
      abi_ring_put(
        ring, 1, number, 0, fill.priceTicks, UInt32(truncatingIfNeeded: fill.quantityLots), maker, id)
      let cell = recent + Int(truncatingIfNeeded: maker % Self.recentCount)
      if fill.makerOpenLots == 0, cell.pointee == maker | fill.maker.sequence &<< 32 { cell.pointee = Self.nobody }
    }
    return UInt32(truncatingIfNeeded: left)
  }

  @inline(__always) private func report(
    _ typeAndSide: UInt64, _ sequence: UInt64, _ id: UInt64, _ price: Int64, _ quantity: UInt32
  ) {
    abi_ring_put(ring, typeAndSide, sequence, id, price, quantity, 0, 0)
  }

  // MARK: Tables

  /// Makes room for an id beyond the table.
  @inline(never) private mutating func widenNamed(_ id: UInt64) {
    var wider = namedCount
    while id >= wider { wider *= 2 }
    let bytes = Self.bytes(of: UInt32.self, Int(wider))
    named = rialto_memory_grow(named, Self.bytes(of: UInt32.self, Int(namedCount)), bytes)
      .bindMemory(to: UInt32.self, capacity: Int(wider))
    namedCount = wider
  }

  @inline(never) private mutating func widenSent() {
    precondition(sentCount < 1 << 29, "2^29 messages and more are not served")
    let bytes = Self.bytes(of: SentOrder.self, sentCount)
    sent = rialto_memory_grow(sent, bytes, 2 * bytes).bindMemory(to: SentOrder.self, capacity: sentCount * 2)
    sentCount *= 2
  }

  // MARK: Queries

  func best(_ side: Side) -> Int64? { engine.levels(of: Self.instrument, side, limit: 1).first?.priceTicks }

  func depth(_ price: Int64, _ side: Side) -> UInt64 {
    engine.level(of: Self.instrument, side, priceTicks: price).map { UInt64(truncatingIfNeeded: $0.quantityLots) } ?? 0
  }
}
