import Primitives

/// Hashes price levels. A level's queue of orders is split into blocks, and the hashes of unchanged blocks are cached.
extension BookHasher {
  /// Hashes one block of a price level's orders, beginning with the order in `slot`. Unless `block` is `noSlot`, also
  /// records in each order that it belongs to the cache entry `block`.
  /// - Returns: the block's hash, its last order, the order after it, whether it is closed to further orders, and its
  ///   number of orders.
  private mutating func hashBlock(
    _ slot: UInt32, assigningTo block: UInt32, _ orders: borrowing OrderStore,
    _ ids: borrowing ClientIDIndex
  ) -> (hash: Hash256, last: UInt32, next: UInt32, isClosed: Bool, count: Int) {
    self.block.put(HashTag.block)
    self.block.put(UInt32(0))
    var count = 0
    var current = slot
    while true {
      let order = orders.address(current)
      if block != noSlot { order.pointee.block = block }
      put(order.pointee, orders, ids)
      count += 1
      let next = order.pointee.next
      let isClosed = count == HashTag.blockMax || HashTag.endsBlock(order.pointee.dot)
      if isClosed || next == noSlot {
        self.block.set(UInt32(count), at: 1)
        return (self.block.hash(with: sha), current, next, isClosed, count)
      }
      current = next
    }
  }

  mutating func putLevel(_ ticks: Int64, orders: UInt32, total: UInt128) {
    input.put(HashTag.level)
    input.put(UInt64(ticks))
    input.put(UInt64(orders))
    input.put(total)
    input.put(UInt32(0))
  }
  static var blockCountOffset: Int { 33 }

  /// Computes a level's hash from its orders alone, without the cache.
  /// - Complexity: O(orders of the level).
  mutating func recomputedLevelHash(
    _ level: UInt32, _ pages: borrowing LevelPages, _ orders: borrowing OrderStore,
    _ ids: borrowing ClientIDIndex
  ) -> Hash256 {
    var total: UInt128 = 0
    var count: UInt32 = 0
    var slot = pages[level].head
    while slot != noSlot {
      // Use wrapping arithmetic, so that a corrupted quantity changes the hash instead of crashing the process.
      total &+= UInt128(truncatingIfNeeded: orders[slot].openLots)
      count += 1
      slot = orders[slot].next
    }
    putLevel(pages.price(of: level), orders: count, total: total)
    var blocks: UInt32 = 0
    slot = pages[level].head
    while slot != noSlot {
      let hashed = hashBlock(slot, assigningTo: noSlot, orders, ids)
      input.put(hashed.hash)
      blocks += 1
      slot = hashed.next
    }
    input.set(blocks, at: Self.blockCountOffset)
    return input.hash(with: sha)
  }

  /// Computes a price level's hash from the cached hashes of its blocks of orders. Rehashes the blocks that changed,
  /// and caches the results.
  /// - Returns: nil if the work budget `unitsLeft` ran out. The blocks that were hashed so far stay cached.
  /// - Complexity: O(blocks of the level + orders in blocks that changed).
  private mutating func levelHash(
    _ level: UInt32, _ pages: inout LevelPages, _ orders: borrowing OrderStore,
    _ ids: borrowing ClientIDIndex, _ unitsLeft: inout Int
  ) -> Hash256? {
    putLevel(pages.price(of: level), orders: pages[level].count, total: pages[level].total)
    var count: UInt32 = 0
    var slot = pages[level].head
    var block = pages.firstBlock(level)
    var previous = noSlot
    while slot != noSlot {
      block = dropEmpty(block)
      let cached: UInt32
      if block != noSlot, blocks[block].first == slot, isCurrent(block, orders) {
        cached = block
        block = dropEmpty(blocks[cached].next)
        slot = block != noSlot ? blocks[block].first : orders[blocks[cached].last].next
      } else if unitsLeft <= 0, previous != noSlot {
        blocks[previous].next = block
        input.removeAll()
        return nil
      } else {
        // Allocate a new cache entry instead of overwriting the stale one. The new block may cover fewer orders, and if
        // the work budget runs out, the remaining orders must still belong to the stale entry.
        cached = blocks.insert(LevelBlock())
        let hashed = hashBlock(slot, assigningTo: cached, orders, ids)
        unitsLeft -= hashed.count * SliceUnits.order
        blocks[cached] = LevelBlock(
          hash: hashed.hash, first: slot, last: hashed.last, isClosed: hashed.isClosed ? 1 : 0)
        block = dropAbsorbed(block, by: cached, before: hashed.next, orders)
        slot = hashed.next
      }
      if previous == noSlot { pages.setFirstBlock(level, cached) } else { blocks[previous].next = cached }
      previous = cached
      input.put(blocks[cached].hash)
      count += 1
    }
    release(block)
    if previous == noSlot { pages.setFirstBlock(level, noSlot) } else { blocks[previous].next = noSlot }
    unitsLeft -= Int(count) / SliceUnits.cachedBlocksPerUnit
    input.set(count, at: Self.blockCountOffset)
    return input.hash(with: sha)
  }

