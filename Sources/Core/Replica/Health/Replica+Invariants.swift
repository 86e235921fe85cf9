import Gossip
import Primitives

extension Replica {
  /// The first queue that is longer than it may be; nil if all are within their limits.
  ///
  /// Each queue is bounded where it grows. The simulator checks after every step that this holds.
  /// - Complexity: O(active logs).
  package var queueOverLimit: String? {
    let slack = Limits.requestsPerFrameMax * orderedLog.logs.count
    // By index: a loop over the logs would copy each.
    for index in orderedLog.active where orderedLog.logs[index].orphanCount > Limits.orphanBatchesPerOriginMax {
      return "\(orderedLog.logs[index].orphanCount) batches of origin \(index) wait for an earlier one"
    }
    if orderedLog.tail.count > configuration.tentativeEntriesMax + slack {
      return "\(orderedLog.tail.count) tentative entries are applied"
    }
    if own.openCount > Limits.requestsPerFrameMax { return "\(own.openCount) entries in the open batch" }
    if audit.fills.waiting > Limits.unpublishedFillsMax { return "\(audit.fills.waiting) fills wait for their entries" }
    if audit.publisher.pending.count > Limits.unattestedCheckpointsMax {
      return "\(audit.publisher.pending.count) checkpoints wait to be attested"
    }
    if commits.inFlightCount > Commits.inFlightMax { return "\(commits.inFlightCount) commits in flight" }
    if health.books.recent.count > BookHashes.recentMax { return "\(health.books.recent.count) book hashes kept" }
    if gossip.frontier.waitingBeats > Frontier.waitingBeatsMax { return "\(gossip.frontier.waitingBeats) beats wait" }
    return nil
  }
}
