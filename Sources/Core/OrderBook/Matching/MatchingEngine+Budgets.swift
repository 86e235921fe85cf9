import Primitives

/// The progress of applying the current entry. Between entries it has its initial value.
struct EntryProgress {
  var steps = 0
  /// It serves a queue of triggered stops, so further stops join that queue.
  var isServingQueue = false
  /// Its own order may not trade, because that would overtake a stop which its account's stops have delayed.
  var mustYield = false
  /// It will be rolled back, so it need not trigger every stop, nor end the orders that are due.
  var isEstimate = false
  /// It is a preview, whose order is only judged.
  var stopsAtAcceptance = false
  var reachedStops = 0
  var wokenStops = 0
}

/// Protocol version 5, which gives every entry a budget of steps; and the measure of work by which a node limits an
/// event-loop iteration.
extension MatchingEngine {
  package var budgetsSince: Stamp? { budgetsAdoption }
  package var hasBudgets: Bool { budgetsSince != nil }

  /// Follows protocol version 5 without an entry that adopts it. The book hash changes only where it had a checksum.
  package mutating func assumeBudgets() { setBudget(.standard, since: .zero) }

  /// Rules that the book has already stay as they are.
  mutating func adopt(_ rules: BookRules) {
    adoptShares()
    guard case .budgets(let adopted) = rules, !hasBudgets else { return }
    setBudget(adopted, since: lastKey.stamp)
    undoLog.push(UndoRecord(.budgeted, slot: 0))
    keepAccountIndex()
  }

  /// Also switches the hashes of extremes and lists.
  /// - Parameter since: nil returns to the earlier rules.
  mutating func setBudget(_ steps: StepBudget, since: Stamp?) {
    (budgetsAdoption, budget) = (since, steps)
    hasher.removeListTries()
    lists.setBlocks(since != nil)
    lookedAt &+= UInt64(lists.count)
    for book in 0..<books.count { books[book].isDirty = true }
  }

  /// Rises with each change that is made or undone, and with each order that is only looked at. It is no part of the
  /// state, and only its differences mean something: a plain order is 1 to 3, a funded fill about 7.
  package var work: UInt64 { undoLog.end &+ lookedAt }

  /// Applies a command only to learn its cost, which stays within the budget: it triggers just a sample of the stops
  /// that it reaches. The caller MUST roll it back before anything reads the book.
  package mutating func estimate(_ command: EngineCommand, at dot: Dot, stamp: Stamp, into tape: inout EventTape) {
    progress.isEstimate = true
    apply(command, at: dot, stamp: stamp, into: &tape)
    progress.isEstimate = false
  }

  /// Runs a part of an entry whose work may not be that of the entry's account.
  @inline(__always) mutating func counting(asForeign isForeign: Bool, _ body: (inout Self) -> Void) {
    let own = work &- foreignWork
    body(&self)
    if isForeign { foreignWork = work &- own }
  }
}
