import EventLog
import Gossip
import Primitives

/// The steps of a start, a turn, a commit and a tick.
extension Replica {
  // MARK: Recovery

  mutating func recover(_ batch: Batch) {
    precondition(!orderedLog.hasRecovered)
    let isOwn = batch.origin == me
    while !applyRecovered(before: batch) {}
    if batch.firstSequence == 1, batch.origin.int.isMultiple(of: Self.recoveredOriginsPerRetirement) { retireLogs() }
    if isOwn { notePublished(batch) }
    orderedLog.append(batch)
    orderedLog[batch.origin].becameDurable(through: batch.lastSequence)
    // Believe this node's own batches, and those final before the restart, even if the clock has jumped back since:
    // nothing later may become final without them.
    let isBelieved =
      isOwn || batch.firstStamp <= configuration.finalStamp
      || batch.lastSequence <= views.value.base[batch.origin.int].sequence
    _ = orderedLog[batch.origin].makeVisible(nowMilliseconds: isBelieved ? .max : now.wallMilliseconds)
    clock.merge(isOwn ? batch.lastStamp : min(batch.lastStamp, configuration.finalStamp))
  }

  /// Applies one turn's worth of the entries that were final before the restart. A host that calls this before each
  /// input of the recovery can drain the final entries in between, so that their events do not pile up.
  /// - Parameter next: batches arrive sorted by first timestamp, so all earlier entries are here; nil after the last.
  /// - Returns: whether no such entry is left.
  package mutating func applyRecovered(before next: Batch?, now clocks: LogicalTime, _ effects: inout [Effect]) -> Bool
  {
    swap(&self.effects, &effects)
    defer { swap(&self.effects, &effects) }
    clock.show(clocks)
    return applyRecovered(before: next)
  }

  private mutating func applyRecovered(before next: Batch?) -> Bool {
    let stamp = min(Stamp(next.map { $0.firstStamp.value - 1 } ?? .max), configuration.finalStamp)
    guard stamp > .zero else { return true }
    let before = exchange(&budget.applying, with: Effort.perTurnMax)
    defer { budget.applying = before }
    guard closeCheckpoints(through: stamp) else { return false }
    apply(through: stamp)
    finalizeApplied(through: stamp)
    return orderedLog.appliedReach(of: stamp) == stamp
  }

  mutating func finishRecovery() {
    while !applyRecovered(before: nil) {}
    clients.activity = AccountActivity()
    clock.merge(configuration.clockCeiling)
    retireLogs()
    for index in orderedLog.active { orderedLog.logs[index].finishRecovery() }
    checkCurrentBase()
    acknowledgeAll()
    if let me { own.begin(me, after: orderedLog[me].held.sequence) }
    if let me, own.term.isOver { notify(.termOver(me)) }
    noticeLostVoidTail()
    orderedLog.hasRecovered = true
    // The stored checkpoints may lag behind the log, come from a wrong book, or be missing in an older version's file.
    persistCheckpoints()
    resumeHealth()
    freezeForked()
    giveUpForkedName()
    clock.begin()
  }

  // MARK: A turn

  /// Gives the following steps one budget together. A host calls it whenever it has polled its sockets.
  package mutating func beginTurn() {
    (budget.hashSlices, budget.mayCopy) = (1, true)
    if !budget.isPaused { (budget.applying, budget.dryRuns) = (Effort.perTurnMax, Effort.dryRunsPerTurnMax) }
  }

  /// Keeps the book as it is, so that `prepareBookHash` can finish. Matching resumes in the turn after the pause.
  package mutating func setMatching(paused: Bool) {
    budget.isPaused = paused
    if paused { (budget.applying, budget.dryRuns) = (0, 0) }
  }

  /// Ends a turn: everything that came in at once has been given.
  mutating func flush() {
    guard orderedLog.hasRecovered else { return }
    resubmitVoidTail()
    publish()
    sealOpenBatch()
    storeOwnBatches()
    processIncomingBatches()
    passOnBatches()
    checkBases()
    advance()
    timeMembers()
    peers.endTurn()
    addCeilingToCommit()
    commitIfDue()
  }

