import OrderBook
import Primitives

/// Tracks the open orders of a random order flow. It has a private matching engine, and records the sequence in which
/// the orders joined their queues.
///
/// The book is exact while the flow is the only trader in its market, and approximate otherwise. It refers to orders by
/// order id instead of client order id, so the engine has no client order ids to remember.
///
/// No method calls other code while it mutates a property, so the checks of exclusive access are disabled.
final class FlowBook {
  /// An open order's position in a queue. The order gets a new position whenever it loses its time priority.
  struct Place {
    var arrival: UInt64
    /// Nil unless the order is a waiting stop.
    var stop: (side: Side, priceTicks: Int64)?
  }

  /// Orders and lists come from one origin, so their sequences run parallel to their ids. Other entries have another.
  private static let orderOrigin = OriginIndex(0)
  private static let otherOrigin = OriginIndex(1)
  static let instrument = Dot(origin: otherOrigin, sequence: 1)
  private static let settleEveryRows: UInt64 = 256

  @exclusivity(unchecked) private(set) var engine = MatchingEngine(origins: 2)
  /// The events of the last entry.
  @exclusivity(unchecked) private(set) var tape = EventTape()
  private let firstID: UInt64
  @exclusivity(unchecked) private var otherEntries: UInt64 = 1
  /// Counts from 1. Row n has the timestamp 2n + 1, and orders that are due before it expire at 2n.
  @exclusivity(unchecked) private var rowNumber: UInt64 = 1
  /// Indexed by the sequence number in the order id.
  @exclusivity(unchecked) private var indexBySequence = SequenceTable<Place>()
  /// Slots in the order in which orders took them, including some that have been vacated since.
  @exclusivity(unchecked) private var arrivals: [(arrival: UInt64, sequence: UInt64)] = []
  @exclusivity(unchecked) private var arrivalCount: UInt64 = 0

  init(firstID: UInt64) {
    self.firstID = firstID
    guard let symbol = Symbol("FLOW") else { preconditionFailure("the symbol is valid") }
    engine.apply(.instrument(Instrument(symbol: symbol)), at: Self.instrument, stamp: Stamp(1), into: &tape)
  }

  /// Resting orders, waiting stops and held orders.
  var count: Int { indexBySequence.count }

  func best(_ side: Side) -> Int64? { engine.levels(of: Self.instrument, side, limit: 1).first?.priceTicks }

  var lastTradeTicks: Int64? { engine.lastTradePrice(of: Self.instrument) }

  func id(of order: RestingOrder) -> UInt64 { firstID + order.dot.sequence - 1 }

  /// - Precondition: the order is in a list.
  func listID(of order: RestingOrder) -> UInt64 { firstID + order.protection.list(of: order.dot).sequence - 1 }

  func isOpen(id: UInt64) -> Bool { indexBySequence[id - firstID + 1] != nil }

  /// Nil unless the order is open.
  func order(id: UInt64) -> RestingOrder? { engine.order(Dot(origin: Self.orderOrigin, sequence: id - firstID + 1)) }

  /// The id of the open order that took its slot about `age` slots ago (0: the newest).
  /// - Parameter forget: drop the slot at once. Ages count vacated slots too, so this shapes the order flow.
  func pick(age: Int, forget: Bool) -> UInt64? {
    while !arrivals.isEmpty {
      let index = max(0, arrivals.count - 1 - age)
      let (arrival, sequence) = arrivals[index]
      let isOpen = indexBySequence[sequence]?.arrival == arrival
      if forget || !isOpen { arrivals.remove(at: index) }
      if isOpen { return firstID + sequence - 1 }
    }
    return nil
  }

  /// Removes the orders that expire before the next operation. One row counts as one millisecond.
  func expire() { apply(nil, at: nextOtherDot(), stamp: Stamp(2 * rowNumber)) }

