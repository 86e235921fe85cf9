import Exporting
import NIOCore
import Primitives
import Replica
import RialtoClient
import Storage

/// Keeps the node's history between its bounds, and serves it to members that lack it.
extension NodeServer {
  /// The node wants the history after this stamp.
  private var wantedSince: Stamp { pruner.cutoff(atMilliseconds: configuration.wallClock()) }

  func tendHistory() {
    guard runtime.replica.healthState.serves, !runtime.isKeepingSnapshot else { return }
    let (time, isIdle) = (NIODeadline.now(), tables.isNodeIdle)
    // A secure member would refuse the key of a node that is still joining.
    let hasJoined = runtime.replica.member != nil || !configuration.wantsMembership
    // First, because its steps are rarer: the thread takes one step at a time.
    if configuration.fetchesHistory, hasJoined {
      adminFetcher.tend(isNodeIdle: isIdle, at: time) { links.reachablePeers }
      fetcher.tend(since: wantedSince, isNodeIdle: isIdle, at: time) { links.reachablePeers }
    }
    // A clock that jumps ahead of the cluster must not drop history early.
    let cutoff = min(wantedSince, pruner.cutoff(atMilliseconds: runtime.replica.viewStamp.milliseconds))
    pruner.tend(through: cutoff, isNodeIdle: isIdle, at: time) { replica.unneededEntries(driver.now()) }
  }

  /// Whether a gap in this table may soon be closed.
  func expectsOlderRows(of table: ExportTable) -> Bool {
    guard !replica.isOnlyMember else { return false }
    return table == .admin ? adminFetcher.expectsRows : fetcher.expectsRows(since: wantedSince)
  }

  func answer(_ question: OlderHistoryQuestion, _ call: ClientCall) {
    readInBackground(.bulkRows, call) { store -> [UInt8]? in
      try store.withTables {
        switch question {
        case .rows(let request): try store.historyPage(request)?.bytes
        case .tradesHash(let after, let last): try store.tradesHash(continuing: after, through: last)?.bytes
        }
      }
    } then: { bytes in
      guard let bytes else { return call.refuse(.notFound, "this node does not have that history") }
      call.answerIfFits(bytes.count <= ClientLimits.inspectionBytesMax ? .record(bytes) : nil)
    }
  }

  func addHistory(to status: inout NodeStatus, _ admission: Admission) {
    status.history.keepMilliseconds = configuration.keepMilliseconds
    guard let start = try? admission.file.historyStart() else { return }
    status.history.historySinceMilliseconds = start.mark.stamp.milliseconds
    status.history.wantsHistory = start.lacksRows(since: wantedSince)
    guard let span = try? admission.file.historySpans().last, !span.isEmpty else { return }
    status.history.historyGapMilliseconds = span.last.stamp.milliseconds
  }
}
