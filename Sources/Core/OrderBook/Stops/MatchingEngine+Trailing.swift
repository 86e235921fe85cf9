import Primitives

/// Trailing stops that track.
///
/// They wait in levels by distance, oldest first. The oldest stop of a level has its furthest extreme, and so triggers
/// first. A trade that triggers none does not look at any stop.
extension MatchingEngine {
  /// The ladder key of a trailing stop's trigger price: a trade triggers it if its own key is not higher.
  @inline(__always) private static func triggerKey(_ side: Side, _ extreme: Int64, _ basisPoints: Int64) -> Int64 {
    if extreme == 0 { return PriceLadder.noKey }
    return PriceLadder.key(
      Protection.trailingTicks(side, extremeTicks: extreme, basisPoints: basisPoints), side.opposite)
  }

  /// Whether a trade at this price moves an extreme.
  @inline(__always) static func passes(_ ticks: Int64, _ extreme: Int64, _ side: Side) -> Bool {
    extreme == 0 ? ticks != 0 : side == .sell ? ticks > extreme : ticks < extreme
  }

  /// - Precondition: the order tracks.
  func extreme(of slot: UInt32) -> Int64 { extremes.ticks(of: orders.terms[orders[slot].terms].group) }

  /// Lets a trailing stop track from a trade's price on.
  /// - Parameter ticks: of the last trade; 0 if there was none.
  mutating func track(_ incoming: borrowing Incoming, _ trigger: Trigger, from ticks: Int64) {
    let distance = Int64(incoming.protection.trailingBasisPoints)
    let slot = wait(incoming, trigger, in: Queue(trailing: incoming.side), at: distance)
    if stops.pages.checkPrice(of: orders[slot].level) { setExtreme(of: slot, to: ticks) }
  }

  /// Completes a stop that has just joined a trailing queue. Undoing that also undoes this.
  mutating func setExtreme(of slot: UInt32, to ticks: Int64) {
    let (book, side) = (book(of: slot), orders[slot].side)
    let group = extremes.retainGroup(at: ticks, in: books[book].trails[side], of: book, side)
    orders.changeTerms(of: slot) { $0.group = group }
    enterTrail(slot)
  }

  mutating func enterTrail(_ slot: UInt32) {
    let (order, book) = (orders[slot], book(of: slot))
    books[book].isDirty = true
    let (ticks, distance) = (extreme(of: slot), stops.pages.price(of: order.level))
    extremes.enter(orders.terms[order.terms].group, order.dot, distance: distance, &books[book].trails[order.side])
    expectTrigger(book, order.side, ticks, distance)
    extremes.bands.reserve(book: book)
    let known = extremes.bands[book, order.side, distance]
    extremes.bands[book, order.side, distance] = max(known, Self.triggerKey(order.side, ticks, distance))
  }

  mutating func leaveTrail(_ slot: UInt32) {
    let (order, book) = (orders[slot], book(of: slot))
    books[book].isDirty = true
    let distance = stops.pages.price(of: order.level)
    extremes.leave(orders.terms[order.terms].group, order.dot, distance: distance, &books[book].trails[order.side])
  }

  private mutating func expectTrigger(_ book: UInt32, _ side: Side, _ extreme: Int64, _ basisPoints: Int64) {
    let known = books[book].trails[side].triggerKeyMax
    books[book].trails[side].triggerKeyMax = max(known, Self.triggerKey(side, extreme, basisPoints))
  }

  /// Moves the extremes that a trade passes, and takes the stops that it triggers.
  /// - Precondition: a stop of this side tracks.
  /// - Complexity: O(1), and once for each stop when its group merges. A trade that triggers stops also searches
  ///   up to 63 bands of distances, and the 32 distances of each band in which a stop may trigger.
  @inline(never) mutating func follow(_ book: UInt32, _ side: Side, _ ticks: Int64) {
    let newest = books[book].trails[side].newest
    if Self.passes(ticks, extremes[newest].ticks, side) {
      moveExtremes(book, side, to: ticks)
      if Self.passes(ticks, books[book].trails[side].movedTicks, side) { books[book].trails[side].movedTicks = ticks }
      // Every extreme is at least this far now, so the stop with the least distance gives the exact bound.
      let nearest = stops.best(Queue(trailing: side).row(of: book), .sell)
      expectTrigger(book, side, ticks, stops.pages.price(of: nearest))
    }
    if books[book].trails[side].triggerKeyMax >= PriceLadder.key(ticks, side.opposite) {
      takeTrailing(book, side, triggeredAt: ticks)
    }
  }

