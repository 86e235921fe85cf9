import Primitives

/// A frozen copy of the books' contents, as the book hash sees them, for comparison with another copy.
package struct BookImage: Sendable {
  package let root: Hash256
  package let books: [(instrument: Dot, lastTradeTicks: Int64)]
  /// The hash of the remembered client order ids and of the cancels that wait for their orders.
  package let ids: Hash256
  package let stones: Hash256
  /// By rising price; those without levels are left out.
  package let queues: [QueueName: [HashedLevel]]
  /// The orders of all levels, or of the requested ones.
  package let orders: [LevelName: [RestingOrder]]
  package let hasAllOrders: Bool
  /// The kept hashes; nil without a ledger.
  package let ledgerHashes: LedgerHashes?
  package let ledger: LedgerImage
  /// Whether `ledger` has the balances and transfers: if the image is raw, or keeps all orders.
  package let isLedgerWhole: Bool

  /// - Parameters:
  ///   - isRaw: hashes every order again instead of using the cached hashes.
  ///   - levels: whose orders are kept; nil for all.
  /// - Complexity: O(levels); O(orders + balances + transfers) if raw or all are kept.
  package init(_ engine: inout MatchingEngine, isRaw: Bool = false, levels: [LevelName]? = nil) {
    var builder = Builder(isRaw: isRaw, levels: levels, namesMax: isRaw || levels == nil ? .max : 0)
    guard let image = builder.build(&engine, unitsMax: .max) else { preconditionFailure("one slice was not enough") }
    self = image
  }

  private init(_ built: Builder, _ ledger: LedgerImage, _ engine: inout MatchingEngine) {
    root = engine.bookHash()
    books = (0..<engine.books.count).map { (engine.books[$0].dot, engine.books[$0].lastTradeTicks) }
    queues = built.queues
    orders = built.orders
    hasAllOrders = built.wanted == nil
    ids = ClientIDsPart.node(&engine)
    stones = NameListsPart.node(&engine)
    ledgerHashes = engine.ledgerHashes()
    isLedgerWhole = ledger.isWhole
    self.ledger = ledger
  }

  /// Copies a book incrementally, in slices.
  ///
  /// The engine MUST be in the same state for every slice. Between slices it may apply entries, if it rolls them back.
  package struct Builder: Sendable {
    private let isRaw: Bool
    fileprivate let wanted: [LevelName]?
    private let namesMax: Int

    fileprivate var queues: [QueueName: [HashedLevel]] = [:]
    fileprivate var orders: [LevelName: [RestingOrder]] = [:]
    /// Counts through all books.
    private var finishedQueues = 0
    /// The levels of the next queue, best first.
    private var levels: [HashedLevel] = []
    private var ledger: LedgerImage?
    private var partsLeft = StateParts.all[...]
    private var cursor = ListCursor()

    /// - Parameter namesMax: client ids and waiting cancels are copied only if there are at most this many.
    package init(isRaw: Bool, levels: [LevelName]?, namesMax: Int) {
      (self.isRaw, wanted, self.namesMax) = (isRaw, levels, namesMax)
    }

    package mutating func restart() { self = Builder(isRaw: isRaw, levels: wanted, namesMax: namesMax) }

    /// - Parameter unitsMax: `SliceUnits`.
    /// - Returns: nil if it needs another slice.
    package mutating func build(_ engine: inout MatchingEngine, unitsMax: Int) -> BookImage? {
      // A copy shows the book as it is. It must not stop the node that it examines.
      let known = engine.latch.damage
      defer { engine.latch.damage = known }
      var left = unitsMax
      // This brings the cached hashes up to date.
      if !isRaw { _ = engine.bookHash() }
      guard copyQueues(engine, &left) else { return nil }
      var items = ledger.take() ?? LedgerImage(emptyFor: engine, isWhole: isRaw || wanted == nil, namesMax: namesMax)
      while let part = partsLeft.first {
        guard left > 0, part.listSome(engine, in: &items, &cursor, &left) else {
          ledger = consume items
          return nil
        }
        let before = items.count
        part.list(engine, in: &items)
        left -= (items.count - before) * SliceUnits.listedItem
        (partsLeft, cursor) = (partsLeft.dropFirst(), ListCursor())
      }
      return BookImage(self, items, &engine)
    }

    /// - Returns: whether all are copied.
    private mutating func copyQueues(_ engine: borrowing MatchingEngine, _ left: inout Int) -> Bool {
      let kinds = BookQueue.allCases
      while finishedQueues < Int(engine.books.count) * kinds.count {
        let (book, kind) = (UInt32(finishedQueues / kinds.count), kinds[finishedQueues % kinds.count])
        guard engine.hashLevels(book, Queue(kind), isRaw: isRaw, into: &levels, &left) else { return false }
        let name = QueueName(engine.books[book].dot, kind)
        let found = engine.byRisingPrice(exchange(&levels, with: []), book, kind)
        if !found.isEmpty { queues[name] = found }
        for level in found {
          let levelName = LevelName(name, priceTicks: level.priceTicks)
          guard wanted?.contains(levelName) ?? true else { continue }
          orders[levelName] = engine.orders(of: name.instrument, kind, priceTicks: level.priceTicks)
        }
        finishedQueues += 1
      }
      return true
    }
  }
}