  /// Checks, stores and passes on what came in, and asks for what is missing.
  private mutating func processIncomingBatches() {
    var actions = spareActions.take()
    var deliveries = incoming.drainDeliveries()
    accept(deliveries, &actions)
    makeEntriesVisible()
    promiseEarly(toAuthorsOf: deliveries, &actions)
    incoming.spare.keep(&deliveries)
    gossip.repair(nowMicroseconds: now.monotonicMicroseconds, held: orderedLog.heldSequence, &actions)
    emit(&actions)
  }

  /// Sends what gossip has held back to send it together; own batches may be among it.
  private mutating func passOnBatches() {
    var actions = spareActions.take()
    gossip.flush(nowMicroseconds: now.monotonicMicroseconds, &actions)
    emit(&actions, after: commits.last)
  }

  // MARK: Progress

  /// Applies what may be applied, makes final what is, and reports.
  mutating func advance() {
    updateFrontier()
    tallyIfDue()
    guard !health.isStopped else { return }
    applyAndFinalize()
    guard !health.isStopped else { return }
    if upgrade.adopted < view.rules { noteAdoption() }
    if membership.isApplyingBase, hasAppliedBase { membership.isApplyingBase = false }
    let stamp = viewStamp
    arrivals.recordFinal(stamp, clock.ownMilliseconds)
    clients.endDueOrders(asOf: stamp, in: orderedLog)
    if healthState.serves { report() }
  }

  private mutating func updateFrontier() {
    guard membership.holdsBase else { return }
    let logs = orderedLog.logs
    _ = gossip.updateFrontier(held: { logs[$0.int].visible }, isOwn: { logs[$0.origin.int].contains($0.head) })
  }

  /// Whether a turn would make more final.
  mutating func canFinalize() -> Bool {
    guard membership.holdsBase else { return false }
    let logs = orderedLog.logs
    return gossip.canFinalize(held: { logs[$0.int].visible }, isOwn: { logs[$0.origin.int].contains($0.head) })
  }

  private mutating func applyAndFinalize() {
    let (final, complete) = (gossip.frontier.final, gossip.frontier.complete)
    let start = orderedLog.counters.applications
    guard serveCaptures(), closeCheckpoints(through: final) else { return }
    chargeApplied(through: final)
    apply(through: final, atMost: applicationsLeft(since: start))
    applyAhead(through: complete, atMost: applicationsLeft(since: start))
    // A node that is on its way to be a writer takes no orders yet, and has a whole history to apply: once is enough.
    let isCatchingUp = !isWriter && configuration.wantsMembership && orderedLog.unapplied > OrderedLog.eagerUnappliedMax
    // The other writers' batches may overtake a new own one, whose reports wait for its commit anyway.
    let isEarly = commits.mayStart && round.awaitsWriters
    if !isCatchingUp, !isEarly,
      orderedLog.mayApplyTentative(
        complete: complete, hasFewMembers: hasFewMembers, nowMicroseconds: now.monotonicMicroseconds)
    {
      applyAhead(through: Stamp(UInt64.max), atMost: applicationsLeft(since: start))
    }
    finalizeApplied(through: final)
  }

  private func applicationsLeft(since start: UInt64) -> Int {
    max(0, Self.applicationsPerStepMax - Int(orderedLog.counters.applications - start))
  }

  /// The index in the tail of the first entry after a timestamp.
  private func tailIndex(after stamp: Stamp) -> Int {
    orderedLog.tailIndex(above: OrderKey(stamp: stamp, origin: OriginIndex(UInt32.max)))
  }

  /// Applied entries become final whatever the budget, and most of their cost comes then. The caller MUST make them
  /// final in this turn, or they would use up every turn.
  mutating func chargeApplied(through stamp: Stamp) {
    let count = tailIndex(after: stamp)
    let effort = orderedLog.effort(fromTailIndex: 0) - orderedLog.effort(fromTailIndex: count)
    budget.applying -= Effort.charge(effort, entries: count)
  }

