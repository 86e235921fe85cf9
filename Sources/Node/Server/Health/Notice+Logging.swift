import Formats
import Logging
import Membership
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
  /// The words for a hash mismatch, with a time, which the core cannot format; nil for any other notice.
  func mismatchText(_ register: Register) -> String? {
    func text(_ subject: String, _ number: UInt64, _ mine: Hash256, _ other: Hash256, _ place: String) -> String {
      "\(subject) a different hash as of \(UTCTime.text(seconds: number)): "
        + "\(mine.prefix(12)) here, \(other.prefix(12)) \(place); see `rialto diff`"
    }
    switch self {
    case .attestationDiffers(let number, let origin, let mine, let theirs):
      let name = register[origin]?.name ?? "member \(origin)"
      return text("\(name) has", number, mine, theirs, "there")
    case .checkpointContradicted(let number, let mine, let theirs):
      return text("a majority has", number, mine, theirs, "there")
    case .checkpointChanged(let number, let before, let now):
      return text("the log leads to", number, now, before, "before the restart")
    default: return nil
    }
  }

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
