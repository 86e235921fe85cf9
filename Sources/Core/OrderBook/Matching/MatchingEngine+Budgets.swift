import Primitives

/// How far the entry being applied has come. Between entries it has its initial value.
struct EntryProgress {
  var steps = 0
  /// It serves a queue of triggered stops, so further stops join that queue.
  var isServingQueue = false
  /// Its own order may not trade, because that would overtake a stop which its account's stops have delayed.
  var mustYield = false
  /// It will be rolled back, so it need not trigger every stop, nor end the orders that are due.
  var isEstimate = false
  var reachedStops = 0
}

/// Rules 5, under which every entry has a budget of steps; and the measure of work by which a node ends its turns.
extension MatchingEngine {
  package var hasBudgets: Bool { budgetsSince != nil }

  /// Follows the budgets of rules 5 without an entry that adopts them. The book hash does not show this.
  package mutating func assumeBudgets() { (budgetsSince, budget) = (.zero, .standard) }

  /// Rules that the book has already stay as they are.
  mutating func adopt(_ rules: BookRules) {
    adoptShares()
    guard case .budgets(let adopted) = rules, !hasBudgets else { return }
    (budgetsSince, budget) = (lastKey.stamp, adopted)
    undoLog.push(UndoRecord(.budgeted, slot: 0))
    keepAccountIndex()
  }

  /// The adoption of rules 5, as a snapshot has it.
  func writeBudget(to out: inout ByteWriter) {
    guard let budgetsSince else { return }
    out.writeVarint(budgetsSince.value)
    budget.write(to: &out)
  }

  mutating func readBudget(_ reader: inout ByteReader) throws(CodecError) {
    budgetsSince = Stamp(try reader.readVarint("adoption", max: lastKey.stamp.value))
    budget = try StepBudget(from: &reader)
    keepAccountIndex()
  }

  /// The same bytes for the book hash; nil unless an entry has adopted rules 5.
  var budgetBytes: [UInt8]? {
    guard budgetsSince ?? .zero != .zero else { return nil }
    var out = ByteWriter()
    writeBudget(to: &out)
    return out.bytes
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
