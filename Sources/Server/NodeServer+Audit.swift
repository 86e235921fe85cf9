import EventLog
import Gossip
import Membership
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// What is written behind the log, and what the node says of itself.
extension NodeServer {
  /// Items written at once, at most. A large run costs half as much an item as a small one.
  static let auditItemsPerRun = 4_000
  /// While orders come or wait to become final, a run takes about as long: so long they wait for it.
  static let auditRunMilliseconds: Int64 = 10
  /// And when nobody does: whoever asks something then waits for it, too.
  static let auditIdleRunMilliseconds: Int64 = 50
  /// While orders come, the tables get a run this often if there is enough for one.
  static let auditBusyMilliseconds: Int64 = 50
  /// And this often if there is less: a run keeps whatever waits to become final waiting, at all nodes, and few long
  /// ones write fewer pages than many short ones. Who asks for what is in the tables has them written first.
  static let auditSparseMilliseconds: Int64 = 1_000
  /// A node that had nothing to do for this long writes them at full speed.
  static let auditIdleMilliseconds: Int64 = 1_000
  /// While orders come, so much of the time in which the node has nothing to do goes into the tables; and of all time,
  /// in thousandths. What they need beyond that they get later: orders come first.
  static let auditIdlePerMille: Int64 = 500
  static let auditAlwaysPerMille: Int64 = 20
  /// Of all time, for some seconds after somebody asked for what they do not have yet.
  static let auditWantedPerMille: Int64 = 300
  static let auditWantedSeconds: Int64 = 10
  /// So many are written at once for who asks.
  static let auditItemsAsked = 20_000
  /// As much as is saved up of it.
  static let auditSavedMilliseconds: Int64 = 100
  /// Whether other programs have changed them is looked at this often.
  static let auditLookMilliseconds: Int64 = 1_000
  /// After it has failed.
  static let auditRetryMilliseconds: Int64 = 10_000

  /// Writes a run if there is time for it.
  func writeAuditIfDue() {
    let now = NIODeadline.now()
    if figures.accepted != tables.acceptedBefore || replica.isBusy { tables.lastBusy = now }
    tables.acceptedBefore = figures.accepted
    tables.audit.save(until: now)
    if now >= tables.audit.nextLook {
      tables.audit.nextLook = now + .milliseconds(Self.auditLookMilliseconds)
      restoreTables()
    }
    if tables.audit.isBehind { return replayAudit(now) }
    let backlog = tables.audit.waiting
    guard backlog > 0 else { return }
    guard backlog <= configuration.auditBacklogMax else { return fallBehind(backlog) }
    let isBusy = now - tables.lastBusy < .milliseconds(Self.auditIdleMilliseconds)
    let items = tables.audit.items(in: isBusy ? Self.auditRunMilliseconds : Self.auditIdleRunMilliseconds)
    guard !isBusy || mayWriteAudit(backlog, items, now) else { return }
    writeAudit(itemsMax: items)
    let spent = NIODeadline.now() - now
    tables.audit.spend(spent, items: min(items, backlog))
    tables.next = nil
    if spent > .milliseconds(Self.longTurnMilliseconds) {
      logger.info(
        "long audit run", metadata: ["ms": "\(spent.nanoseconds / 1_000_000)", "behind": "\(backlog)"])
    }
  }

  /// While orders come. What waits begins to wait at all nodes at once; if they wrote it at once, nodes that share a
  /// machine would all stand still together.
  private func mayWriteAudit(_ backlog: Int, _ items: Int, _ now: NIODeadline) -> Bool {
    guard tables.audit.saved > 0 else { return false }
    let rest = backlog < items ? Self.auditSparseMilliseconds : Self.auditBusyMilliseconds
    let due = tables.next ?? now + .milliseconds(.random(in: rest / 2...rest))
    tables.next = min(due, now + .milliseconds(rest))
    return now >= due
  }

  /// Takes what has become final; tables and trade subscribers get it later.
  func collectFinal() {
    let run = replica.takeFinalRun()
    if run.anew != nil { return auditAnew(run) }
    guard !run.isEmpty else { return }
    clients.market.collect(run)
    tellFollowers(run)
    if !tables.audit.isBehind { tables.audit.append(run) }
    if !tables.audit.isBehind, tables.audit.waiting > 2 * configuration.auditBacklogMax {
      fallBehind(tables.audit.waiting)
    }
  }

  /// Before so much becomes final that the tables fall behind anyway: then nothing of it is kept for them. Who is no
  /// member yet fetches a history, which comes in pieces.
  func expectAudit() {
    guard !tables.audit.isBehind, replica.isBusy else { return }
    let backlog = tables.audit.waiting + Int(clamping: replica.unappliedEntries)
    let most = replica.member == nil ? configuration.auditBacklogMax / 5 : 2 * configuration.auditBacklogMax
    if backlog > most { fallBehind(backlog) }
  }

