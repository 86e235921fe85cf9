import OrderBook
import Primitives

/// Protocol version 6: the oracle tries a replacement on a copy of itself, and keeps the copy only if all went well.
extension Oracle {
  private typealias Rejection = (cause: RejectCause, other: Dot)

  private enum Target {
    case open(RestingOrder)
    case missing(Rejection)
  }

  /// Places an order that is in no list.
  mutating func placeOrReplace(_ order: Order, _ dot: Dot, isEntombed: Bool) {
    guard let first = takePending(of: dot.origin).first, let replacement = first.replacement else {
      return place(order, dot, current.key, isEntombed: isEntombed)
    }
    count(.interleaved, if: first.stamp.value + 1 != current.key.stamp.value)
    if !replacement.firstDot.isNone || taken(order.account, order.clientOrderID) != nil {
      rejectCopy(of: replacement, at: first.dot, order, dot, isEntombed: isEntombed)
    } else if let (cause, other) = replace(replacement.cancel, at: first.dot, order, dot, isEntombed: isEntombed) {
      if takesIDs(despite: cause, .earlyReplacement) { take(.client(order.clientOrderID), dot, .order(order)) }
      reject(first.dot, cause, other)
      reject(dot, cause)
    }
  }

  /// - Returns: why nothing has changed; nil if the order has replaced the old one.
  private mutating func replace(
    _ cancel: Cancel, at first: Dot, _ order: Order, _ dot: Dot, isEntombed: Bool
  ) -> Rejection? {
    let target = resolve(cancel)
    var trial = self
    trial.events.append(.done(entry: first))
    if case .open(let old) = target { trial.cancel(withList: old, .requested) }
    trial.place(order, dot, current.key, isEntombed: isEntombed)
    if let rejection = trial.rejection(of: dot) {
      if case .open = target { count(.rejectedOrderKeepsOld) }
      return rejection
    }
    if trial.cancelCause(of: dot) == .tombstone {
      count(isEntombed ? .cancelledByOrderID : .cancelledByClientID)
      return (.alreadyCancelled, .none)
    }
    switch target {
    case .missing(let rejection):
      count(rejection.cause == .notOpen ? .oldNotOpen : rejection.cause == .notOwner ? .oldOfOthers : .oldUnknown)
      count(.oldIsPending, if: pendingPart(namedBy: cancel) != nil)
      return rejection
    case .open where trial.events.contains(.triggered(order: dot)) && trial.cancelCause(of: dot) != nil:
      count(trial.fills(of: dot) == 0 ? .stopWouldEndUnfilled : .stopWouldEndPartlyFilled)
      count(.rejectedStopWouldTriggerOthers, if: !trial.steps.isEmpty)
      return (.wouldTrigger, .none)
    case .open(let old):
      trial.countSuccess(of: dot, old, before: self)
      self = trial
      return nil
    }
  }

  /// The replacement is void, or its client order id is taken. Its order never enters the book.
  private mutating func rejectCopy(
    of replacement: Replacement, at first: Dot, _ order: Order, _ dot: Dot, isEntombed: Bool
  ) {
    var order = order
    if !replacement.firstDot.isNone { order.voidAge = Order.voidAgeMax }
    place(order, dot, current.key, isEntombed: isEntombed)
    count(.voidExpires, if: rejection(of: dot) == nil)
    let (cause, other) = rejection(of: dot) ?? (.sealed, .none)
    reject(first, cause, other)
    count(replacement.firstDot.isNone ? .repeated : .voidRepeated, if: cause == .repeated)
    count(.duplicateID, if: cause == .duplicateID)
    guard cause == .sealed else { return }
    let cancel = replacement.cancel
    switch resolve(cancel) {
    case .open(let old):
      count(old.isStop ? .voidKeepsStop : old.list.isNone ? .voidCancelsOld : .voidKeepsList)
      if !old.isStop, old.list.isNone { self.cancel([old], .requested) }
    case .missing(let rejection):
      guard rejection.cause == .unknownOrder, cancel.target != .client(.none) else { return }
      count(cancel.targetStamp == .zero ? .voidLaysTombstone : .voidLaysNoTombstone)
      if cancel.targetStamp == .zero { layStone(cancel) }
    }
  }

  private func resolve(_ cancel: Cancel) -> Target {
    var trial = self
    let place = trial.find(cancel.target, cancel.account, .none, takesLists: true) {
      $0.reject(.none, .unknownOrder, $1)
    }
    return place.map { .open(self[$0]) } ?? .missing(trial.rejection(of: .none) ?? (.unknownOrder, .none))
  }

  // MARK: The entry's events

  private func rejection(of dot: Dot) -> Rejection? {
    for case .rejected(dot, let cause, let other) in events { return (cause, other) }
    return nil
  }

  private func cancelCause(of dot: Dot) -> CancelCause? {
    for case .cancelled(dot, let cause, _) in events { return cause }
    return nil
  }

  private func fills(of dot: Dot) -> Int {
    events.count { if case .filled(let fill) = $0 { fill.taker == dot } else { false } }
  }

  private mutating func countSuccess(of dot: Dot, _ old: RestingOrder, before: Oracle) {
    count(!old.list.isNone ? .replacesList : old.isStop ? .replacesStop : .replacesPlainOrder)
    count(before.isStalled(old) ? .replacesStalled : .replacesQueued, if: old.isQueued)
    count(.newOrderTrades, if: fills(of: dot) > 0)
    count(.newOrderTriggersOthers, if: !steps.isEmpty)
    count(.newStopTriggersAtOnce, if: events.contains(.triggered(order: dot)))
    guard let new = order(dot), let book = book(new.instrument) else { return }
    count(.newOrderNeedsOldFunds, if: before.lacksFunds(new, quoteValue: 0, book))
    count(.newOrderInOtherBook, if: new.instrument != old.instrument)
  }
}

extension Replacement {
  /// Whether the order may be the replacement's second entry.
  func isCompleted(by order: Order) -> Bool {
    order.protection.role == nil && order.account == cancel.account && order.firstDot.isNone == firstDot.isNone
  }
}