  /// Whether the block's cached hash is still valid: none of its orders has changed, and no new order can have joined
  /// it.
  private func isCurrent(_ block: UInt32, _ orders: borrowing OrderStore) -> Bool {
    blocks[block].isDirty == 0 && (blocks[block].isClosed == 1 || orders[blocks[block].last].next == noSlot)
  }

  /// Frees the empty blocks at the start of the list that begins with `block`, and returns the first block that has
  /// orders.
  private mutating func dropEmpty(_ block: UInt32) -> UInt32 {
    var block = block
    while block != noSlot, blocks[block].first == noSlot {
      let next = blocks[block].next
      blocks.release(block)
      block = next
    }
    return block
  }

  /// Cleans up the cache after the rehashed block `cached` has taken over all orders before `next`. Frees the old
  /// blocks that lost all their orders, and marks a block that lost only some of them as dirty.
  private mutating func dropAbsorbed(
    _ start: UInt32, by cached: UInt32, before next: UInt32, _ orders: borrowing OrderStore
  ) -> UInt32 {
    var block = dropEmpty(start)
    while block != noSlot, orders[blocks[block].first].block == cached {
      if next != noSlot, orders[next].block == block {
        blocks[block].first = next
        blocks[block].isDirty = 1
        return block
      }
      blocks[block].first = noSlot
      block = dropEmpty(block)
    }
    return block
  }

  private mutating func release(_ block: UInt32) {
    var block = block
    while block != noSlot {
      let next = blocks[block].next
      blocks.release(block)
      block = next
    }
  }

  mutating func releaseBlocks(_ level: UInt32, _ pages: inout LevelPages) {
    let first = pages.firstBlock(level)
    if first == noSlot { return }
    release(first)
    pages.setFirstBlock(level, noSlot)
  }
}

extension BookHasher {
  /// Rehashes the price levels that have changed, and updates their leaves in each book's Merkle trie of prices, until
  /// the work budget `unitsLeft` runs out.
  /// - Returns: whether no dirty level remains.
  mutating func refresh(
    _ ladder: inout PriceLadder, ofStops: Bool, _ books: inout BookTable, _ orders: borrowing OrderStore,
    _ ids: borrowing ClientIDIndex, _ undoLog: borrowing UndoLog, _ unitsLeft: inout Int
  ) -> Bool {
    while let level = ladder.pages.newestDirty {
      guard unitsLeft > 0 else { return false }
      let (row, marks) = (ladder.pages.row(of: level), ladder.pages.marks(of: level))
      if marks & LevelMark.ofBoth(LevelMark.occupied) == 0 { releaseBlocks(level, &ladder.pages) }
      for side in Side.allCases where marks & LevelMark.of(LevelMark.dirty, side) != 0 {
        let isOccupied = marks & LevelMark.of(LevelMark.occupied, side) != 0
        let hash = isOccupied ? levelHash(level, &ladder.pages, orders, ids, &unitsLeft) : nil
        if isOccupied, hash == nil { return false }
        if row == LevelPages.noRow { continue }
        let (book, queue) = Queue.place(ofRow: row, side, ofStops: ofStops)
        books[book].isDirty = true
        trie.update(UInt64(ladder.pages.price(of: level)), hash, &books[book].tries[queue.int])
      }
      unitsLeft -= SliceUnits.level
      ladder.pages.dropDirty()
      ladder.unmarked(level / LevelPages.width, undoLog)
    }
    return true
  }
}
