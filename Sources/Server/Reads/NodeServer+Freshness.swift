import NIOCore
import Primitives
import Replica
import RialtoClient

/// Tells clients whether this node's answers are current, and holds back those that need a majority behind them.
extension NodeServer {
  /// How much longer the final state counts as current; nil if it does not now.
  private var currentMilliseconds: Int64? {
    guard presentRefusal == nil else { return nil }
    if decidesAlone { return Freshness.ageMillisecondsMax }
    return phase.outage == nil ? health.freshness.remaining(at: now().monotonicMilliseconds) : nil
  }

  /// Nothing becomes final without the only member, whatever happens to its disk. But after a start, the end of its log
  /// must become final again.
  private var decidesAlone: Bool {
    replica.isOnlyMember && (health.freshness.currentAt != nil || !replica.isBusy)
  }

  /// Why the final state is not known to be current; nil if it is.
  var doubt: String? { currentMilliseconds == nil ? causeOfDoubt : nil }

  /// The same, but nil while a node that has just started or woken up is still finding out.
  var staleness: String? {
    isOutOfOrder || health.freshness.hasProbeFailed(at: now().monotonicMilliseconds) ? doubt : nil
  }

  private var isOutOfOrder: Bool { phase.outage != nil || presentRefusal != nil }

  var causeOfDoubt: String {
    if let text = phase.outage?.text ?? presentRefusal?.text ?? lastingObstacle { return text }
    if !replica.hearsMajority { return "this node hears no majority of the members" }
    if disk.syncer.busyMilliseconds >= NodeStatus.syncMillisecondsMax { return "this node's disk is stalled" }
    return replica.isWriter
      ? "nothing becomes final at this node: it is cut off, or a member is slow" : "this node is behind the others"
  }

  /// Whether a read may be answered only once a majority has confirmed that this node lacks nothing final.
  func needsMajority(_ read: WaitingReads.Read) -> Bool {
    switch read.query {
    case .freshness(let asksMajority): currentMilliseconds == nil || asksMajority && !decidesAlone
    // Operators pay out on "no such transfer".
    case .money(.transfer(let id, let owner)): !decidesAlone && lacksTransfer(id, owner: owner, for: read.call)
    // Even the only member waits: while it is idle, its final stamp is far behind the present.
    case .money(.totals): true
    default: false
    }
  }

  func awaitMajority(_ read: WaitingReads.Read) {
    let isHopeless = isOutOfOrder || staleness != nil && !replica.hearsMajority
    if isHopeless { return endWithoutMajority(read) }
    wait(read, for: replica.stampBeyondAllFinal(now()), milliseconds: FreshnessAnswer.waitMilliseconds)
  }

  func endWithoutMajority(_ read: WaitingReads.Read) {
    guard needsMajority(read) else { return answerFinal(read) }
    if case .money(.totals) = read.query {
      return read.call.refuse(.notReady, "a statement from here may be out of date; ask another node (\(causeOfDoubt))")
    }
    guard case .freshness = read.query else { return read.call.refuse(.unconfirmedAbsence(because: causeOfDoubt)) }
    read.call.answer(.record(FreshnessAnswer.stale(causeOfDoubt).bytes))
  }

  func answerCurrent(_ call: ClientCall) {
    if let presentRefusal { return call.answer(.record(FreshnessAnswer.stale(presentRefusal.text).bytes)) }
    // A gateway answers from its copy of an account, so that copy must get the final entries first.
    collectFinal()
    followers.sendWaiting()
    call.answer(.record(FreshnessAnswer.current(forMilliseconds: UInt64(currentMilliseconds ?? 0)).bytes))
  }
}

extension LogicalTime {
  var monotonicMilliseconds: Int64 { Int64(monotonicMicroseconds / 1_000) }
}
