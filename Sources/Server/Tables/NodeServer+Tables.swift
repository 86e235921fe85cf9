import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// What the tables lack, when they were last seen to, and who waits for them.
struct NodeTables {
  struct Waiter {
    let isThere: (StoreProgress) -> Bool
    let deadline: NIODeadline
    let then: (_ isThere: Bool) -> Void
  }

  var backlog = AuditBacklog()
  var pace = TablePace()
  var waiters: [Waiter] = []
  var acceptedBefore: UInt64 = 0
  var lastWaking = NIODeadline.now()
  /// Somebody would like them to be written now.
  var isUrgent = false
  /// Orders and fills are not made from the log before.
  var nextReplay = NIODeadline.now()
  /// When to look next whether other programs have changed them, if nobody asks.
  var nextLook = NIODeadline.now()
  var isLockLogged = false
  /// Since when a reader keeps much in the write-ahead log.
  var heldSince: NIODeadline?
  var isReaderLogged = false
  /// Outer nil until somebody has asked.
  var beginning: HistoryBeginning??
}

/// The node's side of its tables: it wakes their thread, and lets reads wait for them.
extension NodeServer {
  /// What is to be written waits so long for more: few long transactions write fewer pages than many short ones.
  private static let lingerMilliseconds: Int64 = 250
  /// Whether other programs have changed the tables is looked at this often.
  private static let lookMilliseconds: Int64 = 1_000
  /// After they could not be made from the log.
  private static let retryMilliseconds: Int64 = 10_000
  /// How long a client waits for them.
  static let tablesWaitedMilliseconds: Int64 = 5_000

  // MARK: Writing

  /// Takes what has become final; tables and trade subscribers get it later.
  func collectFinal() {
    guard replica.finalRunCount > 0 else { return }
    let run = replica.takeFinalRun()
    if run.rewind != nil { return rebuildTables(run) }
    present.state.bounds.areTablesNear = tables.backlog.isKeeping
    let news = present.take(run)
    clients.market.collect(run)
    tables.backlog.append(run)
    if !tables.backlog.isKeeping { replica.reuse(consume run) }
    tellFollowers(news)
    fallBehind(ifOver: 2 * configuration.auditBacklogMax)
  }

  /// Before so much becomes final that the tables fall behind anyway: then nothing of it is kept for them. A joining
  /// node fetches history, which comes in pieces.
  func expectAudit() {
    guard replica.isBusy else { return }
    fallBehind(
      ifOver: replica.member == nil ? configuration.auditBacklogMax / 5 : 2 * configuration.auditBacklogMax,
      expecting: Int(clamping: replica.unappliedEntries))
  }

  private func fallBehind(ifOver most: Int, expecting more: Int = 0) {
    guard tables.backlog.isKeeping else { return }
    let backlog = tables.backlog.count(after: disk.tables.auditPosition) + more
    if backlog > most { fallBehind(backlog) }
  }

  /// More waits than memory should hold: what the tables lack is made from the log.
  func fallBehind(_ backlog: Int) {
    if tables.backlog.gap == nil { logger.info("audit tables fall behind", metadata: ["entries": "\(backlog)"]) }
    tables.backlog.fallBehind()
  }

  /// Another replica begins, whose final entries go on from the tables.
  func forgetBacklog() {
    tables.backlog = AuditBacklog()
    tables.beginning = nil
    disk.forgetAudit()
  }

  /// Hears how far the tables have come, tells who waits for that, and wakes their thread if it is time.
  func tendTables() {
    guard !phase.isStopping, !phase.isStartingAnew else { return }
    let now = NIODeadline.now()
    if figures.accepted != tables.acceptedBefore || replica.isBusy { tables.pace.noteWork(at: now) }
    tables.acceptedBefore = figures.accepted
    disk.hear()
    if let failure = disk.report.failure {
      // It waits for the tables in vain.
      if phase.isLockedOut { (phase.isLockedOut, phase.isDiskFull) = (false, false) }
      cannotWrite("the tables cannot be written", failure)
    }
    if let failure = disk.takeReplayFailure() {
      logger.error("the audit tables cannot be made from the log yet: \(failure)")
      tables.nextReplay = now + .milliseconds(Self.retryMilliseconds)
    }
    if tables.backlog.forget(through: disk.tables.auditPosition) { logger.info("audit tables have caught up") }
    watchLock(now)
    watchReaders(now)
    guard !phase.isStopping, !phase.isStartingAnew else { return }
    serveWaiters(now)
    if now >= tables.nextLook {
      tables.nextLook = now + .milliseconds(Self.lookMilliseconds)
      restoreTables()
    }
    wakeTablesIfDue(now)
  }

