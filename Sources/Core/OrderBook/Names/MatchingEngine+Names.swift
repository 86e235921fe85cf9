import Primitives

/// The order to which a remembered name refers: its order id and fingerprint.
struct NamedOrder {
  let dot: Dot
  let fingerprint: UInt64
}

/// An order's names (the ids that refer to it): its client order id, its original order id, and its own order id.
///
/// If a new order has a name that another order of its account already has, it is a duplicate of that order. It has no
/// effect, and its names become aliases of the original. Client order ids, original order ids and the ids of duplicates
/// are records of `ClientIDIndex`; an order's own id needs no record.
/// - Source: Docs, "Sealing"; `Tests/Models/Spin/resubmission.pml`.
extension MatchingEngine {
  /// Remembers the ids of an order, or rejects the order and returns none.
  /// - Parameter isEntombed: a cancel was waiting for the order's own id.
  /// - Precondition: the order has a client order id or a `firstDot`.
  @inline(never) mutating func rememberNames(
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
      if takesIDs(despite: reason) { _ = addName(order.clientOrderID, dot, account, fingerprint, of: noSlot) }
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

  /// An id is accepted only if no earlier order with that id can have been accepted and since forgotten for its age. A
  /// client's time is at most `ahead` after its entry's timestamp, so refusals start that long before the id expires.
  /// (Eviction for lack of space is not covered.)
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

  /// The order whose original id was `dot`, or whose duplicate had the id `dot`.
  @inline(__always) func remembered(_ account: UInt64, _ dot: Dot) -> NamedOrder? {
    hasDotNames ? remembered(account, ClientOrderID(naming: dot)) : nil
  }

  // MARK: Repeats

  /// Rejects an order whose original id (`firstDot`) is already known.
  /// - Returns: false if the id is unknown.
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

  /// Makes a duplicate's entry id, and its `firstDot` if it has one, aliases of the original order.
  mutating func alias(_ dot: Dot, orFirst firstDot: Dot, _ original: NamedOrder, _ account: UInt64) {
    // The id of an applied entry never becomes an alias of another order, whatever the resubmitting node claims.
    if firstDot.sequence > index.applied(firstDot.origin) { alias(firstDot, original, account) }
    alias(dot, original, account)
  }

  /// Makes an entry id an alias of a record's order, unless the id already refers to an order.
  ///
  /// No record may shadow a remembered one, or an open order would lose that id.
  private mutating func alias(_ dot: Dot, _ order: NamedOrder, _ account: UInt64) {
    if remembered(account, dot) != nil { return }
    let slot = checkedSlot(of: order.dot)
    // An open order keeps its ids. Those of a closed order are forgotten one by one.
    let head = slot == noSlot ? noSlot : orders[slot].clientRecord
    if head != noSlot, ids.names(of: head) >= Limits.namesPerOrderMax { return }
    // An order can forge the fingerprint of an amend. A snapshot could not hold such a name.
    if slot != noSlot, isRenamed(slot), head == noSlot || ids[head].fingerprint != order.fingerprint { return }
    _ = addName(ClientOrderID(naming: dot), order.dot, account, order.fingerprint, of: head)
    touch(order.dot)
  }

  /// Records that a hashed field of an open order has changed, though none of its quantities has.
  mutating func touch(_ dot: Dot) {
    let slot = checkedSlot(of: dot)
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
    let slot = checkedSlot(of: dot)
    guard slot != noSlot, orders[slot].account == account else { return }
    cancel(withList: slot, .tombstone, &tape)
  }

  /// The first copy of a void order may have left its client order id free. In protocol version 4, a cancel of that id
  /// outlasts further copies: it waits for the order that the client may place again.
  private mutating func liftTombstones(ofRepeat order: Order) -> Bool {
    var names = order
    if hasQuotas, order.firstWord != 0, order.voidAge != 0 { names.clientOrderID = .none }
    return liftTombstones(of: names)
  }

  /// Resolves the cancels that were waiting for any of the order's ids, other than its own entry id.
  /// - Returns: true if there was such a cancel.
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

  /// The order for which `dot` is an alias: its original id, or the id of a duplicate. Nil if the alias is not
  /// remembered.
  /// - Complexity: O(1).
  public func order(account: AccountID, named dot: Dot) -> Dot? {
    dot.isNone ? nil : remembered(account.value, dot)?.dot
  }
}

extension ClientOrderID {
  /// Encodes an entry id as a name. Its length is one that no text has, so no client order id can equal it.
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

  /// The name under which a request id is remembered. It is encoded as an entry id of origin 0.
  init(request id: UInt64) {
    self.init(naming: Dot(origin: OriginIndex(0), sequence: id))
    length = .max - 2
  }

  @inline(__always) var namesDot: Bool { length == .max }
  /// Whether this name encodes an entry id, or is one under which cancel-alls or a request are remembered.
  @inline(__always) var holdsDot: Bool { length >= .max - 2 }
  /// The kind of such a name in hashes and snapshots: `HashTag.dotIDKind`, `cancelAllIDKind` or `requestIDKind`.
  @inline(__always) var heldKind: UInt8 { HashTag.dotIDKind &+ (.max &- length) }
  /// - Precondition: `holdsDot`.
  var namedDot: Dot { Dot(origin: OriginIndex(tail), sequence: word0) }
}
