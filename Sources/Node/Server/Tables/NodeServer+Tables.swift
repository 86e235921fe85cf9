import NIOCore
import Replica
import RialtoClient
import Storage

/// Passes final entries to the present, the subscribers and the tables.
extension NodeServer {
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
    reads.wake()
    if reads.isDiskAwaited { tables.hurry() }
    if tables.takeCheck(at: now) { disk.restoreChangedRows() }
    let stored = backups.tend(at: now)
    disk.releaseSave(storedEntries: stored.entries)
    var onProgress: (@Sendable () -> Void)?
    if reads.isDiskAwaited {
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
