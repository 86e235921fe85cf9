import NIOCore
import Replica
import RialtoClient
import Runtime
import Storage

/// Turns and ticks. A turn is what the loop does between two waits: inputs go to the replica as they arrive, and the
/// end of the turn commits them all at once.
extension NodeServer {
  /// In a large cluster, where many nodes tick.
  private static let slowTickMilliseconds: Int64 = 10
  /// Bytes of the stored log that one tick checks against its chain. An idle node reads at most 1.3 MB a second.
  private static let scrubBytesIdle = 64 * 1024
  private static let scrubBytesBusy = 24 * 1024

  /// The callbacks keep the server alive until its files are closed.
  func takeTurns() {
    driver.callbacks = .init(turn: turn, tick: tick, tickPauseMilliseconds: { [self] in tickPauseMilliseconds })
    disk.syncer.onLateEnd = { [weak driver, loop] in loop.execute { [weak driver] in driver?.turn() } }
    stages.onDiskAwaited = { [weak self, loop] in loop.execute { [weak self] in self?.tendHistoryBetweenTicks() } }
  }

  // MARK: Turns

  private func turn() {
    meter.begin(.orders)
    switch phase {
    case .running, .stopping(nil): activeTurn()
    case .readOnly, .stopping(.some):
      if resumeIfUnlocked() { return }
      serveReads()
      outbox.release()
      outbox.flush()
    case .reloading, .halted, .stopped: break
    }
  }

  private func activeTurn() {
    let started = NIODeadline.now()
    if runtime.isCommitting, disk.finishCommit(waiting: 0) == .durable { runtime.commitEnded() }
    guard phase.isActive else { return }
    // The batches of a round go to the disk and into the book together.
    if runtime.hasEffects || replica.hasBacklog || !batcher.awaitsRound() {
      history.anticipate(replica)
      batcher.step(now: started)
    }
    meter.commitMicroseconds = disk.commits.lastMicroseconds
    if health.endTurn(replica) {
      backups.end(.rebuilding, RequestRefusal.rebuilding.text)
      finalFeed.distrustBook()
    }
    extents.compareWaiting()
    serveReads()
    let ended = NIODeadline.now()
    orders.finalize(through: replica.hasBacklog ? replica.viewStamp : replica.finalStamp, now: ended)
    outbox.flush()
    outline?.endTurn(at: ended)
    if replica.hasBacklog { _ = driver.waits(until: .now() + ReplicaDriver.backlogPause) }
    driver.hastenTick()
  }

  private func serveReads() {
    // Not every turn steps the replica.
    runtime.publishFinal()
    hashReads.serve()
    reads.wake()
    ledgerReads.lookIfDue()
    comparisons.serve()
  }

  // MARK: Ticks

  /// The pause before the next tick.
  private var tickPauseMilliseconds: Int64 {
    if !runtime.isKeepingSnapshot, reads.readsAwaitingBook == 0, !replica.isBookProven {
      if replica.mayDoze, !hasWorkForTicks { return Int64(Replica.dozeMicroseconds / 1_000) }
      if replica.isAtEase { return ReplicaDriver.idleTickMilliseconds }
    }
    return replica.hasFewMembers ? ReplicaDriver.tickMilliseconds : Self.slowTickMilliseconds
  }

  /// Whether something besides the replica advances one step with each tick.
  private var hasWorkForTicks: Bool {
    !market.subscriptions.isEmpty || followers.hasWaiting || orders.waitingCommands > 0 || history.isCatchingUp
      || backups.isSending || retention.isBusy || comparisons.isWaiting
  }

  private func tick() {
    if phase.isServing { life.lookForFiles(at: .now()) }
    guard phase.isServing else { return }
    meter.begin(.tick)
    // Before the turn, which may take long: the loop has just read all sockets.
    connector.closeSilent()
    keys.share()
    readModel.tendImage()
    guard phase.outage == nil else {
      tendHistory()
      return driver.turn()
    }
    // The store records page damage seen by any reader.
    if let damage = disk.pageDamage, life.salvages(after: damage) { return }
    health.tick(
      &replica, now: driver.now(), awaitedByReads: backups.stampAwaited(byReads: reads.awaitedStamp),
      refusesOrders: lostDisks.refusesCommands)
    commands.checkMemory(readModelBytes: readModel.state.accountImageBytes)
    runtime.input(.tick)
    driver.turn()
    // Each step can fail, and end the active phase.
    meter.begin(.snapshot)
    if phase.isActive { runtime.keepSnapshots() }
    meter.begin(.present)
    if phase.isActive { finalFeed.tendReadModel() }
    meter.begin(.history)
    if phase.isActive { retention.tend() }
    meter.begin(.tables)
    tendHistory()
    if phase.isActive, disk.isJournalFull {
      logger.error("the journal has reached its limit")
      becomeReadOnly(.journalFull)
    }
    meter.begin(.scrub)
    if phase.isActive, configuration.scrubMicroseconds > 0 {
      let bytes = history.isNodeIdle ? Self.scrubBytesIdle : Self.scrubBytesBusy
      runtime.scrubLog(bytesMax: bytes, passMicroseconds: configuration.scrubMicroseconds)
    }
    meter.begin(.market)
    if market.isRoundDue { subscriptions.publishMarket() }
    followers.sendWaiting()
    followers.namePosition(to: sessions.all, at: .now())
    meter.begin(.clients)
    outbox.flush()
  }

  /// Polls the history thread, serves the reads that wait for it, and wakes it when that is due.
  private func tendHistory() {
    guard phase.isServing else { return }
    let now = NIODeadline.now()
    history.noteLoad(accepted: orders.accepted, isBusy: replica.isBusy, at: now)
    disk.raiseMark(to: FileMark(replica.viewValue.rules))
    disk.poll()
    if let failure = disk.report.failure { historyThreadFailed(failure) }
    history.noteProgress(at: now)
    batcher.note(catchUpGathering: history.neededGathering(at: now))
    guard phase.isServing else { return }
    reads.wake()
    if reads.isDiskAwaited { history.hurry() }
    if history.takeCheck(at: now) { disk.restoreChangedRows() }
    let stored = backups.tend(at: now)
    disk.releaseSave(storedEntries: stored.entries)
    var onProgress: (@Sendable () -> Void)?
    if reads.isDiskAwaited {
      onProgress = { [weak self, loop] in loop.execute { [weak self] in self?.tendHistoryBetweenTicks() } }
    }
    history.wakeIfDue(replica, stored: stored.key, isReadOnly: phase.outage != nil, at: now, onProgress: onProgress)
  }

  private func tendHistoryBetweenTicks() {
    // The scheduled turn may write what a read waits for.
    if driver.isTurnScheduled { driver.turn() }
    tendHistory()
  }
}
