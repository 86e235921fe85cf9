import Primitives

/// The self-check of levels and their orders.
///
/// It hashes blocks of orders again from their raw fields, and compares each with the kept hash. A block that has
/// changed since it was hashed waits for the next pass, but its sums and links are still checked.
///
/// A long level takes several slices. If it changes meanwhile, its sums wait for a later pass. The book hash also
/// covers the order count and the total quantity, but not the sum of the hidden quantities.
extension MatchingEngine {
  /// One pass over sums, links and the index alone, without a hash: whether the book may be walked at all. Sums and
  /// quantities that are wrong are not reported.
  /// - Complexity: O(orders) in one go.
  public func scrubLinks(_ cursor: inout ScrubCursor, _ damages: inout [BookDamage]) {
    for isStops in [false, true] {
      let end = read(isStops) { $0.end } * LevelPages.width
      for level in LevelPages.width..<max(LevelPages.width, end) {
        guard marks(level, isStops) & LevelMark.ofBoth(LevelMark.occupied) != 0 else { continue }
        guard let (kind, _) = structureDamage(level, isStops) else { continue }
        switch kind {
        case .links, .index, .terms: return damages.append(damage(kind, level, isStops))
        case .orders, .sum, .level, .node, .book, .names, .tombstones, .balances, .transfers: break
        }
      }
    }
    cursor.skip()
  }

  // MARK: Levels

  /// - Returns: whether all levels of the ladder are done.
  mutating func scrubLevels(
    _ cursor: inout ScrubCursor, _ left: inout Int, stops isStops: Bool, _ damages: inout [BookDamage]
  ) -> Bool {
    let end = Int(read(isStops) { $0.end }) * Int(LevelPages.width)
    if cursor.place < Int(LevelPages.width) { cursor.place = Int(LevelPages.width) }
    while left > 0, cursor.place < end, damages.count < Scrub.damagesMax {
      let level = UInt32(cursor.place)
      let walk = cursor.walk.take()
      if level % LevelPages.width == 0 {
        left -= 1
        guard read(isStops, { $0[page: level / LevelPages.width].isUsed }) else {
          // An order that comes back to a level, by undo, finds what lies here.
          for rest in level..<level + LevelPages.width where !isEmpty(rest, isStops) {
            damages.append(BookDamage(.sum))
          }
          cursor.place += Int(LevelPages.width)
          continue
        }
        if !read(isStops, { $0[page: level / LevelPages.width].isSound }) {
          damages.append(BookDamage(.level, of: "the price of a level").guarded(true))
        }
      }
      scrubLevel(level, isStops, walk, &cursor, &left, &damages)
      if cursor.inner == 0, cursor.walk == nil { cursor.place += 1 }
    }
    return cursor.place >= end
  }

  /// As the subscript, which would allocate for every level that is checked.
  @inline(__always) func read<Value>(_ isStops: Bool, _ body: (borrowing LevelPages) -> Value) -> Value {
    isStops ? body(stops.pages) : body(ladder.pages)
  }

  private func isEmpty(_ level: UInt32, _ isStops: Bool) -> Bool {
    read(isStops) {
      $0[level].count == 0 && $0[level].head == noSlot && $0[level].total == 0 && $0.hiddenLots(level) == 0
        && $0.areTotalsSound(level)
    }
  }

  private func marks(_ level: UInt32, _ isStops: Bool) -> UInt32 { read(isStops) { $0.marks(of: level) } }

  /// The book and the queue of a level that has orders. The book may not be there.
  private func place(of level: UInt32, _ isStops: Bool) -> (book: UInt32, queue: Queue) {
    let side: Side = read(isStops) { $0.isOccupied(level, .buy) } ? .buy : .sell
    return Queue.place(ofRow: read(isStops) { $0.row(of: level) }, side, ofStops: isStops)
  }

  /// Describes damage to a level for a report.
  func damage(
    _ kind: BookDamage.Kind, _ level: UInt32, _ isStops: Bool, _ named: [Dot] = []
  ) -> BookDamage {
    let isOccupied = marks(level, isStops) & LevelMark.ofBoth(LevelMark.occupied) != 0
    let (book, queue) = place(of: level, isStops)
    let side: Side = [.bids, .rising, .trailingBuys].contains(queue) ? .buy : .sell
    return BookDamage(
      kind, instrument: book < books.count ? books[book].dot : .none,
      side: (isStops || isOccupied) && queue != .held && !queue.isAfterTrigger ? side : nil,
      priceTicks: queue.isByPrice ? read(isStops) { $0.price(of: level) } : 0, orders: named)
  }

