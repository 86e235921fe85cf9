import OrderBook
import Primitives

/// An immutable copy of a replica's book at one point of its history, which queries can read while the replica
/// continues.
package struct BookCapture: Sendable {
  package private(set) var summary: BookSummary
  /// By rising price.
  private let queues: [QueueName: [HashedLevel]]
  /// The orders of all levels, or only of the named ones.
  private let orders: [LevelName: [ComparedOrder]]
  private let hasAllOrders: Bool
  package let ledger: LedgerCapture

  /// The balances, transfers and other items of money that it holds.
  package var ledgerItems: Int { ledger.summary.items }

  /// - Parameters:
  ///   - id: by which it is asked about.
  ///   - finalVector: hash of the vector of the entries that the book has applied.
  /// - Complexity: O(levels + items of its ledger).
  package init(_ image: BookImage, id: UInt64, stamp: Stamp, finalVector: Hash256) {
    let sha = SHA256()
    queues = image.queues
    orders = image.orders.mapValues { $0.map { ComparedOrder($0) } }
    hasAllOrders = image.hasAllOrders
    ledger = LedgerCapture(image.ledger, hashes: image.ledgerHashes, isWhole: image.isLedgerWhole)
    summary = BookSummary(
      id: id, stamp: stamp, finalVector: finalVector, root: image.root, ids: image.ids, stones: image.stones,
      books: image.books.map { Self.name($0.instrument, lastTradeTicks: $0.lastTradeTicks, image.queues, sha) })
  }

  /// Captures a book from only its open orders and its ledger, as the history tables store them.
  /// - Parameter position: the sort key that the history tables have reached. It replaces the version vector.
  package init(
    orders open: [ComparedOrder], ledger image: LedgerImage = LedgerImage(listings: [], balances: [], transfers: []),
    id: UInt64, position: OrderKey
  ) {
    ledger = LedgerCapture(image, hashes: nil, isWhole: true)
    let sha = SHA256()
    var orders = Dictionary(grouping: open, by: \.resting.level)
    var queues: [QueueName: [HashedLevel]] = [:]
    for name in Set(open.map(\.resting.level)).sorted() {
      let sorted = orders[name, default: []].sorted { $0.resting.dot < $1.resting.dot }
      orders[name] = sorted
      var writer = ByteWriter()
      for order in sorted { order.write(to: &writer) }
      let sum = sorted.reduce(UInt128(0)) { $0 &+ UInt128(truncatingIfNeeded: $1.resting.openLots) }
      queues[name.queue, default: []].append(
        HashedLevel(priceTicks: name.priceTicks, orders: sorted.count, sumLots: sum, hash: sha.hash(writer.bytes)))
    }
    let books = Set(open.map(\.resting.instrument)).sorted().map { Self.name($0, lastTradeTicks: nil, queues, sha) }
    var root = ByteWriter()
    for book in books { root.write(book.hash) }
    var vector = ByteWriter()
    vector.writeFixed(position.stamp.value)
    vector.writeFixed(position.origin.value)
    self.queues = queues
    self.orders = orders
    hasAllOrders = true
    summary = BookSummary(
      id: id, stamp: position.stamp, finalVector: sha.hash(vector.bytes), root: sha.hash(root.bytes), ids: .zero,
      stones: .zero, books: books)
  }

  /// - Parameter lastTradeTicks: nil if it is not known, as in tables.
  private static func name(
    _ instrument: Dot, lastTradeTicks: Int64?, _ queues: [QueueName: [HashedLevel]], _ sha: SHA256
  ) -> BookName {
    var writer = ByteWriter(reserving: 160)
    if let lastTradeTicks { writer.writeSigned(lastTradeTicks) }
    for kind in BookQueue.allCases {
      writer.write(hash(of: queues[QueueName(instrument, kind), default: []][...], sha))
    }
    return BookName(instrument: instrument, lastTradeTicks: lastTradeTicks ?? 0, hash: sha.hash(writer.bytes))
  }

  /// The same book under another id.
  package func renamed(_ id: UInt64) -> BookCapture {
    var capture = self
    capture.summary.id = id
    return capture
  }

  // MARK: Answers

  package func outlines(of instrument: Dot) -> [QueueOutline] {
    BookQueue.allCases.map { kind in
      QueueOutline(kind: kind, range: Self.range(queues[QueueName(instrument, kind), default: []][...]))
    }
  }

  /// The levels above each price, up to and including the next one.
  package func ranges(in queue: QueueName, between prices: [UInt64]) -> [LevelRange] {
    let levels = queues[queue, default: []]
    let places = prices.map { Self.place(levels, after: $0) }
    return zip(places, places.dropFirst()).map { Self.range(levels[$0..<$1]) }
  }

  /// Nil if the level exists, but its orders were not kept.
  package func orders(at name: LevelName) -> [ComparedOrder]? {
    orders[name] ?? (hasAllOrders || level(name) == nil ? [] : nil)
  }

  package func level(_ name: LevelName) -> HashedLevel? {
    let levels = queues[name.queue, default: []]
    return Self.place(levels, of: name.priceTicks).map { levels[$0] }
  }

  private static func place(_ levels: [HashedLevel], after price: UInt64) -> Int {
    levels.leadingCount { UInt64(clamping: $0.priceTicks) <= price }
  }

  private static func place(_ levels: [HashedLevel], of ticks: Int64) -> Int? {
    let place = place(levels, after: UInt64(clamping: ticks)) - 1
    return place >= 0 && levels[place].priceTicks == ticks ? place : nil
  }

  private static func range(_ levels: ArraySlice<HashedLevel>) -> LevelRange {
    LevelRange(
      levels: UInt64(levels.count), lowest: levels.first?.priceTicks ?? 0, highest: levels.last?.priceTicks ?? 0,
      hash: hash(of: levels, SHA256()))
  }

  private static func hash(of levels: ArraySlice<HashedLevel>, _ sha: SHA256) -> Hash256 {
    if levels.isEmpty { return .zero }
    var writer = ByteWriter(reserving: 64 * levels.count)
    for level in levels {
      writer.writeFixed(level.priceTicks)
      // Readers of the book see these totals, so they are hashed as well as the orders.
      writer.writeFixed(UInt64(clamping: level.orders))
      writer.writeFixed(UInt64(truncatingIfNeeded: level.sumLots >> 64))
      writer.writeFixed(UInt64(truncatingIfNeeded: level.sumLots))
      writer.write(level.hash)
    }
    return sha.hash(writer.bytes)
  }
}

