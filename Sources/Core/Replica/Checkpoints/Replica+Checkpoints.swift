import EventLog
import OrderBook
import Primitives

/// Checkpoints as final entries pass their boundaries, and what members say of them.
extension Replica {
  /// Checkpoints closed in one step: each hashes what has changed in a second.
  static let checkpointsPerStepMax = 256
  /// Brings the book to a boundary, on its copy. No origin's place is that high, so no entry and no tombstone is meant.
  private static let nobody = OriginIndex(UInt32(Limits.originsMax))

  // MARK: Reading

  /// The checkpoints that are kept.
  public var checkpoints: CheckpointList { audit.checkpoints.list }

  /// The newest checkpoint that members attest, since it holds more than fills and attestations; 0 if there is none.
  public var newestAttestedNumber: UInt64 { audit.checkpoints.newestAttested }

  /// Members of the view that agree with this checkpoint, by what they attested of it or of a later one.
  ///
  /// - Complexity: O(members).
  public func attesters(of number: UInt64) -> [OriginIndex] {
    view.members.filter { audit.checkpoints.attested(by: $0) >= number }
  }

  /// More than half of the members agree with it.
  public func isAttestedByMajority(_ number: UInt64) -> Bool { attesters(of: number).count >= view.majority }

  /// Nothing waits: not to become final, not to be closed, not to be published. Then nothing more is written unless
  /// somebody asks for something.
  public var isAtRest: Bool {
    orderedLog.tentative == 0 && audit.checkpoints.interval.number == nil && unpublished == 0 && !hasVoidCommands
      && !hasQueuedOrders
  }

  /// Describes why the replica is not at rest.
  package var unrest: String {
    let second = audit.checkpoints.interval.number ?? 0
    return "\(orderedLog.tentative) tentative, second \(second) open, \(unpublished) unpublished, "
      + "\(audit.publisher.pending.count) of them attestations, "
      + "void tail \(own.resubmitter.isDone ? "done" : "not done")"
  }

  // MARK: Closing

  /// Finalises the entries up to `stamp`, second by second, and closes each second that has ended by then.
  ///
  /// A second's entries are applied before any later ones, so the hash rarely needs a rollback. Tentative entries
  /// beyond the boundary are rolled back for it and reapplied at once.
  /// - Parameter stamp: all unapplied entries at or before it may be applied permanently.
  /// - Returns: false if the work did not fit one step. No later entry may then be applied or finalised before the next
  ///   step.
  mutating func closeCheckpoints(through stamp: Stamp) -> Bool {
    var closed = 0
    let applied = orderedLog.counters.applications
    while let number = audit.checkpoints.interval.number ?? orderedLog.oldestOpenSecond,
      stamp >= Checkpoint.lastStamp(number)
    {
      let last = Checkpoint.lastStamp(number)
      chargeApplied(through: last)
      apply(through: last)
      finalizeApplied(through: last)
      guard orderedLog.appliedReach(of: last) == last else { return false }
      // If several seconds are to be closed, roll back the later entries once instead of once per second. Skip this
      // while clients follow orders: reapplying may take several steps.
      if clients.orders.count == 0, stamp >= Checkpoint.lastStamp(number + 1) { orderedLog.rollBackForCheckpoint() }
      if audit.checkpoints.interval.number == number, !closeCheckpoint(number) { return false }
      closed += 1
      let spent = orderedLog.counters.applications - applied
      if closed == Self.checkpointsPerStepMax || spent >= UInt64(Self.applicationsPerStepMax) { return false }
    }
    return true
  }

