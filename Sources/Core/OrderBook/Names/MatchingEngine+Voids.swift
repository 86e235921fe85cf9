import Primitives

/// Orders whose first entry became void, and that are resubmitted with their age (`Order.voidAge`).
///
/// The book decides what becomes of such an order at its new position in the order of entries, so all nodes agree. The
/// order takes effect only if no cancel of it and no later cancel-all has arrived, and none can have been forgotten.
/// - Source: `Tests/Models/Spin/resubmission.pml`.
extension MatchingEngine {
  /// Closes an order that can no longer take effect. The order reserves its original id, but not its client order id:
  /// the client may place it again.
  /// - Returns: false if the order continues like any other.
  @inline(never) mutating func endsVoid(
    _ order: Order, _ dot: Dot, _ stamp: Stamp, _ isEntombed: Bool, _ tape: inout EventTape
  ) -> Bool {
    if isKnown(order, dot, isEntombed, &tape) { return true }
    let (account, fingerprint) = (order.account.value, order.fingerprint)
    // Its client has sent it to another node meanwhile.
    if !order.clientOrderID.isNone, let twin = remembered(account, order.clientOrderID),
      twin.fingerprint == fingerprint
    {
      return false
    }
    if order.isResubmittable, order.isOver(at: stamp) {
      tape.append(.accepted(order: dot))
      tape.append(.expired(order: dot, openLots: order.quantityLots))
    } else if !order.isResubmittable || seam(.forgottenCancel, mayHaveForgottenCancel(of: order, stamp)) {
      tape.refuse(dot, .sealed)
    } else {
      return false
    }
    _ = addName(ClientOrderID(naming: order.firstDot), dot, account, fingerprint, of: noSlot)
    // A cancel of its client order id still waits, for the order that the client may place again.
    let stone = lists.tombstone(order.firstDot, account: account)
    if stone != noSlot { lift(stone) }
    return true
  }

  /// Whether a name or a tombstone from the order's lifetime may be gone, for its age or for lack of room.
  private func mayHaveForgottenCancel(of order: Order, _ stamp: Stamp) -> Bool {
    guard let since = order.cancellableSince(at: stamp) else { return true }
    return mayHaveLostRecord(of: order.account.value, since: since.second)
  }

  /// Remembers the newest `firstStamp` of the account's cancel-alls in this instrument, or in all.
  mutating func remember(_ all: CancelAll, _ dot: Dot) {
    let (account, name) = (all.account.value, ClientOrderID(cancelAllIn: all.instrument))
    let before = remembered(account, name)?.fingerprint ?? 0
    _ = addName(name, dot, account, max(before, all.firstStamp.value), of: noSlot)
  }

  /// Whether the order's account has cancelled all its orders since the order was first taken.
  @inline(never) func precedesCancelAll(_ order: Order, _ stamp: Stamp) -> Bool {
    let first = order.firstStamp(at: stamp).value
    func covers(_ instrument: Dot) -> Bool {
      guard let record = remembered(order.account.value, ClientOrderID(cancelAllIn: instrument)) else { return false }
      return record.fingerprint >= first
    }
    return seam(.laterCancelAll, covers(.none) || covers(order.instrument))
  }
}

extension Order {
  /// The earliest timestamp that a cancel of this order can have, given the maximum clock skew.
  /// - Parameter stamp: the timestamp of the order's entry.
  /// - Returns: nil if the book no longer remembers cancels that old.
  package func cancellableSince(at stamp: Stamp) -> Stamp? {
    var made = firstStamp(at: stamp).milliseconds
    if !clientOrderID.isNone { made = min(made, clientTimeMilliseconds) }
    let since = made - min(made, Limits.stampAheadMillisecondsMax)
    guard voidAge != Self.voidAgeMax, since + Limits.clientOrderIDWindowMilliseconds >= stamp.milliseconds else {
      return nil
    }
    return Stamp(milliseconds: since)
  }
}
