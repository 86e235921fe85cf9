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
  /// It is a dry run, whose order is only judged.
  var stopsAtAcceptance = false
  /// Its own order is a stop that has triggered at once, and has closed without being completely filled.
  var hasStopEndedUnfilled = false
  /// `ownersWork` belongs to this entry.
  var hasOwnersWork = false
  var reachedStops = 0
  var wokenStops = 0
}

/// The adoption of protocol versions 5 to 8, which give every entry a budget of steps; and the measure of work by
/// which a node limits an event-loop iteration and charges accounts.
extension MatchingEngine {
  package var budgetsSince: Stamp? { budgetsAdoption }
  package var hasBudgets: Bool { budgetsSince != nil }

  package var version6Since: Stamp? { version6Adoption }
  package var hasVersion6: Bool { version6Adoption != nil }

  package var version7Since: Stamp? { version7Adoption }
  package var hasVersion7: Bool { version7Adoption != nil }

  package var version8Since: Stamp? { version8Adoption }
  package var hasVersion8: Bool { version8Adoption != nil }

  /// Follows protocol version 5 without an entry that adopts it. The book hash changes only where it had a checksum.
  package mutating func assumeBudgets() { setBudget(.standard, since: .zero) }

  /// Likewise for protocol version 6.
  package mutating func assumeVersion6() {
    assumeBudgets()
    version6Adoption = .zero
  }

  /// Likewise for protocol version 8.
  package mutating func assumeVersion8() {
    assumeVersion6()
    (version7Adoption, version8Adoption) = (.zero, .zero)
  }

  /// Rules that the book has already stay as they are.
  mutating func adopt(_ rules: BookRules) {
    adoptQuotas()
    if let adopted = rules.budget, !hasBudgets {
      setBudget(adopted, since: lastKey.stamp)
      undoLog.push(UndoRecord(.budgeted, slot: 0))
      keepAccountIndex()
    }
    if rules.includesVersion6, !hasVersion6 {
      version6Adoption = lastKey.stamp
      undoLog.push(UndoRecord(.version6, slot: 0))
    }
    if rules.version >= 7, !hasVersion7 {
      version7Adoption = lastKey.stamp
      undoLog.push(UndoRecord(.version7, slot: 0))
    }
    if rules.version >= 8, !hasVersion8 {
      version8Adoption = lastKey.stamp
      undoLog.push(UndoRecord(.version8, slot: 0))
    }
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

  /// Runs the entry of a triggered or released order, whose work is its owner's.
  /// - Parameter sender: the account of the current entry, if it has one.
  mutating func counting(for owner: UInt64, in sender: UInt64?, _ body: (inout Self) -> Void) {
    let before = work &- foreignWork
    body(&self)
    guard owner != sender else { return }
    let done = work &- foreignWork &- before
    foreignWork &+= done
    if progress.isEstimate { return }
    if !exchange(&progress.hasOwnersWork, with: true) { ownersWork.removeAll(keepingCapacity: true) }
    if ownersWork.last?.account.value != owner { ownersWork.append((AccountID(owner), 0)) }
    ownersWork[ownersWork.count - 1].work &+= done
  }

  /// Removes and returns the work that the last entry did for the triggered and released orders of other accounts.
  /// Call it after each entry that has raised `foreignWork`.
  package mutating func takeOwnersWork() -> ContiguousArray<(account: AccountID, work: UInt64)> {
    exchange(&ownersWork, with: [])
  }
}
