import EventLog
import Logging
import NIOCore
import Replica
import RialtoClient
import Storage

/// The event loop's side of the history tables: it holds their backlog, and wakes the `HistoryThread`.
final class HistoryKeeper {
  /// Commits and final entries wait this long for more, since every transaction rewrites the last page of each tree.
  private static let lingerMilliseconds: Int64 = 250
  /// Every member pays for each transaction. So in a large view, a few entries wait longer.
  private static let trickle = (entriesMax: 1_000, lingerMilliseconds: Int64(750))
  /// After this long without a final entry, waiting for more gains nothing.
  private static let quietMilliseconds: Int64 = 20
  /// The interval of checks for changes by other programs.
  private static let checkMilliseconds: Int64 = 1_000
  /// The pause after a replay of the log has failed.
  private static let retryMilliseconds: Int64 = 10_000

  private let disk: NodeDisk
  private let logger: Logger
  private let backlogMax: Int
  private(set) var others: OtherPrograms
  private(set) var backlog = HistoryBacklog()
  private var budget = HistoryBudget()
  private var lastAccepted: UInt64 = 0
  /// Whether a reader needs the history tables to be written now.
  private var isUrgent = false
  private var isSuspended = false
  private var lastWaking = NIODeadline.now()
  private var lastFinal = NIODeadline.distantPast
  /// When the latest run began, or when the history tables were last up to date.
  private var lastRun = NIODeadline.now()
  private var strain = HistoryStrain()
  private var nextReplay = NIODeadline.now()
  private var nextCheck = NIODeadline.now()

  init(_ disk: NodeDisk, _ configuration: NodeConfiguration) {
    (self.disk, logger, backlogMax) = (disk, configuration.logger, configuration.historyBacklogMax)
    others = OtherPrograms(disk, configuration)
  }

  var isNodeIdle: Bool { budget.isIdle(at: .now()) }
  /// Whether the thread has work for many wakings.
  var isCatchingUp: Bool { backlog.gap != nil || disk.report.history.isIndexing }

  func neededGathering(at now: NIODeadline) -> TimeAmount { strain.gathering(at: now) }

  // MARK: The backlog

  /// The number of final entries that are not in the history tables yet.
  func lag(_ replica: borrowing Replica) -> UInt64 {
    let position = disk.history.historyPosition
    guard backlog.isBehind(position) else { return UInt64(backlog.count(after: position)) }
    return replica.finalEntries - min(replica.finalEntries, disk.history.counts.entries)
  }

  /// The refusal of a read that needs rows which are not in the history tables yet.
  func lagRefusal(_ replica: borrowing Replica) -> RequestRefusal {
    let entries = max(lag(replica), 1).counted("entry")
    return RequestRefusal(.busy, "order history is \(entries) behind here; \(RequestRefusal.retryAdvice)")
  }

  /// - Returns: whether the backlog shares the run's memory.
  func append(_ run: AppliedRun) -> Bool {
    lastFinal = .now()
    // A start replays entries that the history tables have, and no limit counts those.
    guard run.lastKey ?? .zero > disk.history.historyPosition else { return false }
    defer { fallBehind(ifOver: backlogMax) }
    return backlog.append(run)
  }

  /// Stops buffering entries early if enough are about to become final that the history tables will fall behind anyway.
  /// The limit is lower for a joining node, which fetches history in pieces.
  func anticipate(_ replica: borrowing Replica) {
    guard replica.isBusy else { return }
    let limit = replica.member == nil ? backlogMax / 10 : backlogMax
    fallBehind(ifOver: limit, expecting: Int(clamping: replica.unappliedEntries))
  }

  private func fallBehind(ifOver limit: Int, expecting more: Int = 0) {
    guard backlog.isKeeping else { return }
    let count = backlog.count(after: disk.history.historyPosition) + more
    if count > limit || count > 0 && backlog.words / HistoryBacklog.wordsPerItem > limit { fallBehind(by: count) }
  }

  /// Drops the backlog. The missing rows are derived from the log instead.
  private func fallBehind(by count: Int) {
    if backlog.gap == nil { logger.info("history tables are lagging", metadata: ["entries": "\(count)"]) }
    backlog.fallBehind()
  }

  /// Prepares for a new replica, whose final entries continue where the history tables end.
  func reset() {
    (backlog, isSuspended) = (HistoryBacklog(), false)
    disk.forgetHistory()
  }

  /// Writes no final entries until `resume`, because the history tables are about to be rolled back.
  func suspend() {
    isSuspended = true
    backlog.fallBehind()
  }

  /// Resumes writing. The log supplies the entries after the end of the history tables.
  func resume() { isSuspended = false }

  // MARK: The thread

  /// - Parameter accepted: the total of accepted commands.
  func noteLoad(accepted: UInt64, isBusy: Bool, at now: NIODeadline) {
    if exchange(&lastAccepted, with: accepted) != accepted || isBusy { budget.noteWork(at: now) }
  }

