import Captures
import OrderBook

/// The first level and order in which two books differ.
extension DivergenceSearch {
  private static let levelsMax = 64

  /// Asks about the books of a pair.
  mutating func ask(_ pair: Pair, _ query: (_ book: UInt64) -> ComparisonQuery) async throws -> (Answer, Answer) {
    let first = try await ask(pair.sources.left, query(pair.left.id))
    return (first, try await ask(pair.sources.right, query(pair.right.id)))
  }

  // MARK: Levels

  mutating func differingLevels(_ pair: Pair) async throws -> [LevelName] {
    var found: [LevelName] = []
    let named = Set(pair.left.books.map(\.instrument) + pair.right.books.map(\.instrument)).sorted()
    for instrument in named where found.count < Self.levelsMax {
      let one = pair.left.books.first { $0.instrument == instrument }
      let other = pair.right.books.first { $0.instrument == instrument }
      if one == other { continue }
      let (first, second) = try await ask(pair) { .queues(book: $0, instrument: instrument) }
      guard case .queues(let mine) = first, case .queues(let theirs) = second else {
        divergence.remarks.append("a book's queues cannot be compared: \(Self.reasons(first, second))")
        return found
      }
      for kind in BookQueue.allCases {
        guard let left = mine.first(where: { $0.kind == kind })?.range,
          let right = theirs.first(where: { $0.kind == kind })?.range, left != right
        else { continue }
        try await narrow(QueueName(instrument, kind), left, right, pair, &found)
      }
    }
    return found
  }

  /// Follows the parts of a queue that differ down to levels.
  private mutating func narrow(
    _ queue: QueueName, _ one: LevelRange, _ other: LevelRange, _ pair: Pair, _ found: inout [LevelName]
  ) async throws {
    let bounds = Self.bounds(one, other)
    if one.levels <= 1, other.levels <= 1 {
      let prices = Set([one, other].filter { $0.levels == 1 }.map(\.lowest)).sorted()
      found.append(contentsOf: prices.map { LevelName(queue, priceTicks: $0) })
      return
    }
    if [one, other].contains(where: { $0.levels > 0 && $0.lowest == 0 }) {
      // Held and tracking orders are listed at price 0, which no range of prices includes.
      let level = LevelName(queue, priceTicks: 0)
      let (mine, theirs) = try await ask(pair) { .level(book: $0, level) }
      if mine != theirs { found.append(level) }
    }
    guard found.count < Self.levelsMax, bounds.lowest <= bounds.highest else { return }
    let low = UInt64(clamping: bounds.lowest) - 1
    let prices =
      [low] + Self.spread(after: low, through: UInt64(clamping: bounds.highest), parts: ComparisonQuery.partsMax - 1)
    let (first, second) = try await ask(pair) { .levels(book: $0, queue, at: prices) }
    guard case .levels(let mine) = first, case .levels(let theirs) = second, mine.count == theirs.count else {
      divergence.remarks.append("levels cannot be compared: \(Self.reasons(first, second))")
      return
    }
    for (left, right) in zip(mine, theirs) where left != right {
      try await narrow(queue, left, right, pair, &found)
      if found.count >= Self.levelsMax { return }
    }
  }

  private static func bounds(_ one: LevelRange, _ other: LevelRange) -> (lowest: Int64, highest: Int64) {
    if one.levels == 0 { return (max(1, other.lowest), other.highest) }
    if other.levels == 0 { return (max(1, one.lowest), one.highest) }
    return (max(1, min(one.lowest, other.lowest)), max(one.highest, other.highest))
  }

  // MARK: Orders

  /// - Returns: false if the two books are alike by now.
  mutating func compareOrders(_ found: [LevelName], _ pair: Pair) async throws -> Bool {
    var pair = pair
    let named = Array(found.prefix(ComparisonQuery.namedLevelsMax))
    divergence.book?.level = named[0]
    // A node that runs keeps only the orders that were named.
    if isMoving(pair.point) {
      guard let again = try await capture(.now, levels: named) else { return true }
      if again.left.isSame(as: again.right) { return false }
      pair = again
    }
    for level in named {
      let first = try await orders(of: level, at: pair.sources.left, pair.left.id)
      let second = try await orders(of: level, at: pair.sources.right, pair.right.id)
      guard let mine = first, let theirs = second else { continue }
      let differing = Self.differences(mine, theirs)
      guard let order = differing.first else {
        if try await compareSums(of: level, mine, theirs, pair) { return true }
        continue
      }
      divergence.book?.level = level
      divergence.book?.orders = order
      divergence.book?.otherOrders = differing.count - 1
      if divergence.book?.roots.left == divergence.book?.roots.right,
        case (.level(let one?), .level(let other?)) = try await ask(pair, { .level(book: $0, level) })
      {
        divergence.book?.levelHashes = Divergence.Pair(one.hash, other.hash)
      }
      return true
    }
    if divergence.book?.state.isEmpty != false {
      divergence.remarks.append("the level changed before its orders could be compared")
    }
    return true
  }

  /// The orders are alike: then it is what is kept beside them, and read instead of them.
  private mutating func compareSums(
    of level: LevelName, _ mine: [ComparedOrder], _ theirs: [ComparedOrder], _ pair: Pair
  ) async throws -> Bool {
    let (first, second) = try await ask(pair) { .level(book: $0, level) }
    guard case .level(let one?) = first, case .level(let other?) = second,
      one.sumLots != other.sumLots || one.orders != other.orders
    else { return false }
    divergence.book?.level = level
    divergence.book?.levels = Divergence.Pair(one, other)
    for (label, side, kept, all) in [
      (left.label, Divergence.Culprit.left, one, mine), (right.label, .right, other, theirs),
    ] {
      let sum = all.reduce(UInt128(0)) { $0 &+ UInt128(truncatingIfNeeded: $1.resting.openLots) }
      if kept.sumLots == sum, kept.orders == all.count { continue }
      divergence.culprit = side
      divergence.remarks.append(
        "the orders of the level are equal; the sum or count that \(label) keeps for them is wrong")
    }
    return true
  }

  private mutating func orders(
    of level: LevelName, at source: any ReplicaSource, _ book: UInt64
  ) async throws -> [ComparedOrder]? {
    var all: [ComparedOrder] = []
    while true {
      let answer = try await ask(source, .orders(book: book, level, skipping: all.count))
      guard case .orders(let page, let isMore) = answer else {
        divergence.remarks.append("orders cannot be compared: \(Self.reasons(answer))")
        return nil
      }
      all += page
      if !isMore || page.isEmpty { return all }
    }
  }

  /// In the order of the queue: orders that one side lacks or has otherwise; if there are none, the first two that
  /// stand in another order.
  private static func differences(
    _ one: [ComparedOrder], _ other: [ComparedOrder]
  ) -> [Divergence.Pair<ComparedOrder>] {
    let theirs = Dictionary(other.map { ($0.resting.dot, $0) }) { $1 }
    let mine = Set(one.map(\.resting.dot))
    var found = one.map { Divergence.Pair($0, theirs[$0.resting.dot]) }.filter { $0.left != $0.right }
    for order in other where !mine.contains(order.resting.dot) { found.append(Divergence.Pair(nil, order)) }
    if found.isEmpty, let index = zip(one, other).enumerated().first(where: { $1.0 != $1.1 })?.offset {
      found.append(Divergence.Pair(one[index], other[index]))
    }
    return found
  }
}
