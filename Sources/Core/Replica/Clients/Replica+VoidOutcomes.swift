import EventLog
import OrderBook
import Primitives

/// Reports the outcomes of void commands to their clients.
///
/// A client may have sent the same id to another node, so only the book knows the outcome. An order, a list or a cancel
/// has the outcome of its resubmitted copy. A transfer or an amend is not logged again: the node catches up, then looks
/// up its id.
extension Replica {
  /// Whether void commands of this node wait to be resubmitted or to be answered.
  package var hasVoidCommands: Bool { !own.resubmitter.isDone || !clients.voids.isEmpty || own.catchUpStamp != nil }

  mutating func reportVoid(_ batch: Batch) {
    for (index, entry) in batch.entries.enumerated() {
      guard case .command(let command) = entry.payload else { continue }
      let dot = Dot(origin: batch.origin, sequence: batch.firstSequence + UInt64(index))
      if case .cancel = command { continue }
      clients.rejections.noteVoid(dot)
      switch command {
      case .order where seam(.voidOutcome, true), .list where seam(.voidOutcome, true), .replace:
        clients.orders.awaitCopy(of: dot)
      case .transfer where seam(.voidOutcome, true): lookUpLater(dot, command)
      case .amend(let amend) where amend.renames && seam(.voidOutcome, true): lookUpLater(dot, command)
      default: rejectVoid(dot, .sealed)
      }
    }
  }

  private mutating func rejectVoid(_ dot: Dot, _ reason: RejectCause, other: Dot = .none) {
    clients.orders.reject(dot, reason, other: other)
    clients.rejections.reject(void: dot, reason, other: other)
  }

  // MARK: Commands without a copy

  private mutating func lookUpLater(_ dot: Dot, _ command: EngineCommand) {
    guard clients.orders.follows(dot) || clients.rejections.follows(void: dot) else { return }
    clients.voids.append((dot, command))
    awaitReadModel()
  }

  /// Sets the timestamp that this node must catch up to. Timestamps may be ahead of the wall clock, including those of
  /// the entries that a void command duplicates.
  mutating func awaitReadModel() { own.catchUpStamp = max(clock.last, Stamp(milliseconds: now.wallMilliseconds)) }

  /// Answers the void commands that are not resubmitted, once this node has caught up.
  mutating func settleVoids() {
    if let stamp = own.catchUpStamp {
      // The clock may have been corrected since the timestamp was set.
      let current = clock.isTooFarAhead(stamp) ? Stamp(milliseconds: now.wallMilliseconds) : stamp
      own.catchUpStamp = clock.median.isSet && takenThrough >= current ? nil : current
    }
    // A gateway retries a void transfer, unless it has learnt by then that the key was removed.
    guard own.catchUpStamp == nil, knowsRemovedKeys, health.state.serves else { return }
    for (dot, command) in exchange(&clients.voids, with: []) {
      noteRead()
      if case .amend(let amend) = command {
        settle(amend, voidAs: dot)
      } else if let (first, reason) = firstEntry(withIDOf: command) {
        if isFinal(first) { rejectVoid(dot, reason, other: first) } else { clients.voids.append((dot, command)) }
      } else {
        rejectVoid(dot, .sealed)
      }
    }
  }

  private mutating func settle(_ amend: Amend, voidAs dot: Dot) {
    guard let (reason, order) = orderedLog.engine.rejection(ofTakenID: amend), reason == .repeated else {
      return rejectVoid(dot, .sealed)
    }
    // The book does not record which amend used the id. A tentative amend may still become void.
    for case (.amended, let cause) in tentativeEvents(of: order, after: .zero) where !isFinal(cause.entry) {
      guard case .command(.amend(let first))? = entry(cause.entry)?.payload else { continue }
      if first.newClientOrderID == amend.newClientOrderID { return lookUpLater(dot, .amend(amend)) }
    }
    rejectVoid(dot, .repeated, other: order)
  }

  /// - Returns: the first entry with the command's id, and the reason for which the book would reject the command.
  private func firstEntry(withIDOf command: EngineCommand) -> (Dot, RejectCause)? {
    guard case .transfer(let transfer) = command,
      let first = orderedLog.engine.transfer(transfer.id, owner: transfer.idOwner)
    else { return nil }
    return (first.entry, first.transfer == transfer ? .repeated : .duplicateID)
  }

  // MARK: Copies

  /// If the entry that is about to be reported resubmits a void order or list, lets the client follow that copy.
  mutating func followCopy(_ dot: Dot) {
    guard case .command(let command)? = entry(dot)?.payload, !command.firstDot.isNone else { return }
    clients.orders.follow(copy: dot, of: command.firstDot)
  }

  /// Handles an entry that becomes final while void commands wait for their resubmitted copies.
  mutating func noteFinalCopy(_ entry: Entry, _ dot: Dot, _ events: [EngineEvent]) {
    guard case .command(let command) = entry.payload else { return }
    let void = own.resubmitter.finalized(command, at: entry.stamp)
    if case .cancel = command, let void { clients.orders.finishCancel(void, as: dot, events) }
    // The entries of a group are settled together, at its last one.
    guard !command.firstDot.isNone, command.followers == 0 else { return }
    var count = 1
    if case .list(let list) = command { count += list.kind.roles.count }
    if command.isOrder,
      case .command(.replace)? = self.entry(Dot(origin: dot.origin, sequence: dot.sequence - 1))?.payload
    {
      count += 1
    }
    for back in (0..<UInt64(count)).reversed() {
      let copy = Dot(origin: dot.origin, sequence: dot.sequence &- back)
      let first = Dot(origin: command.firstDot.origin, sequence: command.firstDot.sequence &- back)
      for case .rejected(copy, let reason, let other) in events {
        clients.rejections.reject(void: first, reason, other: other)
      }
      clients.rejections.forget(void: first)
    }
  }
}
