import Primitives

/// The trigger price, limit and priority that a waiting order keeps until it enters the book.
struct Trigger {
  /// 0 if it has no stop price.
  var stopTicks: Int64
  /// 0 if it becomes a market order.
  var limitTicks: Int64
  /// The sort key of the entry since which the stop waits. If one trade triggers several stops, the lowest key enters
  /// first.
  var since: OrderKey
}

/// Stops and take-profits: orders that wait until a trade reaches their trigger price.
extension MatchingEngine {
  static var estimatedStopsMax: Int { 1_000 }

  /// Whether the instrument has traded at a price that reaches a stop price.
  @inline(__always) func isReached(_ stop: Int64, rises: Bool, _ book: UInt32) -> Bool {
    let last = books[book].lastTradeTicks
    return last != 0 && (rises ? last >= stop : last <= stop)
  }

  /// Whether a new order would wait for a trigger.
  func wouldWait(_ order: Order, in book: UInt32) -> Bool {
    order.isStop
      && (order.protection.isTrailing
        || !isReached(order.stopPriceTicks, rises: order.protection.waitsForRise(order.side), book))
  }

  /// Lets an accepted order wait, or enter the book.
  @inline(__always) mutating func start(_ order: Order, _ incoming: inout Incoming, _ tape: inout EventTape) {
    if wouldWait(order, in: incoming.book) {
      let trigger = Trigger(stopTicks: order.stopPriceTicks, limitTicks: order.priceTicks, since: lastKey)
      return arm(incoming, trigger, &tape)
    }
    if order.isStop { incoming.mayQueue = true }
    if incoming.mayQueue, mustQueue(in: incoming.book),
      order.isStop || crosses(incoming.book, incoming.side, incoming.limitTicks)
    {
      if order.isStop { tape.append(.waiting(order: incoming.dot, openLots: incoming.openLots)) }
      return enqueue(&incoming, stopTicks: order.stopPriceTicks)
    }
    if order.isStop { tape.append(.triggered(order: incoming.dot)) }
    enter(&incoming, order.timeInForce, &tape)
  }

  /// Lets a stop wait for its stop price, or track at once if it trails and needs none any more.
  @inline(never) mutating func arm(_ incoming: borrowing Incoming, _ trigger: Trigger, _ tape: inout EventTape) {
    let rises = incoming.protection.waitsForRise(incoming.side)
    tape.append(.waiting(order: incoming.dot, openLots: incoming.openLots))
    if incoming.protection.isTrailing,
      trigger.stopTicks == 0 || isReached(trigger.stopTicks, rises: rises, incoming.book)
    {
      track(incoming, trigger, from: books[incoming.book].lastTradeTicks)
      tape.append(.tracking(order: incoming.dot))
    } else {
      wait(incoming, trigger, in: Queue(rises: rises), at: trigger.stopTicks)
    }
  }

  /// Puts an order at the tail of a level of waiting orders.
  /// - Returns: its slot.
  @discardableResult
  mutating func wait(_ incoming: borrowing Incoming, _ trigger: Trigger, in queue: Queue, at ticks: Int64) -> UInt32 {
    let row = queue.row(of: incoming.book)
    let level = stops.open(row, ticks)
    let slot = orders.allocate()
    var terms = OrderTerms(incoming)
    terms.trigger = trigger
    terms.isQueued = queue == .triggered
    terms.hasEntered = incoming.hasEntered
    orders[slot] = OrderSlot(
      incoming.dot, account: incoming.account, openLots: incoming.openLots, filledLots: incoming.filledLots,
      flags: OrderFlags(bits: incoming.flags.bits | OrderFlags.waits), level: level,
      clientRecord: incoming.clientRecord, balance: incoming.balance)
    orders.addTerms(terms, to: slot)
    if incoming.balance != noSlot { lock(orders.address(slot), lots: incoming.openLots) }
    if incoming.clientRecord != noSlot { ids.retain(incoming.clientRecord) }
    if incoming.secondRecord != noSlot { ids.retain(incoming.secondRecord) }
    stops.append(slot, orders.address(slot), queue.ladderSide, orders, row: row, ticks: ticks)
    index.set(incoming.dot, to: slot)
    count(stop: slot, 1)
    controls.add(openOrders: 1, of: incoming.account)
    indexByAccount(slot)
    if incoming.expiry != 0 { expiries.insert(slot, &orders) }
    undoLog.push(UndoRecord(.inserted, slot: slot))
    return slot
  }

