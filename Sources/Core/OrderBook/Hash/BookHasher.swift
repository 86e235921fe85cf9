import Primitives

/// Computes the Merkle nodes of the book hash, and caches those that can be reused. `HashTag` lists the kinds of nodes.
struct BookHasher: ~Copyable {
  let sha = SHA256()
  /// Scratch buffers: `input` holds the node that is being hashed, and `block` holds one of its child blocks.
  var input = HashInput()
  var block = HashInput()
  var trie = PriceTrie()
  /// The root, in `trie`, of the trie of account terms (each account's settings, see `AccountTerms`).
  var termsRoot = TrieRoot()
  /// The roots, in `trie`, of one Merkle trie per `NameList`. These lists hold early cancels and per-account records,
  /// and are hashed in blocks.
  var listRoots = InlineArray<4, TrieRoot>(repeating: TrieRoot())
  var blocks = Pool<LevelBlock>(capacity: 64)
  /// The cached hash of the tombstones (cancels that arrived before their orders). Used only before protocol version 4.
  @Checked var cachedTombstonesHash = Hash256.zero
  /// Counts the hashing passes over the books. The background check for memory corruption uses it to notice that the
  /// cached hashes were refreshed between two of its steps.
  var generation: UInt64 = 0
  /// The cached hashes of the blocks of client order ids, oldest first.
  var idBlocks: ContiguousArray<ClientIDBlock> = []
  /// The cached hashes of the buckets of client order ids, oldest first. A bucket holds the ids of one second.
  var idBuckets: ContiguousArray<ClientIDBlock> = []

  @inline(__always) mutating func put(
    _ order: OrderSlot, _ orders: borrowing OrderStore, _ ids: borrowing ClientIDIndex
  ) {
    block.put(order.dot)
    block.put(order.account)
    block.put(order.openLots)
    block.put(order.filledLots)
    let record = order.clientRecord
    let firstAlias = record == noSlot ? noSlot : ids[record].nextName
    block.put(UInt16(truncatingIfNeeded: order.formatBits(orders, ids)))
    if order.terms != noSlot { put(orders.terms[order.terms], order.flags, ids) }
    if record != noSlot {
      block.put(ids[record].id)
      block.put(ids[record].fingerprint)
      if firstAlias != noSlot { put(aliasesFrom: firstAlias, ids) }
    }
  }

  @inline(never) private mutating func put(aliasesFrom newest: UInt32, _ ids: borrowing ClientIDIndex) {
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

  /// The hash of a trie's top node, or zero if the trie is empty.
  mutating func top(of root: TrieRoot) -> Hash256 { trie.hash(root: root.node, &input, sha) }

  /// Rehashes the changed nodes of a trie until the work budget `unitsLeft` runs out, so that a later `top(of:)` has
  /// less to do.
  /// - Returns: whether the trie is up to date.
  mutating func refresh(_ root: TrieRoot, _ unitsLeft: inout Int) -> Bool {
    trie.refresh(root.node, &unitsLeft, &input, sha)
  }

  mutating func damage(ofNode node: UInt32) -> BookDamage? {
    trie.isSound(node, &input, sha) ? nil : BookDamage(.node, priceTicks: Int64(bitPattern: trie.price(of: node)))
  }

  /// The hash of one instrument's book.
  /// - Parameter tops: the top hash of each trie in `Book.roots`, in the same order.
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
        if hasBudgets { input.put(trieTop: top) } else { input.put(book.trails[side].checksum) }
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

  /// Frees the tries of a book that is about to be removed.
  mutating func removeTries(of book: inout Book) {
    for root in book.roots { trie.removeAll(root: root.node) }
    book.tries = Book.noTries
  }

  mutating func removeListTries() {
    for list in NameList.allCases { trie.removeAll(root: exchange(&listRoots[list.int], with: TrieRoot()).node) }
  }
}

extension OrderSlot {
  /// The order's flags as the book hash and snapshots encode them, with extra bits that say which optional fields
  /// follow.
  @inline(__always) func formatBits(_ orders: borrowing OrderStore, _ ids: borrowing ClientIDIndex) -> UInt32 {
    var bits = flags.bits
    if clientRecord != noSlot {
      bits |= HashTag.hasClientID | (ids[clientRecord].nextName != noSlot ? HashTag.hasAliases : 0)
    }
    guard terms != noSlot else { return bits }
    if !orders.terms[terms].protection.isNone { bits |= HashTag.hasProtection }
    if orders.terms[terms].isRenamed { bits |= HashTag.isRenamed }
    if orders.terms[terms].reducedLots != 0 { bits |= HashTag.isReduced }
    return bits
  }
}
