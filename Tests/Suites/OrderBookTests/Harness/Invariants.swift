import Primitives

@testable import OrderBook

/// Describes an inconsistency between two of the engine's data structures.
struct BrokenInvariant: Error {
  let text: StaticString
}

/// - Throws: `BrokenInvariant` unless `holds`.
@inline(__always) func ensure(_ holds: Bool, _ text: StaticString) throws(BrokenInvariant) {
  if !holds { throw BrokenInvariant(text: text) }
}

extension MatchingEngine {
  /// Whether any structure disagrees with another, and how: links, counts, totals, indices, best prices.
  /// - Complexity: O(book), with a small constant.
  var brokenInvariant: StaticString? {
    do throws(BrokenInvariant) {
      try checkBooks()
      return nil
    } catch {
      return error.text
    }
  }

  private func checkBooks() throws(BrokenInvariant) {
    if let rule = brokenRule { throw BrokenInvariant(text: rule) }
    var seen = Seen()
    for book in 0..<books.count {
      try ensure(books.search(books[book].dot) == book, "a book is not found by its dot")
      let isFound = books.find(books[book].instrument.symbol) == book
      try ensure(isFound == (books[book].status != .delisted), "a book is not found by its symbol, unless delisted")
      for side in Side.allCases {
        seen.resting += try checkSide(ladder, book, side, waits: false, &seen)
        try checkTrail(side, of: book)
      }
      for queue in Queue.allCases where queue.waits {
        let (row, side) = (queue.row(of: book), queue.ladderSide)
        seen.waiting += try checkSide(stops, row, side, waits: true, &seen)
        try ensure(stops.best(row, side.opposite) == noSlot, "a stop waits on the wrong side")
      }
    }
    try ensure(isProtectionSound && undecidedLegs.count == 0, "a list or an extreme is impossible")
    let found = seen.resting + seen.waiting
    try ensure(seen.resting == restingOrders && seen.waiting == waitingStops, "orders are lost")
    try ensure(orders.count >= found && triggered.count == 0 && dueExitLots.isEmpty, "slots are lost")
    try ensure(seen.queued == queuedOrders, "queued orders are miscounted")
    try ensure(seen.stalled == stalledStops, "stalled stops are miscounted")
    try ensure(accounts.groups.count <= 2 * found, "the index of accounts keeps empty groups")
    try ladder.pages.check()
    try stops.pages.check()
    try ensure(index.entries == found, "the index of dots names orders that are not open")
    try ensure(seen.expiring == expiries.count, "the queue of expiries names orders that are not open")
    try expiries.check(orders)
    for list in NameList.allCases { try lists.check(list) }
    try ids.checkOwners()
    if undoLog.start == undoLog.end {
      try ensure(orders.count == found, "slots of removed orders are kept after settling")
      try ensure(orders.terms.count == seen.terms, "terms of removed orders are kept after settling")
      try ensure(formerListings.count == 0, "former listings are kept after settling")
      try ensure(formerTurns.count == 0, "former turns are kept after settling")
      try ensure(formerPending.count == 0, "former pending entries are kept after settling")
      try ensure(extremes.count == seen.groups.count, "groups of no open stop are kept after settling")
      try ids.check { Int($0) < seen.references.count ? seen.references[Int($0)] : 0 }
    }
  }

  /// The totals that a traversal of all books has collected.
  private struct Seen {
    var resting = 0
    var waiting = 0
    var terms = 0
    var expiring = 0
    var queued = 0
    var stalled = 0
    /// By client order id record, how many orders name it.
    var references: [UInt32] = []
    /// Those of open stops, and those into which they were merged.
    var groups: Set<UInt32> = []

    mutating func refer(to record: UInt32) {
      guard record != noSlot else { return }
      while references.count <= Int(record) { references.append(0) }
      references[Int(record)] += 1
    }
  }

  /// The chain of groups holds exactly the tracking stops, by extreme, and no stop would trigger beyond its bound.
  private func checkTrail(_ side: Side, of book: UInt32) throws(BrokenInvariant) {
    let trail = books[book].trails[side]
    var members: [UInt32: UInt32] = [:]
    var keyMax = PriceLadder.noKey
    forEachOrder(in: Queue(trailing: side), of: book) { slot in
      members[extremes.root(of: orders.terms[orders[slot].terms].group), default: 0] += 1
      guard extreme(of: slot) != 0 else { return }
      let ticks = protection(of: slot).trailingTicks(side, extremeTicks: extreme(of: slot))
      keyMax = max(keyMax, PriceLadder.key(ticks, side.opposite))
    }
    try ensure(keyMax <= trail.triggerKeyMax, "a trade could pass a trailing stop unnoticed")
    try ensure(trail.checksum == recomputedChecksum(ofTrailing: side, in: book), "the checksum of extremes is wrong")
    var (older, group) = (noSlot, trail.oldest)
    while group != noSlot {
      let value = extremes[group]
      try ensure(members.removeValue(forKey: group) == value.members, "a group's stops are miscounted")
      try ensure(value.older == older && value.parent == noSlot, "the chain of groups is broken")
      try ensure(older == noSlot || Self.passes(extremes[older].ticks, value.ticks, side), "groups are out of order")
      (older, group) = (group, value.newer)
    }
    try ensure(members.isEmpty && older == trail.newest, "a group is missing from its chain")
  }

