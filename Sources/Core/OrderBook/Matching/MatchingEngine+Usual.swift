import Primitives

/// The fast path for most entries: it applies an entry completely or not at all.
///
/// Nearly all order flow consists of limit orders, with a new client order id or none, and of cancels and replaces of
/// such orders, by client order id or order id. Each function here first checks, read-only, that its entry is of that
/// kind and that nothing else is due: no order expires, and no clock advances. If so, it applies the whole entry, with
/// few undo records. If not, nothing has changed, and the entry takes the general path (`applyUnusual`). Both paths
/// make their changes through the same functions.
///
/// The functions are public for callers that already know the entry's kind. The kind is unpredictable, so it is best to
/// branch on it only once.
extension MatchingEngine {
  /// Quantities below this times any price stay below the limit of price × quantity.
  private static var lotsMax: UInt64 { 1 << 33 }

  /// Applies one entry, which is an order: here, if it is a limit order that the book accepts.
  @inline(never) public mutating func apply(
    order entry: UnsafePointer<PackedEntry>, into tape: inout EventTape
  ) -> EntryOutcome {
    guard books.find(entry.pointee.namedDot) != nil else { return applyUnusual(entry, &tape) }
    let ticks = entry.pointee.priceTicks
    let lots = entry.pointee.lots
    let flags = entry.pointee.flags
    // First of all the level is asked for: no cache may hold it, and what follows can be done meanwhile. Nothing reads
    // it before the end: a processor that waits for one value soon has no room for more work.
    let book = ladder.rows.address(books.recentBook)
    let level = ladder.findNear(book, ticks)
    let place = ladder.pages.address(level)
    ladder.pages.prefetch(level)
    ladder.pages.prefetchMarks(of: level)
    let makers = PriceLadder.address(book, flags.side.opposite)
    guard isQuiet(entry, tape), isPlausible(ticks, lots), flags.bits & OrderFlags.uncommon == 0, makers.pointee.isSound,
      let row = index.rowInPlace(for: entry.pointee.dot)
    else { return applyUnusual(entry, &tape) }
    let mayRest =
      flags.bits & OrderFlags.immediateOrCancel == 0
      && makers.pointee.bestKey < PriceLadder.key(ticks, flags.side.opposite)
    if flags.isPostOnly, !mayRest { return applyUnusual(entry, &tape) }
    var (balance, units): (UInt32, UInt128) = (noSlot, 0)
    if books.recentHasRules {
      let recent = books.recentBook
      guard books[recent].status == .trading, !books[recent].hasTerms || meetsTerms(recent, flags.side, ticks, lots),
        case .granted(let slot, let cost) = admit(recent, entry.pointee.account, flags.side, ticks, lots)
      else { return applyUnusual(entry, &tape) }
      (balance, units) = (slot, cost)
    }
    var control = noSlot
    if !controls.isEmpty {
      control = controls.find(entry.pointee.account)
      guard controls[control].hasRoom else { return applyUnusual(entry, &tape) }
    }
    var record = noSlot
    if !entry.pointee.name.isNone {
      record = takeNewName(entry)
      if record == noSlot { return applyUnusual(entry, &tape) }
    }

    row.pointee.applied = entry.pointee.sequence
    let slot = orders.nextInPlace
    guard mayRest, level != noSlot, slot != noSlot, row.pointee.leaf != noSlot else {
      return enter(entry, record, balance, &tape)
    }
    index.setInPlace(row, entry.pointee.sequence, to: slot)
    let order = orders.allocate(inPlace: slot)
    order.pointee = OrderSlot(
      entry.pointee.dot, account: entry.pointee.account, openLots: lots, filledLots: 0, flags: flags, level: level,
      clientRecord: record, balance: balance)
    if record != noSlot { ids.retain(record) }
    if balance != noSlot { lock(order, units: units) }
    if accounts.isKept { accounts.add(slot, entry.pointee.account, book: books.recentBook) }
    controls.add(openOrders: 1, inRow: control)
    restingCount &+= 1
    finishUsually(.placed, slot, entry)
    tape.put(.accepted(order: entry.pointee.dot))
    tape.put(.rested(order: entry.pointee.dot, openLots: lots))
    // Last, as the level may still be on its way.
    ladder.appendNear(slot, order, flags.side, orders, book, place, ticks: ticks)
    return .plain
  }

