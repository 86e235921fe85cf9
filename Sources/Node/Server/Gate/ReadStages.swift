import NIOCore
import Replica
import RialtoClient

/// Reports the progress of each stage to the `ReadGate`, speeds up the stages that reads wait for, and writes the texts
/// of refusals.
final class ReadStages: NodePart, ReadProgress {
  /// A read does not wait for tables that lack more entries: they would not catch up in time.
  private static let awaitedEntriesMax: UInt64 = 1_000_000

  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let readiness: Readiness
  private let reads: Gatekeeper
  private let auditor: FundsAuditor
  private let tradesHash: TradesHashReader
  private let readModel: NodeReadModel
  /// Called when the first read begins to wait for the disk.
  var onDiskAwaited: () -> Void = {}

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ history: HistoryKeeper, _ readiness: Readiness, _ reads: Gatekeeper,
    _ auditor: FundsAuditor, _ tradesHash: TradesHashReader, _ readModel: NodeReadModel
  ) {
    (self.driver, self.disk, self.history, self.readiness, self.reads) = (driver, disk, history, readiness, reads)
    (self.auditor, self.tradesHash, self.readModel) = (auditor, tradesHash, readModel)
    reads.stages = self
  }

  var bookState: BookState { readiness.bookState }

  func reached(_ stage: ReadStage) -> UInt64 {
    if ReadStage.onDisk.contains(stage) { disk.poll() }
    return switch stage {
    case .confirmed, .final: replica.viewStamp.value
    // `storedFinal` also waits for commits of tentative entries.
    case .journalled: replica.isFinalDurable ? replica.finalEntries : driver.runtime.storedFinal.entries
    case .transfersStored: replica.oldestUnstoredTransfer.map { $0.value - 1 } ?? .max
    case .filed: disk.history.filed
    case .truncationsFiled: disk.hasFiledTruncations ? 1 : 0
    case .entriesInHistory: disk.history.counts.entries
    case .fillsInHistory: disk.history.counts.fills
    case .audited: auditor.ended
    case .tradesHashed: tradesHash.ended
    case .readModelFetched: readModel.awaitsMember ? 0 : 1
    }
  }

  func newest(_ stage: ReadStage) -> UInt64 {
    switch stage {
    case .confirmed: readiness.stampBeyondAllFinal.value
    case .final, .transfersStored: replica.viewStamp.value
    case .journalled, .entriesInHistory: replica.finalEntries
    case .filed: disk.journal.number
    case .truncationsFiled, .readModelFetched: 1
    case .fillsInHistory: replica.finalFills
    case .audited: auditor.begun + 1
    case .tradesHashed: tradesHash.begun + 1
    }
  }

  func isStuck(_ stage: ReadStage) -> Bool {
    switch stage {
    case .confirmed: readiness.isOutOfOrder || readiness.staleness != nil && !replica.hearsMajority
    case .final, .journalled, .audited, .tradesHashed, .readModelFetched: false
    case .transfersStored: phase.outage != nil
    // A lock that has already lasted will not be released in a moment.
    case .filed, .truncationsFiled: history.others.holdsLock
    // The tables of a read-only node do not advance.
    case .entriesInHistory, .fillsInHistory:
      history.others.holdsLock || phase.outage != nil || history.lag(replica) > Self.awaitedEntriesMax
    }
  }

  func hasten(_ stage: ReadStage) {
    switch stage {
    // The next tick passes `awaitedStamp` on.
    case .confirmed, .final, .transfersStored, .readModelFetched: driver.scheduleTurn()
    case .journalled, .filed, .truncationsFiled, .entriesInHistory, .fillsInHistory:
      history.prioritize()
      if reads.gate.count(at: stage) == 1 { onDiskAwaited() }
    case .audited: auditor.begin()
    case .tradesHashed:
      disk.restoreChangedRows()
      if !replica.isBusy { history.hurryIfQuiet() }
      tradesHash.advance()
    }
  }

  // MARK: Refusals

  func refusal(for obstacle: ReadObstacle) -> RequestRefusal {
    switch obstacle {
    case .book(.wrong): .rebuilding
    case .book(.fetching), .book(.whole): readiness.fetchingRefusal ?? .fetchingLog
    case .behind(let stage, let position): refusal(behind: stage, position)
    case .crowded(.confirmed), .crowded(.final): .crowded("for a stamp")
    case .crowded(.audited): .crowded("for an audit")
    case .crowded, .busy(.orderRows), .busy(.listRows), .busy(.bulkRows): .crowded("for the file")
    case .busy(.ledgerLook), .busy(.levelsLook): .crowded("for the final book")
    case .busy(.bookHash): .crowded("for the book hash")
    case .busy(.peer): .crowded("for the history of peers")
    }
  }

  private func refusal(behind stage: ReadStage, _ position: UInt64) -> RequestRefusal {
    let advice = RequestRefusal.retryAdvice
    switch stage {
    case .confirmed:
      return RequestRefusal(
        .notReady, "an answer from here may be out of date; ask another node (\(readiness.causeOfDoubt))")
    case .final:
      return RequestRefusal(
        .timedOut,
        "timestamp \(Stamp(position)) is not final here yet, only \(replica.viewStamp) is; "
          + "retry, and check with `rialto status` that a majority of the members is connected")
    case .journalled, .transfersStored:
      return RequestRefusal(.storage, "the disk of \(configuration.name) has not stored all final entries: \(advice)")
    case .filed:
      let reason = disk.report.lock.map { "\($0.error)" } ?? advice
      return RequestRefusal(.storage, "the file of \(configuration.name) is behind its journal: \(reason)")
    case .truncationsFiled:
      return RequestRefusal(.busy, "\(configuration.name) has not stored which entries are void; \(advice)")
    case .entriesInHistory, .fillsInHistory, .tradesHashed: return history.lagRefusal(replica)
    case .audited: return RequestRefusal(.busy, "the audit has not ended; \(advice)")
    case .readModelFetched: return .lacksTimes
    }
  }
}

extension RequestRefusal {
  static let retryAdvice = "retry in a few seconds, or ask another node"
  static let noTurn = crowded("for their turn")

  init(reading error: any Error) {
    self = error as? RequestRefusal ?? RequestRefusal(.storage, "cannot read the file: \(error)")
  }

  /// A queue of reads has no place for the account.
  static func crowded(_ purpose: String) -> RequestRefusal {
    RequestRefusal(.busy, "too many reads are already waiting \(purpose); wait for answers, or try another node")
  }
}
