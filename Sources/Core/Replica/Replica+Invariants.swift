import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// Queries that the simulator's checkers need, and that read the replica's private state.
extension Replica {
  /// The first queue that is longer than it may be; nil if all are within their limits.
  ///
  /// For tests and simulations: each queue is bounded where it grows, and this looks whether that holds.
  /// - Complexity: O(origins).
  package var queueOverLimit: String? {
    let slack = Limits.requestsPerFrameMax * orderedLog.logs.count
    // By index: a loop over the logs would copy each.
    for index in orderedLog.logs.indices where orderedLog.logs[index].orphanCount > Limits.orphanBatchesPerOriginMax {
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
    if commits.underWayCount > Commits.underWayMax { return "\(commits.underWayCount) commits under way" }
    if health.books.recent.count > BookHashes.recentMax { return "\(health.books.recent.count) book hashes kept" }
    if gossip.frontier.waitingBeats > Frontier.waitingBeatsMax { return "\(gossip.frontier.waitingBeats) beats wait" }
    return nil
  }

  /// Describes what an entry with this stamp needs to become final here.
  package func whatIsMissing(for stamp: Stamp) -> String {
    var missing: [String] = []
    for member in view.members {
      let promise = gossip.frontier.promise(of: member)
      let held = orderedLog[member].visible
      if promise < stamp { missing.append("\(member) has promised \(promise)") }
      if gossip.frontier.majorityAcked(member) < held {
        missing.append("\(gossip.frontier.majorityAcked(member)) of \(held) entries of \(member) are acked")
      }
      let lacking = gossip.missing(held: { $0 == member ? held : .max })
      if lacking > 0 { missing.append("\(lacking.counted("entry")) of \(member) \(lacking.are) not here") }
    }
    return missing.isEmpty ? "nothing" : missing.joined(separator: ", ")
  }

  /// Applied entries in key order, without the first `final` ones of the log, all of which are final.
  ///
  /// For simulations.
  package func tentativeEntries(after final: Int) -> [(dot: Dot, entry: Entry)] {
    let skipped = max(0, final - Int(orderedLog.finalEntries))
    return (min(skipped, orderedLog.tail.count)..<orderedLog.tail.count).compactMap { index in
      let dot = orderedLog.tail[index].dot
      return orderedLog[dot.origin].entry(at: dot.sequence).map { (dot, $0) }
    }
  }
}
