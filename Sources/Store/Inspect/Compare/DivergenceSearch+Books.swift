import Captures
import EventLog
import OrderBook
import Primitives

/// Compares the books of two replicas that have the same history. The kind of replica determines where in that history
/// they can be compared:
///
/// | compared | at |
/// |---|---|
/// | two running nodes | a point that both will pass |
/// | a running node and a directory | the node's position: replay the directory's log, then the node's later entries |
/// | two directories | each snapshot that both have; the history tables, if both end at the same entry |
/// | a directory by itself | its snapshots and tables that the other side lacks, against a replay of its own log |
extension DivergenceSearch {
  /// Two books that can be compared, and the sources that answer queries about them.
  struct Pair {
    var point: BookPoint
    var left: BookSummary
    var right: BookSummary
    var sources: (left: any ReplicaSource, right: any ReplicaSource)
    /// Which side is at fault if the books differ, if that can be determined.
    var culprit: Divergence.Culprit?
    /// Explains a difference, where the two names do not.
    var remark: String?
  }

  /// The choice of the two books to compare.
  private enum Plan {
    case both(BookPoint)
    /// A directory's stored book, and the one replayed from its own log.
    case own(Divergence.Culprit, BookPoint, derived: BookPoint)
  }

  /// - Returns: whether a difference was found.
  mutating func searchBooks() async throws -> Bool {
    for plan in bookPlans() {
      guard let (pair, ledger) = try await captureWithLedgers(plan) else {
        if divergence.book != nil { return true }
        isBookUnknown = true
        continue
      }
      if pair.left.isSame(as: pair.right), ledger.isEmpty { continue }
      let before = divergence
      guard try await compare(pair, ledger) else {
        let cost = divergence.cost
        divergence = before
        divergence.cost = cost
        divergence.remarks.append("the books differed at first, but are equal now")
        continue
      }
      if divergence.culprit == nil { divergence.culprit = try await culprit(pair) }
      return true
    }
    return false
  }

  /// - Returns: the two books, and the differences of their ledgers.
  private mutating func captureWithLedgers(_ plan: Plan) async throws -> (Pair, [Divergence.LedgerDifference])? {
    while true {
      let pair: Pair?
      switch plan {
      case .both(let point): pair = try await capture(point, levels: [])
      case .own(let side, let stored, let derived): pair = try await captureOwn(side, stored, derived)
      }
      guard let pair else { return nil }
      switch try await compareLedgers(pair) {
      case .differences(let found): return (pair, found)
      case .needs(let closer): closerHashing = closer
      }
    }
  }

  var hashing: BookHashing { closerHashing ?? (options.isDeep ? .raw : .rawIfSmall) }

  private func bookPlans() -> [Plan] {
    guard hasStored else { return [.both(.now)] }
    let (one, other) = (divergence.left, divergence.right)
    let haveBoth = left.isStored && right.isStored
    let common = haveBoth ? one.snapshots.filter { other.snapshots.contains($0) } : []
    var plans: [Plan] = haveBoth ? common.map { .both(.snapshot($0)) } : [.both(.now)]
    let isHistoryCommon = haveBoth && one.tables == other.tables
    if isHistoryCommon { plans.append(.both(.tables)) }
    for (side, source, overview) in [(Divergence.Culprit.left, left, one), (.right, right, other)]
    where source.isStored {
      if !isHistoryCommon { plans.append(.own(side, .tables, derived: .derivedTables)) }
      for number in overview.snapshots where !common.contains(number) {
        plans.append(.own(side, .snapshot(number), derived: .derivedSnapshot(number)))
      }
    }
    return plans
  }

  // MARK: One point

  /// A node that runs is not held there for long.
  func isMoving(_ point: BookPoint) -> Bool {
    switch point {
    case .now, .at: true
    case .snapshot, .tables, .derivedTables, .derivedSnapshot: false
    }
  }

