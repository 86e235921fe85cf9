import Primitives

/// The order to which a remembered name refers: its order id and fingerprint.
struct NamedOrder {
  let dot: Dot
  let fingerprint: UInt64
}

/// An order's names: its client order id, the first dot that it ever had, and its own dot.
///
/// A name refers to the order that has it. If a new order brings a name that another order of its account has, it is
/// that order, sent twice: it has no effect, and its names become further names of the other. Ids, first dots and the
/// dots of repeats are records of `ClientIDIndex`; an order's own dot needs none.
/// - Source: Docs, "Sealing"; `Tests/Models/Spin/resubmission.pml`.
extension MatchingEngine {
  /// Remembers the names of an order; or rejects the order and returns none.
  /// - Parameter isEntombed: a cancel waited for the order's own dot.
  /// - Precondition: it has a client order id or a first dot.
  @inline(never) mutating func takeNames(
    _ order: Order, _ dot: Dot, _ stamp: Stamp, _ isEntombed: Bool, _ tape: inout EventTape
  ) -> UInt32 {
    let fingerprint = order.fingerprint
    let account = order.account.value
    let hasID = !order.clientOrderID.isNone
    if hasID, let first = remembered(account, order.clientOrderID) {
      if first.fingerprint == fingerprint {
        repeats(first, order, dot, isEntombed, &tape)
      } else {
        tape.append(.rejected(entry: dot, reason: .duplicateID, order: first.dot))
      }
      return noSlot
    }
    if order.firstWord != 0, isKnown(order, dot, isEntombed, &tape) { return noSlot }
    // Only now: an order that is sent again after its time is still the same order.
    if order.isOver(at: stamp) {
      tape.refuse(dot, .invalidExpiry)
      return noSlot
    }
    if hasID, let reason = untimely(order.clientTimeMilliseconds, stamp) {
      tape.refuse(dot, reason)
      return noSlot
    }
    var record = noSlot
    if hasID { record = addName(order.clientOrderID, dot, account, fingerprint, of: noSlot) }
    if order.firstWord != 0 {
      let name = addName(ClientOrderID(naming: order.firstDot), dot, account, fingerprint, of: record)
      if record == noSlot { record = name }
    }
    return record
  }

  /// An id is taken only if no order of that id can have been taken before and forgotten for its age since: a client's
  /// time is at most `ahead` after its entry's stamp, so the refusal starts that much before the forgetting.
  /// (Forgetting for lack of room is not covered.)
  @inline(__always) func untimely(_ clientTimeMilliseconds: UInt64, _ stamp: Stamp) -> RejectCause? {
    let latest = stamp.milliseconds &+ bounds.aheadMillisecondsMax
    if clientTimeMilliseconds > latest { return .clientTimeAhead }
    return clientTimeMilliseconds < latest &- min(bounds.windowMilliseconds, stamp.milliseconds) ? .stale : nil
  }

  mutating func addName(
    _ name: ClientOrderID, _ dot: Dot, _ account: UInt64, _ fingerprint: UInt64, of head: UInt32
  ) -> UInt32 {
    let place = ids.find(account, name)
    let record = ids.add(name, at: place, dot, account: account, fingerprint: fingerprint, second: second, head: head)
    undoLog.push(UndoRecord(.identified, slot: record, old: UInt64(place.record)))
    keepDroppedNames()
    return record
  }

  @inline(__always) func remembered(_ account: UInt64, _ name: ClientOrderID) -> NamedOrder? {
    let record = ids.find(account, name).record
    if record != noSlot,
      ids.isInWindow(record, at: second) || namesOpenOrder(record) || namesOpenList(record)
    {
      return NamedOrder(dot: ids[record].dot, fingerprint: ids[record].fingerprint)
    }
    return ownName(account, name)
  }

  @inline(never) private func ownName(_ account: UInt64, _ name: ClientOrderID) -> NamedOrder? {
    let slot = lists.name(account, name, at: second)
    return slot == noSlot ? nil : NamedOrder(dot: lists[slot].dot, fingerprint: lists[slot].value)
  }

  @inline(__always) var hasDotNames: Bool { ids.dotNames | lists.dotNames != 0 }

  /// The order that had another dot before, or that was sent again as `dot`.
  @inline(__always) func remembered(_ account: UInt64, _ dot: Dot) -> NamedOrder? {
    hasDotNames ? remembered(account, ClientOrderID(naming: dot)) : nil
  }

  // MARK: Repeats

  /// Rejects an order whose first dot is known already.
  /// - Returns: false if it is not.
  mutating func isKnown(
    _ order: Order, _ dot: Dot, _ isEntombed: Bool, _ tape: inout EventTape
  ) -> Bool {
    if let first = remembered(order.account.value, order.firstDot) {
      repeats(first, order, dot, isEntombed, &tape)
      return true
    }
    // The order itself is here: nobody has heard yet that it is void.
    guard order.firstDot.sequence <= index.applied(order.firstDot.origin) else { return false }
    tape.append(.rejected(entry: dot, reason: .repeated, order: order.firstDot))
    let isCancelled = liftTombstones(ofRepeat: order) || isEntombed
    if isCancelled { cancelEntombed(order.firstDot, order.account.value, &tape) }
    return true
  }