  private mutating func moveExtremes(_ book: UInt32, _ side: Side, to ticks: Int64) {
    let place = book &* 2 &+ UInt32(side.rawValue)
    var group = books[book].trails[side].newest
    books[book].isDirty = true
    repeat {
      undoLog.push(UndoRecord(.extremeMoved, slot: group, old: UInt64(extremes[group].ticks), payload: place))
      extremes.move(group, to: ticks, &books[book].trails[side])
      if group != books[book].trails[side].newest {
        let child = extremes.mergeNewest(&books[book].trails[side])
        undoLog.push(UndoRecord(.merged, slot: child, payload: place))
        lookedAt &+= UInt64(extremes.leaves.size(of: child))
      }
      group = extremes[books[book].trails[side].newest].older
    } while group != noSlot && !Self.passes(extremes[group].ticks, ticks, side)
  }

  /// Undoes a record of `moveExtremes`.
  @inline(never) mutating func undoExtreme(_ record: UndoRecord) {
    let (book, side) = (record.payload / 2, record.payload % 2 == 0 ? Side.buy : .sell)
    books[book].isDirty = true
    if record.kind == .merged {
      extremes.undoMerge(of: record.slot, &books[book].trails[side])
    } else if seam(.extremeUndo, true) {
      extremes.move(record.slot, to: Int64(record.old), &books[book].trails[side])
    }
  }

  private mutating func takeTrailing(_ book: UInt32, _ side: Side, triggeredAt ticks: Int64) {
    let (row, key) = (Queue(trailing: side).row(of: book), PriceLadder.key(ticks, side.opposite))
    let furthest = extremes[books[book].trails[side].oldest].ticks
    let moved = exchange(&books[book].trails[side].movedTicks, with: 0)
    var next = PriceLadder.noKey
    var level = stops.best(row, .sell)
    while level != noSlot, stops.pages.checkPrice(of: level) {
      let distance = stops.pages.price(of: level)
      var bound = max(extremes.bands[book, side, distance], Self.triggerKey(side, moved, distance))
      if bound >= key { bound = takeBand(from: level, side, triggeredAt: key, furthest: furthest) }
      extremes.bands[book, side, distance] = bound
      next = max(next, bound)
      level = stops.worse(row, .sell, than: distance | (TrailBands.width - 1))
    }
    books[book].trails[side].triggerKeyMax = next
  }

  /// Takes the triggered stops of the band that begins with this level.
  /// - Returns: the highest trigger key of those that stay.
  private mutating func takeBand(from first: UInt32, _ side: Side, triggeredAt key: Int64, furthest: Int64) -> Int64 {
    let (row, last) = (stops.pages.row(of: first), stops.pages.price(of: first) | (TrailBands.width - 1))
    var next = PriceLadder.noKey
    var level = first
    while level != noSlot, case let distance = stops.pages.price(of: level), distance <= last, !isDamaged {
      lookedAt += 1
      // No stop of this distance or a greater one would trigger before one that stays.
      if Self.triggerKey(side, furthest, distance) <= next { break }
      while case let slot = stops.pages[level].head, slot != noSlot, check(order: slot) {
        let own = Self.triggerKey(side, extreme(of: slot), distance)
        guard own >= key else {
          next = max(next, own)
          break
        }
        takeReached(slot)
      }
      level = stops.worse(row, .sell, than: distance)
    }
    return next
  }

  /// Whether the bounds of its trail and its band let a trade find a stop that tracks.
  func isTriggerExpected(_ slot: UInt32) -> Bool {
    let (book, side, distance) = (book(of: slot), orders[slot].side, stops.pages.price(of: orders[slot].level))
    guard Protection.trailingBasisPointsRange.contains(Int(distance)) else { return false }
    let (trail, key) = (books[book].trails[side], Self.triggerKey(side, extreme(of: slot), distance))
    return trail.newest != noSlot && key <= trail.triggerKeyMax
      && key <= max(extremes.bands[book, side, distance], Self.triggerKey(side, trail.movedTicks, distance))
  }

  /// `Trail.checksum` from the stops themselves.
  func recomputedChecksum(ofTrailing side: Side, in book: UInt32) -> UInt64 {
    var sum: UInt64 = 0
    forEachOrder(in: Queue(trailing: side), of: book) {
      sum &+= Extremes.term(weight: Extremes.weight(of: orders[$0].dot), ticks: extreme(of: $0))
    }
    return sum
  }
}

extension InlineArray<2, Trail> {
  @inline(__always) subscript(side: Side) -> Trail {
    get { self[Int(side.rawValue)] }
    _modify { yield &self[Int(side.rawValue)] }
  }
}