  /// Takes an order's client order id if it is new and timely, and no cancel waits for it.
  /// - Returns: its record; none if nothing has changed.
  @inline(never) private mutating func takeNewName(_ entry: UnsafePointer<PackedEntry>) -> UInt32 {
    let account = entry.pointee.account
    let place = ids.find(account, entry.pointee.name)
    guard place.record == noSlot, untimely(entry.pointee.time, entry.pointee.entryStamp) == nil,
      lists.tombstone(account, entry.pointee.name) == noSlot, lists.name(account, entry.pointee.name) == noSlot
    else { return noSlot }
    let fingerprint = Fingerprint(
      entry.pointee.namedDot, account, entry.pointee.flags, entry.pointee.priceTicks, entry.pointee.lots)
    let record = ids.add(
      entry.pointee.name, at: place, entry.pointee.dot, account: account, fingerprint: fingerprint.bits, second: second,
      head: noSlot)
    undoLog.put(UndoRecord(.identified, slot: record))
    keepDroppedNames()
    return record
  }

  /// Continues with an accepted order that may trade, or whose place in the book has to be made.
  @inline(never) private mutating func enter(
    _ entry: UnsafePointer<PackedEntry>, _ record: UInt32, _ balance: UInt32, _ tape: inout EventTape
  ) -> EntryOutcome {
    let start = tape.end
    finishUsually(.applied, noSlot, entry)
    tape.put(.accepted(order: entry.pointee.dot))
    var incoming = Incoming(
      dot: entry.pointee.dot, account: entry.pointee.account, openLots: entry.pointee.lots,
      limitTicks: entry.pointee.priceTicks, book: books.recentBook, clientRecord: record, flags: entry.pointee.flags,
      balance: balance)
    enter(&incoming, entry.pointee.flags.timeInForce, &tape)
    if triggered.count != 0 {
      enterTriggered(by: entry.pointee.account, &tape)
      if stalledStops != 0 { enterUnblocked(by: entry.pointee.account, &tape) }
    }
    finish()
    return tape.outcome(since: start)
  }

  /// Passes over an entry that is nothing to the book.
  @inline(__always) mutating func passUsually(
    _ entry: UnsafePointer<PackedEntry>, _ tape: borrowing EventTape
  ) -> EntryOutcome? {
    guard isQuiet(entry, tape), let row = index.rowInPlace(for: entry.pointee.dot) else { return nil }
    row.pointee.applied = entry.pointee.sequence
    finishUsually(.applied, noSlot, entry)
    return .more
  }

  /// Applies one entry, which is a cancel: here, if its order is of the same account and neither waits nor hides nor
  /// expires.
  @inline(never) public mutating func apply(
    cancel entry: UnsafePointer<PackedEntry>, into tape: inout EventTape
  ) -> EntryOutcome {
    guard let target = target(of: entry) else { return applyUnusual(entry, &tape) }
    let cell = index.cell(of: target)
    if cell < 0 || !isQuiet(entry, tape) { return applyUnusual(entry, &tape) }
    let slot = index.slot(in: cell)
    if slot == noSlot { return refuse(entry, target, &tape) }
    let order = orders.address(slot)
    guard isPlain(order, of: entry.pointee.account), let row = index.rowInPlace(for: entry.pointee.dot) else {
      return applyUnusual(entry, &tape)
    }

    row.pointee.applied = entry.pointee.sequence
    finishUsually(.cancelled, slot, entry, hasExtras: order.pointee.clientRecord != noSlot)
    tape.put(.cancelled(order: target, reason: .requested, openLots: order.pointee.openLots))
    index.clear(cell, target, from: slot)
    controls.add(openOrders: -1, of: entry.pointee.account)
    removeFromLevel(slot, order)
    return .plain
  }

  /// Applies one entry, which is a cancel of an order that is not open any more: most that find none came too late.
  @inline(never) private mutating func refuse(
    _ entry: UnsafePointer<PackedEntry>, _ target: Dot, _ tape: inout EventTape
  ) -> EntryOutcome {
    guard target.sequence <= index.applied(target.origin), !hasDotNames || !entry.pointee.name.isNone,
      !hasSeenLists || firstOrder(ofList: target) == noSlot,
      let row = index.rowInPlace(for: entry.pointee.dot)
    else { return applyUnusual(entry, &tape) }
    row.pointee.applied = entry.pointee.sequence
    finishUsually(.applied, noSlot, entry)
    tape.append(.rejected(entry: entry.pointee.dot, reason: .notOpen, order: target))
    return .rejected
  }

