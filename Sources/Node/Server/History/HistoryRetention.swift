import Exporting
import NIOCore
import Replica
import RialtoClient
import Storage

/// Maintains the node's order history: fetches the rows that are missing, and prunes the rows that are too old.
final class HistoryRetention: NodePart {
  let driver: ReplicaDriver
  private let history: HistoryKeeper
  private let links: PeerLinks
  private let pruner: HistoryPruner
  private let fetcher: HistoryFetcher
  private let adminFetcher: NumberedRowFetcher<AdminEntry>
  private let transferFetcher: NumberedRowFetcher<NumberedTransfer>

  init(
    _ driver: ReplicaDriver, _ history: HistoryKeeper, _ links: PeerLinks, _ disk: NodeDisk, _ peerQueries: PeerQueries
  ) {
    (self.driver, self.history, self.links) = (driver, history, links)
    pruner = HistoryPruner(disk, driver.configuration)
    fetcher = HistoryFetcher(disk, peerQueries, logger: driver.configuration.logger)
    adminFetcher = NumberedRowFetcher(disk, logger: driver.configuration.logger, fetch: peerQueries.fetchAdminEntries)
    let transfers = CheckedTransfers(driver, peerQueries)
    transferFetcher = NumberedRowFetcher(disk, logger: driver.configuration.logger, fetch: transfers.fetch)
  }

  /// The node needs the history after this timestamp.
  private var wantedSince: Stamp { pruner.cutoff(atMilliseconds: configuration.wallClock()) }

  /// Whether it advances with each tick.
  var isBusy: Bool {
    fetcher.isFetching || pruner.isPruning
      || configuration.fetchesHistory && (adminFetcher.expectsRows || transferFetcher.expectsRows)
  }

  /// At the given time, history up to the returned timestamp is not kept; zero if all history is kept.
  func cutoff(atMilliseconds time: UInt64) -> Stamp { pruner.cutoff(atMilliseconds: time) }

  /// The history thread may have been replaced, together with its waiting work.
  func reset() {
    pruner.reset()
    fetcher.reset()
    adminFetcher.reset()
    transferFetcher.reset()
  }

  func tend() {
    guard replica.healthState.serves, !driver.runtime.isKeepingSnapshot else { return }
    let (time, isIdle) = (NIODeadline.now(), history.isNodeIdle)
    // A secure member would refuse the key of a node that is still joining.
    let hasJoined = replica.member != nil || !configuration.wantsMembership
    // First, because their steps are rarer: the thread takes one step at a time.
    if configuration.fetchesHistory, hasJoined {
      transferFetcher.tend(isNodeIdle: isIdle, at: time) { links.reachablePeers }
      adminFetcher.tend(isNodeIdle: isIdle, at: time) { links.reachablePeers }
      fetcher.tend(since: wantedSince, isNodeIdle: isIdle, at: time) { links.reachablePeers }
    }
    // A clock that jumps ahead of the cluster must not drop history early.
    let cutoff = min(wantedSince, pruner.cutoff(atMilliseconds: replica.viewStamp.milliseconds))
    pruner.tend(through: cutoff, isNodeIdle: isIdle, at: time) { replica.unneededEntries(driver.now()) }
  }

  /// Whether a gap in this table may soon be closed.
  func expectsOlderRows(of table: ExportTable) -> Bool {
    guard !replica.isOnlyMember else { return false }
    return switch table {
    case .admin: adminFetcher.expectsRows
    case .transfers: transferFetcher.expectsRows
    case .fills, .orders: fetcher.expectsRows(since: wantedSince)
    }
  }
}

extension HistoryRetention: StatusSource {
  func addStatus(to status: inout NodeStatus, _ context: StatusContext) {
    status.history.keepMilliseconds = configuration.keepMilliseconds
    status.history.missingTransfers = try? context.admission.file.missingTransferCount()
    guard let start = try? context.admission.file.historyStart() else { return }
    status.history.historySinceMilliseconds = start.mark.stamp.milliseconds
    status.history.wantsHistory = start.lacksRows(since: wantedSince)
    guard let span = try? context.admission.file.historySpans().last, !span.isEmpty else { return }
    status.history.historyGapMilliseconds = span.last.stamp.milliseconds
  }
}