  /// Applies tentative entries, as far as the limits ahead of finality allow. A stall lifts them for ordinary entries.
  private mutating func applyAhead(through stamp: Stamp, atMost count: Int) {
    let first = tailIndex(after: gossip.frontier.final)
    let (ahead, effortLeft) = (orderedLog.tail.count - first, Effort.aheadMax - orderedLog.effort(fromTailIndex: first))
    if ahead > 0, orderedLog.tail[first].key.stamp.milliseconds + Self.stalledMilliseconds <= now.wallMilliseconds {
      apply(through: stamp, atMost: count, effortMax: effortLeft + ahead * Effort.ordinaryMax)
    } else {
      apply(through: stamp, atMost: min(count, Self.appliedAheadMax - ahead), effortMax: effortLeft)
    }
  }

  /// Whether final entries wait to be applied, a checkpoint to be closed, or a book to be copied. The host then ends
  /// another turn as soon as it has read its sockets.
  package var hasBacklog: Bool {
    !health.isStopped && (viewStamp < gossip.frontier.final || audit.closing != nil || isCopyingBook)
  }

  /// Whether a turn ended before all was done that it could do.
  var hasMoreToDo: Bool { viewStamp < gossip.frontier.final || hasBacklog || isWriter && !own.resubmitter.isDone }

  // MARK: Commits

  mutating func append(_ batch: Batch) {
    effects.append(.append(batch))
    commits.add(batch)
  }

  /// Writes a record with the next commit.
  mutating func persist(_ key: String, _ value: [UInt8]) {
    effects.append(.persist(key: key, value: value))
    commits.isDue = true
  }

  mutating func commitIfDue() {
    guard commits.mayStart else { return }
    storeFinalTransfers()
    effects.append(.commit(commits.start()))
  }

  mutating func committed(_ number: CommitNumber) {
    var heads = commits.finish(through: number)
    defer { commits.spareHeads.keep(&heads) }
    for (origin, sequence) in heads {
      orderedLog[origin].becameDurable(through: sequence)
      acknowledge(origin)
    }
    becameDurable(number)
    clients.transfers.becameDurable(number)
    endIfForked(number)
    guard orderedLog.hasRecovered else { return }
    // Where much waits, batches are large, and promises that come late make entries be applied twice.
    let isUrgent = gossip.hasFewMembers || gossip.collector == nil && orderedLog.tentative > Self.tentativeEntriesEager
    heartbeat(force: !heads.isEmpty && isUrgent)
    checkBases()
    // A backlog gets its next slice in the next turn.
    if !hasBacklog { advance() }
    timeMembers()
    commitIfDue()
  }

  // MARK: Ticks

  mutating func tick() {
    guard orderedLog.hasRecovered else { return }
    clock.checkCeiling()
    dialMissingMembers()
    expireClaim()
    tickMembership()
    retireLogs()
    tickSnapshots()
    noticeMissingFills()
    tickHealth()
    tickAdoption()
    logTickIfDue()
    flush()
    lookForSilence()
    heartbeat(force: false)
    compareWithPeer()
    commitIfDue()
  }

  // MARK: Effects

  mutating func notify(_ notice: Notice) { effects.append(.notice(notice)) }

  /// This node must stop, because continuing would break a promise.
  mutating func halt(_ reason: String) { effects.append(.halt(reason)) }

  /// Sends what waits for no commit.
  mutating func send(_ message: PeerMessage, to peer: PeerIndex) {
    effects.append(.send(to: peer, message, after: 0))
  }

  /// Closes the link to a peer that sent what its author has not signed.
  mutating func refuse(_ peer: PeerIndex, badSignatureOf origin: OriginIndex, reason: String) {
    notify(.badSignature(origin: origin, from: peer))
    effects.append(.disconnect(peer, reason: reason))
  }

  /// Empties `actions`, and keeps their storage.
  mutating func emit(_ actions: inout [GossipAction], after commit: CommitNumber = 0) {
    for index in actions.indices {
      switch actions[index] {
      case .send(let peer, let message): effects.append(.send(to: peer, message, after: commit))
      case .serve(let peer, let range): effects.append(.serve(to: peer, range))
      case .dial(let address): effects.append(.dial(address))
      }
    }
    spareActions.keep(&actions)
  }
}
