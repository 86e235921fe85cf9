import NIOCore
import Replica
import RialtoClient
import Storage

/// Passes final entries to the present, the subscribers and the tables.
extension NodeServer {
  func collectFinal() {
    guard replica.finalRunCount > 0 else { return }
    let run = replica.takeFinalRun()
    if takeForRepair(run) { return }
    present.bounds.areTablesNear = tables.backlog.isKeeping
    present.bounds.stored = (disk.tables.counts.entries, disk.tables.counts.fills)
    let encoded = present.take(run, room: followers.room)
    market.collect(run)
    if encoded.news.changesListings { market.requestRound() }
    if !tables.append(run) { replica.reuse(consume run) }
    followers.publish(encoded)
  }

  // MARK: A wrong book

  /// The book has failed verification: drops everything that was derived from it.
  func distrustBook() {
    market.dropTrades()
    disk.forgetPresent()
    endBackup(.rebuilding, RequestRefusal.rebuilding.text)
    for session in market.removeAll() + followers.removeAll() { session.drop(ClientError.wrongBookGoodbye) }
  }

  // MARK: Ticks

  /// Saves the present, and fetches a complete one from a peer if this one began with a snapshot.
  func tendPresent() {
    collectFinal()
    if replica.isBookProven, isRunning { tendRepair() }
    guard replica.healthState.serves, isRunning else { return }
    if present.beginAsking(at: .now()) { fetchPresent() }
    if let before = present.adopt() {
      logger.info("balances, candles and the times of open orders have come from another member")
      followers.resubscribe(after: before)
    }
    present.saveIfNeeded(to: disk)
  }

  /// Polls the thread of the tables, serves the reads that wait for it, and wakes it if it is time.
  func tendTables() {
    guard phase.isServing else { return }
    let now = NIODeadline.now()
    tables.noteLoad(accepted: orders.accepted, isBusy: replica.isBusy, at: now)
    // A crash may have come between the entry and the mark.
    if replica.hasSetIDLimit { disk.raiseMark(to: .idLimit) }
    disk.raiseMark(to: FileMark(replica.viewValue.rules))
    disk.poll()
    if let failure = disk.report.failure { tableThreadFailed(failure) }
    tables.noteProgress(at: now)
    guard phase.isServing else { return }
    wakeReads()
    if isDiskAwaited { tables.hurry() }
    if tables.takeCheck(at: now) { disk.restoreChangedRows() }
    let stored = tendBackup(at: now)
    disk.releaseSave(storedEntries: stored.entries)
    var onProgress: (@Sendable () -> Void)?
    if isDiskAwaited {
      onProgress = { [weak self, loop] in loop.execute { [weak self] in self?.tendTablesBetweenTicks() } }
    }
    tables.wakeIfDue(replica, stored: stored.key, isReadOnly: phase.outage != nil, at: now, onProgress: onProgress)
  }

  func tendTablesBetweenTicks() {
    // The scheduled turn may write what a read waits for.
    if driver.isTurnScheduled { driver.turn() }
    tendTables()
  }
}