  private mutating func scrubLevel(
    _ level: UInt32, _ isStops: Bool, _ begun: LevelWalk?, _ cursor: inout ScrubCursor, _ left: inout Int,
    _ damages: inout [BookDamage]
  ) {
    let marks = self.marks(level, isStops)
    let isOccupied = marks & LevelMark.ofBoth(LevelMark.occupied) != 0
    let isDirty = marks & LevelMark.ofBoth(LevelMark.dirty) != 0
    if !isOccupied {
      cursor.inner = 0
      if !isEmpty(level, isStops) { damages.append(damage(.links, level, isStops)) }
      return
    }
    var block = UInt32(truncatingIfNeeded: cursor.inner)
    if cursor.inner == 0 {
      left -= 1
      var walk = begun ?? LevelWalk(countMax: read(isStops) { $0[level].count })
      if let (kind, slot) = walkSome(level, isStops, &walk, &left) {
        let named = slot != noSlot && slot < orders.slotsEnd ? [orders[slot].dot] : []
        let isGuarded = !named.isEmpty && orders.damage(of: slot) != nil || !read(isStops) { $0.areTotalsSound(level) }
        return damages.append(damage(kind, level, isStops, named).guarded(isGuarded))
      }
      guard walk.isDone else { return cursor.walk = walk }
      block = read(isStops) { $0.firstBlock(level) }
      cursor.generation = hasher.generation
      cursor.steps = 0
    } else if !isBlock(block, of: level, isStops) {
      // It has changed since the last call.
      cursor.inner = 0
      return
    }
    var isPassing = false
    while block != noSlot {
      guard left > 0 else {
        cursor.inner = Int(block)
        return
      }
      cursor.steps += 1
      // More steps than blocks: the chain goes in a circle. Or the queue was hashed meanwhile, and moves on as fast as
      // it is looked at: then what is left of it is for the next time.
      isPassing = cursor.steps > hasher.blocks.end && cursor.generation != hasher.generation
      if isPassing { break }
      guard block < hasher.blocks.end, cursor.steps <= hasher.blocks.end else {
        cursor.inner = 0
        return damages.append(damage(.links, level, isStops))
      }
      if hasher.blocks[block].first != noSlot, hasher.blocks[block].isDirty == 0 {
        let (isSame, count) = isBlockSound(block)
        left -= max(1, count)
        if !isSame {
          cursor.inner = 0
          return damages.append(damage(.orders, level, isStops, dots(ofBlock: block)))
        }
      } else {
        left -= 1
      }
      block = hasher.blocks[block].next
    }
    // If the book was hashed meanwhile, this may be another level. For an endless chain, the level's hash decides.
    let isSame = cursor.generation == hasher.generation
    cursor.inner = 0
    guard !isDirty, isSame || isPassing, read(isStops, { $0.row(of: level) }) != LevelPages.noRow else { return }
    if !isLevelSound(level, isStops, &left) { damages.append(damage(.level, level, isStops)) }
  }

  /// Checks the links and sums of a level, or a slice of a long one.
  private func walkSome(
    _ level: UInt32, _ isStops: Bool, _ walk: inout LevelWalk, _ left: inout Int
  ) -> (BookDamage.Kind, UInt32)? {
    let before = walk.count
    defer { left -= Int(walk.count - before) / LevelWalk.ordersPerUnit }
    guard walk.countMax > LevelWalk.ordersAtOnce else { return structureDamage(level, isStops, &walk, ordersMax: .max) }
    let hash = marks(level, isStops) & LevelMark.ofBoth(LevelMark.dirty) == 0 ? keptHash(level, isStops) : nil
    if walk.slot == noSlot {
      walk.hash = hash
    } else {
      if hash == nil || hash != walk.hash { walk.isExact = false }
      // If that order has left, the rest of the level waits for the next pass.
      let order = orders[walk.slot]
      walk.isDone = index.soundSlot(of: walk.dot) != walk.slot || order.level != level || order.isWaiting != isStops
      if walk.isDone { return nil }
    }
    let units = max(1, min(left, Int(walk.countMax)))
    return structureDamage(level, isStops, &walk, ordersMax: units * LevelWalk.ordersPerUnit)
  }

