import Primitives

/// Computes the nodes of the book hash and keeps those that may be used again. `HashTag` defines them.
struct BookHasher: ~Copyable {
  let sha = SHA256()
  /// The node being put together; and the block below it.
  var input = HashInput()
  var block = HashInput()
  var trie = PriceTrie()
  /// The terms of accounts, in `trie`.
  var termsRoot = TrieRoot()
  /// Likewise the blocks of each `NameList`.
  var listRoots = InlineArray<4, TrieRoot>(repeating: TrieRoot())
  var blocks = Pool<LevelBlock>(capacity: 64)
  /// Before rules 4.
  @Checked var stonesHash = Hash256.zero
  /// How often the book was hashed: what is kept was last brought up to date then.
  var generation: UInt64 = 0
  /// The cached hashes of the client order ids, oldest first.
  var idBlocks: ContiguousArray<ClientIDBlock> = []
  /// Likewise those of whole seconds.
  var idBuckets: ContiguousArray<ClientIDBlock> = []

  @inline(__always) mutating func put(
    _ order: OrderSlot, _ orders: borrowing OrderStore, _ ids: borrowing ClientIDIndex
  ) {
    block.put(order.dot)
    block.put(order.account)
    block.put(order.openLots)
    block.put(order.filledLots)
    let record = order.clientRecord
    let others = record == noSlot ? noSlot : ids[record].nextName
    block.put(UInt16(truncatingIfNeeded: order.formatBits(orders, ids)))
    if order.terms != noSlot { put(orders.terms[order.terms], order.flags, ids) }
    if record != noSlot {
      block.put(ids[record].id)
      block.put(ids[record].fingerprint)
      if others != noSlot { put(namesFrom: others, ids) }
    }
  }

  @inline(never) private mutating func put(namesFrom newest: UInt32, _ ids: borrowing ClientIDIndex) {
    let start = block.count
    block.put(UInt32(0))
    var count: UInt32 = 0
    var record = newest
    while record != noSlot {
      block.put(ids[record].id.namedDot)
      count += 1
      record = ids[record].nextName
    }
    block.set(count, at: start)
  }

  @inline(never) private mutating func put(_ terms: OrderTerms, _ flags: OrderFlags, _ ids: borrowing ClientIDIndex) {
    if terms.reducedLots != 0 { block.put(terms.reducedLots) }
    if flags.isIceberg {
      block.put(terms.displayLots)
      block.put(terms.visibleLots)
    }
    if flags.timeInForce == .goodTillDate { block.put(terms.expiry) }
    if flags.bits & OrderFlags.waits != 0 {
      block.put(terms.limitTicks)
      block.put(terms.sinceStamp)
      block.put(terms.sinceOrigin)
    }
    if !terms.protection.isNone {
      block.put(terms.protection.word)
      if flags.bits & OrderFlags.waits != 0 { block.put(terms.stopPriceTicks) }
    } else if terms.waitsAfterTrigger {
      block.put(terms.stopPriceTicks)
    }
    if terms.waitsAfterTrigger { block.put(UInt8(terms.hasEntered ? 1 : 0)) }
    guard terms.protection.role != nil || terms.isRenamed else { return }
    block.put(terms.secondRecord == noSlot ? ClientOrderID.none : ids[terms.secondRecord].id)
    if terms.secondRecord != noSlot { block.put(ids[terms.secondRecord].fingerprint) }
  }

  /// The top node of a trie, or zero.
  mutating func top(of root: TrieRoot) -> Hash256 { trie.hash(root: root.node, &input, sha) }

  /// Does a slice of `top`.
  /// - Returns: whether the trie is up to date.
  mutating func refresh(_ root: TrieRoot, _ left: inout Int) -> Bool { trie.refresh(root.node, &left, &input, sha) }

  mutating func damage(ofNode node: UInt32) -> BookDamage? {
    trie.isSound(node, &input, sha) ? nil : BookDamage(.node, priceTicks: Int64(bitPattern: trie.price(of: node)))
  }

  /// - Parameter tops: those of `Book.roots`.
  mutating func hash(_ book: Book, _ tops: [Hash256], hasBudgets: Bool) -> Hash256 {
    let sides = Queue.allCases.map { sideHash($0, book.tries[$0.int].levels, tops[$0.int]) }
    input.put(HashTag.book)
    input.put(book.dot)
    input.put(book.instrument.symbol.low)
    input.put(book.instrument.symbol.high)
    for increment in [book.instrument.tick, book.instrument.lot] {
      input.put(increment.mantissa)
      input.put(increment.scale)
    }
    input.put(book.lastTradeTicks)
    let (usual, protective) = (sides[...Queue.falling.int], sides[Queue.trailingBuys.int...Queue.held.int])
    for side in usual { input.put(side) }
    if book.listing.hasRules { input.put(book.status.rawValue) }
    if let funding = book.instrument.funding {
      input.put(funding.base)
      input.put(funding.quote)
      input.put(funding.makerFee.word)
      input.put(funding.takerFee.word)
      input.put(funding.minNotional.units)
    }
    if !book.terms.isDefault { input.put(record: book.terms) }
    if protective.contains(where: { $0 != .zero }) {
      input.put(HashTag.protectiveQueues)
      for side in protective { input.put(side) }
      for (side, top) in zip(Side.allCases, tops[sides.count...]) {
        if hasBudgets { input.put(topOrWord: top) } else { input.put(book.trails[side].checksum) }
      }
    }
    if sides[Queue.triggered.int] != .zero {
      input.put(HashTag.triggeredQueue)
      input.put(sides[Queue.triggered.int])
      for word in book.turns.words { input.put(word) }
    }
    if sides[Queue.stalled.int] != .zero {
      input.put(HashTag.stalledQueue)
      input.put(sides[Queue.stalled.int])
    }
    return input.hash(with: sha)
  }

  private mutating func sideHash(_ queue: Queue, _ levels: UInt64, _ top: Hash256) -> Hash256 {
    if queue.waits && levels == 0 { return .zero }
    input.put(HashTag.side)
    input.put(queue.rawValue)
    input.put(levels)
    input.put(top)
    return input.hash(with: sha)
  }

  /// The book is about to go.
  mutating func forget(_ book: inout Book) {
    for root in book.roots { trie.removeAll(root: root.node) }
    book.tries = Book.noTries
  }

  mutating func forgetLists() {
    for list in NameList.allCases { trie.removeAll(root: exchange(&listRoots[list.int], with: TrieRoot()).node) }
  }
}

extension OrderSlot {
  /// Its flags as hash and snapshot have them: with bits that say which further fields follow.
  @inline(__always) func formatBits(_ orders: borrowing OrderStore, _ ids: borrowing ClientIDIndex) -> UInt32 {
    var bits = flags.bits
    if clientRecord != noSlot {
      bits |= HashTag.hasName | (ids[clientRecord].nextName != noSlot ? HashTag.hasOtherNames : 0)
    }
    guard terms != noSlot else { return bits }
    if !orders.terms[terms].protection.isNone { bits |= HashTag.hasProtection }
    if orders.terms[terms].isRenamed { bits |= HashTag.isRenamed }
    if orders.terms[terms].reducedLots != 0 { bits |= HashTag.isReduced }
    return bits
  }
}
