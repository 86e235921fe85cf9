import Primitives
import Replica
import RialtoClient

/// Judges whether this node's answers are current.
extension NodeServer {
  /// How much longer the final state counts as current; nil if it does not now.
  package var currentMilliseconds: Int64? {
    guard presentRefusal == nil else { return nil }
    if decidesAlone { return Freshness.ageMillisecondsMax }
    return phase.outage == nil ? health.freshness.remaining(at: now().monotonicMilliseconds) : nil
  }

  /// Nothing becomes final without the only member, whatever happens to its disk. But after a start, the end of its log
  /// must become final again.
  package var decidesAlone: Bool {
    replica.isOnlyMember && (health.freshness.currentAt != nil || !replica.isBusy)
  }

  /// Why the final state is not known to be current; nil if it is.
  package var doubt: String? { currentMilliseconds == nil ? causeOfDoubt : nil }

  /// The same, but nil while a node that has just started or woken up is still finding out.
  package var staleness: String? {
    isOutOfOrder || health.freshness.hasProbeFailed(at: now().monotonicMilliseconds) ? doubt : nil
  }

  var isOutOfOrder: Bool { phase.outage != nil || presentRefusal != nil }

  package var causeOfDoubt: String {
    if let text = phase.outage?.text ?? presentRefusal?.text ?? lastingObstacle { return text }
    if !replica.hearsMajority { return "this node hears no majority of the members" }
    if disk.syncer.busyMilliseconds >= NodeStatus.syncMillisecondsMax { return "this node's disk is stalled" }
    return replica.isWriter
      ? "nothing becomes final at this node: it is cut off, or a member is slow" : "this node is behind the others"
  }

  /// Once this stamp is final here, the node has all that is final anywhere now.
  var stampBeyondAllFinal: Stamp {
    let now = now()
    let time = Stamp(milliseconds: replica.time(now).wallMilliseconds)
    let shortfall = health.freshness.shortfall(of: time, at: now.monotonicMilliseconds)
    return Stamp(milliseconds: replica.stampBeyondAllFinal(now).milliseconds + shortfall)
  }
}

extension LogicalTime {
  var monotonicMilliseconds: Int64 { Int64(monotonicMicroseconds / 1_000) }
}

extension NodeServer {
  /// Why the node cannot answer from its present now; nil if it can.
  package var presentRefusal: RequestRefusal? {
    replica.healthState.serves ? fetchingRefusal : .rebuilding
  }
}