  /// Whether a block is one of this level still: a call may have ended within a long one.
  private func isBlock(_ block: UInt32, of level: UInt32, _ isStops: Bool) -> Bool {
    guard block < hasher.blocks.end else { return false }
    let first = hasher.blocks[block].first
    guard first != noSlot, first < orders.slotsEnd else { return false }
    let order = orders[first]
    return order.block == block && order.level == level && order.isWaiting == isStops
      && index.soundSlot(of: order.dot) == first
  }

  private func dots(ofBlock block: UInt32) -> [Dot] {
    var found: [Dot] = []
    var slot = hasher.blocks[block].first
    while slot != noSlot, slot < orders.slotsEnd, found.count < HashTag.blockMax {
      found.append(orders[slot].dot)
      if slot == hasher.blocks[block].last { break }
      slot = orders[slot].next
    }
    return found
  }

  /// Whether the orders of a block that has not changed give its kept hash, and agree with their copies.
  private mutating func isBlockSound(_ block: UInt32) -> (isSame: Bool, orders: Int) {
    let kept = hasher.blocks[block]
    hasher.block.put(HashTag.block)
    hasher.block.put(UInt32(0))
    var count = 0
    var slot = kept.first
    var isWhole = false
    while slot != noSlot, slot < orders.slotsEnd, count < HashTag.blockMax, areExtrasSound(slot),
      areCopiesSound(ofOrder: slot)
    {
      hasher.put(orders[slot], orders, ids)
      count += 1
      if slot == kept.last {
        isWhole = true
        break
      }
      slot = orders[slot].next
    }
    hasher.block.set(UInt32(count), at: 1)
    let hash = hasher.block.hash(with: hasher.sha)
    return (isWhole && hash == kept.hash, count)
  }

  /// Whether everything that an order names may be read.
  private func areExtrasSound(_ slot: UInt32) -> Bool {
    let order = orders[slot]
    guard order.terms < orders.terms.end, order.balance < ledger.end,
      order.balance == noSlot || ledger[order.balance].account == order.account, areLinksOfTermsSound(slot)
    else { return false }
    guard order.clientRecord != noSlot else { return true }
    var record = order.clientRecord
    for _ in 0...Limits.namesPerOrderMax {
      guard record < ids.recordsEnd else { return false }
      record = ids[record].nextName
      if record == noSlot { return true }
    }
    return false
  }

  /// Whether the second record and the extreme that an order's terms name may be read.
  func areLinksOfTermsSound(_ slot: UInt32) -> Bool {
    guard orders[slot].terms != noSlot else { return true }
    let terms = orders.terms.address(orders[slot].terms)
    let tracks =
      orders[slot].isWaiting && orders[slot].level / LevelPages.width < stops.pages.end
      && queue(ofWaiting: slot).isTrailing
    return terms.pointee.secondRecord < ids.recordsEnd
      && (tracks ? extremes.isReadable(terms.pointee.group) : terms.pointee.group == noSlot)
  }

  private mutating func isLevelSound(_ level: UInt32, _ isStops: Bool, _ left: inout Int) -> Bool {
    let ticks = read(isStops) { $0.price(of: level) }
    let value = read(isStops) { $0[level] }
    hasher.putLevel(ticks, orders: value.count, total: value.total)
    var blocks: UInt32 = 0
    var block = read(isStops) { $0.firstBlock(level) }
    while block != noSlot, block < hasher.blocks.end, blocks <= value.count {
      hasher.input.put(hasher.blocks[block].hash)
      blocks += 1
      if blocks % 16 == 0 { left -= 1 }
      block = hasher.blocks[block].next
    }
    hasher.input.set(blocks, at: BookHasher.blockCountOffset)
    let hash = hasher.input.hash(with: hasher.sha)
    return keptHash(level, isStops) == hash
  }

  private func keptHash(_ level: UInt32, _ isStops: Bool) -> Hash256? {
    let (book, queue) = place(of: level, isStops)
    guard book < books.count else { return nil }
    let ticks = read(isStops) { $0.price(of: level) }
    return hasher.trie.soundLeaf(UInt64(bitPattern: ticks), root: books[book].tries[queue.int].node)
  }

  /// The first thing that does not fit in a level's queue, and the order that has it.
  /// - Complexity: O(orders of the level), without a hash.
  func structureDamage(_ level: UInt32, _ isStops: Bool) -> (BookDamage.Kind, UInt32)? {
    var walk = LevelWalk(countMax: read(isStops) { $0[level].count })
    return structureDamage(level, isStops, &walk, ordersMax: .max)
  }

