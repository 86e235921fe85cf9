import Primitives

/// One of the four queues in which queries list an instrument's orders.
///
/// A take-profit is listed with the stops that trigger on the same price movement, which are the stops of the opposite
/// side. Held, tracking and queued orders are listed with the stops of their own side, as one level at price 0.
package enum BookQueue: UInt8, Hashable, Sendable, CaseIterable {
  case bids = 0
  case asks = 1
  case buyStops = 2
  case sellStops = 3
  /// The side of its orders, apart from take-profits.
  package var side: Side { self == .bids || self == .buyStops ? .buy : .sell }
  package var isOfStops: Bool { self == .buyStops || self == .sellStops }
}

/// A price level for comparison: the hash of its orders, and the cached totals that are derived from those orders.
package struct HashedLevel: Hashable, Sendable {
  package var priceTicks: Int64
  /// As they are counted there.
  package var orders: Int
  /// The cached sum of the orders' open quantities, which is the value that queries return.
  package var sumLots: UInt128
  /// Over the orders.
  package var hash: Hash256
  package init(priceTicks: Int64, orders: Int, sumLots: UInt128, hash: Hash256) {
    self.priceTicks = priceTicks
    self.orders = orders
    self.sumLots = sumLots
    self.hash = hash
  }
}

/// Identifies a queue of price levels in any instrument.
package struct QueueName: Hashable, Comparable, Sendable {
  package let instrument: Dot
  package let kind: BookQueue
  package init(_ instrument: Dot, _ kind: BookQueue) {
    self.instrument = instrument
    self.kind = kind
  }

  package static func < (left: QueueName, right: QueueName) -> Bool {
    left.instrument == right.instrument ? left.kind.rawValue < right.kind.rawValue : left.instrument < right.instrument
  }
}

package struct LevelName: Hashable, Comparable, Sendable {
  package let queue: QueueName
  package let priceTicks: Int64
  package init(_ queue: QueueName, priceTicks: Int64) {
    self.queue = queue
    self.priceTicks = priceTicks
  }

  package static func < (left: LevelName, right: LevelName) -> Bool {
    left.queue == right.queue ? left.priceTicks < right.priceTicks : left.queue < right.queue
  }
}

/// The tree under the book hash, for those who look for a difference in it.
extension MatchingEngine {
  /// The levels of one queue by rising price.
  /// - Parameter isRaw: hashes every order again instead of using the cached hashes.
  /// - Complexity: O(levels), or O(orders) hashes if raw.
  public mutating func hashedLevels(of instrument: Dot, _ queue: BookQueue, isRaw: Bool) -> [HashedLevel] {
    // This brings the cached hashes up to date.
    if !isRaw { _ = bookHash() }
    guard let book = books.search(instrument) else { return [] }
    return byRisingPrice(hashedLevels(book, Queue(queue), isRaw: isRaw), book, queue)
  }

  /// Takes a queue's levels, best first, and adds the one at price 0.
  func byRisingPrice(_ levels: consuming [HashedLevel], _ book: UInt32, _ queue: BookQueue) -> [HashedLevel] {
    var priced = consume levels
    if Queue(queue).ladderSide == .buy { priced.reverse() }
    guard queue.isOfStops, let unpriced = hashedLevel(ofUnpriced: queue.side, in: book) else { return priced }
    return [unpriced] + priced
  }

  /// The `unpricedOrders` of one side as one level, with their extremes and tickets; nil if there is none.
  private func hashedLevel(ofUnpriced side: Side, in book: UInt32) -> HashedLevel? {
    let slots = unpricedOrders(side, in: book)
    if slots.isEmpty { return nil }
    var hasher = BookHasher()
    var lots: UInt128 = 0
    for slot in slots {
      hasher.put(orders[slot], orders, ids)
      if !isHeld(slot) { hasher.block.put(ticket(of: slot) ?? extreme(of: slot)) }
      lots &+= UInt128(truncatingIfNeeded: orders[slot].openLots)
    }
    return HashedLevel(priceTicks: 0, orders: slots.count, sumLots: lots, hash: hasher.block.hash(with: hasher.sha))
  }

  /// The slots of one side's tracking orders, then of its held ones, then of its queued ones.
  func unpricedOrders(_ side: Side, in book: UInt32) -> [UInt32] {
    var slots: [UInt32] = []
    for queue in [Queue(trailing: side), .held, .triggered, .stalled] {
      forEachOrder(in: queue, of: book) { if orders[$0].side == side { slots.append($0) } }
    }
    return slots
  }

  /// Best first.
  func hashedLevels(_ book: UInt32, _ queue: Queue, isRaw: Bool) -> [HashedLevel] {
    var (found, left) = ([HashedLevel](), Int.max)
    _ = hashLevels(book, queue, isRaw: isRaw, into: &found, &left)
    return found
  }

  /// Appends the levels that are worse than the last one in `found`, while `SliceUnits` are left.
  /// - Returns: whether it has reached the worst.
  func hashLevels(
    _ book: UInt32, _ queue: Queue, isRaw: Bool, into found: inout [HashedLevel], _ left: inout Int
  ) -> Bool {
    let (ofStops, row, side) = (queue.waits, queue.row(of: book), queue.ladderSide)
    var hasher = BookHasher()
    var level = self[ofStops: ofStops].worse(row, side, than: found.last?.priceTicks)
    while level != noSlot {
      guard left > 0 else { return false }
      let ticks = self[ofStops: ofStops].pages.price(of: level)
      let value = self[ofStops: ofStops].pages[level]
      let hash =
        isRaw
        ? hasher.recomputedLevelHash(level, self[ofStops: ofStops].pages, orders, ids)
        : self.hasher.trie.soundLeaf(UInt64(clamping: ticks), root: books[book].tries[queue.int].node) ?? .zero
      found.append(HashedLevel(priceTicks: ticks, orders: Int(value.count), sumLots: value.total, hash: hash))
      left -= isRaw ? SliceUnits.level + Int(value.count) * SliceUnits.order : SliceUnits.savedLevel
      level = self[ofStops: ofStops].following(level, row, side)
    }
    return true
  }

  /// The ladder of stops that wait, or that of orders that trade. Each use allocates, so matching avoids it.
  subscript(ofStops isOfStops: Bool) -> PriceLadder {
    _read { if isOfStops { yield stops } else { yield ladder } }
  }

  /// The orders of one level in the order in which they trade, or in which they wait.
  /// - Complexity: O(orders of the level).
  public func orders(of instrument: Dot, _ queue: BookQueue, priceTicks: Int64) -> [RestingOrder] {
    guard queue.isOfStops else { return orders(of: instrument, queue.side, priceTicks: priceTicks) }
    guard priceTicks >= 0, let book = books.search(instrument) else { return [] }
    if priceTicks == 0 { return unpricedOrders(queue.side, in: book).map { resting($0) } }
    let level = stops.find(Queue(queue).row(of: book), priceTicks)
    var found: [RestingOrder] = []
    var slot = level == noSlot ? noSlot : stops.pages[level].head
    while slot != noSlot {
      found.append(resting(slot))
      slot = orders[slot].next
    }
    return found
  }
}
