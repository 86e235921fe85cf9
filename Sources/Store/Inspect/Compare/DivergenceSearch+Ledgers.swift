import Captures

/// Finds the first item in which each part of two states differs. A million balances take five pairs of queries.
extension DivergenceSearch {
  enum LedgerVerdict {
    /// Empty if they are equal, or cannot be compared.
    case differences([Divergence.LedgerDifference])
    /// A side has not copied a large part that must be compared.
    case needs(BookHashing)
  }

  mutating func compareLedgers(_ pair: Pair) async throws -> LedgerVerdict {
    let (first, second) = try await ask(pair) { .ledger(book: $0) }
    guard case .ledger(let mine) = first, case .ledger(let theirs) = second else {
      divergence.remarks.append("ledgers cannot be compared: \(Self.reasons(first, second))")
      isBookUnknown = true
      return .differences([])
    }
    let common = LedgerPart.causal.filter { mine.has($0) && theirs.has($0) }
    // Only the root has the hash of the accounts' terms.
    let mayDiffer =
      mine.hashes != theirs.hashes || pair.left.root != pair.right.root && pair.left.books == pair.right.books
    let doNamesDiffer = pair.left.ids != pair.right.ids || pair.left.stones != pair.right.stones
    if doNamesDiffer || options.isDeep, !common.contains(.clientIDs), hashing != .rawWithNames {
      return .needs(.rawWithNames)
    }
    if mayDiffer, !common.contains(.balances), hashing == .rawIfSmall { return .needs(.raw) }
    if isMoving(pair.point), let omission = Self.omission(besides: common) { divergence.remarks.append(omission) }
    var found: [Divergence.LedgerDifference] = []
    for part in common where mine[part] != theirs[part] {
      found.append(try await narrow(LedgerBranch(part), max(mine[part].count, theirs[part].count), pair))
    }
    return .differences(found)
  }

  private static func omission(besides compared: [LedgerPart]) -> String? {
    let large = [
      (LedgerPart.balances, "orders, balances, transfers"), (.clientIDs, "client order ids, waiting cancels"),
    ]
    let names = large.filter { !compared.contains($0.0) }.map(\.1).joined(separator: ", ")
    return names.isEmpty
      ? nil : "the book is large, so only kept hashes were compared of its \(names); --deep reads them"
  }

  /// Follows the first differing child until a branch's items fit one answer.
  private mutating func narrow(
    _ root: LedgerBranch, _ count: UInt64, _ pair: Pair
  ) async throws -> Divergence.LedgerDifference {
    var difference = Divergence.LedgerDifference(part: root.part)
    var (branch, count) = (root, count)
    while count > Answer.itemsMax, branch.depth < LedgerBranch.depthMax {
      let (first, second) = try await ask(pair) { [branch] in .digests(book: $0, branch) }
      guard case .digests(let mine) = first, case .digests(let theirs) = second, mine.count == theirs.count else {
        divergence.remarks.append("ledgers cannot be compared: \(Self.reasons(first, second))")
        return difference
      }
      let differing = mine.indices.filter { mine[$0] != theirs[$0] }
      guard let digit = differing.first else { return difference }
      difference.others += differing.count - 1
      (branch, count) = (branch.child(digit), max(mine[digit].count, theirs[digit].count))
    }
    let (first, second) = try await ask(pair) { [branch] in .items(book: $0, branch) }
    guard case .items(let mine) = first, case .items(let theirs) = second else {
      divergence.remarks.append("ledgers cannot be compared: \(Self.reasons(first, second))")
      return difference
    }
    let differing = Set(mine).symmetricDifference(theirs)
    let keys = Set(differing.map(\.key))
    guard let key = keys.min() else { return difference }
    let items = [mine, theirs].map { $0.first { $0.key == key && differing.contains($0) }?.item }
    difference.items = Divergence.Pair(items[0], items[1])
    difference.others += keys.count - 1
    return difference
  }
}
