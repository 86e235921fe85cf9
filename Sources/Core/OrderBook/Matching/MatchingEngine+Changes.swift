import Primitives

/// The changes of which everything else is made. Each marks its level and leaves one undo record.
extension MatchingEngine {
  /// Puts what is left of an incoming order at the tail of the level of its limit.
  @inline(never) mutating func rest(_ incoming: borrowing Incoming) {
    let slot = put(
      incoming.dot, account: incoming.account, book: incoming.book, ticks: incoming.limitTicks,
      openLots: incoming.openLots, filledLots: incoming.filledLots, flags: incoming.flags,
      clientRecord: incoming.clientRecord, balance: incoming.balance)
    index.set(incoming.dot, to: slot)
    controls.add(openOrders: 1, of: incoming.account)
    undoLog.push(UndoRecord(.inserted, slot: slot))
    if UInt64(bitPattern: incoming.displayLots) | incoming.expiry | UInt64(incoming.secondRecord) != 0
      || !incoming.protection.isNone
    {
      setTerms(slot, of: incoming)
    }
  }

  /// Puts an order at the tail of a level. The index, the account's count and the undo record are the caller's.
  @inline(__always) mutating func put(
    _ dot: Dot, account: UInt64, book: UInt32, ticks: Int64, openLots: Int64, filledLots: Int64, flags: OrderFlags,
    clientRecord: UInt32, balance: UInt32
  ) -> UInt32 {
    let slot = orders.allocate()
    let level = ladder.open(book, ticks)
    let order = orders.address(slot)
    order.pointee = OrderSlot(
      dot, account: account, openLots: openLots, filledLots: filledLots, flags: flags, level: level,
      clientRecord: clientRecord, balance: balance)
    ladder.append(slot, order, flags.side, orders, row: book, ticks: ticks)
    if clientRecord != noSlot { ids.retain(clientRecord) }
    if accounts.isKept { accounts.add(slot, account, book: book) }
    if balance != noSlot { lock(order, lots: openLots) }
    restingCount &+= 1
    return slot
  }

  @inline(never) private mutating func setTerms(_ slot: UInt32, of incoming: borrowing Incoming) {
    var terms = OrderTerms(incoming)
    terms.visibleLots = min(incoming.displayLots, incoming.openLots)
    if terms.secondRecord != noSlot { ids.retain(terms.secondRecord) }
    orders.addTerms(terms, to: slot)
    enterTerms(slot)
  }

  /// Applies an order's hidden quantity and expiry.
  private mutating func enterTerms(_ slot: UInt32) {
    let hidden = orders[slot].openLots - orders.visibleLots(slot)
    if hidden > 0 { ladder.pages.hide(orders[slot].level, hidden) }
    if orders.terms[orders[slot].terms].expiry != 0 { expiries.insert(slot, &orders) }
  }

  private mutating func leaveTerms(_ slot: UInt32) {
    let hidden = orders[slot].openLots - orders.visibleLots(slot)
    if hidden > 0 { ladder.pages.unhide(orders[slot].level, hidden) }
    if orders.terms[orders[slot].terms].expiryIndex != 0 { expiries.remove(slot, &orders) }
  }

  /// Takes an order out of its level, or a stop from those that wait. It keeps slot and links until that is settled.
  @inline(never) mutating func remove(_ slot: UInt32) {
    let order = orders.address(slot)
    let hasExtras = order.pointee.clientRecord | order.pointee.terms != noSlot
    unlink(slot, indexedAt: index.cell(of: order.pointee.dot))
    undoLog.push(UndoRecord(.removed, slot: slot, hasExtras: hasExtras))
  }

  /// - Precondition: the order is in the book.
  package mutating func remove(_ order: Dot) { remove(index.slot(of: order)) }

  /// Takes an order out, and says why.
  mutating func cancel(_ slot: UInt32, _ reason: CancelCause, _ tape: inout EventTape) {
    let (dot, open) = (orders[slot].dot, orders[slot].openLots)
    remove(slot)
    tape.append(.cancelled(order: dot, reason: reason, openLots: open))
  }

