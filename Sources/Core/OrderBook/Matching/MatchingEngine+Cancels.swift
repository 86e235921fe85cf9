import Primitives

extension MatchingEngine {
  /// The result of looking up the order that a cancel or amend refers to.
  enum Target {
    case resting(UInt32)
    case refused(RejectCause, Dot)
    /// Not applied yet, or never heard of.
    case unknown(Dot)
  }

  @inline(__always) mutating func resolve(_ reference: OrderReference, _ account: UInt64) -> Target {
    switch reference {
    case .dot(let dot):
      let slot = checkedSlot(of: dot)
      if slot != noSlot {
        return orders[slot].account == account ? .resting(slot) : .refused(.notOwner, dot)
      }
      return resolveOther(dot, account)
    case .client(let id):
      guard !id.isNone, let record = remembered(account, id) else { return .unknown(noDot) }
      let dot = record.dot
      let slot = checkedSlot(of: dot)
      return slot != noSlot ? .resting(slot) : .refused(.notOpen, dot)
    }
  }

  @inline(never) private mutating func resolveOther(_ dot: Dot, _ account: UInt64) -> Target {
    if let record = remembered(account, dot) {
      let order = record.dot
      let slot = checkedSlot(of: order)
      return slot != noSlot ? .resting(slot) : .refused(.notOpen, order)
    }
    return dot.sequence <= index.applied(dot.origin) ? .refused(.notOpen, dot) : .unknown(dot)
  }

  @inline(never) mutating func applyCancel(_ cancel: Cancel, _ dot: Dot, _ tape: inout EventTape) {
    if !pendingEntries.isEmpty, cancelPending(cancel) { return }
    switch resolve(cancel.target, cancel.account.value) {
    case .resting(let slot): self.cancel(withList: slot, .requested, &tape)
    case .refused(let reason, let target):
      let slot = hasSeenLists ? firstOrder(ofList: target) : noSlot
      guard slot != noSlot else { return tape.refuse(dot, reason, target) }
      guard orders[slot].account == cancel.account.value else { return tape.refuse(dot, .notOwner, target) }
      self.cancel(withList: slot, .requested, &tape)
    case .unknown(let order):
      let isStamped = cancel.targetStamp.value != 0
      let isNothing = cancel.target == .client(.none)
      if isStamped || isNothing { tape.refuse(dot, .unknownOrder, order) }
      // An order id that the sender knows but the book lacks is void: the order may be resubmitted under another id.
      if !isNothing, !isStamped || !order.isNone { layTombstone(cancel) }
    }
  }

  /// Cancels the account's orders, sorted by order id.
  /// - Complexity: as `orders(of:instrument:)`.
  mutating func applyCancelAll(_ all: CancelAll, _ dot: Dot, _ tape: inout EventTape) {
    var only: UInt32?
    if !all.instrument.isNone {
      only = books.find(all.instrument)
      if only == nil { return tape.refuse(dot, .unknownInstrument) }
    }
    if all.firstStamp != .zero {
      remember(all, dot)
      guard all.firstStamp == lastKey.stamp else { return tape.refuse(dot, .sealed) }
    }
    for (_, slot) in slots(of: all.account.value, in: only) { cancel(slot, .cancelAll, &tape) }
  }

  @inline(__always) func book(of slot: UInt32) -> UInt32 {
    let order = orders[slot]
    return order.isWaiting ? stops.pages.row(of: order.level) / Queue.waitingRows : ladder.pages.row(of: order.level)
  }

  // MARK: Tombstones

  /// Remembers a cancel that came before its order. A second one changes nothing.
  mutating func layTombstone(_ cancel: Cancel) {
    var stone = ListRecord(account: cancel.account.value, second: second)
    switch cancel.target {
    case .dot(let dot):
      if lists.tombstone(dot, account: stone.account) != noSlot { return }
      stone.sequence = dot.sequence
      stone.origin = dot.origin.value
    case .client(let id):
      if lists.tombstone(stone.account, id) != noSlot { return }
      stone.id = id
    }
    dropTombstones(leaving: tombstonesMax - 1)
    lay(stone)
  }

  /// The entry `dot` is being applied: no cancel waits for it any more.
  /// - Returns: true if it is an order or a list that its own account had cancelled.
  @inline(never) mutating func liftTombstones(of dot: Dot, _ command: EngineCommand?) -> Bool {
    var isEntombed = false
    switch command {
    case .order(let order): isEntombed = lists.tombstone(dot, account: order.account.value) != noSlot
    case .list(let list): isEntombed = lists.tombstone(dot, account: list.account.value) != noSlot
    default: break
    }
    while true {
      let stone = lists.tombstone(dot, account: nil)
      if stone == noSlot { return isEntombed }
      lift(stone)
    }
  }
}