  private func checkSide(
    _ ladder: borrowing PriceLadder, _ row: UInt32, _ side: Side, waits: Bool, _ seen: inout Seen
  ) throws(BrokenInvariant) -> Int {
    try ladder.checkBits(of: row, side)
    var found = 0
    var level = ladder.worse(row, side, than: nil)
    while level != noSlot {
      let ticks = ladder.pages.price(of: level)
      let best = ladder.address(row, side).pointee.bestKey
      try ensure(found > 0 || best == PriceLadder.key(ticks, side), "the best price is wrong")
      try ensure(ladder.find(row, ticks) == level, "a level is not found by its price")
      try ensure(ladder.pages.row(of: level) == row, "a level is in the wrong row")
      found += try checkLevel(ladder.pages, level, side, waits: waits, &seen)
      let next = ladder.worse(row, side, than: ticks)
      if next != noSlot {
        let worse = ladder.pages.price(of: next)
        try ensure(side == .buy ? worse < ticks : worse > ticks, "levels are out of order")
      }
      level = next
    }
    return found
  }

  private func checkLevel(
    _ pages: borrowing LevelPages, _ level: UInt32, _ side: Side, waits: Bool, _ seen: inout Seen
  ) throws(BrokenInvariant) -> Int {
    let value = pages[level]
    var total: UInt128 = 0
    var hidden: UInt128 = 0
    var count = 0
    var previous = noSlot
    var slot = value.head
    while slot != noSlot {
      let order = orders[slot]
      try ensure(order.previous == previous && order.level == level, "a queue is broken")
      try ensure(order.isWaiting == waits && (waits || order.side == side), "an order is in the wrong queue")
      try ensure(order.openLots > 0 && order.filledLots >= 0, "an order is open without open quantity")
      try ensure(index.slot(of: order.dot) == slot, "an order is not found by its dot")
      try ensure(!accounts.isKept || accounts.has(slot, order.account), "an order is not found by its account")
      try checkTerms(slot, order, pages.price(of: level), &seen)
      seen.refer(to: order.clientRecord)
      total += UInt128(order.openLots)
      if !waits { hidden += UInt128(order.openLots - orders.visibleLots(slot)) }
      count += 1
      previous = slot
      slot = order.next
    }
    try ensure(pages.isOccupied(level, side), "a level with orders counts as empty")
    try ensure(count > 0 && previous == value.tail, "an empty level counts as occupied")
    try ensure(count == Int(value.count) && total == value.total, "a level's sums are wrong")
    try ensure(hidden == pages.hiddenLots(level), "a level hides something else than its icebergs")
    return count
  }

  private func checkTerms(
    _ slot: UInt32, _ order: OrderSlot, _ ticks: Int64, _ seen: inout Seen
  ) throws(BrokenInvariant) {
    guard order.terms != noSlot else {
      let needs = order.isWaiting || order.flags.isIceberg || order.flags.timeInForce == .goodTillDate
      return try ensure(!needs, "an order has lost its terms")
    }
    let terms = orders.terms[order.terms]
    seen.terms += 1
    if terms.isQueued { seen.queued += 1 }
    if terms.expiry != 0 { seen.expiring += 1 }
    try ensure((terms.expiry != 0) == (order.flags.timeInForce == .goodTillDate), "an order's expiry is not its own")
    try ensure((terms.expiryIndex != 0) == (terms.expiry != 0), "an order's expiry is not awaited")
    let awaitsRelease = terms.protection.role?.isWorking == true || isHeld(slot)
    try ensure(terms.reducedLots == 0 || terms.reducedLots > 0 && awaitsRelease, "reductions are kept for no release")
    let isDelayed = order.isWaiting && queue(ofWaiting: slot).isAfterTrigger && terms.stopPriceTicks == 0
    try ensure(!terms.hasEntered || isDelayed, "an order that has entered waits for its trigger")
    seen.refer(to: terms.secondRecord)
    var group = terms.group
    while group != noSlot, seen.groups.insert(group).inserted { group = extremes[group].parent }
    if order.isWaiting {
      let (queue, protection) = (queue(ofWaiting: slot), terms.protection)
      if queue == .stalled { seen.stalled += 1 }
      let isPlaced =
        switch queue {
        case .held: protection.role?.isHeldAtFirst == true
        case .triggered: terms.isQueued && ticks <= books[book(of: slot)].turns.newest
        case .stalled:
          terms.hasEntered && !terms.isQueued && ticks == 1 && order.flags.isStop && order.flags.timeInForce.rests
        case Queue(trailing: order.side): protection.trailingBasisPoints == ticks
        default: queue == Queue(rises: protection.waitsForRise(order.side)) && terms.stopPriceTicks == ticks
        }
      try ensure(isPlaced && queue.isTrailing == (terms.group != noSlot), "a stop waits in the wrong place")
    }
    if order.flags.isIceberg && !order.isWaiting {
      let most = min(terms.displayLots, order.openLots)
      try ensure(terms.visibleLots > 0 && terms.visibleLots <= most, "an iceberg shows too much or nothing")
    }
  }
}