  /// The order is the one of a record, sent again: it has no effect but that of a cancel that waited for it.
  private mutating func repeats(
    _ first: NamedOrder, _ order: Order, _ dot: Dot, _ isEntombed: Bool, _ tape: inout EventTape
  ) {
    let original = first.dot
    let account = order.account.value
    tape.append(.rejected(entry: dot, reason: .repeated, order: original))
    alias(dot, orFirst: order.firstDot, first, account)
    let isCancelled = liftTombstones(ofRepeat: order) || isEntombed
    if isCancelled { cancelEntombed(original, account, &tape) }
  }

  /// The dot of a repeat, and its first dot if it has one, become names of the original.
  mutating func alias(_ dot: Dot, orFirst firstDot: Dot, _ original: NamedOrder, _ account: UInt64) {
    // The first dot of an order that is here is no name of another one, whatever its node says.
    if firstDot.sequence > index.applied(firstDot.origin) { alias(firstDot, original, account) }
    alias(dot, original, account)
  }

  /// A dot is one more name of a record's order, unless it is somebody's name already.
  ///
  /// No record may hide one that is remembered: an open order would lose its name.
  private mutating func alias(_ dot: Dot, _ order: NamedOrder, _ account: UInt64) {
    if remembered(account, dot) != nil { return }
    let slot = index.slot(of: order.dot)
    // An open order keeps its names. Those of one that has ended are forgotten one by one.
    let head = slot == noSlot ? noSlot : orders[slot].clientRecord
    if head != noSlot, ids.names(of: head) >= Limits.namesPerOrderMax { return }
    // An order can forge the fingerprint of an amend. A snapshot could not hold such a name.
    if slot != noSlot, isRenamed(slot), head == noSlot || ids[head].fingerprint != order.fingerprint { return }
    _ = addName(ClientOrderID(naming: dot), order.dot, account, order.fingerprint, of: head)
    touch(order.dot)
  }

  /// Records that a hashed field of an open order has changed, though none of its quantities has.
  mutating func touch(_ dot: Dot) {
    let slot = index.slot(of: dot)
    if slot == noSlot { return }
    let order = orders[slot]
    if order.block != noSlot { hasher.blocks.touch(order.block) }
    if order.isWaiting {
      stops.pages.mark(order.level, queue(ofWaiting: slot).ladderSide)
    } else {
      ladder.pages.mark(order.level, order.side)
    }
  }

  private mutating func cancelEntombed(_ dot: Dot, _ account: UInt64, _ tape: inout EventTape) {
    let slot = index.slot(of: dot)
    guard slot != noSlot, orders[slot].account == account else { return }
    cancel(withList: slot, .tombstone, &tape)
  }

  /// The first copy of a void order may have left its id free. Under rules 4, a cancel of that id outlasts further
  /// copies: it waits for the order that the client may place again.
  private mutating func liftTombstones(ofRepeat order: Order) -> Bool {
    var names = order
    if hasShares, order.firstWord != 0, order.voidAge != 0 { names.clientOrderID = .none }
    return liftTombstones(of: names)
  }

  /// A cancel that waited for one of the order's names, its own dot apart, has found it.
  /// - Returns: true if there was one.
  @inline(never) mutating func liftTombstones(of order: Order) -> Bool {
    guard lists.count != 0 else { return false }
    var found = false
    if !order.clientOrderID.isNone {
      let stone = lists.tombstone(order.account.value, order.clientOrderID)
      if stone != noSlot {
        lift(stone)
        found = true
      }
    }
    if order.firstWord != 0 {
      let stone = lists.tombstone(order.firstDot, account: order.account.value)
      if seam(.tombstone, stone != noSlot) {
        lift(stone)
        found = true
      }
    }
    return found
  }

  // MARK: Backwards

  /// The newest name was never taken.
  mutating func undoName(_ record: UInt32, hiding hidden: UInt32) {
    let dot = ids[record].dot
    ids.removeNewest(revealing: hidden)
    touch(dot)
  }

  // MARK: Asking

  /// The order that goes by a dot which is not its own: one that it had before, or that of a repeat; nil if the name is
  /// not remembered.
  /// - Complexity: O(1).
  public func order(account: AccountID, named dot: Dot) -> Dot? {
    dot.isNone ? nil : remembered(account.value, dot)?.dot
  }
}

extension ClientOrderID {
  /// A dot as a name, told from everything that a client may write by its length, which no text has.
  init(naming dot: Dot) {
    self.init(kind: .text)
    word0 = dot.sequence
    tail = dot.origin.value
    length = .max
  }

  /// The name under which an account's cancel-alls in an instrument, or in all, are remembered.
  init(cancelAllIn instrument: Dot) {
    self.init(naming: instrument.isNone ? .none : instrument)
    length = .max - 1
  }

  @inline(__always) var namesDot: Bool { length == .max }
  /// It is a dot as a name, or the name of cancel-alls.
  @inline(__always) var holdsDot: Bool { length >= .max - 1 }
  /// - Precondition: `holdsDot`.
  var namedDot: Dot { Dot(origin: OriginIndex(tail), sequence: word0) }
}