  private func structureDamage(
    _ level: UInt32, _ isStops: Bool, _ walk: inout LevelWalk, ordersMax: Int
  ) -> (BookDamage.Kind, UInt32)? {
    let value = read(isStops) { $0[level] }
    let side: Side = read(isStops) { $0.isOccupied(level, .buy) } ? .buy : .sell
    let ticks = read(isStops) { $0.price(of: level) }
    let before = walk.count
    var slot = walk.slot == noSlot ? value.head : orders[walk.slot].next
    while slot != noSlot, walk.isExact || walk.count < walk.countMax {
      guard walk.count - before < ordersMax else { return nil }
      guard slot < orders.slotsEnd, walk.count < walk.countMax else { return (.links, walk.slot) }
      let order = orders[slot]
      guard order.previous == walk.slot, order.level == level, order.isWaiting == isStops,
        side == (isStops ? queue(ofWaiting: slot).ladderSide : order.side), areExtrasSound(slot)
      else { return (.links, slot) }
      guard index.soundSlot(of: order.dot) == slot else { return (.index, slot) }
      if let kind = orders.damage(of: slot) { return (kind, slot) }
      guard order.openLots > 0, order.filledLots >= 0 else { return (.orders, slot) }
      guard areTermsSound(slot, order, ticks) else { return (.terms, slot) }
      walk.total &+= UInt128(truncatingIfNeeded: order.openLots)
      if !isStops, order.terms != noSlot, order.flags.isIceberg {
        walk.hidden &+= UInt128(truncatingIfNeeded: order.openLots &- orders.terms[order.terms].visibleLots)
      }
      (walk.slot, walk.dot, walk.count) = (slot, order.dot, walk.count + 1)
      slot = order.next
    }
    walk.isDone = true
    guard slot != noSlot || walk.slot == value.tail else { return (.links, walk.slot) }
    guard read(isStops, { $0.areTotalsSound(level) }) else { return (.sum, noSlot) }
    guard walk.isExact else { return nil }
    guard walk.count == value.count, walk.total == value.total,
      walk.hidden == read(isStops, { $0.hiddenLots(level) }),
      read(isStops, { $0.isCounted(level / LevelPages.width) })
    else { return (.sum, noSlot) }
    return nil
  }

  private func areTermsSound(_ slot: UInt32, _ order: OrderSlot, _ ticks: Int64) -> Bool {
    let isDated = order.packed >> 20 & 12 == UInt32(TimeInForce.goodTillDate.rawValue) << 2
    let needs = order.isWaiting || order.flags.isIceberg || isDated || !protection(of: slot).isNone || isRenamed(slot)
    guard needs == (order.terms != noSlot) else { return false }
    guard needs else { return true }
    let terms = orders.terms[order.terms]
    guard (terms.expiry != 0) == isDated, !order.isWaiting || belongs(slot, at: ticks) else { return false }
    if isDated, !expiries.holds(slot, at: terms.expiryIndex, expiry: terms.expiry) { return false }
    guard order.flags.isIceberg, !order.isWaiting else { return true }
    return terms.visibleLots > 0 && terms.visibleLots <= min(terms.displayLots, order.openLots)
  }

  /// Whether a waiting order is in the queue and at the level that its terms say.
  private func belongs(_ slot: UInt32, at ticks: Int64) -> Bool {
    let (side, terms, queue) = (orders[slot].side, orders.terms[orders[slot].terms], queue(ofWaiting: slot))
    guard terms.isQueued == (queue == .triggered) else { return false }
    if terms.isQueued { return orders[slot].flags.isStop || terms.protection.role?.isHeldAtFirst == true }
    guard terms.hasEntered == (queue == .stalled) else { return false }
    if queue == .stalled { return orders[slot].flags.isStop && ticks == Queue.onlyLevelTicks }
    if queue == .held { return terms.protection.role?.isHeldAtFirst == true && ticks == Queue.onlyLevelTicks }
    guard queue.isTrailing else {
      return queue == Queue(rises: terms.protection.waitsForRise(side)) && terms.stopPriceTicks == ticks
    }
    return queue == Queue(trailing: side) && terms.protection.trailingBasisPoints == ticks
      && extremes.isSound(terms.group)
  }
}
