import Gossip
import Membership
import Primitives

/// Bounds that this node can infer about finality at the other nodes.
extension Replica {
  /// The newest monotonic time since which a majority has sent heartbeats in this view; nil unless all the entries
  /// that they name are final here. An entry that is final elsewhere has the ack of one of them.
  package func inStepMicroseconds(_ clocks: LogicalTime) -> UInt64? {
    guard !isBusy, orderedLog.hasRecovered, membership.holdsBase, !views.isWedged, missingEntries == 0 else {
      return nil
    }
    return gossip.majorityHeardMicroseconds(now: clocks.monotonicMicroseconds)
  }

  /// A timestamp that no node has made final yet. Once it is final here, this node has everything that is now final
  /// anywhere.
  package func stampBeyondAllFinal(_ clocks: LogicalTime) -> Stamp {
    let time = time(clocks).wallMilliseconds
    let fastest = time + 2 * UInt64(MedianClock.reachMilliseconds)
    // Finality cannot pass a writer's own promise. In case it was dropped, each writer has to promise again.
    let promised = view.writers.reduce(time) { max($0, gossip.frontier.promise(of: $1).milliseconds) }
    return Stamp(milliseconds: max(isWriter ? min(promised, fastest) : fastest, clock.last.milliseconds) + 1)
  }
}
