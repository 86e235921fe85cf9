import Primitives

/// Replaces an order atomically: the book cancels the old order and places the new one, or rejects both entries.
/// - Source: `docs/reference/matching.md`.
extension MatchingEngine {
  typealias Rejection = (cause: RejectCause, other: Dot)

  /// - Parameters:
  ///   - entry: the id of the replacement's first entry.
  ///   - isEntombed: a cancel was waiting for the new order's id.
  @inline(never) mutating func replace(
    _ replacement: Replacement, at entry: Dot, with order: Order, _ dot: Dot, _ isEntombed: Bool,
    _ tape: inout EventTape
  ) {
    let isTaken = !order.clientOrderID.isNone && remembered(order.account.value, order.clientOrderID) != nil
    guard replacement.firstDot.isNone, !isTaken else {
      return reject(copy: replacement, at: entry, with: order, dot, isEntombed, &tape)
    }
    let (old, missing) = target(of: replacement.cancel)
    if let (cause, other) = rejection(of: order, dot, replacing: old, isEntombed, &tape) ?? missing,
      seam(.atomicReplace, true) || missing != nil
    {
      if takesIDs(despite: cause) {
        _ = addName(order.clientOrderID, dot, order.account.value, order.fingerprint, of: noSlot)
      }
      tape.refuse(entry, cause, other)
      return tape.refuse(dot, cause)
    }
    // The rollback of the dry run may be incomplete.
    if isDamaged { return }
    tape.append(.done(entry: entry))
    cancel(withList: old, .requested, &tape)
    place(order, dot, lastKey.stamp, isEntombed, &tape)
  }

  /// The slot of the open order that a cancel names, or why there is none. A list stands for its first open order.
  private mutating func target(of cancel: Cancel) -> (slot: UInt32, missing: Rejection?) {
    switch resolve(cancel.target, cancel.account.value) {
    case .resting(let slot): return (slot, nil)
    case .unknown(let order): return (noSlot, (.unknownOrder, order))
    case .refused(let cause, let order):
      let slot = hasSeenLists ? firstOrder(ofList: order) : noSlot
      if slot != noSlot, orders[slot].account == cancel.account.value { return (slot, nil) }
      return (noSlot, (slot == noSlot ? cause : .notOwner, order))
    }
  }

  /// Judges the new order by a dry run, in which the old one is cancelled. Only a stop gets as far as matching.
  /// - Parameter old: none if the old order is not open.
  private mutating func rejection(
    of order: Order, _ dot: Dot, replacing old: UInt32, _ isEntombed: Bool, _ tape: inout EventTape
  ) -> Rejection? {
    let before = (mark: undoMark, tape: tape.end, progress: progress, foreignWork: foreignWork)
    if old != noSlot { cancel(withList: old, .requested, &tape) }
    (progress.isEstimate, progress.stopsAtAcceptance) = (true, !order.isStop || old == noSlot)
    place(order, dot, lastKey.stamp, isEntombed, &tape)
    let found = progress.hasStopEndedUnfilled ? (.wouldTrigger, noDot) : rejection(of: dot, since: before.tape, tape)
    rollback(to: before.mark)
    tape.truncate(to: before.tape)
    // The sender pays for all of it, because a rejected replacement can be sent again and again.
    (progress, foreignWork) = (before.progress, before.foreignWork)
    return found
  }

  func rejection(of dot: Dot, since start: UInt64, _ tape: borrowing EventTape) -> Rejection? {
    for event in tape.run(from: start, to: tape.end) {
      if case .rejected(dot, let cause, let other) = event { return (cause, other) }
      if case .cancelled(dot, .tombstone, _) = event { return (.alreadyCancelled, noDot) }
    }
    return nil
  }

  /// Rejects a replacement that is void, or whose new order has a client order id that is in use. Its order gets the
  /// aliases of any other duplicate or void order.
  ///
  /// A void replacement still cancels an order that protects nothing, as a void cancel does.
  private mutating func reject(
    copy replacement: Replacement, at entry: Dot, with order: Order, _ dot: Dot, _ isEntombed: Bool,
    _ tape: inout EventTape
  ) {
    var order = order
    let start = tape.end
    // An order of unknown age never takes effect.
    if !replacement.firstDot.isNone { order.voidAge = Order.voidAgeMax }
    place(order, dot, lastKey.stamp, isEntombed, &tape)
    let (cause, other) = rejection(of: dot, since: start, tape) ?? (.sealed, noDot)
    tape.refuse(entry, cause, other)
    guard cause == .sealed else { return }
    let (old, missing) = target(of: replacement.cancel)
    if old != noSlot {
      let protects = orders[old].flags.isStop || protection(of: old).role != nil
      if !protects || !seam(.voidReplace, true) { cancel(withList: old, .requested, &tape) }
    } else if missing?.cause == .unknownOrder, replacement.cancel.targetStamp == .zero {
      layTombstone(replacement.cancel)
    }
  }
}
