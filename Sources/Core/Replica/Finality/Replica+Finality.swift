import EventLog
import OrderBook
import Primitives

/// Entries on their way through the book: applied, rolled back, final, reported.
extension Replica {
  /// Applies entries within the turn's budget.
  mutating func apply(through stamp: Stamp, atMost count: Int = Replica.applicationsPerStepMax, effortMax: Int = .max) {
    let (first, start) = (orderedLog.tail.count, orderedLog.tape.end)
    let applied = orderedLog.apply(through: stamp, atMost: count, effortMax: min(effortMax, budget.applying))
    guard !stopIfDamaged(), applied > 0 else { return }
    budget.applying -= Effort.charge(orderedLog.effort(fromTailIndex: first), entries: orderedLog.tail.count - first)
    writers.lag.expectStall(forWords: orderedLog.tape.end - start)
    guard clients.orders.count > 0 else { return }
    for index in first..<orderedLog.tail.count {
      if clients.orders.awaitsCopies { followCopy(orderedLog.tail[index].dot) }
      clients.orders.applied(orderedLog.tail[index].dot, events: orderedLog.events(ofTail: index))
    }
  }

  /// - Precondition: no checkpoint's boundary lies in between.
  mutating func finalizeApplied(through stamp: Stamp) {
    var count = 0
    while let final = orderedLog.finalizeNext(at: count, through: stamp) {
      orderedLog.appendToFinalRun(final, at: count)
      if !own.resubmitter.isDone || clients.rejections.followsVoids {
        for (offset, position) in final.positions.enumerated() {
          let index = count + offset
          noteFinalCopy(
            final.batch.entries[position], orderedLog.tail[index].dot, Array(orderedLog.events(ofTail: index)))
        }
      }
      final.batch.entries.withPacked { entries, _ in
        for position in final.positions {
          let events = orderedLog.events(ofTail: count)
          auditFinal(entries + position, of: final.batch, events)
          clients.activity.note(entries + position, of: final.batch, effort: orderedLog.tail[count].senderEffort)
          if clients.orders.count > 0 { clients.orders.finalized(entries[position].entryDot, events: events) }
          if clients.rejections.isFollowing(entries[position].entryDot) {
            clients.rejections.finalized(entries[position].entryDot, events: events)
          }
          count += 1
        }
      }
    }
    guard count > 0 else { return }
    for charge in orderedLog.ownersEffort {
      guard charge.key <= orderedLog.tail[count - 1].key else { break }
      clients.activity.charge(charge.account, surplus: Effort.surplus(charge.effort, entries: 0))
    }
    orderedLog.releaseFinal(count)
    if snapshots.noteFinal(entries: count) { encodeSnapshot() }
    leaveOutSkippedFill()
    health.outcomes.record(last: count, of: orderedLog.finalRun)
  }

  /// Adds a newly final entry to its checkpoint, and compares its fills and attestations with those of the members.
  /// - Parameters:
  ///   - entry: as it lies in `batch`.
  ///   - events: what it did.
  @inline(__always) private mutating func auditFinal(
    _ entry: UnsafePointer<PackedEntry>, of batch: Batch, _ events: EngineEvents
  ) {
    var events = events
    let dot = entry.pointee.entryDot
    let isLate = entry.pointee.entryStamp <= audit.checkpoints.closedThrough && !seam(.openCheckpoint, true)
    if !isLate {
      if entry.pointee.otherPlace == nil {
        audit.checkpoints.addEntry(entry)
      } else {
        audit.checkpoints.addEntry(dot, batch.entries[Int(dot.sequence - batch.firstSequence)])
      }
      audit.checkpoints.addEvents(events, budgetsSince: orderedLog.engine.budgetsSince)
    }
    while let fill = events.nextFill() {
      orderedLog.finalFills += 1
      if isLate { continue }
      let attestation = FillAttestation(fill)
      if leavesOut(dot, attestation) { continue }
      audit.checkpoints.addFill(attestation)
      if seam(.fill, true, with: (fill, me)) {
        audit.fills.derive(attestation, at: entry.pointee.entryStamp, quotasSince: orderedLog.engine.quotasSince)
      }
    }
    if isLate { return }
    if entry.pointee.isFill {
      let fill = FillAttestation(entry)
      let finding = audit.fills.compare(fill, isOwn: dot.origin == me)
      if finding == .wrong, health.state.serves, audit.isNews(fillOf: entry.pointee.entryStamp) {
        notify(.fillDiffers(entry: dot, fill))
      }
    } else if entry.pointee.otherPlace != nil {
      auditOther(batch.entries[Int(dot.sequence - batch.firstSequence)], dot)
    }
  }