  /// Asks both for the book at one point.
  mutating func capture(_ wanted: BookPoint, levels: [LevelName]) async throws -> Pair? {
    if isMoving(wanted) {
      return hasStored ? try await captureFollowing(levels) : try await captureRunning(levels)
    }
    let (mine, theirs) = try await ask(.book(wanted, hashing, levels: levels))
    if case .book(let one) = mine, case .book(let other) = theirs {
      guard one.finalVector == other.finalVector else {
        divergence.remarks.append("\(left.label) and \(right.label) have different entries applied at the same point")
        return nil
      }
      return Pair(point: wanted, left: one, right: other, sources: (left, right))
    }
    divergence.remarks.append("books cannot be compared: \(Self.reasons(mine, theirs))")
    noteUnreadable(wanted, mine, theirs)
    return nil
  }

  /// Two nodes that run, at a point that neither has passed.
  private mutating func captureRunning(_ levels: [LevelName]) async throws -> Pair? {
    var point = BookPoint.now
    var lead = options.leadMilliseconds
    var refusal: String?
    for _ in 0..<(options.awaitsBooks ? options.attemptsMax : 1) {
      let (mine, theirs) = try await ask(.book(point, hashing, levels: levels))
      if case .book(let one) = mine, case .book(let other) = theirs {
        if one.finalVector == other.finalVector {
          return Pair(point: point, left: one, right: other, sources: (left, right))
        }
        refusal = nil
        point = .at(Stamp(milliseconds: max(one.stamp, other.stamp).milliseconds + lead))
      } else {
        // One was there already, was not in time, or lacks the memory.
        if point == .now { refusal = Self.reasons(mine, theirs) }
        let (first, second) = try await ask(.overview)
        guard case .overview(let one) = first, case .overview(let other) = second else { break }
        lead *= 2
        point = .at(Stamp(milliseconds: max(one.finalStamp, other.finalStamp).milliseconds + lead))
      }
    }
    if let refusal { divergence.remarks.append("books cannot be compared: \(refusal)") } else { noteNoPoint() }
    return nil
  }

  /// A node that runs and a directory, where the node is.
  private mutating func captureFollowing(_ levels: [LevelName]) async throws -> Pair? {
    let (node, directory) = left.isStored ? (right, left) : (left, right)
    for _ in 0..<options.attemptsMax {
      let now = try await ask(node, .book(.now, hashing, levels: levels))
      guard case .book(let running) = now else {
        divergence.remarks.append("books cannot be compared: \(Self.reasons(now))")
        return nil
      }
      let then = try await ask(directory, .book(.at(running.stamp), hashing, levels: levels))
      guard case .book(let derived) = then else {
        divergence.remarks.append("books cannot be compared: \(Self.reasons(then))")
        return nil
      }
      guard running.finalVector == derived.finalVector else { continue }
      let isLeft = !left.isStored
      return Pair(
        point: .now, left: isLeft ? running : derived, right: isLeft ? derived : running, sources: (left, right),
        culprit: isLeft ? .left : .right,
        remark: "the book of \(node.label) does not match the log, which is the same on both sides")
    }
    noteNoPoint()
    return nil
  }

  private mutating func noteNoPoint() {
    divergence.remarks.append(
      "\(left.label) and \(right.label) are at different points of the history: their books were not compared")
  }

  /// A directory's stored book and the one replayed from its log. The replay stands in for the other side, whose log is
  /// the same.
  private mutating func captureOwn(
    _ side: Divergence.Culprit, _ stored: BookPoint, _ derived: BookPoint
  ) async throws -> Pair? {
    let directory = side == .left ? left : right
    let found = try await ask(directory, .book(stored, hashing, levels: []))
    let expected = try await ask(directory, .book(derived, hashing, levels: []))
    guard case .book(let mine) = found, case .book(let wanted) = expected else {
      divergence.remarks.append("a book at \(directory.label) cannot be checked: \(Self.reasons(found, expected))")
      if side == .left { noteUnreadable(stored, found, expected) } else { noteUnreadable(stored, expected, found) }
      return nil
    }
    var what = "the tables"
    if case .snapshot = stored { what = "a snapshot" }
    let isLeft = side == .left
    return Pair(
      point: stored, left: isLeft ? mine : wanted, right: isLeft ? wanted : mine, sources: (directory, directory),
      culprit: side,
      remark: "\(what) of \(directory.label) \(stored == .tables ? "do" : "does") not match the log, which is the same "
        + "on both sides")
  }

