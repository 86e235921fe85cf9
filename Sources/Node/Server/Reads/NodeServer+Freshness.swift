import Primitives
import Replica
import RialtoClient

/// Judges whether this node's answers are current.
extension NodeServer {
  /// How much longer the final state counts as current; nil if it does not now.
  var currentMilliseconds: Int64? {
    guard presentRefusal == nil else { return nil }
    if decidesAlone { return Freshness.ageMillisecondsMax }
    return phase.outage == nil ? health.freshness.remaining(at: driver.now().monotonicMilliseconds) : nil
  }

  /// Nothing becomes final without the only member, whatever happens to its disk. But after a start, the end of its log
  /// must become final again.
  var decidesAlone: Bool {
    replica.isOnlyMember && (health.freshness.currentAt != nil || !replica.isBusy)
  }

  /// Why the final state is not known to be current; nil if it is.
  var doubt: String? { currentMilliseconds == nil ? causeOfDoubt : nil }

  /// The same, but nil while a node that has just started or woken up is still finding out.
  var staleness: String? {
    isOutOfOrder || health.freshness.hasProbeFailed(at: driver.now().monotonicMilliseconds) ? doubt : nil
  }

  var isOutOfOrder: Bool { phase.outage != nil || presentRefusal != nil }

  var causeOfDoubt: String {
    if let text = phase.outage?.text ?? presentRefusal?.text ?? lastingObstacle { return text }
    if !replica.hearsMajority { return "this node hears no majority of the members" }
    if disk.syncer.busyMilliseconds >= NodeStatus.syncMillisecondsMax { return "this node's disk is stalled" }
    return replica.isWriter
      ? "nothing becomes final at this node: it is cut off, or a member is slow" : "this node is behind the others"
  }

  /// Once this stamp is final here, the node has all that is final anywhere now.
  var stampBeyondAllFinal: Stamp {
    let now = driver.now()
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
  var presentRefusal: RequestRefusal? {
    replica.healthState.serves ? fetchingRefusal : .rebuilding
  }
}

/// Tells clients whether this node's answers are current, and holds back those that need a majority behind them.
extension NodeServer {
  /// Says that the read's item does not exist. If that needs a majority, the node first gets it, and looks again.
  func deny(_ read: ClientRead, send: () -> Void) {
    let session = read.call.session
    guard !read.isConfirmed, !decidesAlone, let item = read.query.soughtItem(for: session) else {
      return send()
    }
    reads.admit(.majority(book: .fetching), for: session) { [self] in
      answer(ClientRead(query: read.query, call: read.call, isConfirmed: true), $0)
    } orElse: { [self] in
      read.call.refuse($0.code == .notReady ? .unconfirmedAbsence(of: item.rawValue, because: causeOfDoubt) : $0)
    }
  }

  func sendFreshness(asksMajority: Bool, _ call: ClientCall) {
    let isKnown = { [self] in currentMilliseconds != nil && (!asksMajority || decidesAlone) }
    if isKnown() { return answerCurrent(call) }
    reads.admit(.majority(book: .wrong), for: call.session) { [self] _ in
      answerCurrent(call)
    } orElse: { [self] refusal in
      guard refusal.code == .notReady else { return call.refuse(refusal) }
      if isKnown() {
        answerCurrent(call)
      } else {
        call.answer(.record(FreshnessAnswer.stale(causeOfDoubt).bytes))
      }
    }
  }

  private func answerCurrent(_ call: ClientCall) {
    if let refusal = presentRefusal { return call.answer(.record(FreshnessAnswer.stale(refusal.text).bytes)) }
    // A gateway answers from its copy of an account, so that copy must get the final entries first.
    collectFinal()
    followers.sendWaiting()
    call.answer(.record(FreshnessAnswer.current(forMilliseconds: UInt64(currentMilliseconds ?? 0)).bytes))
  }
}
