import OrderBook

/// The first item in which each part of two ledgers differs. A million balances take five pairs of questions.
extension DivergenceSearch {
  enum LedgerVerdict {
    /// Empty if they are equal, or cannot be compared.
    case differences([Divergence.LedgerDifference])
    /// The kept hashes differ, and a side has not copied its large parts.
    case needsWholeLedgers
  }

  mutating func compareLedgers(_ pair: Pair) async throws -> LedgerVerdict {
    // Only the root has the hash of the accounts' terms.
    let mayTermsDiffer = pair.left.root != pair.right.root && pair.left.books == pair.right.books
    if !mayTermsDiffer, pair.left.hasMoney == false, pair.right.hasMoney == false { return .differences([]) }
    let (first, second) = try await ask(pair) { .ledger(book: $0) }
    guard case .ledger(let mine) = first, case .ledger(let theirs) = second else {
      // A node of 0.1.0 has no ledger, and does not know the question.
      guard [first, second].contains(where: { if case .ledger(let one) = $0 { one.hashes != nil } else { false } })
      else { return .differences([]) }
      divergence.remarks.append("ledgers cannot be compared: \(Self.reasons(first, second))")
      isBookUnknown = true
      return .differences([])
    }
    let areWhole = mine.isWhole && theirs.isWhole
    if !areWhole, mine.hashes != theirs.hashes || mayTermsDiffer, !copiesLedgers { return .needsWholeLedgers }
    var found: [Divergence.LedgerDifference] = []
    for part in LedgerPart.causal where mine[part] != theirs[part] && (areWhole || !part.mayBeLarge) {
      found.append(try await narrow(LedgerBranch(part), max(mine[part].count, theirs[part].count), pair))
    }
    return .differences(found)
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
    let keys = Set(Set(mine).symmetricDifference(theirs).map(\.key))
    guard let key = keys.min() else { return difference }
    difference.items = Divergence.Pair(mine.first { $0.key == key }?.item, theirs.first { $0.key == key }?.item)
    difference.others += keys.count - 1
    return difference
  }
}