  /// Acts on the thread's latest report.
  func noteProgress(at now: NIODeadline) {
    if let failure = disk.takeReplayFailure() {
      logger.error("cannot rebuild the history tables from the log yet: \(failure)")
      nextReplay = now + .milliseconds(Self.retryMilliseconds)
    }
    if backlog.forget(through: disk.history.historyPosition) { logger.info("history tables have caught up") }
    others.watch(at: now)
    // More processor time would not help against a lock, and a replay of the log gets only spare time.
    let (report, position) = (disk.report, disk.history.historyPosition)
    guard report.isAwake, report.lock == nil, !backlog.isBehind(position) else { return }
    strain.noteBusy(entries: backlog.count(after: position), at: now)
  }

  /// The node's own backup keeps the write-ahead log growing: that is no reason for a warning.
  func excuseReader(at now: NIODeadline) { others.excuseReader(at: now) }

  /// Whether it is time to check for rows that other programs have changed.
  func takeCheck(at now: NIODeadline) -> Bool {
    guard now >= nextCheck else { return false }
    nextCheck = now + .milliseconds(Self.checkMilliseconds)
    return true
  }

  /// - Parameters:
  ///   - stored: the journal has every final entry through this key. The history tables MUST NOT get ahead of it.
  ///   - onProgress: called on the thread after each step.
  func wakeIfDue(
    _ replica: borrowing Replica, stored: OrderKey, isReadOnly: Bool, at now: NIODeadline,
    onProgress: (@Sendable () -> Void)?
  ) {
    let report = disk.report
    let isBehind = backlog.isBehind(report.history.historyPosition)
    budget.noteFinal(entries: replica.finalEntries, at: now)
    var time = budget.allowance(at: now, spent: report.historyTime, needsLog: isBehind)
    guard !report.isAwake else { return }
    let lacking = isBehind ? .max : backlog.count(after: report.history.historyPosition)
    if lacking == 0 { lastRun = now }
    let isTrickle = !replica.hasFewMembers && lacking <= Self.trickle.entriesMax && report.lock == nil
    let linger = TimeAmount.milliseconds(isTrickle ? Self.trickle.lingerMilliseconds : Self.lingerMilliseconds)
    let isRunFull = lacking >= min(BacklogWriter.runItems, backlogMax / 6) || backlog.words >= BacklogWriter.runWords
    let isRunDue = lacking > 0 && (isUrgent || isRunFull || now - lastRun >= linger)
    // A read-only node's log may lack its latest final entries.
    if !isRunDue || isSuspended || isReadOnly || isBehind && now < nextReplay { time = .zero }
    // Each waking does one step of the index, so new rows never wait for all of it.
    let hasChore = report.hasChore || report.history.isIndexing && !isReadOnly
    guard time > .zero || !disk.isFiled || hasChore || report.lock != nil else {
      lastWaking = now
      return
    }
    let isPressing =
      time > .zero || hasChore || isUrgent && !disk.isFiled || report.history.filed < disk.journal.lastTruncation
    guard now - lastWaking >= linger || isPressing && report.lock == nil else { return }
    lastWaking = now
    isUrgent = false
    strain.noteWaking(forEntriesSince: lastRun)
    if time > .zero { lastRun = now }
    if !backlog.isKeeping, !isSuspended {
      let keeps = lag(replica) <= backlogMax / 4
      backlog.skip(through: replica.finalKey, keeps: keeps)
    }
    let starts = isBehind ? (0..<replica.originCount).map { replica.chainStart(of: OriginIndex(UInt32($0))) } : []
    let audit = HistoryThread.Audit(backlog: backlog.prefix(through: stored), chainStarts: starts, time: time)
    disk.wake(audit, onProgress: onProgress)
  }

  /// Requests that the history tables be written at the next opportunity.
  func hurry() { isUrgent = true }

  /// The same unless entries keep coming: a client that asks often must not make the runs short.
  func hurryIfQuiet() {
    if lastFinal + .milliseconds(Self.quietMilliseconds) <= .now() { hurry() }
  }

  /// Gives the history tables more time for a while, because a client has requested rows that they lack.
  func prioritize() {
    isUrgent = true
    budget.want(at: .now())
  }
}

extension HistoryKeeper: StatusSource {
  func addStatus(to status: inout NodeStatus, _ context: StatusContext) {
    status.auditLag = lag(context.driver.runtime.replica)
    status.queues.audit = status.auditLag
    (status.tablesLock, status.longReader) = (others.lockText, others.longReaderText)
  }

  func progress(_ replica: borrowing Replica) -> NodeProgress {
    let status = replica.status
    return NodeProgress(
      finalEntries: status.entries - min(status.entries, status.tentative), behindEntries: lag(replica),
      restingOrders: UInt64(status.restingOrders), isLocked: others.holdsLock)
  }
}
