import Primitives

/// The part of the engine's state that holds the instruments, with their open orders, the extremes of their trailing
/// stops, and their queues of triggered stops.
enum BooksPart: StatePart {
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool {
    engine.hasher.generation += 1
    guard
      engine.hasher.refresh(
        &engine.ladder, ofStops: false, &engine.books, engine.orders, engine.ids, engine.undoLog, &left),
      engine.hasher.refresh(
        &engine.stops, ofStops: true, &engine.books, engine.orders, engine.ids, engine.undoLog, &left),
      engine.extremes.leaves.refresh(engine.extremes.groups, &engine.books, &engine.hasher, &left)
    else { return false }
    for index in 0..<engine.books.count where engine.books[index].isDirty {
      let book = engine.books[index]
      let roots = book.roots
      guard roots.allSatisfy({ engine.hasher.refresh($0, &left) }), left > 0 else { return false }
      let tops = roots.map { engine.hasher.top(of: $0) }
      engine.books[index].hash = engine.hasher.hash(book, tops, hasBudgets: engine.hasBudgets)
      engine.books[index].isDirty = false
      left -= SliceUnits.book
    }
    return true
  }

  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter) {
    root.writeFixed(engine.books.count)
    for book in 0..<engine.books.count { root.write(engine.books[book].hash) }
  }

  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter) {
    var hasher = BookHasher()
    root.writeFixed(engine.books.count)
    for index in 0..<engine.books.count {
      var book = engine.books[index]
      book.tries = Book.noTries
      for side in Side.allCases {
        book.trails[side].checksum = engine.recomputedChecksum(ofTrailing: side, in: index)
        book.trails[side].trie = engine.recomputedTrie(ofTrailing: side, in: index, &hasher)
      }
      for queue in Queue.allCases {
        for level in engine.hashedLevels(index, queue, isRaw: true) {
          hasher.trie.update(UInt64(level.priceTicks), level.hash, &book.tries[queue.int])
        }
      }
      let tops = book.roots.map { hasher.top(of: $0) }
      root.write(hasher.hash(book, tops, hasBudgets: engine.hasBudgets))
    }
  }

  // MARK: Self-check

  private static var unitsPerBook: Int { 6 }

  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int {
    let pages = Int(engine.ladder.pages.end + engine.stops.pages.end) - 2
    return 2 * engine.orders.count + pages + Int(engine.extremes.groups.end - 1) + Int(engine.hasher.trie.end - 1)
      + unitsPerBook * Int(engine.books.count)
  }

  /// It also checks the inner nodes of the other parts' tries, since all share one pool.
  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool {
    for (stage, isStops) in [(0, false), (1, true)] where scrub.cursor.stage == stage {
      guard engine.scrubLevels(&scrub.cursor, &scrub.left, stops: isStops, &scrub.damages) else { return false }
      scrub.cursor.enter(stage: stage + 1)
    }
    return scrub.each(stage: 2, 1..<Int(engine.hasher.trie.end)) { engine.hasher.damage(ofNode: UInt32($0)) }
      && scrub.each(stage: 3, 0..<Int(engine.books.count), units: unitsPerBook) { place in
        isSound(UInt32(place), &engine) ? nil : BookDamage(.book, instrument: engine.books[UInt32(place)].dot)
      }
      && scrub.each(stage: 4, 1..<Int(engine.extremes.groups.end)) { group in
        engine.extremes.leaves.isSound(UInt32(group), engine.extremes.groups, engine.books, &engine.hasher)
          ? nil : BookDamage(.terms, of: "a trailing extreme")
      }
  }

  private static func isSound(_ index: UInt32, _ engine: inout MatchingEngine) -> Bool {
    let book = engine.books[index]
    guard engine.areCopiesSound(ofBook: index) else { return false }
    if book.isDirty { return true }
    let tops = book.roots.compactMap { engine.hasher.trie.kept(root: $0.node) }
    return tops.count == book.roots.count && engine.hasher.hash(book, tops, hasBudgets: engine.hasBudgets) == book.hash
  }

  // MARK: Snapshot

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter) {
    writer.append(numbers: UInt64(engine.books.count))
    writer.append((writer.books.take() ?? BooksWriter()).finish(engine))
  }

  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine
  )
    throws(CodecError)
  {
    for _ in 0..<(try reader.readVarint("books", max: UInt64(Limits.instrumentsMax))) {
      try engine.readBook(&reader, withMoney: layout.contains(.money), withProtection: layout.contains(.protection))
    }
  }

  // MARK: Comparison

  /// `BookImage` has the levels.
  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    image.listings = engine.listings
    for book in 0..<engine.books.count { list(book: book, engine, in: &image) }
  }

  static func listSome(
    _ engine: borrowing MatchingEngine, in image: inout LedgerImage, _ cursor: inout ListCursor, _ left: inout Int
  ) -> Bool {
    let (queues, windowStart) = (Queue.allCases, engine.ids.windowStart(at: engine.second))
    while image.isWhole, cursor.done < Int(engine.books.count) * queues.count {
      guard left > 0 else { return false }
      let slot = cursor.slot
      guard slot != noSlot else {
        beginLevel(of: queues[cursor.done % queues.count], UInt32(cursor.done / queues.count), engine, &cursor)
        continue
      }
      image.add(.order, key: engine.orders[slot].dot.slotKey) { add(order: slot, engine, to: &$0) }
      list(namesOf: slot, before: windowStart, engine, in: &image)
      cursor.slot = engine.orders[slot].next
      left -= SliceUnits.listedItem
    }
    return true
  }

  /// Ends the queue if it has no further level.
  private static func beginLevel(
    of queue: Queue, _ book: UInt32, _ engine: borrowing MatchingEngine, _ cursor: inout ListCursor
  ) {
    let level = engine[ofStops: queue.waits].following(price: cursor.ticks, queue.row(of: book), queue.ladderSide)
    guard level != noSlot else { return cursor = ListCursor(done: cursor.done + 1) }
    cursor.ticks = engine[ofStops: queue.waits].pages.price(of: level)
    cursor.slot = engine[ofStops: queue.waits].pages[level].head
  }

  private static func list(book index: UInt32, _ engine: borrowing MatchingEngine, in image: inout LedgerImage) {
    let book = engine.books[index]
    image.add(.market, key: book.dot.slotKey) { item in
      item.add(.lastTradeTicks, book.lastTradeTicks)
      item.add(.hasRules, book.hasRules)
      item.add(.hasTerms, book.hasTerms)
      item.add(.funded, book.money.isFunded)
      item.add(.valueMin, book.money.valueMin)
      item.add(.makerFee, book.money.fees.maker)
      item.add(.takerFee, book.money.fees.taker)
      item.add(.wrongLookup, !engine.books.isFound(index))
      let fields: [ItemField] = [.bid, .ask, .rising, .falling, .trailingBuy, .trailingSell, .held, .ticket, .stalled]
      for queue in Queue.allCases {
        let key = engine[ofStops: queue.waits].address(queue.row(of: index), queue.ladderSide).pointee.bestKey
        item.add(fields[queue.int], key == PriceLadder.noKey ? 0 : PriceLadder.key(key, queue.ladderSide))
      }
    }
    for (kind, side) in [(ItemKind.buyers, Side.buy), (.sellers, .sell)] {
      let tender = engine.books.tender(index, side)
      image.add(kind, key: book.dot.slotKey) { item in
        item.add(.units, tender.stepUnits)
        item.add(.priceMask, tender.priceMask)
        item.add(.assetNumber, tender.asset &+ 1)
        item.add(balance: tender.feeBalance, in: engine.ledger)
      }
    }
    guard !engine.isEmpty(.triggered, of: index) else { return }
    image.add(.turns, key: book.dot.slotKey) { item in
      for (field, word) in zip([ItemField.ticket, .roundEnd, .newestTicket, .reachedTicket, .stamp], book.turns.words) {
        item.add(field, word)
      }
    }
  }

  private static func add(order slot: UInt32, _ engine: borrowing MatchingEngine, to item: inout ItemList) {
    let order = engine.orders[slot]
    item.add(.account, order.account)
    item.add(.flags, order.flags.bits)
    item.add(.levelTicks, engine[ofStops: order.isWaiting].pages.price(of: order.level))
    item.add(.openLots, order.openLots)
    item.add(.filledLots, order.filledLots)
    item.add(balance: order.balance, in: engine.ledger)
    item.add(.wrongLookup, !engine.isFoundByAccount(slot))
    if order.previous == noSlot {
      item.add(.hiddenInLevel, engine[ofStops: order.isWaiting].pages.hiddenLots(order.level))
    }
    guard order.terms != noSlot else { return }
    let terms = engine.orders.terms[order.terms]
    item.add(.displayLots, terms.displayLots)
    item.add(.visibleLots, terms.visibleLots)
    item.add(.expiry, terms.expiry)
    item.add(.stopTicks, terms.stopPriceTicks)
    item.add(.priceTicks, terms.limitTicks)
    item.add(.sinceStamp, terms.sinceStamp)
    item.add(.sinceOrigin, terms.sinceOrigin)
    item.add(.protection, terms.protection.word)
    item.add(.sharesLock, terms.sharesLock)
    item.add(.queued, terms.isQueued)
    item.add(.hasEntered, terms.hasEntered)
    item.add(.reducedLots, terms.reducedLots)
    item.add(.listIgnored, terms.protection.role != nil && !engine.hasSeenLists)
    if let queued = engine.expiries.item(at: terms.expiryIndex) {
      item.add(.awaitedExpiry, queued.expiry)
      item.add(.awaitedOrders, queued.dot)
    }
    guard engine.extremes.isReadable(terms.group) else { return }
    item.add(.extremeTicks, engine.extreme(of: slot))
    item.add(.stopsAtExtreme, engine.extremes[engine.extremes.root(of: terms.group)].members)
    item.add(.triggerIgnored, !engine.isTriggerExpected(slot))
  }

  /// The names that only the order keeps.
  private static func list(
    namesOf slot: UInt32, before windowStart: UInt64, _ engine: borrowing MatchingEngine, in image: inout LedgerImage
  ) {
    let order = engine.orders[slot]
    func add(_ record: UInt32, as kind: ItemKind) {
      guard record != noSlot, engine.ids[record].ordinal < windowStart else { return }
      image.add(kind, key: order.dot.slotKey) { $0.add(engine.ids[record]) }
    }
    if order.terms != noSlot { add(engine.orders.terms[order.terms].secondRecord, as: .secondName) }
    var (record, count) = (order.clientRecord, 0)
    while record != noSlot, count <= Limits.namesPerOrderMax {
      add(record, as: .name)
      (record, count) = (engine.ids[record].nextName, count + 1)
    }
  }
}

extension ItemList {
  /// A link to a balance, by the owner and the asset to which it leads.
  fileprivate mutating func add(balance slot: UInt32, in ledger: borrowing Ledger) {
    guard slot != noSlot else { return }
    add(.balanceOwner, slot < ledger.end ? ledger[slot].account : .max)
    add(.balanceAsset, slot < ledger.end ? ledger[slot].asset &+ 1 : .max)
  }
}