  /// The directory whose book does not match its log; nil if that cannot be determined.
  private mutating func culprit(_ pair: Pair) async throws -> Divergence.Culprit? {
    let derived: BookPoint
    switch pair.point {
    case .tables: derived = .derivedTables
    case .snapshot(let number): derived = .derivedSnapshot(number)
    case .now, .at, .derivedTables, .derivedSnapshot: return nil
    }
    guard case .book(let wanted) = try await ask(left, .book(derived, hashing, levels: [])) else { return nil }
    if try await isSame(wanted, pair.left, at: left) { return .right }
    return try await isSame(wanted, pair.right, at: right) ? .left : nil
  }

  /// Whether a side's book is the one that the left side has derived.
  private mutating func isSame(
    _ wanted: BookSummary, _ found: BookSummary, at source: any ReplicaSource
  ) async throws -> Bool {
    guard wanted.isSame(as: found) else { return false }
    guard let book = divergence.book, !(book.ledger + book.state).isEmpty else { return true }
    let expected = try await ask(left, .ledger(book: wanted.id))
    return try await ask(source, .ledger(book: found.id)) == expected
  }

  /// Both should have a book, and one of the two cannot be read.
  private mutating func noteUnreadable(_ point: BookPoint, _ mine: Answer, _ theirs: Answer) {
    guard case .snapshot(let number) = point else { return }
    var roots = Divergence.Pair<Hash256>(nil, nil)
    if case .book(let summary) = mine { roots.left = summary.root }
    if case .book(let summary) = theirs { roots.right = summary.root }
    guard (roots.left == nil) != (roots.right == nil) else { return }
    divergence.verdict = .divergent
    divergence.cause = .sameLog
    divergence.culprit = roots.left == nil ? .left : .right
    divergence.checkpoint = number
    divergence.book = Divergence.BookDifference(point: point, roots: roots, other: "a snapshot that cannot be read")
  }

  // MARK: Differences

  /// - Returns: false if nothing differs any more: a node that runs puts its book right by itself.
  private mutating func compare(_ pair: Pair, _ ledger: [Divergence.LedgerDifference]) async throws -> Bool {
    divergence.verdict = .divergent
    divergence.cause = .sameLog
    divergence.culprit = pair.culprit
    if let remark = pair.remark { divergence.remarks.append(remark) }
    divergence.checkpoint = divergence.differing?.left?.number ?? Checkpoint.number(closing: pair.left.stamp)
    var difference = Divergence.BookDifference(
      point: pair.point, roots: Divergence.Pair(pair.left.root, pair.right.root))
    let found = try await differingLevels(pair)
    difference.otherLevels = max(0, found.count - 1)
    difference.ledger = ledger.filter { $0.part.group == nil }
    difference.state = ledger.filter { $0.part.group != nil }
    if found.isEmpty, difference.ledger.isEmpty {
      difference.other =
        otherDifference(pair)
        ?? (ledger.isEmpty
          ? "the rules or the cached hashes; the orders, balances and terms themselves are the same" : nil)
    }
    divergence.book = difference
    return found.isEmpty ? true : try await compareOrders(found, pair)
  }

  private func otherDifference(_ pair: Pair) -> String? {
    if pair.left.books.map(\.instrument) != pair.right.books.map(\.instrument) { return "the instruments" }
    if let (one, _) = zip(pair.left.books, pair.right.books).first(where: { $0.lastTradeTicks != $1.lastTradeTicks }) {
      return "the last trade price of instrument \(one.instrument)"
    }
    if pair.left.ids != pair.right.ids { return "the remembered client order ids" }
    if pair.left.stones != pair.right.stones { return "the cancels that wait for their orders, or older ids" }
    return nil
  }
}