  /// - Returns: false if it needs another turn.
  private mutating func closeCheckpoint(_ number: UInt64) -> Bool {
    let boundary = Checkpoint.boundary(number)
    let (isSnapshotDue, causeToSkip) = (snapshotRule(for: number), causeToSkipSnapshot)
    let (cluster, units) = (configuration.cluster, configuration.bookUnitsPerSlice)
    var closing = audit.closing.take() ?? ClosingCheckpoint()
    guard budget.applying > 0 else {
      audit.closing = closing
      return false
    }
    rollBackTail(ifOver: ClosingCheckpoint.reappliedRecordsMax)
    var snapshot: (writer: StateWriter, out: PieceWriter)?
    var isDue = false
    let bookHash = orderedLog.withFinalBook { engine -> Hash256? in
      if engine.isDamaged { return nil }
      isDue = isSnapshotDue(engine.savedRecords)
      let withSnapshot = isDue && causeToSkip == nil
      guard closing.prepare(&engine, withSnapshot: withSnapshot, units: units) else { return nil }
      if withSnapshot {
        var out = SnapshotContents.writeHead(cluster: cluster)
        let writer = engine.beginWriting(closing.books, to: &out)
        snapshot = (writer, out)
      }
      return Self.bookHash(at: boundary, of: &engine)
    }
    if stopIfDamaged() { return false }
    guard let bookHash else {
      audit.closing = closing
      budget.applying -= Effort.perTurnMax
      budget.hashSlices -= 1
      rollBackTail(ifOver: closing.tailRecordsMax)
      return false
    }
    let (checkpoint, isAttested, differences) = audit.checkpoints.close(bookHash: bookHash, sha)
    if isAttested { audit.publisher.mustAttest(checkpoint) }
    if let before = configuration.checkpoint, before.number == number, before != checkpoint {
      notify(.checkpointChanged(number: number, before: before.hash, now: checkpoint.hash))
    }
    for difference in differences { contradicted(by: difference) }
    if let snapshot { beginSnapshot(snapshot, of: checkpoint) }
    if isDue, let causeToSkip { noteDroppedSnapshot(number, causeToSkip) }
    // It goes with the next commit; nothing waits for it.
    if orderedLog.hasRecovered { persistCheckpoints() }
    return true
  }

  /// Rolls back the tentative entries if they have more than `records` undo records. Later turns reapply them.
  mutating func rollBackTail(ifOver records: UInt64) {
    guard let first = orderedLog.tail.first, orderedLog.engine.undoMark - first.mark > records else { return }
    undoReports(fromTailIndex: 0)
    orderedLog.rollBackForCheckpoint()
  }

  /// The newest checkpoint as a record of its own, and all that are kept. One commit has both, so they always agree.
  mutating func persistCheckpoints() {
    guard let newest = audit.checkpoints.list.newest else { return }
    effects.append(.persist(key: RecordKey.checkpoint, value: newest.bytes))
    effects.append(.keepCheckpoints(audit.checkpoints.list))
  }

  /// Makes the next turn commit, even if only checkpoints wait for that.
  package mutating func requestCommit() { commits.isDue = true }

  /// The book hash without the orders that have expired at a boundary, as if an entry with that timestamp had arrived.
  static func bookHash(at boundary: Stamp, of engine: inout MatchingEngine) -> Hash256 {
    guard engine.hasDueOrders(asOf: boundary) else { return engine.bookHash() }
    let mark = engine.undoMark
    var tape = EventTape()
    engine.apply(
      nil, at: Dot(origin: nobody, sequence: engine.appliedSequence(nobody) + 1), stamp: boundary, into: &tape)
    let hash = engine.bookHash()
    engine.rollback(to: mark)
    return hash
  }

  /// Whether the open second is over by this node's clock but not final yet. Promises then continue as if something
  /// were tentative; otherwise an idle cluster would never close it.
  func awaitsCheckpoint() -> Bool {
    audit.checkpoints.interval.number.map { clock.reaches(Checkpoint.lastStamp($0)) } ?? false
  }

  // MARK: Missing fills

  mutating func noticeMissingFills() {
    guard health.state.serves else { return }
    for fill in audit.fills.takeMissing(viewStamp, nowMicroseconds: now.monotonicMicroseconds) {
      notify(.fillMissing(fill))
    }
  }
}

extension OrderedLog {
  /// Number of the checkpoint in which the oldest visible entry will be that is not final; nil if all are.
  /// - Complexity: O(origins).
  var oldestOpenSecond: UInt64? {
    if let first = tail.first { return Checkpoint.number(closing: first.key.stamp) }
    return oldestUnapplied.map { Checkpoint.number(closing: $0) }
  }
}
