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
  var blocks = Pool<LevelBlock>(capacity: 64)
  var stonesHash = Hash256.zero
  /// How often the tombstones were hashed: each time they had changed.
  var stonesGeneration: UInt64 = 0
  /// How often the book was hashed: what is kept was last brought up to date then.
  var generation: UInt64 = 0
  /// The hash input of the tombstones' blocks, while they are checked incrementally.
  var stones = HashInput()
  /// The cached hashes of the client order ids, oldest first.
  var idBlocks: ContiguousArray<ClientIDBlock> = []
  /// Likewise those of whole seconds.
  var idBuckets: ContiguousArray<ClientIDBlock> = []
  /// False once the adoption of rules 4 can no longer be rolled back.
  var keepsBalanceTries = true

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
    } else if terms.isQueued {
      block.put(terms.stopPriceTicks)
    }
    guard terms.protection.role != nil || terms.isRenamed else { return }
    block.put(terms.secondRecord == noSlot ? ClientOrderID.none : ids[terms.secondRecord].id)
    if terms.secondRecord != noSlot { block.put(ids[terms.secondRecord].fingerprint) }
  }

  /// The top node of each queue's kept trie, or zero.
  mutating func tops(of book: Book) -> [Hash256] {
    Queue.allCases.map { trie.hash(root: book.tries[$0.int].node, &input, sha) }
  }

  mutating func hash(_ book: Book, _ tops: [Hash256]) -> Hash256 {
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
      for side in Side.allCases { input.put(book.trails[side].checksum) }
    }
    if sides[Queue.triggered.int] != .zero {
      input.put(HashTag.triggeredQueue)
      input.put(sides[Queue.triggered.int])
      for word in book.turns.words { input.put(word) }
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

  mutating func rootHash(
    _ books: [Hash256], ids: Hash256, stones: Hash256, ledger: LedgerHashes?, terms: Hash256?, listParts: [UInt8]?,
    budget: [UInt8]?
  ) -> Hash256 {
    input.put(HashTag.root)
    input.put(UInt32(books.count))
    for hash in books + [ids, stones] { input.put(hash) }
    if let ledger {
      for hash in [ledger.balances, ledger.transfers, ledger.deadlines] { input.put(hash) }
    }
    if let terms { input.put(terms) }
    for case (let tag, let bytes?) in [(HashTag.listParts, listParts), (HashTag.budget, budget)] {
      input.put(tag)
      for byte in bytes { input.put(byte) }
    }
    return input.hash(with: sha)
  }

  /// The lists under rules 4. One account can keep a million tombstones changing, so only checksums are hashed.
  /// - Parameter isRaw: computes the checksums again.
  mutating func hash(_ lists: borrowing NameLists, lostBeforeSecond: UInt64, isRaw: Bool) -> Hash256 {
    input.put(HashTag.lists)
    for list in NameList.allCases {
      input.put(UInt64(lists[list].count))
      input.put(isRaw ? lists.recomputedChecksum(of: list) : lists[list].checksum)
    }
    input.put(lostBeforeSecond)
    return input.hash(with: sha)
  }

  /// Before rules 4.
  /// - Complexity: O(tombstones).
  mutating func hash(tombstonesOf lists: borrowing NameLists) -> Hash256 {
    let tombstones = lists[.tombstones]
    input.put(HashTag.stones)
    input.put(UInt64(tombstones.count))
    input.put(UInt32((tombstones.count + HashTag.blockMax - 1) / HashTag.blockMax))
    var left = tombstones.count
    var stone = tombstones.oldest
    while left > 0 {
      let inBlock = min(left, HashTag.blockMax)
      block.put(HashTag.stoneBlock)
      block.put(UInt32(inBlock))
      for _ in 0..<inBlock {
        put(lists[stone])
        stone = lists[stone].next
      }
      input.put(block.hash(with: sha))
      left -= inBlock
    }
    return input.hash(with: sha)
  }

  mutating func put(_ stone: ListRecord) {
    block.put(stone.second)
    block.put(stone.account)
    block.put(stone.dot)
    block.put(stone.id)
  }

  /// The book is about to go.
  mutating func forget(_ book: inout Book) {
    for queue in Queue.allCases { trie.removeAll(root: book.tries[queue.int].node) }
    book.tries = Book.noTries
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
    return bits
  }
}
