import Primitives

/// Amends that give their order a new client order id.
///
/// The order keeps the names with which it was placed, so a copy of it is still a repeat. The new id is a record of its
/// own, with the amend's fingerprint, which the order's terms keep. An id that a later amend replaces counts only for
/// the rest of its window.
extension MatchingEngine {
  /// - Returns: true if the amend's new id is taken, and the amend is rejected.
  @inline(never) mutating func rejectsTakenID(of amend: Amend, _ dot: Dot, _ tape: inout EventTape) -> Bool {
    guard let (reason, order) = rejection(ofTakenID: amend) else { return false }
    tape.refuse(dot, reason, order)
    return true
  }

  /// Changes nothing.
  /// - Returns: nil if the amend's new id is free.
  package mutating func rejection(ofTakenID amend: Amend) -> (reason: RejectCause, order: Dot)? {
    guard let first = remembered(amend.account.value, amend.newClientOrderID) else { return nil }
    let (target, isKnown) =
      switch resolve(amend.target, amend.account.value) {
      case .resting(let slot): (orders[slot].dot, true)
      case .refused(_, let order): (order, true)
      case .unknown(let order): (order, false)
      }
    // The first copy may have made the book forget the id by which both name the order.
    let isRepeat = first.fingerprint == amend.fingerprint && (!isKnown || target == first.dot)
    return isRepeat ? (.repeated, first.dot) : (.duplicateID, target)
  }

  /// - Precondition: the id is free, and the order is in no list.
  /// - Returns: true if a cancel waited for the id.
  @inline(never) mutating func rename(_ slot: UInt32, by amend: Amend) -> Bool {
    let order = orders[slot]
    let record = addName(amend.newClientOrderID, order.dot, order.account, amend.fingerprint, of: noSlot)
    ids.retain(record)
    if order.terms == noSlot { orders.addTerms(OrderTerms(), to: slot) }
    let former = orders.terms[orders[slot].terms].secondRecord
    orders.changeTerms(of: slot) { $0.secondRecord = record }
    undoLog.push(UndoRecord(.renamed, slot: former, old: UInt64(slot), payload: order.terms == noSlot ? 1 : 0))
    touch(order.dot)
    let stone = lists.tombstone(order.account, amend.newClientOrderID)
    if stone != noSlot { lift(stone) }
    return stone != noSlot
  }

  /// `undoName` follows, and marks the order as changed.
  @inline(never) mutating func undoRename(_ record: UndoRecord) {
    let slot = UInt32(record.old)
    ids.forget(orders.terms[orders[slot].terms].secondRecord)
    orders.changeTerms(of: slot) { $0.secondRecord = record.slot }
    guard record.payload == 1 else { return }
    orders.releaseTerms(of: slot)
    orders[slot].link(terms: noSlot)
  }

  @inline(__always) func isRenamed(_ slot: UInt32) -> Bool {
    orders[slot].terms != noSlot && orders.terms[orders[slot].terms].isRenamed
  }

  /// Whether an open order keeps a record beyond its window.
  @inline(__always) func namesOpenOrder(_ record: UInt32) -> Bool {
    let slot = checkedSlot(of: ids[record].dot)
    if slot == noSlot { return false }
    return orders[slot].clientRecord == record || !mayBeReplacedID(ids[record].id, of: slot)
      || orders.terms[orders[slot].terms].secondRecord == record
  }

  /// Whether an open order can have had a name that it does not keep.
  @inline(never) func mayBeReplacedID(_ name: ClientOrderID, of slot: UInt32) -> Bool {
    isRenamed(slot) && !name.holdsDot
  }

  /// The client order id with which an open order was placed, which may be none.
  /// - Returns: nil unless an amend has given it another one.
  package func placedID(ofRenamed order: Dot) -> ClientOrderID? {
    let slot = checkedSlot(of: order)
    return slot != noSlot && isRenamed(slot) ? placedID(of: slot) : nil
  }

  func placedID(of slot: UInt32) -> ClientOrderID {
    let record = orders[slot].clientRecord
    return record == noSlot || ids[record].id.namesDot ? .none : ids[record].id
  }
}

extension Amend {
  /// As `Order.fingerprint`, of its changes. It leaves out the target, which a copy may name in another way.
  var fingerprint: UInt64 {
    let packed = PackedEntry(self, noDot, .zero)
    var print = Fingerprint()
    print.combine(UInt64(packed.traits &>> PackedEntry.Trait.shift))
    print.combine(UInt64(bitPattern: packed.priceTicks))
    print.combine(UInt64(bitPattern: packed.lots))
    return print.bits
  }
}
