import Primitives

extension MatchingEngine {
  /// Whether no change is left that could be rolled back.
  package var isSettled: Bool { undoLog.start == undoLog.end }

  /// Rolls back everything after `mark`, restoring the earlier state exactly.
  ///
  /// It stops early at a change to a damaged order. The engine then `isDamaged`.
  /// - Precondition: `mark` is a `undoMark` between two entries, not settled away and not ahead.
  /// - Complexity: O(undo records after `mark`).
  public mutating func rollback(to mark: UInt64) {
    precondition(mark >= undoLog.start && mark <= undoLog.end, "no such mark in the undo log")
    // `work` counts from the end of the log, which falls now.
    lookedAt &+= 2 &* (undoLog.end - mark)
    foreignWork &+= undoLog.end - mark
    while undoLog.end > mark, checkOrder(of: undoLog[undoLog.end - 1]) { undo(undoLog.pop()) }
    finish()
  }

  /// Checks the order that a record has changed, if it has changed one.
  @inline(__always) private func checkOrder(of record: UndoRecord) -> Bool {
    switch record.kind {
    case .placed, .cancelled, .inserted, .removed, .filled, .reduced, .shown, .requeued, .lockShared:
      check(order: record.slot)
    case .replaced: check(order: record.slot) && checkedSlot(of: orders[record.slot].dot) != noSlot
    case .renamed: check(order: UInt32(record.old))
    case .applied, .lastTrade, .clock, .identified, .laid, .lifted, .defined, .freeLow, .freeHigh, .transferred,
      .assetAdded, .relisted, .armed, .disarmed, .limited, .lost, .adopted, .budgeted, .version6, .version7, .incident,
      .version8, .forgot, .retention, .turned, .extremeMoved, .merged, .pending, .termsChanged:
      true
    }
  }

  /// Everything before `mark` stays: its undo records go, and the slots of orders that it removed.
  ///
  /// - Precondition: `mark` is a `undoMark` between two entries, not ahead. An earlier settled mark does nothing.
  /// - Complexity: O(undo records let go).
  public mutating func settle(through mark: UInt64) {
    precondition(mark <= undoLog.end, "no such mark in the undo log")
    // The loop is branch-free, since any record may release a slot. It does not read the slot, which may no longer be
    // cached.
    let first = undoLog.start
    var tags: UInt32 = 0
    var released = orders.freeEnd
    for position in first..<max(first, mark) {
      let record = undoLog[position]
      released.pointee = record.slot
      released += Int(truncatingIfNeeded: record.releasedOrders)
      tags |= record.tag
    }
    orders.release(to: released)
    if tags & (UndoRecord.extras | UndoRecord.other) != 0 { settleOthers(through: mark) }
    undoLog.settle(through: mark)
    ladder.releaseIdle(through: mark)
    stops.releaseIdle(through: mark)
  }

  /// Settles what there is to some records besides an order's slot.
  @inline(never) private mutating func settleOthers(through mark: UInt64) {
    let recordsBefore = settledRecords
    for position in undoLog.start..<mark {
      prepareSettling(after: position)
      let record = undoLog[position]
      if record.tag & UndoRecord.extras != 0 { releaseExtras(of: record.slot) }
      switch record.kind {
      case .identified: settledRecords += 1
      case .clock: settledSecond = record.old
      case .lifted: lists.release(record.slot)
      case .relisted: formerListings.remove(record.slot)
      case .disarmed: deadlines.release(record.slot)
      case .limited: formerLimits.removeFirst()
      case .retention: formerRetentions.removeFirst()
      case .forgot: transfers.release(below: Int(record.old), hasher.sha)
      case .termsChanged: formerTerms.remove(record.slot)
      case .turned: formerTurns.remove(record.slot)
      case .pending: if record.slot != noSlot { formerPending.remove(record.slot) }
      case .renamed: if record.slot != noSlot { ids.forget(record.slot) }
      case .removed, .cancelled, .replaced, .applied, .placed, .inserted, .filled, .reduced, .lastTrade, .laid,
        .defined, .shown, .requeued, .freeLow, .freeHigh, .transferred, .assetAdded, .armed, .lost, .extremeMoved,
        .merged, .lockShared, .adopted, .budgeted, .incident, .version6, .version7, .version8:
        break
      }
    }
    ids.trim(
      second: settledSecond, limit: formerLimits.first ?? ids.limit, settled: settledRecords,
      newly: settledRecords - recordsBefore)
  }

