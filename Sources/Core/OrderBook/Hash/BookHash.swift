import Primitives

/// The book hash of format 1: a Merkle root over everything that a later result can depend on.
///
/// Its shape is a function of what the book holds, never of how it came to hold it. `docs/internals/formats.md` defines
/// every field. Neither the applied sequences nor the clock are in it: the log's own hashes speak for them.
enum HashTag {
  static let block: UInt8 = 1
  static let level: UInt8 = 2
  static let priceNode: UInt8 = 3
  static let side: UInt8 = 4
  static let book: UInt8 = 5
  static let idBlock: UInt8 = 6
  static let idBucket: UInt8 = 7
  static let ids: UInt8 = 8
  static let stoneBlock: UInt8 = 9
  static let stones: UInt8 = 10
  static let root: UInt8 = 11
  static let balance: UInt8 = 12
  static let balances: UInt8 = 13
  static let transfers: UInt8 = 14
  static let deadlines: UInt8 = 15
  static let accountTerms: UInt8 = 16
  static let terms: UInt8 = 17
  static let lists: UInt8 = 18
  static let balanceSum: UInt8 = 19
  static let protectiveQueues: UInt8 = 20
  static let listParts: UInt8 = 21
  static let triggeredQueue: UInt8 = 22
  static let budget: UInt8 = 23

  static let blockMax = 64
  static let hasName: UInt32 = 2048
  static let hasOtherNames: UInt32 = 4096
  static let hasProtection: UInt32 = 8192
  static let isRenamed: UInt32 = 16_384
  static let dotName: UInt8 = 3
  static let cancelAllName: UInt8 = 4

  /// Does the order or record that `dot` names end its block?
  @inline(__always) static func endsBlock(_ dot: Dot) -> Bool { dot.mix & 15 == 0 }
}

/// The relative costs by which hashing and saving the books are cut into slices.
enum SliceUnits {
  /// Less than they cost. A level needs all of them again after each rollback, so they must fit into one slice.
  static let keptBlocksPerUnit = 8
  static let order = 2
  static let savedLevel = 6
  static let node = 8
  static let level = 16
  static let book = 32
}

extension MatchingEngine {
  /// The hash of what the books hold now. Two engines that applied the same entries have the same one.
  ///
  /// - Complexity: O(k log n) hashes for k levels changed since the last call, and one each for instruments and the
  ///   buckets of client order ids. Only the changed blocks of a long queue are read.
  public mutating func bookHash() -> Hash256 {
    _ = hashBooks(unitsMax: .max)
    let idsHash = hasher.idsHash(ids, second: second)
    ids.unchangedBelow = ids.total
    let stonesHash = listsHash()
    let hashes = (0..<books.count).map { books[$0].hash }
    let ledgerHashes = ledgerHashes()
    let terms = hasher.termsHash(adoption)
    return hasher.rootHash(
      hashes, ids: idsHash, stones: stonesHash, ledger: ledgerHashes, terms: terms, listParts: listPartBytes,
      budget: budgetBytes)
  }

  /// Does a slice of the next `bookHash`: the part that grows with the changed orders. The book may change in between.
  /// - Parameter unitsMax: `SliceUnits`; positive. A slice may exceed them by the kept blocks of one level.
  /// - Returns: whether that part is done.
  package mutating func hashBooks(unitsMax: Int) -> Bool {
    var left = unitsMax
    hasher.generation += 1
    guard hasher.refresh(&ladder, ofStops: false, &books, orders, ids, undoLog, &left),
      hasher.refresh(&stops, ofStops: true, &books, orders, ids, undoLog, &left)
    else { return false }
    for book in 0..<books.count where books[book].isDirty {
      for queue in Queue.allCases {
        guard hasher.trie.refresh(books[book].tries[queue.int].node, &left, &hasher.input, hasher.sha), left > 0 else {
          return false
        }
      }
      let tops = hasher.tops(of: books[book])
      books[book].hash = hasher.hash(books[book], tops)
      books[book].isDirty = false
      left -= SliceUnits.book
    }
    return true
  }

  /// Hashes the new names, transfers and balances if there are many, so that the next `bookHash` is short.
  /// - Parameter least: so many records of a kind are worth it.
  package mutating func hashAhead(least: Int = 2_048) {
    if ids.total - ids.unchangedBelow >= UInt64(least) {
      hasher.keepBlocks(ids)
      ids.unchangedBelow = ids.total
    }
    if transfers.count - transfers.hashedBlocks * HashTag.blockMax >= least { _ = transfers.hash(hasher.sha) }
    // The tries cost several times as much in small steps.
    if !hasher.keepsBalanceTries, ledger.dirtyCount >= 2 * least { refreshBalances() }
  }

  mutating func listsHash() -> Hash256 {
    if hasShares { return hasher.hash(lists, lostBeforeSecond: lostBeforeSecond, isRaw: false) }
    if lists.isDirty {
      hasher.stonesHash = hasher.hash(tombstonesOf: lists)
      hasher.stonesGeneration += 1
      lists.isDirty = false
    }
    return hasher.stonesHash
  }

  /// `bookHash` from the raw fields of every order, with nothing cached: the same value, unless memory was damaged.
  /// - Complexity: O(book).
  public func recomputedBookHash() -> Hash256 {
    var hasher = BookHasher()
    var hashes: [Hash256] = []
    for place in 0..<books.count {
      var book = books[place]
      book.tries = Book.noTries
      for side in Side.allCases { book.trails[side].checksum = recomputedChecksum(ofTrailing: side, in: place) }
      for queue in Queue.allCases {
        for level in hashedLevels(place, queue, isRaw: true) {
          hasher.trie.update(UInt64(level.priceTicks), level.hash, &book.tries[queue.int])
        }
      }
      let tops = hasher.tops(of: book)
      hashes.append(hasher.hash(book, tops))
    }
    let idsHash = hasher.idsHash(ids, second: second)
    let stonesHash =
      hasShares ? hasher.hash(lists, lostBeforeSecond: lostBeforeSecond, isRaw: true) : hasher.hash(tombstonesOf: lists)
    for account in accountTable.changed { hasher.set(accountTable[account], of: account) }
    let terms = hasher.termsHash(adoption)
    return hasher.rootHash(
      hashes, ids: idsHash, stones: stonesHash, ledger: recomputedLedgerHashes(), terms: terms,
      listParts: listPartBytes, budget: budgetBytes)
  }
}
