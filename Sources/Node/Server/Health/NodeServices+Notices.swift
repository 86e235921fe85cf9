import Logging
import Replica
import RialtoClient
import Runtime

/// Logs the notices of the replica and the runtime.
extension NodeServices {
  func noticed(_ notice: Notice) {
    if configuration.diesAt == .decided, server.health.history.isAdmitted(by: notice), replica.leases.used > 0 {
      server.die()
    }
    server.health.note(notice)
    if case .entered = notice { reportDepartures() }
    if case .finding(let finding) = notice {
      return server.reads.admitOwn { [self] admission in
        logger.error("\(FindingFormatter(replica, admission).text(of: finding))")
      }
    }
    let peers = Dictionary(uniqueKeysWithValues: server.links.all.map { ($0.peer, server.name(of: $0.peer)) })
    let text = notice.text(NoticeNames(register: replica.viewValue.register, peers: peers))
    logger.log(level: notice.level, "\(text)")
    if case .dropped = notice, !server.leaving.isHandingOver {
      let sync = max(server.disk.commits.microseconds(perMille: 1_000) / 1_000, server.disk.syncer.busyMilliseconds)
      server.meter.explainDrop(syncMilliseconds: sync)
    }
    if case .olderProgram(let peer) = notice { server.disconnect(peer, reason: "its program is too old") }
  }

  func noticed(_ event: RuntimeEvent) {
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
          "address": "\(server.address)",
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