  /// The instrument traded at this price. The stops that it triggers stop waiting, and will enter in the order of their
  /// time. Trailing stops whose stop price it reaches begin to track.
  @inline(never) mutating func trigger(_ book: UInt32, _ ticks: Int64, _ tape: inout EventTape) {
    if stalledStops != 0, !hasVersion6 { wakeStalled(in: book) }
    let first = triggered.count
    let countMax = progress.isEstimate ? Self.estimatedStopsMax : .max
    if !progress.isEstimate, books[book].trails[.buy].newest != noSlot { follow(book, .buy, ticks) }
    if !progress.isEstimate, books[book].trails[.sell].newest != noSlot { follow(book, .sell, ticks) }
    let (rising, falling) = (Queue.rising.row(of: book), Queue.falling.row(of: book))
    while progress.reachedStops < countMax, stops.reaches(rising, .sell, ticks), !isDamaged {
      takeReached(stops.pages[stops.best(rising, .sell)].head)
    }
    while progress.reachedStops < countMax, stops.reaches(falling, .buy, ticks), !isDamaged {
      takeReached(stops.pages[stops.best(falling, .buy)].head)
    }
    if triggered.count > first { queueReached(from: first, at: ticks, &tape) }
  }

  mutating func takeReached(_ slot: UInt32) {
    guard check(order: slot) else { return }
    remove(slot)
    triggered.append(slot)
    progress.reachedStops &+= 1
  }

  /// Sorts the stops that one trade has reached, and keeps those that it has triggered.
  private mutating func queueReached(from first: Int, at ticks: Int64, _ tape: inout EventTape) {
    if triggered.count > first + 1 { sortTriggered(from: first) }
    var kept = first
    for position in first..<triggered.count {
      let slot = triggered[position]
      let terms = orders.terms[orders[slot].terms]
      if terms.protection.isTrailing, terms.group == noSlot {
        track(incoming(slot), terms.trigger, from: ticks)
        if terms.sharesLock { shareLock(index.slot(of: orders[slot].dot), true) }
        tape.append(.tracking(order: orders[slot].dot))
        continue
      }
      if !terms.sharesLock { reserve(forTriggered: slot, true) }
      if terms.protection.role?.isLeg == true { undecidedLegs.set(orders[slot].dot.slotKey, to: kept) }
      triggered[kept] = slot
      kept += 1
    }
    triggered.removeAll(after: kept)
  }

  /// Sorts copies of the keys, because many stops fit no cache.
  private mutating func sortTriggered(from first: Int) {
    triggerKeys.removeAll()
    for slot in triggered.elements[first...] { triggerKeys.append((orders.terms[orders[slot].terms].since, slot)) }
    var keys = triggerKeys.elements
    keys.sort { $0.since != $1.since ? $0.since < $1.since : orders[$0.slot].dot < orders[$1.slot].dot }
    for (index, key) in keys.enumerated() { triggered[first + index] = key.slot }
  }

  /// The orders that this entry triggered or released enter, the first one first. They may trigger and release more.
  /// - Parameter account: that of the entry, if it has one.
  @inline(never) mutating func enterTriggered(by account: UInt64?, _ tape: inout EventTape) {
    var (place, decided) = (0, 0)
    while place < triggered.count {
      if undecidedLegs.count != 0 { decideLegs(decided..<triggered.count, &tape) }
      decided = triggered.count
      let slot = triggered[place]
      place += 1
      if slot == noSlot { continue }
      counting(for: orders[slot].account, in: account) { $0.enter(triggered: slot, &tape) }
    }
    triggered.removeAll()
  }

  private mutating func enter(triggered slot: UInt32, _ tape: inout EventTape) {
    if queue(ofWaiting: slot) == .held {
      progress.steps &+= 1
      return release(held: slot, &tape)
    }
    reserve(forTriggered: slot, false)
    guard mustQueue(in: book(of: slot)) else { return enter(removed: slot, &tape) }
    var incoming = incoming(slot)
    enqueue(&incoming, stopTicks: orders.terms[orders[slot].terms].stopPriceTicks)
  }

  /// Lets a triggered or queued order trade. Its money is free.
  mutating func enter(removed slot: UInt32, _ tape: inout EventTape) {
    var incoming = incoming(slot)
    incoming.mayQueue = true
    progress.steps &+= 1
    if incoming.flags.isStop, !incoming.hasEntered { tape.append(.triggered(order: incoming.dot)) }
    enter(&incoming, incoming.flags.timeInForce, &tape)
  }

  /// An order that has just been removed, on its way back into the book.
  func incoming(_ slot: UInt32) -> Incoming {
    let order = orders[slot]
    let terms = order.terms == noSlot ? OrderTerms() : orders.terms[order.terms]
    let limit = order.isWaiting ? terms.limitTicks : ladder.pages.price(of: order.level)
    return Incoming(
      dot: order.dot, account: order.account, openLots: order.openLots, filledLots: order.filledLots,
      limitTicks: limit != 0 ? limit : order.side == .buy ? Incoming.anyAsk : Incoming.anyBid, book: book(of: slot),
      clientRecord: order.clientRecord, flags: OrderFlags(bits: order.flags.bits & ~OrderFlags.waits),
      displayLots: terms.displayLots, expiry: terms.expiry, balance: order.balance, secondRecord: terms.secondRecord,
      protection: terms.protection, hasEntered: terms.hasEntered || !order.isWaiting)
  }
}