/// The summary of a whole `BookCapture`.
package struct BookSummary: Hashable, Sendable {
  package var id: UInt64
  /// Everything final up to here is in it.
  package var stamp: Stamp
  /// Hash of the vector of entries that it has applied: two books may be compared if these are equal.
  package var finalVector: Hash256
  package var root: Hash256
  package var ids: Hash256
  package var stones: Hash256
  package var books: [BookName]

  /// Whether both summaries have the same contents, wherever those are stored. For the ledgers, it compares only the
  /// cached hashes.
  package func isSame(as other: BookSummary) -> Bool {
    root == other.root && books == other.books && ids == other.ids && stones == other.stones
  }
}

/// The summary of one instrument in a `BookCapture`: its id, its last trade price and a hash of its queues.
package struct BookName: Hashable, Sendable {
  package var instrument: Dot
  package var lastTradeTicks: Int64
  /// Over its queues.
  package var hash: Hash256
}

/// The summary of consecutive price levels: their number, price range and hash.
package struct LevelRange: Hashable, Sendable {
  package var levels: UInt64
  package var lowest: Int64
  package var highest: Int64
  /// Over prices and levels; zero for none.
  package var hash: Hash256
}

/// The summary of all price levels in one of an instrument's queues.
package struct QueueOutline: Hashable, Sendable {
  package var kind: BookQueue
  package var range: LevelRange
}

/// An open order, with the fields that a comparison of two books checks.
package struct ComparedOrder: Hashable, Sendable {
  package var resting: RestingOrder
  /// Open and filled lots, in a book; what is written there, in a table.
  package var quantityLots: Int64

  package init(_ resting: RestingOrder, quantityLots: Int64? = nil) {
    self.resting = resting
    self.quantityLots = quantityLots ?? resting.openLots &+ resting.filledLots
  }

  /// The order without the fields of take-profits, trailing stops and lists.
  package var withoutProtection: ComparedOrder {
    var plain = self
    (plain.resting.protection, plain.resting.listClientID) = (Protection(), .none)
    (plain.resting.isHeld, plain.resting.isTracking, plain.resting.extremeTicks) = (false, false, 0)
    return plain
  }
}
