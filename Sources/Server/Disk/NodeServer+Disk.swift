import Logging
import NIOCore
import Replica
import RialtoClient
import Runtime
import Storage

/// What becomes of a node that cannot write, and of one whose tables another program has locked.
extension NodeServer {
  /// A lock that others hold for longer is logged: nearly all are gone before.
  private static let lockNoticeMilliseconds: Int64 = 500
  /// The same for a reader. The node's own reads end sooner.
  private static let readerNoticeMilliseconds: Int64 = 2_000
  /// If the tables lack more of the journal, the node steps aside until they have it.
  private static let journalBytesMax = 4 << 30
  private static let unfiledBatchesMax = 2_000_000

  // MARK: Other programs

  func watchLock(_ now: NIODeadline) {
    if let lock = disk.report.lock {
      guard !tables.isLockLogged, now - lock.since >= .milliseconds(Self.lockNoticeMilliseconds) else { return }
      tables.isLockLogged = true
      logger.warning("\(lock.error). Until then orders go on, and the tables fall behind")
    } else if tables.isLockLogged {
      tables.isLockLogged = false
      logger.notice("the file can be written to again")
    }
  }

  /// That a reader makes the write-ahead log grow, and what to do; nil if none does.
  var longReaderText: String? {
    guard tables.isReaderLogged else { return nil }
    return "a reader keeps a transaction open on \(Store.fileName), so its write-ahead log has grown to "
      + "\((disk.tables.walBytes / 1_000_000).grouped) MB and grows with every order; end that query (`fuser -v "
      + "\(configuration.dataDirectory)/\(Store.fileName)` names the program)"
  }

  func watchReaders(_ now: NIODeadline) {
    guard disk.tables.walHeldBytes >= configuration.walHeldBytesMax else {
      if tables.isReaderLogged { logger.notice("the write-ahead log has stopped growing") }
      (tables.heldSince, tables.isReaderLogged) = (nil, false)
      return
    }
    let since = tables.heldSince ?? now
    tables.heldSince = since
    guard !tables.isReaderLogged, now - since >= .milliseconds(Self.readerNoticeMilliseconds) else { return }
    tables.isReaderLogged = true
    if let longReaderText { logger.warning("\(longReaderText)") }
  }

  func stepAsideIfJournalIsFull() {
    guard disk.journal.byteCount > Self.journalBytesMax || disk.journal.batchCount > Self.unfiledBatchesMax else {
      return
    }
    logger.error("the journal has reached its limit")
    stepAside()
  }

  /// Other programs may have changed what the tables say, also while this node was stopped.
  func restoreTables() {
    guard !phase.isDiskFull, (try? disk.store.hasChangedRows()) == true else { return }
    let rows = disk.ifUnlocked("the audit tables cannot be written") { (store) throws(StoreError) in
      try store.restoreChangedRows()
    }
    guard let rows, rows > 0 else { return }
    logger.warning(
      "another program had changed \(rows.counted("row")) of the tables that follow from the log; all is restored")
  }

  // MARK: Failure

  /// After a failed write or sync nobody knows what is on disk, and the node ends: going on could acknowledge what is
  /// not. A full disk still holds all that was there before: then the node falls silent, and reads go on.
  func cannotWrite(_ what: String, _ error: any Error) {
    // What else was to be written in the same turn fails as well.
    guard !phase.isDiskFull else { return }
    if let error = error as? StoreError, reloads(after: error) { return }
    switch error as? StoreError {
    case .full?:
      logger.critical("\(what): \(error)")
      fallSilent()
      logger.critical("Orders that were not answered may or may not be there after the restart.")
    case .locked?:
      logger.error("\(what): \(error)")
      stepAside()
    default: fail("\(what): \(error)")
    }
  }

  /// Why this node says nothing to others, and takes no orders.
  var silenceText: String {
    phase.isLockedOut
      ? "another program has locked this node's file for too long: the node takes no orders, answers from what was "
        + "final, and returns by itself once the lock is gone"
      : "this node's disk is full: it takes no orders, and answers from what was final; free space, then restart it"
  }

  /// To the others it is as if this node had ended, and they seal it. Whatever it has not said yet it never says; its
  /// replica stands still.
  private func fallSilent() {
    phase.isDiskFull = true
    logger.critical("\(silenceText)")
    runtime.dropEverything()
    _ = clients.orders.takeAll()
    for place in network.links.indices {
      let link = network.links[place]
      network.links[place] = nil
      link?.abort(reason: silenceText)
    }
    // Some wait for an answer to orders that nobody can give; whoever comes again is told to take them elsewhere.
    for session in clients.sessions.values { session.drop(silenceText) }
  }

  /// Falls silent as with a full disk, until the lock is gone; then starts anew from what is on disk, as after a
  /// restart.
  func stepAside() {
    phase.isLockedOut = true
    fallSilent()
  }

  /// - Returns: whether the node starts anew.
  func returnIfUnlocked() -> Bool {
    guard phase.isLockedOut, !phase.isStartingAnew, disk.isFiled, disk.report.lock == nil,
      disk.ifUnlocked("the log cannot be written", { (store) throws(StoreError) in try store.checkUnlocked() }) != nil
    else { return false }
    phase.isLockedOut = false
    phase.isDiskFull = false
    logger.notice("starting again from what is on disk")
    mustRecover()
    return true
  }
}
