import Primitives

/// One of the four queues of levels that an instrument's book has, as the book hash numbers them.
public enum BookQueue: UInt8, Hashable, Sendable, CaseIterable {
  case bids = 0
  case asks = 1
  case buyStops = 2
  case sellStops = 3
  /// The side of its orders.
  public var side: Side { self == .bids || self == .buyStops ? .buy : .sell }
  public var isOfStops: Bool { self == .buyStops || self == .sellStops }
  var int: Int { Int(rawValue) }

  /// The book and the queue of one side of a ladder's row.
  static func place(ofRow row: UInt32, _ side: Side, ofStops: Bool) -> (book: UInt32, queue: BookQueue) {
    if ofStops { return (row / 2, row % 2 == 0 ? .buyStops : .sellStops) }
    return (row, side == .buy ? .bids : .asks)
  }
}

/// A level: what the book hash has of its orders, and what is kept beside them and follows from them.
public struct HashedLevel: Hashable, Sendable {
  public var priceTicks: Int64
  /// As they are counted there.
  public var orders: Int
  /// The kept sum of their open quantities: readers are told this one.
  public var sumLots: UInt128
  /// Over the orders.
  public var hash: Hash256
  public init(priceTicks: Int64, orders: Int, sumLots: UInt128, hash: Hash256) {
    self.priceTicks = priceTicks
    self.orders = orders
    self.sumLots = sumLots
    self.hash = hash
  }
}

/// A queue of levels, of whichever instrument.
public struct QueueName: Hashable, Comparable, Sendable {
  public let instrument: Dot
  public let kind: BookQueue
  public init(_ instrument: Dot, _ kind: BookQueue) {
    self.instrument = instrument
    self.kind = kind
  }

  public static func < (left: QueueName, right: QueueName) -> Bool {
    left.instrument == right.instrument ? left.kind.rawValue < right.kind.rawValue : left.instrument < right.instrument
  }
}

public struct LevelName: Hashable, Comparable, Sendable {
  public let queue: QueueName
  public let priceTicks: Int64
  public init(_ queue: QueueName, priceTicks: Int64) {
    self.queue = queue
    self.priceTicks = priceTicks
  }

  public static func < (left: LevelName, right: LevelName) -> Bool {
    left.queue == right.queue ? left.priceTicks < right.priceTicks : left.queue < right.queue
  }
}

/// A frozen copy of the books' contents, as the book hash sees them, for comparison with another copy.
#if RIALTO_DEPENDENCY
  @available(*, deprecated, message: "internal to Rialto; use RialtoClient")
#endif
public struct BookImage: Sendable {
  public let root: Hash256
  public let books: [(instrument: Dot, lastTradeTicks: Int64)]
  /// The hash of the remembered client order ids and of the cancels that wait for their orders.
  public let ids: Hash256
  public let stones: Hash256
  /// By rising price; those without levels are left out.
  public let queues: [QueueName: [HashedLevel]]
  /// The orders of all levels, or of the requested ones.
  public let orders: [LevelName: [RestingOrder]]
  public let hasAllOrders: Bool
  /// The kept hashes; nil without a ledger.
  public let ledgerHashes: LedgerHashes?
  public let ledger: LedgerImage
  /// Whether `ledger` has the balances and transfers: if the image is raw, or keeps all orders.
  public let isLedgerWhole: Bool

  /// - Parameters:
  ///   - isRaw: hashes every order again instead of using the cached hashes.
  ///   - levels: whose orders are kept; nil for all.
  /// - Complexity: O(levels log levels); O(orders + balances + transfers) if raw or all are kept.
  public init(_ engine: inout MatchingEngine, isRaw: Bool = false, levels: [LevelName]? = nil) {
    var queues: [QueueName: [HashedLevel]] = [:]
    var orders: [LevelName: [RestingOrder]] = [:]
    root = engine.bookHash()
    books = (0..<engine.books.count).map { (engine.books[$0].dot, engine.books[$0].lastTradeTicks) }
    for book in books {
      for kind in BookQueue.allCases {
        let name = QueueName(book.instrument, kind)
        let found = engine.hashedLevels(of: book.instrument, kind, isRaw: isRaw)
        if found.isEmpty { continue }
        queues[name] = found
        for level in found {
          let levelName = LevelName(name, priceTicks: level.priceTicks)
          guard levels?.contains(levelName) ?? true else { continue }
          orders[levelName] = engine.orders(of: book.instrument, kind, priceTicks: level.priceTicks)
        }
      }
    }
    self.queues = queues
    self.orders = orders
    hasAllOrders = levels == nil
    ids = engine.hasher.idsHash(engine.ids, second: engine.second)
    stones = engine.listsHash()
    ledgerHashes = engine.ledgerHashes()
    let isLedgerWhole = isRaw || levels == nil
    self.isLedgerWhole = isLedgerWhole
    ledger = LedgerImage(engine, isWhole: isLedgerWhole)
  }
}

/// The tree under the book hash, for those who look for a difference in it.
extension MatchingEngine {
  /// The levels of one queue by rising price.
  /// - Parameter isRaw: hashes every order again instead of using the cached hashes.
  /// - Complexity: O(levels log levels), or O(orders) hashes if raw.
  public mutating func hashedLevels(of instrument: Dot, _ queue: BookQueue, isRaw: Bool) -> [HashedLevel] {
    // This brings the cached hashes up to date.
    if !isRaw { _ = bookHash() }
    return books.search(instrument).map { hashedLevels($0, queue, isRaw: isRaw) } ?? []
  }

  func hashedLevels(_ book: UInt32, _ queue: BookQueue, isRaw: Bool) -> [HashedLevel] {
    let ofStops = queue.isOfStops
    let (row, side) = place(of: queue, of: book)
    var hasher = BookHasher()
    var found: [HashedLevel] = []
    var level = self[ofStops: ofStops].worse(row, side, than: nil)
    while level != noSlot {
      let ticks = self[ofStops: ofStops].pages.price(of: level)
      let value = self[ofStops: ofStops].pages[level]
      let hash =
        isRaw
        ? hasher.recomputedLevelHash(level, self[ofStops: ofStops].pages, orders, ids)
        : self.hasher.trie.soundLeaf(UInt64(clamping: ticks), root: books[book].tries[queue.int].node) ?? .zero
      found.append(HashedLevel(priceTicks: ticks, orders: Int(value.count), sumLots: value.total, hash: hash))
      level = self[ofStops: ofStops].worse(row, side, than: ticks)
    }
    return found.sorted { $0.priceTicks < $1.priceTicks }
  }

  /// The row and the side of a ladder that a queue lies in.
  func place(of queue: BookQueue, of book: UInt32) -> (row: UInt32, side: Side) {
    queue.isOfStops ? (Self.stopRow(book, queue.side), queue.side.opposite) : (book, queue.side)
  }

  /// The ladder of stops that wait, or that of orders that trade.
  subscript(ofStops isOfStops: Bool) -> PriceLadder {
    _read { if isOfStops { yield stops } else { yield ladder } }
  }

  /// The orders of one level in the order in which they trade, or in which they wait.
  /// - Complexity: O(orders of the level).
  public func orders(of instrument: Dot, _ queue: BookQueue, priceTicks: Int64) -> [RestingOrder] {
    guard queue.isOfStops else { return orders(of: instrument, queue.side, priceTicks: priceTicks) }
    return stops(of: instrument, queue.side).filter { $0.stopPriceTicks == priceTicks }
  }
}