  @inline(__always) private mutating func unlink(_ slot: UInt32, indexedAt cell: Int) {
    let order = orders.address(slot)
    controls.add(openOrders: -1, of: order.pointee.account)
    if order.pointee.terms != noSlot {
      if order.pointee.isWaiting { return unlinkWaiting(slot, indexedAt: cell) }
      leaveTerms(slot)
    }
    index.clear(cell, order.pointee.dot, from: slot)
    removeFromLevel(slot, order)
  }

  /// Takes an order that does not wait out of its level. The index and the account's count are the caller's.
  @inline(__always) mutating func removeFromLevel(_ slot: UInt32, _ order: UnsafeMutablePointer<OrderSlot>) {
    restingCount &-= 1
    let isUnfinished = ladder.leave(slot, order, order.pointee.side, orders)
    // Whatever calls comes last, so that nothing has to be kept for what follows.
    if order.pointee.block != noSlot { hasher.blocks.leave(slot, orders) }
    if order.pointee.balance != noSlot { unlock(order, lots: order.pointee.openLots) }
    if accounts.isKept { accounts.remove(slot) }
    if isUnfinished { ladder.finishVacating(order.pointee.level, order.pointee.side) }
  }

  @inline(never) private mutating func unlinkWaiting(_ slot: UInt32, indexedAt cell: Int) {
    let order = orders[slot]
    if orders.terms[order.terms].expiryIndex != 0 { expiries.remove(slot, &orders) }
    if order.block != noSlot { hasher.blocks.leave(slot, orders) }
    if order.balance != noSlot { unlock(orders.address(slot), lots: order.openLots) }
    count(stop: slot, -1)
    if accounts.isKept { accounts.remove(slot) }
    if orders.terms[order.terms].group != noSlot { leaveTrail(slot) }
    stops.unlink(slot, orders.address(slot), queue(ofWaiting: slot).ladderSide, orders)
    index.clear(cell, order.dot, from: slot)
  }

  /// The open quantity of a resting order, or of a stop that waits, went down by `lots`.
  @inline(__always) mutating func lower(_ slot: UInt32, _ lots: Int64) {
    let order = orders.address(slot)
    if order.pointee.block != noSlot { hasher.blocks.touch(order.pointee.block) }
    if order.pointee.balance != noSlot { unlock(order, lots: lots) }
    if order.pointee.terms != noSlot {
      if order.pointee.isWaiting { return lowerWaiting(slot, lots) }
      if order.pointee.flags.isIceberg { ladder.pages.unhide(order.pointee.level, lots) }
    }
    ladder.pages.address(order.pointee.level).pointee.subtract(lots)
    ladder.pages.mark(order.pointee.level, order.pointee.side)
  }

  @inline(never) private mutating func lowerWaiting(_ slot: UInt32, _ lots: Int64) {
    let level = orders[slot].level
    stops.pages[level].subtract(lots)
    stops.pages.mark(level, queue(ofWaiting: slot).ladderSide)
  }

  /// Lowers an order's open quantity without a trade; it keeps its place.
  /// - Precondition: it shows no more than what is left; `show` first.
  mutating func reduce(_ slot: UInt32, by lots: Int64) {
    orders[slot].lower(by: lots, filled: 0)
    count(reduction: lots, of: slot)
    lower(slot, lots)
    undoLog.push(UndoRecord(.reduced, slot: slot, old: UInt64(bitPattern: lots)))
  }

  @inline(never) mutating func show(_ slot: UInt32, _ lots: Int64) {
    let before = orders.terms[orders[slot].terms].visibleLots
    if before == lots { return }
    setVisible(slot, lots)
    undoLog.push(UndoRecord(.shown, slot: slot, old: UInt64(bitPattern: before)))
  }