  /// Applies one entry, which is a replace: here, if a plain order of the same account goes to the tail of the level of
  /// another price, or of its own, where it trades with nobody.
  @inline(never) public mutating func apply(
    replace entry: UnsafePointer<PackedEntry>, into tape: inout EventTape
  ) -> EntryOutcome {
    let ticks = entry.pointee.priceTicks
    guard entry.pointee.givesBoth, let target = target(of: entry) else { return applyUnusual(entry, &tape) }
    let cell = index.cell(of: target)
    guard cell >= 0, isQuiet(entry, tape), isPlausible(ticks, entry.pointee.lots) else {
      return applyUnusual(entry, &tape)
    }
    let slot = index.slot(in: cell)
    if slot == noSlot { return applyUnusual(entry, &tape) }
    let order = orders.address(slot)
    let filled = order.pointee.filledLots
    guard isPlain(order, of: entry.pointee.account), !order.pointee.flags.isPostOnly,
      UInt64(bitPattern: filled) < Self.lotsMax
    else { return applyUnusual(entry, &tape) }
    let openBefore = order.pointee.openLots
    let open = entry.pointee.isOpen ? entry.pointee.lots : entry.pointee.lots &- filled
    let movesOn =
      entry.pointee.forfeits || open > openBefore || ticks != ladder.pages.price(of: order.pointee.level)
    let book = ladder.pages.row(of: order.pointee.level)
    guard open > 0, movesOn, !crosses(book, order.pointee.side, ticks), !isDamaged,
      !books[book].hasTerms || meetsTerms(book, order.pointee.side, ticks, entry.pointee.lots),
      !books[book].hasRules || refusal(ofReplacing: slot, ticks: ticks, open: open) == nil,
      let row = index.rowInPlace(for: entry.pointee.dot)
    else { return applyUnusual(entry, &tape) }

    row.pointee.applied = entry.pointee.sequence
    finishUsually(.replaced, slot, entry, hasExtras: order.pointee.clientRecord != noSlot)
    tape.put(
      .amended(
        order: target, by: entry.pointee.dot, priceTicks: ticks, openLots: open, reducedLots: openBefore &- open))
    tape.put(.rested(order: target, openLots: open))
    let (flags, record, balance) = (order.pointee.flags, order.pointee.clientRecord, order.pointee.balance)
    removeFromLevel(slot, order)
    let moved = put(
      target, account: entry.pointee.account, book: book, ticks: ticks, openLots: open, filledLots: filled,
      flags: flags, clientRecord: record, balance: balance)
    index.replace(cell, from: slot, to: moved)
    return .plain
  }

  /// The order id that a cancel or amend targets; nil for a client order id that is not remembered.
  @inline(__always) private func target(of entry: UnsafePointer<PackedEntry>) -> Dot? {
    if entry.pointee.name.isNone { return entry.pointee.namedDot }
    return remembered(entry.pointee.account, entry.pointee.name)?.dot
  }

  /// Is there nothing to do for an entry but what it says, and room to write it down?
  @inline(__always) private func isQuiet(
    _ entry: UnsafePointer<PackedEntry>, _ tape: borrowing EventTape
  ) -> Bool {
    entry.pointee.key > lastKey && entry.pointee.stamp < quietEnd && undoLog.hasRoom && tape.hasRoom
      && (lists.awaitedDots == 0 || lists.tombstone(entry.pointee.dot, account: nil) == noSlot)
  }

  /// May an order have this price and quantity, whatever they are multiplied?
  @inline(__always) private func isPlausible(_ ticks: Int64, _ lots: Int64) -> Bool {
    UInt64(bitPattern: ticks &- 1) < UInt64(bitPattern: bounds.priceTicksMax)
      && UInt64(bitPattern: lots &- 1) < Self.lotsMax
  }

  /// Is it sound and the account's own, and has it none of the terms that only some orders have?
  @inline(__always) private func isPlain(_ order: UnsafeMutablePointer<OrderSlot>, of account: UInt64) -> Bool {
    order.pointee.account == account && isSoundWithoutTerms(order)
  }

  @inline(__always) private mutating func finishUsually(
    _ kind: UndoKind, _ slot: UInt32, _ entry: UnsafePointer<PackedEntry>, hasExtras: Bool = false
  ) {
    undoLog.put(
      UndoRecord(kind, slot: slot, old: lastKey.stamp.value, payload: lastKey.origin.value, hasExtras: hasExtras))
    lastKey = OrderKey(stamp: Stamp(entry.pointee.stamp), origin: OriginIndex(entry.pointee.origin))
  }
}