  /// - Precondition: the ids of new orders count up from `firstID` without a gap. A list's id follows
  ///   those of its orders.
  func apply(_ operation: FlowOperation) {
    if operation.kind.isList { return applyList(operation) }
    let order = Dot(origin: Self.orderOrigin, sequence: operation.id &- firstID &+ 1)
    let now = Stamp(2 * rowNumber)
    let command = operation.command(
      instrument: Self.instrument, account: AccountID(1), targetStamp: now, clientTimeMilliseconds: 0,
      expiry: operation.expiry(after: now, unit: 2), namedBy: order)
    applyRow(command, at: operation.kind.isOrder ? order : nextOtherDot())
  }

  @inline(never) private func applyList(_ operation: FlowOperation) {
    let list = operation.list(
      instrument: Self.instrument, account: AccountID(1), clientTimeMilliseconds: 0, hasIDs: false)
    for (command, row) in zip(list?.commands ?? [], operation.orders + [operation]) {
      applyRow(command, at: Dot(origin: Self.orderOrigin, sequence: row.id - firstID + 1))
    }
  }

  private func applyRow(_ command: EngineCommand, at dot: Dot) {
    apply(command, at: dot, stamp: Stamp(2 * rowNumber + 1))
    if rowNumber % Self.settleEveryRows == 0 { engine.settle(through: engine.undoMark) }
    rowNumber += 1
  }

  private func nextOtherDot() -> Dot {
    otherEntries += 1
    return Dot(origin: Self.otherOrigin, sequence: otherEntries)
  }

  private func apply(_ command: EngineCommand?, at dot: Dot, stamp: Stamp) {
    tape.removeAll()
    engine.apply(command, at: dot, stamp: stamp, into: &tape)
    var events = tape.run(from: tape.start, to: tape.end)
    var tradedTicks: Int64?
    while let event = events.next() {
      // An iceberg shows its next slice before the trade that used up the last one triggers any stop.
      if case .refreshed(let order, _) = event { enqueue(order) }
      if let ticks = tradedTicks.take() { removeStops(triggeredAt: ticks, in: events) }
      switch event {
      case .rested(let order, _), .held(let order): enqueue(order)
      case .waiting(let order, _): enqueue(order, stop: engine.order(order))
      case .cancelled(let order, _, _), .expired(let order, _): indexBySequence[order.sequence] = nil
      case .filled(let fill):
        if fill.makerOpenLots == 0 { indexBySequence[fill.maker.sequence] = nil }
        tradedTicks = fill.priceTicks
      case .amended(let order, _, _, _, _):
        // If the order has lost its place, further events say what became of it. The legs of an OCO keep theirs.
        var rest = events
        switch rest.next() {
        case nil, .amended?: break
        default: indexBySequence[order.sequence] = nil
        }
      case .triggered(let order), .released(let order): indexBySequence[order.sequence] = nil
      case .accepted, .refreshed, .reduced, .rejected, .instrumentDefined, .sized, .done, .tracking, .adjusted: break
      }
    }
  }

  /// A stop vacates its slot at the trade that triggers it, but the tape reports it later, when it enters the book.
  private func removeStops(triggeredAt ticks: Int64, in laterEvents: EngineEvents) {
    for case .triggered(let order) in laterEvents {
      guard let stop = indexBySequence[order.sequence]?.stop else { continue }
      let isReached = stop.side == .buy ? ticks >= stop.priceTicks : ticks <= stop.priceTicks
      if isReached { indexBySequence[order.sequence] = nil }
    }
  }

  private func enqueue(_ order: Dot, stop: RestingOrder? = nil) {
    arrivalCount += 1
    indexBySequence[order.sequence] = Place(arrival: arrivalCount, stop: stop.map { ($0.side, $0.stopPriceTicks) })
    arrivals.append((arrivalCount, order.sequence))
    // Drop the vacated slots once they are the majority, so that memory and searches stay bounded.
    if arrivals.count > 2 * count + 64 { arrivals.removeAll { indexBySequence[$0.sequence]?.arrival != $0.arrival } }
  }
}