  @inline(never) private mutating func auditOther(_ entry: Entry, _ dot: Dot) {
    noteIfTransfer(final: entry, dot)
    guard case .checkpoint(let attestation) = entry.payload,
      let difference = audit.checkpoints.compare(attestation, by: dot.origin)
    else { return }
    contradicted(by: difference, entry: dot)
  }

  // MARK: Rollback

  /// Makes room for entries that belong before applied ones.
  mutating func rollBack(below key: OrderKey) {
    let index = orderedLog.tailIndex(above: key)
    guard seam(.rollback, index < orderedLog.tail.count, with: orderedLog.version) else { return }
    rollBack(toTailIndex: index)
  }

  /// Rolls back the entry with this key and everything after it.
  mutating func rollBack(through key: OrderKey) {
    let index = orderedLog.tailIndex(above: key)
    let isApplied = index > 0 && orderedLog.tail[index - 1].key == key
    rollBack(toTailIndex: isApplied ? index - 1 : index)
  }

  private mutating func rollBack(toTailIndex index: Int) {
    let depth = orderedLog.tail.count - index
    guard depth > 0 else { return }
    undoReports(fromTailIndex: index)
    arrivals.recordRollback(
      first: orderedLog.tail[index].key, last: orderedLog.tail[orderedLog.tail.count - 1].key, depth: depth,
      clock.ownMilliseconds)
    let surplus = Effort.surplus(orderedLog.effort(fromTailIndex: index), entries: depth)
    budget.applying -= surplus * Effort.ofCommand
    orderedLog.rollBack(toTailIndex: index)
    orderedLog.pauseTentative(depth: depth + surplus, nowMicroseconds: now.monotonicMicroseconds)
    if depth > 100_000 { notify(.deepRollback(depth: depth)) }
  }

  /// Clients' orders are as they were before these tentative entries.
  mutating func undoReports(fromTailIndex index: Int) {
    guard clients.orders.count > 0 else { return }
    for position in stride(from: orderedLog.tail.count - 1, through: index, by: -1) {
      let entry = orderedLog.tail[position]
      clients.orders.undone(entry.dot, at: entry.key.stamp, events: Array(orderedLog.events(ofTail: position)))
    }
  }

  // MARK: Reports

  mutating func report() {
    let (oldest, time) = (orderedLog.oldestUnapplied, now.monotonicMicroseconds)
    let reports = clients.orders.takeReports(oldestUnapplied: oldest, nowMicroseconds: time)
    // A report follows the answer that accepts its entry, and all earlier reports.
    let isSettled = reports.allSatisfy { _, report in
      report.isFinal && report.entry.origin == me && report.entry.sequence <= orderedLog[report.entry.origin].durable
    }
    if !isSettled { clients.reportsCommit = commits.last }
    var start = 0
    while start < reports.count {
      var end = start + 1
      while end < reports.count, reports[end].0 == reports[start].0, end - start < Limits.requestsPerFrameMax {
        end += 1
      }
      effects.append(.report(reports[start].0, reports[start..<end].map(\.1), after: clients.reportsCommit))
      start = end
    }
    // Rejections first: a client that hears that an entry is final must know by then that it was rejected.
    for (session, reports) in clients.rejections.takeReports() { effects.append(.report(session, reports, after: 0)) }
  }
}