  /// Final entries that are not in the audit tables yet.
  var pendingAudit: UInt64 {
    tables.audit.isBehind
      ? replica.finalEntries - min(replica.finalEntries, disk.store.counts().entries) : UInt64(tables.audit.waiting)
  }

  /// Writes some of what waits; the rest keeps for later, so that the log never waits long.
  func writeAudit(itemsMax: Int) {
    guard !disk.isLocked, !phase.isDiskFull else { return }
    let slice = tables.audit.oldest(itemsMax)
    guard !slice.isEmpty else { return }
    let isWritten = disk.attempt("the audit tables cannot be written") { (store) throws(StoreError) in
      try store.writeAudit(slice)
    }
    if isWritten { tables.audit.written(slice.items.count) }
  }

  /// Before a question about orders and fills is answered from the tables; bounded, so that it cannot stall the node.
  /// - Returns: final entries of which neither they nor `unwrittenRows` say anything. On a full disk nothing more will
  ///   come: 0.
  @discardableResult func catchUpAudit() -> UInt64 {
    if phase.isDiskFull { return 0 }
    restoreTables()
    guard tables.audit.isBehind || tables.audit.waiting > Self.auditItemsAsked else {
      writeAudit(itemsMax: Self.auditItemsAsked)
      return 0
    }
    tables.audit.want(at: .now())
    return pendingAudit
  }

  /// How long a client waits for the tables, and how often they are looked at meanwhile.
  static let tablesWaitedMilliseconds: Int64 = 5_000
  private static let tablesAskedMilliseconds: Int64 = 20

  /// Calls `body` once the tables have as many entries, at once if they do; refuses the request if that takes too long.
  ///
  /// On a full disk nothing more will come: then they have what they will ever have.
  func onceTablesHave(
    _ entries: UInt64, for session: ClientSession, _ number: UInt64,
    until deadline: NIODeadline = .now() + .milliseconds(tablesWaitedMilliseconds),
    _ body: @escaping @Sendable (ClientSession) -> Void
  ) {
    collectFinal()
    let lag = catchUpAudit()
    if phase.isDiskFull || disk.store.counts().entries >= entries { return body(session) }
    guard .now() < deadline else {
      clients.followers.remove(session.id, number)
      return refuse(number, session, tablesBehind: max(lag, 1))
    }
    let id = session.id
    loop.scheduleTask(in: .milliseconds(Self.tablesAskedMilliseconds)) { [weak self] in
      guard let self, let session = clients.sessions[id] else { return }
      onceTablesHave(entries, for: session, number, until: deadline, body)
      scheduleTurn()
    }
  }

  // MARK: From the log

  /// More waits than memory should hold: what the tables lack is made from the log.
  func fallBehind(_ backlog: Int) {
    tables.audit.fallBehind()
    replica.keepsFinalRun = clients.followFinal
    logger.info("audit tables fall behind", metadata: ["entries": "\(backlog)"])
  }

  private func replayAudit(_ now: NIODeadline) {
    replica.keepsFinalRun = clients.followFinal
    let isIdle = now - tables.lastBusy >= .milliseconds(Self.auditIdleMilliseconds)
    guard isIdle || tables.audit.saved > 0, now >= tables.audit.nextReplay, !disk.isLocked else { return }
    do {
      if !tables.audit.hasReplay, try !beginReplay() { return }
      let count = tables.audit.items(in: isIdle ? Self.auditIdleRunMilliseconds : Self.auditRunMilliseconds)
      let isLast = pendingAudit <= UInt64(count)
      if isLast {
        // What becomes final from here on is kept again; what did before, is in the store.
        collectFinal()
        replica.keepsFinalRun = true
      }
      let final = replica.finalKey
      let isDone = try tables.audit.replay(
        disk.store, chainStart: { replica.chainStart(of: $0) }, through: final,
        atMost: isLast ? .max / 16 : count)
      if isDone, disk.store.auditPosition >= final {
        tables.audit = AuditDesk()
        replica.keepsFinalRun = true
        logger.info("audit tables have caught up")
      }
    } catch let error as StoreError {
      return error.isLocked ? disk.noteLock(error) : cannotWrite("the audit tables cannot be written", error)
    } catch {
      logger.error("the audit tables cannot be made from the log yet: \(error)")
      tables.audit.fallBehind()
      tables.audit.nextReplay = now + .milliseconds(Self.auditRetryMilliseconds)
    }
    tables.audit.spend(.now() - now, items: tables.audit.replayed)
  }

  /// From the newest snapshot of which the tables have everything, or from the beginning of the log.
  private func beginReplay() throws(StoreError) -> Bool {
    let counts = disk.store.counts()
    let base = runtime.base(of: disk.store.snapshots.filter { $0.entries <= counts.entries }.reversed())
    guard base != nil || disk.store.logBase.isEmpty else {
      logger.error("the log does not reach back to where the audit tables end: they stay as they are")
      tables.audit.nextReplay = .now() + .milliseconds(Self.auditRetryMilliseconds)
      return false
    }
    tables.audit.begin(base)
    return true
  }
}
