import Primitives

/// Cancel-after: an account's orders are cancelled at a deadline, unless the account renews it.
extension MatchingEngine {
  @inline(never) mutating func applyCancelAfter(_ after: CancelAfter, _ dot: Dot, _ tape: inout EventTape) {
    guard after.milliseconds <= Limits.cancelAfterMillisecondsMax else { return tape.refuse(dot, .invalidExpiry) }
    if let slot = deadlines.slot(of: after.account) {
      disarm(slot)
    } else if after.milliseconds > 0, deadlines.count >= Limits.cancelAftersMax {
      return tape.refuse(dot, .tooManyCancelAfters)
    }
    if after.milliseconds > 0 {
      let stamp = lastKey.stamp.later(byMilliseconds: after.milliseconds)
      let slot = deadlines.allocate(Deadline(account: after.account, stamp: stamp, entry: dot))
      deadlines.enter(slot)
      undoLog.push(UndoRecord(.armed, slot: slot))
    }
    tape.append(.done(entry: dot))
  }

  /// Cancels the orders of each account whose deadline has passed, sorted by order id.
  ///
  /// The account's void orders are not reinstated either, even those that a partitioned node accepted after the
  /// deadline. The renewals at that node are void too, and their sender may be gone.
  @inline(never) mutating func cancelOverdue(through stamp: Stamp, _ tape: inout EventTape) {
    while deadlines.count > 0, deadlines.next <= stamp.value {
      let deadline = deadlines[deadlines.first]
      disarm(deadlines.first)
      var all = CancelAll(account: deadline.account)
      all.firstStamp = stamp.later(byMilliseconds: bounds.windowMilliseconds)
      if seam(.deadline, true) { remember(all, deadline.entry) }
      for (_, slot) in slots(of: deadline.account.value, in: nil) { cancel(slot, .cancelAfter, &tape) }
    }
  }

  private mutating func disarm(_ slot: UInt32) {
    deadlines.leave(slot)
    undoLog.push(UndoRecord(.disarmed, slot: slot))
  }

  /// The account's cancel-after; nil if it has none.
  public func deadline(of account: AccountID) -> Deadline? { deadlines.slot(of: account).map { deadlines[$0] } }

  /// When the account's cancel-after last fired, or will fire with an entry of this timestamp; nil if it has not done
  /// so for ten minutes.
  package func lastFiring(of account: AccountID, asOf stamp: Stamp) -> Stamp? {
    if let due = deadline(of: account)?.stamp, due <= stamp { return due }
    // Only a timer leaves a cancel-all that reaches into the future.
    guard let end = remembered(account.value, ClientOrderID(cancelAllIn: .none))?.fingerprint, end > stamp.value else {
      return nil
    }
    return Stamp(end - min(end, Stamp(milliseconds: bounds.windowMilliseconds).value))
  }

  /// All cancel-afters, earliest first.
  public var allDeadlines: [Deadline] { deadlines.all }

  package var deadlineCount: Int { deadlines.count }

  /// The timestamp from which any entry would cancel an account's orders, or might free the funds of an expired order.
  public var nextDueStamp: Stamp? {
    let next = min(deadlines.next, ledger.assets.isEmpty ? .max : expiries.next)
    return next == .max ? nil : Stamp(next)
  }
}

extension Stamp {
  /// Stays below the greatest timestamp, which stands for "never".
  fileprivate func later(byMilliseconds milliseconds: UInt64) -> Stamp {
    Stamp(value + min(Stamp(milliseconds: milliseconds).value, UInt64.max - 1 - min(value, .max - 1)))
  }
}