  private func tendTablesBetweenTicks() {
    if ticks.isTurnScheduled { turn() }
    tendTables()
  }

  private func wakeTablesIfDue(_ now: NIODeadline) {
    fallBehind(ifOver: configuration.auditBacklogMax)
    let report = disk.report
    let isBehind = tables.backlog.isBehind(report.tables.auditPosition)
    var time = tables.pace.allowance(at: now, spent: report.auditTime)
    if !isBehind, !tables.waiters.isEmpty { time = max(time, .nanoseconds(1)) }
    // Of a node that has fallen silent, the log may lack what was final last.
    if phase.isDiskFull || isBehind && now < tables.nextReplay { time = .zero }
    let lacking = isBehind ? AuditWriter.runItems : tables.backlog.count(after: report.tables.auditPosition)
    guard lacking > 0 || !disk.isFiled || report.hasChore || report.lock != nil else {
      tables.lastWaking = now
      return
    }
    let isPressing =
      report.hasChore || tables.isUrgent && !disk.isFiled
      || time > .zero && lacking >= (tables.isUrgent ? 1 : AuditWriter.runItems)
    guard
      now - tables.lastWaking >= .milliseconds(Self.lingerMilliseconds)
        || isPressing && !report.isAwake && report.lock == nil
    else { return }
    tables.lastWaking = now
    tables.isUrgent = false
    if !tables.backlog.isKeeping {
      let keeps = pendingAudit <= configuration.auditBacklogMax / 2
      tables.backlog.skip(through: replica.finalKey, keeps: keeps)
    }
    let starts = isBehind ? (0..<replica.originCount).map { replica.chainStart(of: OriginIndex(UInt32($0))) } : []
    var onProgress: (@Sendable () -> Void)?
    if !tables.waiters.isEmpty {
      onProgress = { [weak self, loop] in loop.execute { [weak self] in self?.tendTablesBetweenTicks() } }
    }
    disk.wake(TableThread.Audit(backlog: tables.backlog, chainStarts: starts, time: time), onProgress: onProgress)
  }

  // MARK: Reading

  /// Final entries that are not in the audit tables yet.
  var pendingAudit: UInt64 {
    let position = disk.tables.auditPosition
    guard tables.backlog.isBehind(position) else { return UInt64(tables.backlog.count(after: position)) }
    return replica.finalEntries - min(replica.finalEntries, disk.tables.counts.entries)
  }

  /// Somebody has asked for what the tables lack: they get more time for a while.
  func wantTables() {
    tables.isUrgent = true
    tables.pace.want(at: .now())
  }

  // MARK: Waiting

  /// Calls `then` once the tables have come far enough, at once if they have, or when that takes too long.
  func onceTables(
    milliseconds: Int64 = tablesWaitedMilliseconds, _ isThere: @escaping (StoreProgress) -> Bool,
    then: @escaping (_ isThere: Bool) -> Void
  ) {
    disk.hear()
    if isThere(disk.tables) { return then(true) }
    // A lock that has lasted is not gone in a moment.
    guard tables.waiters.count < Self.waitersMax, !tables.isLockLogged else { return then(false) }
    tables.waiters.append(
      NodeTables.Waiter(isThere: isThere, deadline: .now() + .milliseconds(milliseconds), then: then))
    tables.pace.want(at: .now())
    // What this turn writes may be what it waits for.
    if tables.waiters.count == 1 { loop.execute { [self] in tendTablesBetweenTicks() } }
  }

  private static let waitersMax = 10_000

  private func serveWaiters(_ now: NIODeadline) {
    let (waiters, progress) = (tables.waiters, disk.tables)
    tables.waiters = []
    for waiter in waiters {
      let isThere = waiter.isThere(progress)
      if isThere || now >= waiter.deadline {
        waiter.then(isThere)
        scheduleTurn()
      } else {
        tables.waiters.append(waiter)
        tables.isUrgent = true
      }
    }
  }
}