  @inline(__always) private mutating func undo(_ record: UndoRecord) {
    switch record.kind {
    case .applied: undoEntry(record)
    case .placed:
      undoInsert(record.slot)
      undoEntry(record)
    case .cancelled:
      undoRemove(record.slot)
      undoEntry(record)
    case .replaced:
      undoInsert(index.slot(of: orders[record.slot].dot))
      undoRemove(record.slot)
      undoEntry(record)
    case .inserted: undoInsert(record.slot)
    case .removed: undoRemove(record.slot)
    case .filled: undoLower(record.slot, Int64(bitPattern: record.old), filled: Int64(bitPattern: record.old))
    case .reduced: undoLower(record.slot, Int64(bitPattern: record.old), filled: 0)
    case .shown: setVisible(record.slot, Int64(bitPattern: record.old))
    case .requeued: undoRequeue(record.slot)
    case .lastTrade:
      books[record.slot].lastTradeTicks = Int64(bitPattern: record.old)
      books[record.slot].isDirty = true
    case .clock: setClock(record.old)
    case .identified: undoName(record.slot, hiding: UInt32(record.old))
    case .laid: lists.unlay(record.slot)
    case .lifted: lists.restore(record.slot)
    case .defined: undoDefinition(record.slot)
    case .freeLow: undoCredit(record.slot, word: record.old, isHigh: false)
    case .freeHigh: undoCredit(record.slot, word: record.old, isHigh: true)
    case .transferred: undoTransfer()
    case .assetAdded: hasher.trie.removeAll(root: ledger.removeLastAsset().trie.node)
    case .relisted:
      books.relist(UInt32(record.old), as: formerListings[record.slot])
      formerListings.remove(record.slot)
    case .armed:
      deadlines.leave(record.slot)
      deadlines.release(record.slot)
    case .disarmed: deadlines.enter(record.slot)
    case .limited:
      ids.limit = formerLimits.removeLast()
      ids.recount()
    case .lost: lostBeforeSecond = record.old
    case .adopted: adoption = nil
    case .budgeted: setBudget(.unlimited, since: nil)
    case .version6: version6Adoption = nil
    case .version7: version7Adoption = nil
    case .version8: version8Adoption = nil
    case .incident: undoIncident()
    case .forgot: undoForgetting()
    case .retention: undoRetention()
    case .turned: undoTurns(record)
    case .extremeMoved, .merged: undoExtreme(record)
    case .lockShared: setSharesLock(record.slot, record.old != 0)
    case .pending: undoPending(record)
    case .renamed: undoRename(record)
    case .termsChanged:
      set(formerTerms[record.slot], of: AccountID(record.old))
      formerTerms.remove(record.slot)
    }
  }

  /// Replaces the newest key, which belongs to the undone entry, with the one before.
  @inline(__always) private mutating func undoEntry(_ record: UndoRecord) {
    index.retreat(lastKey.origin)
    lastKey = OrderKey(stamp: Stamp(record.old), origin: OriginIndex(record.payload))
  }

  private mutating func undoDefinition(_ book: UInt32) {
    precondition(book + 1 == books.count, "undo is out of order")
    if tracksChangedLevels { rememberVanishedLevels(of: book) }
    hasher.removeTries(of: &books[book])
    books.removeLast()
    ladder.removeLast()
    for _ in 0..<Queue.waitingRows { stops.removeLast() }
  }
}
