import Primitives

/// The result of a preview: what the book would do with an order if it arrived now.
package struct OrderVerdict: Hashable, Sendable, ByteRecord, ByteMessage {
  /// Nil if the book would accept it.
  package var rejectCause: RejectCause?
  /// Why it would end at once: a cancel waits for its id, or it is a replacing stop that triggers and cannot fill.
  package var cancelCause: CancelCause?
  /// The order that it repeats, or that has its client order id; otherwise none.
  package var other = Dot.none
  /// The orders that the cancel would end; empty if its target is not open.
  package var cancelled: [Dot] = []
  /// Tells the two meanings of `tooManyOrders` apart.
  package var isAtCap = false

  package init() {}

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (rejectCause, cancelCause, other) = try (field(\.rejectCause), field(\.cancelCause), field(\.other))
    cancelled = try field.list(\.cancelled, "cancelled orders", max: ListKind.otoco.roles.count)
    isAtCap = try field(\.isAtCap)
  }
}

/// Judges an order with the code that would place it, and rolls everything back.
extension MatchingEngine {
  /// A preview matches at most this many resting orders, and expires at most this many.
  static var previewStepsMax: Int { 256 }

  /// Only a stop that replaces an order gets as far as matching. Any other order stops at its acceptance.
  /// - Parameter replaced: an order of the same account to cancel first, or none.
  /// - Precondition: the order is canonical, is in no list, and has no `firstDot`.
  /// - Complexity: O(`previewStepsMax` + `estimatedStopsMax`), in any protocol version. The check of a market buy's
  ///   funds also reads all the resting orders that it would meet, because a shorter look could accept it wrongly.
  package mutating func preview(_ order: Order, replacing replaced: Dot, at time: Stamp) -> OrderVerdict {
    var verdict = OrderVerdict()
    guard hasQuotas || !EngineCommand.order(order).needsQuotas else {
      verdict.rejectCause = .unsupported
      return verdict
    }
    let (mark, wholeBudget) = (undoMark, budget)
    let stamp = max(time, Stamp(lastKey.stamp.value + 1))
    let dot = Dot(origin: lastKey.origin, sequence: appliedSequence(lastKey.origin) + 1)
    var tape = EventTape()
    progress.isEstimate = true
    apply(nil, at: dot, stamp: stamp, into: &tape)
    passTime(to: stamp, for: order)
    if !replaced.isNone, case .resting(let slot) = resolve(.dot(replaced), order.account.value) {
      tape.removeAll()
      cancel(withList: slot, .requested, &tape)
      for case .cancelled(let ended, _, _) in tape.all { verdict.cancelled.append(ended) }
    }
    verdict.isAtCap = controlRefusal(of: order.account, opening: 1) == .tooManyOrders
    if order.isStop || order.hasQuoteValue { budget.stepsMax = min(wholeBudget.stepsMax, Self.previewStepsMax) }
    progress.isEstimate = true
    progress.stopsAtAcceptance = !order.isStop || verdict.cancelled.isEmpty
    place(order, dot, stamp, false, &tape)
    budget = wholeBudget
    rollback(to: mark)
    for event in tape.all {
      if case .rejected(dot, let cause, let other) = event { (verdict.rejectCause, verdict.other) = (cause, other) }
      // The real order has more steps.
      if case .cancelled(dot, let cause, _) = event, cause == .tombstone || order.isStop && cause != .tooManySteps {
        verdict.cancelCause = cause
      }
    }
    return verdict
  }

  /// An entry would first end all that is due. An idle book may have much of that, and every preview would pay again.
  private mutating func passTime(to stamp: Stamp, for order: Order) {
    undoLog.push(UndoRecord(.clock, slot: 0, old: second))
    setClock(stamp.second)
    for _ in 0..<Self.previewStepsMax {
      guard expiries.next <= stamp.value, check(order: expiries.first) else { break }
      remove(expiries.first)
    }
    let stone = order.clientOrderID.isNone ? noSlot : lists.tombstone(order.account.value, order.clientOrderID)
    if stone != noSlot, lists[stone].second + ClientIDIndex.windowSeconds < second { lift(stone) }
  }
}
