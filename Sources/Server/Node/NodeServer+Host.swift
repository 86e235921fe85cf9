import Glibc
import Gossip
import Logging
import Membership
import NIOCore
import Present
import Primitives
import Replica
import RialtoClient
import Runtime

/// The runtime's access to the clock, the peers and the clients.
extension NodeServer: Host {
  /// The pause between two pieces of the log, which lets other work run.
  private static let readPauseMicroseconds: Int64 = 1_000

  package func now() -> LogicalTime {
    LogicalTime(
      wallMilliseconds: configuration.wallClock(), monotonicMicroseconds: NIODeadline.now().uptimeNanoseconds / 1000)
  }

  package var isRunning: Bool { phase.isActive }
  package func newToken() -> StoreToken { .random() }

  package func readSoon(_ reading: LogReading) {
    loop.scheduleTask(in: .microseconds(Self.readPauseMicroseconds)) { [self] in
      guard phase == .running else { return }
      meter.begin(.reload)
      runtime.read(reading)
      scheduleTurn()
    }
  }

  // MARK: Peers

  package func send(_ message: PeerMessage, to peer: PeerIndex) {
    guard let link = links[peer] else { return }
    // A join request to a sponsor shows that this node has just taken the join mutex.
    if configuration.diesAt == .lease, case .view(let signed) = message, case .join = signed.message { die() }
    links.send(message, over: link)
  }

  package func disconnect(_ peer: PeerIndex, reason: String) { links[peer]?.abort(reason: reason) }
  package func flush() { outbox.flush() }

  /// Crashes, for `--die-at`.
  private func die() -> Never {
    kill(getpid(), SIGKILL)
    // The signal may take a moment, and nothing may be sent meanwhile.
    while true { pause() }
  }

  // MARK: Clients

  package func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    let client = sessions[session]
    orders.accept(stamps, firstRequest: firstRequest, from: client)
    guard let client else { return }
    let answer = Response.accepted([AcceptedRun(firstRequest: firstRequest, firstDot: first, stamps: stamps)])
    if client.wantsReports { outbox.hold { client.send(answer) } } else { client.send(answer) }
  }

  package func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    guard let client = sessions[session] else { return }
    orders.noteRefusal(to: client)
    let lost = lastingObstacle.map { RequestRefusal(.notReady, $0) }
    let refusal = reason == .notReady ? lost ?? health.notReady(replica, now: now(), leaving) : reason.refusal
    client.refuse(firstRequest, count: count, refusal)
  }

  package func report(_ reports: [OrderReport], to session: SessionID) {
    guard let client = sessions[session] else { return }
    let reports = withoutPayouts(reports, for: client)
    if reports.contains(where: \.isFinal) { client.send(reports) } else { outbox.hold { client.send(reports) } }
  }

  // MARK: The node itself

  package func becameFinal() {
    outbox.flushPeers()
    collectFinal()
  }

  package func halt(_ reason: String) { stopForGood(reason, hasFailed: true) }

  package func willReadLog() {
    tableRepair.reset(isRepairing: replica.findings.openOfBook != nil)
    pruner.reset()
    fetcher.reset()
    adminFetcher.reset()
    if tableRepair.isUnderWay { return present.reset(to: PresentState(), needsSaving: false) }
    reads.admitOwn { [self] in
      if present.load(restoredEntries: replica.restoredEntries, $0, logger: logger) { return }
      present.reset(to: PresentState(finalBookOf: &replica), needsSaving: false)
    }
  }

  package func noticed(_ notice: Notice) {
    if configuration.diesAt == .decided, health.history.isAdmitted(by: notice), replica.leases.used > 0 { die() }
    health.note(notice)
    if case .entered = notice { reportDepartures() }
    if case .finding(let finding) = notice {
      return reads.admitOwn { [self] admission in
        logger.error("\(FindingFormatter(replica, admission).text(of: finding))")
      }
    }
    let peers = Dictionary(uniqueKeysWithValues: links.all.map { ($0.peer, name(of: $0.peer)) })
    let text = notice.text(NoticeNames(register: replica.viewValue.register, peers: peers))
    logger.log(level: notice.level, "\(text)")
    if case .dropped = notice, !leaving.isHandingOver {
      let sync = max(disk.commits.microseconds(perMille: 1_000) / 1_000, disk.syncer.busyMilliseconds)
      meter.explainDrop(syncMilliseconds: sync)
    }
    if case .olderProgram(let peer) = notice { disconnect(peer, reason: "its program is too old") }
  }

  package func noticed(_ event: RuntimeEvent) {
    switch event {
    case .snapshotDamaged(let number, let reason):
      logger.error("snapshot \(number) is damaged and not used: \(reason)")
    case .baseLost: logger.error("the log is compacted and no usable snapshot is left: both are set aside")
    case .logDamaged(let damage):
      logger.error("log damaged, fetching it again from peers", metadata: ["damage": "\(damage)"])
    case .earlyBatches(let origin, let count):
      logger.info(
        "this node stopped while catching up; fetching \(count.counted("batch")) of origin \(origin) again")
    case .nameLost: logger.error("acknowledged entries are missing from disk: rejoining as a new origin")
    case .logRead(let report, let snapshot):
      logger.info(
        "log read",
        metadata: [
          "entries": "\(report.entries)", "batches": "\(report.batches)", "snapshot": "\(snapshot)",
          "address": "\(address)",
        ])
    case .unreadable(let reason): logger.error("cannot reread the log: \(reason)")
    case .snapshotKept(let info):
      logger.info("snapshot kept", metadata: ["number": "\(info.number)", "bytes": "\(info.byteCount)"])
    case .snapshotInstalled(let info):
      logger.notice("starting from snapshot \(info.number), which covers \(info.entries.counted("entry"))")
    }
  }
}

extension Notice {
  fileprivate var level: Logger.Level {
    switch self {
    case .dropping(_, .stopping): .notice
    case .bookMismatch, .fork, .attestationDiffers, .checkpointChanged, .checkpointContradicted, .fillDiffers,
      .badSnapshot, .forkUndecided, .finding, .noOriginsLeft, .clusterFull:
      .error
    case .badBatch, .badSignature, .badWord, .badAddress, .quarantined, .unbelieved, .unprovenClaim, .gaveUp, .sealed,
      .voided, .diskLost, .fillMissing, .voidTailLost, .injected, .leftOut, .sentTwice, .termOver, .dropping,
      .dropped, .removing, .olderProgram:
      .warning
    case .deepRollback, .entered, .resubmitted, .needsSnapshot, .fetchesSnapshot: .notice
    case .suspected, .heardAgain, .wedged: .info
    }
  }
}
