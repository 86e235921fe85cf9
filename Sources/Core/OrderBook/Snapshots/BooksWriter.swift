import Primitives

/// Encodes the books and their orders for a `StateWriter`, incrementally, in slices.
///
/// The engine MUST be in the same state for every slice. Between slices it may apply entries, if it rolls them back.
package struct BooksWriter {
  private var out = PieceWriter(pieceBytes: 16_384)
  private var book: UInt32 = 0
  /// The book's queues that are not finished; empty between two books.
  private var queuesLeft: ArraySlice<Queue> = []
  /// The price of the queue's level that was begun last, and its next order.
  private var ticks: Int64?
  private var slot = noSlot

  package init() {}

  /// - Parameter unitsMax: `SliceUnits`.
  /// - Returns: whether all books are encoded.
  package mutating func write(_ engine: borrowing MatchingEngine, unitsMax: Int) -> Bool {
    let (hasMoney, windowStart) = (engine.hasMoney, engine.ids.windowStart(at: engine.second))
    let saved = Queue.saved(withProtection: engine.hasProtection, withBudgets: engine.hasBudgets)
    var left = unitsMax
    while book < engine.books.count {
      guard left > 0 else { return false }
      if slot != noSlot {
        let order = engine.orders.address(slot)
        engine.orders.prefetch(order.pointee.next)
        if engine.check(order: slot) { engine.write(order.pointee, windowStart, &out.open) }
        slot = order.pointee.next
        left -= SliceUnits.order
      } else if let queue = queuesLeft.first {
        beginLevel(of: queue, engine)
        left -= SliceUnits.savedLevel
      } else {
        engine.writeHead(of: book, hasMoney: hasMoney, to: &out.open)
        queuesLeft = saved[...]
      }
      out.cut()
    }
    return true
  }

  /// Encodes the rest at once.
  consuming func finish(_ engine: borrowing MatchingEngine) -> PieceWriter {
    _ = write(engine, unitsMax: .max)
    return out
  }

  /// Ends the queue if it has no further level, and with its last queue the book.
  private mutating func beginLevel(of queue: Queue, _ engine: borrowing MatchingEngine) {
    let level = engine[ofStops: queue.waits].following(price: ticks, queue.row(of: book), queue.ladderSide)
    guard level != noSlot else {
      out.open.writeVarint(0)
      (ticks, queuesLeft) = (nil, queuesLeft.dropFirst())
      guard queuesLeft.isEmpty else { return }
      engine.writeTail(of: book, to: &out.open)
      return book += 1
    }
    let value = engine.checkedLevel(level, ofStops: queue.waits)
    let price = engine[ofStops: queue.waits].pages.price(of: level)
    engine.orders.prefetch(value.head)
    out.open.writeVarint(UInt64(value.count))
    out.open.writeVarint((price - (ticks ?? 0)).magnitude)
    (ticks, slot) = (price, value.head)
  }
}
