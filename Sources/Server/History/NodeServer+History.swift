import NIOCore
import Primitives
import Replica
import RialtoClient
import Storage

/// Keeps the node's history between its bounds, and serves it to members that lack it.
extension NodeServer {
  /// By the cluster's final time, too: a clock that jumps ahead must not drop history early.
  private var historyCutoff: Stamp {
    pruner.cutoff(atMilliseconds: min(configuration.wallClock(), replica.viewStamp.milliseconds))
  }

  func tendHistory() {
    guard replica.healthState.serves, !runtime.isKeepingSnapshot else { return }
    let (time, cutoff, isIdle) = (NIODeadline.now(), historyCutoff, tables.isNodeIdle)
    // First, because its steps are rarer: the thread takes one step at a time.
    if configuration.fetchesHistory { fetcher.tend(since: cutoff, isNodeIdle: isIdle, at: time) { reachablePeers } }
    pruner.tend(through: cutoff, isNodeIdle: isIdle, at: time) { replica.unneededEntries(now()) }
  }

  func answer(_ question: OlderHistoryQuestion, _ call: ClientCall) {
    guard replica.healthState.serves else { return call.refuse(.rebuilding) }
    tableReader.restoreChangedRows()
    readInBackground(call) { store -> [UInt8]? in
      try store.withTables {
        switch question {
        case .rows(let request): try store.historyPage(request)?.bytes
        case .tradesHash(let after, let last): try store.tradesHash(continuing: after, through: last)?.bytes
        }
      }
    } then: { bytes in
      guard let bytes else { return call.refuse(.notFound, "this node does not have that history") }
      call.answerIfFits(bytes.count <= ClientLimits.inspectionBytesMax ? .inspection(bytes) : nil)
    }
  }

  func addHistory(to status: inout NodeStatus) {
    status.history.keepMilliseconds = configuration.keepMilliseconds
    guard let start = try? disk.store.historyStart() else { return }
    status.history.historySinceMilliseconds = start.mark.stamp.milliseconds
    status.history.wantsHistory = start.lacksRows(since: historyCutoff)
  }
}
