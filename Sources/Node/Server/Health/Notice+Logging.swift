import Logging
import Replica
import RialtoClient
import Runtime

extension RuntimeEvent {
  /// - Parameter address: the node's own.
  func log(to logger: Logger, address: Address) {
    switch self {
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
  var level: Logger.Level {
    switch self {
    case .dropping(_, .stopping): .notice
    case .bookMismatch, .fork, .attestationDiffers, .checkpointChanged, .checkpointContradicted, .fillDiffers,
      .badSnapshot, .forkUndecided, .finding, .noOriginsLeft, .clusterFull, .snapshotDropped(_, .size):
      .error
    case .badBatch, .badSignature, .badWord, .badAddress, .quarantined, .unbelieved, .unprovenClaim, .gaveUp, .sealed,
      .voided, .diskLost, .fillMissing, .voidTailLost, .injected, .leftOut, .sentTwice, .termOver, .dropping,
      .dropped, .removing, .olderProgram, .snapshotOverdue:
      .warning
    case .deepRollback, .entered, .resubmitted, .needsSnapshot, .fetchesSnapshot: .notice
    case .suspected, .heardAgain, .wedged, .snapshotDropped: .info
    }
  }
}
