/// One of a book's nine queues of price levels. The raw value is part of the book hash.
///
/// Bids and asks share one row of the price ladder. Each other queue has its own row in the ladder of waiting orders.
enum Queue: UInt8, CaseIterable {
  case bids, asks
  /// By stop price: buy stops and sell take-profits, which a rising price reaches.
  case rising
  /// By stop price: sell stops and buy take-profits.
  case falling
  /// By distance in basis points: trailing stops that track.
  case trailingBuys, trailingSells
  /// One level, in the order of arrival.
  case held
  /// By ticket: triggered stops and released orders that wait for a budget. See `Turns`.
  case triggered
  /// One level, in the order of arrival: triggered stops that can neither trade nor rest, until the next trade.
  case stalled

  static var waitingRows: UInt32 { 7 }
  /// The queues that only books with trailing stops or lists use. Hash and snapshot leave them out while all are empty.
  static let protective: [Queue] = [.trailingBuys, .trailingSells, .held]
  /// The level of a queue that has only one.
  static var onlyLevelTicks: Int64 { 1 }

  /// The queues that a snapshot has for each book.
  static func saved(withProtection: Bool, withBudgets: Bool) -> [Queue] {
    [.bids, .asks, .rising, .falling] + (withProtection ? protective : [])
      + (withBudgets ? [.triggered, .stalled] : [])
  }

  init(_ queue: BookQueue) {
    switch queue {
    case .bids: self = .bids
    case .asks: self = .asks
    case .buyStops: self = .rising
    case .sellStops: self = .falling
    }
  }

  init(rises: Bool) { self = rises ? .rising : .falling }
  init(trailing side: Side) { self = side == .buy ? .trailingBuys : .trailingSells }

  // The cast is safe: the cases are declared in order, without gaps.
  @inline(__always) init(waitingRow row: UInt32) {
    self = unsafeBitCast(UInt8(truncatingIfNeeded: row % Self.waitingRows &+ 2), to: Queue.self)
  }

  @inline(__always) var waits: Bool { rawValue >= Queue.rising.rawValue }
  @inline(__always) var isTrailing: Bool { self == .trailingBuys || self == .trailingSells }
  var isByStopPrice: Bool { self == .rising || self == .falling }
  var isAfterTrigger: Bool { self == .triggered || self == .stalled }
  /// Whether its levels are prices.
  var isByPrice: Bool { !waits || isByStopPrice }
  var int: Int { Int(rawValue) }

  /// The side of its ladder's row. The best level there is the first to trade or to trigger.
  @inline(__always) var ladderSide: Side { self == .bids || self == .falling ? .buy : .sell }

  @inline(__always) func row(of book: UInt32) -> UInt32 {
    waits ? book &* Self.waitingRows &+ UInt32(rawValue &- 2) : book
  }

  /// The book and the queue of one side of a ladder's row.
  static func place(ofRow row: UInt32, _ side: Side, ofStops: Bool) -> (book: UInt32, queue: Queue) {
    ofStops ? (row / waitingRows, Queue(waitingRow: row)) : (row, side == .buy ? .bids : .asks)
  }
}

extension MatchingEngine {
  /// - Precondition: the order waits, or did so when it was removed.
  @inline(__always) func queue(ofWaiting slot: UInt32) -> Queue {
    Queue(waitingRow: stops.pages.row(of: orders[slot].level))
  }

  func isEmpty(_ queue: Queue, of book: UInt32) -> Bool {
    let (row, side) = (queue.row(of: book), queue.ladderSide)
    return (queue.waits ? stops.best(row, side) : ladder.best(row, side)) == noSlot
  }

  /// Visits the slot of each order of a queue, best level first.
  func forEachOrder(in queue: Queue, of book: UInt32, _ visit: (UInt32) -> Void) {
    let (waits, row, side) = (queue.waits, queue.row(of: book), queue.ladderSide)
    var level = self[ofStops: waits].worse(row, side, than: nil)
    while level != noSlot {
      var slot = self[ofStops: waits].pages[level].head
      while slot != noSlot {
        visit(slot)
        slot = orders[slot].next
      }
      level = self[ofStops: waits].following(level, row, side)
    }
  }
}