  mutating func setVisible(_ slot: UInt32, _ lots: Int64) {
    let (level, terms) = (orders[slot].level, orders[slot].terms)
    let before = orders.terms[terms].visibleLots
    orders.changeTerms(of: slot) { $0.visibleLots = lots }
    if lots < before { ladder.pages.hide(level, before - lots) } else { ladder.pages.unhide(level, lots - before) }
  }

  /// The order at the head of its level's queue goes to the tail.
  mutating func requeue(_ slot: UInt32) {
    let order = orders[slot]
    precondition(order.previous == noSlot, "only the order that trades is refreshed")
    if order.block != noSlot {
      hasher.blocks.leave(slot, orders)
      orders[slot].block = noSlot
    }
    ladder.moveToTail(slot, orders)
    ladder.pages.mark(order.level, order.side)
    undoLog.push(UndoRecord(.requeued, slot: slot))
  }

  /// A slot whose order can never come back.
  mutating func release(_ slot: UInt32) {
    if orders[slot].clientRecord | orders[slot].terms != noSlot { releaseExtras(of: slot) }
    orders.release(slot)
  }

  @inline(never) mutating func releaseExtras(of slot: UInt32) {
    let record = orders[slot].clientRecord
    if record != noSlot { ids.forget(record) }
    guard orders[slot].terms != noSlot else { return }
    let terms = orders.terms.address(orders[slot].terms)
    if terms.pointee.secondRecord != noSlot { ids.forget(terms.pointee.secondRecord) }
    extremes.release(terms.pointee.group)
    orders.releaseTerms(of: slot)
  }

  mutating func lay(_ record: ListRecord) { undoLog.push(UndoRecord(.laid, slot: lists.lay(record))) }

  mutating func lift(_ record: UInt32) {
    lists.lift(record)
    undoLog.push(UndoRecord(.lifted, slot: record))
  }

  // MARK: The same, backwards

  /// The order is the tail of its level again: what came later is undone.
  mutating func undoInsert(_ slot: UInt32) {
    let order = orders[slot]
    precondition(order.next == noSlot, "undo is out of order")
    unlink(slot, indexedAt: index.cell(of: order.dot))
    release(slot)
  }

  /// The links of the order name the neighbours that it has again.
  mutating func undoRemove(_ slot: UInt32) {
    let order = orders[slot]
    if order.isWaiting {
      stops.relink(slot, queue(ofWaiting: slot).ladderSide, orders)
      if orders.terms[order.terms].group != noSlot { enterTrail(slot) }
      count(stop: slot, 1)
      if orders.terms[order.terms].expiry != 0 { expiries.insert(slot, &orders) }
    } else {
      ladder.relink(slot, order.side, orders)
      restingCount += 1
      if order.terms != noSlot { enterTerms(slot) }
    }
    if order.balance != noSlot { lock(orders.address(slot), lots: order.openLots) }
    hasher.blocks.join(slot, orders)
    index.set(order.dot, to: slot)
    controls.add(openOrders: 1, of: order.account)
    indexByAccount(slot)
  }

  /// The order got `lots` back, of which `filled` had been traded.
  mutating func undoLower(_ slot: UInt32, _ lots: Int64, filled: Int64) {
    let order = orders[slot]
    orders[slot].lower(by: -lots, filled: -filled)
    if filled == 0 { count(reduction: -lots, of: slot) }
    if order.balance != noSlot { lock(orders.address(slot), lots: lots) }
    if order.block != noSlot { hasher.blocks.touch(order.block) }
    if order.isWaiting {
      stops.pages[order.level].add(lots)
      stops.pages.mark(order.level, queue(ofWaiting: slot).ladderSide)
      return
    }
    if order.flags.isIceberg { ladder.pages.hide(order.level, lots) }
    ladder.pages[order.level].add(lots)
    ladder.pages.mark(order.level, order.side)
  }

  mutating func undoRequeue(_ slot: UInt32) {
    let order = orders[slot]
    if order.block != noSlot { hasher.blocks.leave(slot, orders) }
    ladder.moveToHead(slot, orders)
    hasher.blocks.join(slot, orders)
    ladder.pages.mark(order.level, order.side)
  }
}
