import Primitives

/// An instrument, and all state of its order book except the orders.
struct Book {
  var dot = Dot.none
  var instrument: Instrument
  var status = TradingStatus.trading
  /// It is funded, has terms or is not trading, so its orders must be admitted.
  var hasRules = false
  /// `terms` are not the default ones.
  var hasTerms = false
  var money = BookMoney()
  /// Price of the last trade, or 0.
  var lastTradeTicks: Int64 = 0
  var terms = TradingTerms()
  /// The kept price tries, by `Queue`.
  var tries = Self.noTries
  /// The hash of this book as of the last `bookHash`, unless dirty.
  var hash = Hash256.zero
  var isDirty = true
  /// By side.
  var trails = InlineArray<2, Trail>(repeating: Trail())
  var turns = Turns()
  /// `listing.hashValue` after its last change. The cached hash cannot serve, since every order invalidates it.
  var listingChecksum = 0

  var listing: Listing {
    var listing = Listing(dot: dot, instrument: instrument, status: status)
    listing.terms = terms
    return listing
  }

  /// The tries of its queues, and then those of its extremes.
  var roots: [TrieRoot] { Queue.allCases.map { tries[$0.int] } + Side.allCases.map { trails[$0].trie } }

  static var noTries: InlineArray<9, TrieRoot> { InlineArray(repeating: TrieRoot()) }
}

/// The root of a price trie (none if the trie is empty), and the number of price levels in the trie.
struct TrieRoot {
  var node: UInt32 = noSlot
  var levels: UInt64 = 0
}

/// The order books of all instruments, in order of definition.
///
/// An open-addressing hash table in raw memory finds a book by the entry id of its definition.
struct BookTable: ~Copyable {
  private var books: Slab<Book>
  private(set) var count: UInt32 = 0
  /// Whether the book found last has rules. It lies in what would be padding.
  var recentHasRules = false
  private var byDot = Slab<UInt32>(capacity: 64)
  private var mask = 63
  /// Caches the last lookup: consecutive orders mostly name the same instrument.
  private var recentDot = Dot.none
  var recentBook: UInt32 = 0

  init() {
    books = Slab(capacity: 4)
  }

  @inline(__always) subscript(book: UInt32) -> Book {
    unsafeAddress { UnsafePointer(books.address(Int(book))) }
    unsafeMutableAddress { books.address(Int(book)) }
  }

  @inline(__always) mutating func find(_ dot: Dot) -> UInt32? {
    if isRecent(dot) { return recentBook }
    return findOther(dot)
  }

  /// Whether `dot` defined the book found last, which is `recentBook`.
  @inline(__always) func isRecent(_ dot: Dot) -> Bool { dot == recentDot && !dot.isNone }

  // Mutating, so that the table is not copied for the call.
  @inline(never) private mutating func findOther(_ dot: Dot) -> UInt32? {
    guard let book = search(dot) else { return nil }
    recentDot = dot
    recentBook = book
    recentHasRules = books[book].hasRules
    return book
  }

  /// As `find`, for queries.
  @inline(__always) func search(_ dot: Dot) -> UInt32? {
    var cell = place(dot)
    while byDot[cell] != 0 {
      if books[byDot[cell] - 1].dot == dot { return byDot[cell] - 1 }
      cell = (cell + 1) & mask
    }
    return nil
  }

  /// Whether `find` returns this book, with the correct `hasRules`.
  func isFound(_ book: UInt32) -> Bool {
    let dot = books[book].dot
    return search(dot) == book && (!isRecent(dot) || recentBook == book && recentHasRules == books[book].hasRules)
  }

  /// The book that has this symbol and is not delisted.
  /// - Complexity: O(books). Only a definition asks.
  func find(_ symbol: Symbol) -> UInt32? {
    (0..<count).first { books[$0].instrument.symbol == symbol && books[$0].status != .delisted }
  }

  /// Sets a book's status, terms, fees and minimum.
  mutating func relist(_ book: UInt32, as listing: Listing) {
    books[book].instrument = listing.instrument
    books[book].status = listing.tradingStatus
    books[book].hasRules = listing.hasRules
    books[book].terms = listing.terms
    books[book].hasTerms = !listing.terms.isDefault
    books[book].isDirty = true
    books[book].listingChecksum = books[book].listing.hashValue
    recentDot = .none
    if let funding = listing.instrument.funding { books[book].money.follow(funding) }
  }

  /// - Precondition: neither the id nor the symbol is in the table.
  mutating func append(_ dot: Dot, _ instrument: Instrument) -> UInt32 {
    if Int(count) * 2 >= mask { widen() }
    let book = count
    count += 1
    books.reserve(Int(count))
    books[book] = Book(dot: dot, instrument: instrument)
    enter(book)
    return book
  }

  /// Takes the newest book back. Nothing entered after it, so its cells can simply be cleared.
  mutating func removeLast() {
    precondition(count > 0, "no book to remove")
    count -= 1
    var cell = place(books[count].dot)
    while byDot[cell] != count + 1 { cell = (cell + 1) & mask }
    byDot[cell] = 0
    recentDot = .none
  }

  private mutating func enter(_ book: UInt32) {
    var cell = place(books[book].dot)
    while byDot[cell] != 0 { cell = (cell + 1) & mask }
    byDot[cell] = book + 1
  }

  private mutating func widen() {
    let capacity = (mask + 1) * 2
    byDot = Slab(capacity: capacity)
    mask = capacity - 1
    for book in 0..<count { enter(book) }
  }

  private func place(_ dot: Dot) -> Int { Int(truncatingIfNeeded: dot.mix) & mask }
}
