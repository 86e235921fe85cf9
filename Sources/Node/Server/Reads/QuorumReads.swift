import RialtoClient

/// Reports whether this node's answers are current, and delays the answers that a quorum must confirm first.
final class QuorumReads {
  private let readiness: Readiness
  private let reads: Gatekeeper
  private let followers: FinalSubscriptions

  init(_ readiness: Readiness, _ reads: Gatekeeper, _ followers: FinalSubscriptions) {
    (self.readiness, self.reads, self.followers) = (readiness, reads, followers)
  }

  /// The query's needs, and a majority's confirmation if it must not get old data. Gateways and members check that
  /// themselves.
  func needs(of query: Query, for session: ClientSession) -> ReadNeeds {
    let isInDoubt = query.needsCurrentNode && !session.confirmsDenials && readiness.currentMilliseconds == nil
    return isInDoubt ? .majority(book: .whole) : query.needs
  }

  /// Says that the read's item does not exist. If that needs a majority, the node first gets it, and looks again.
  func deny(_ read: ClientRead, send: () -> Void) {
    let session = read.call.session
    guard let answerAgain = read.answerConfirmed, !readiness.decidesAlone,
      let item = read.query.soughtItem(for: session)
    else {
      return send()
    }
    reads.admit(.majority(book: .fetching), for: session, answerAgain) { [self] in
      read.call.refuse(
        $0.cause == .notReady ? .unconfirmedAbsence(of: item.rawValue, because: readiness.causeOfDoubt) : $0)
    }
  }

  /// Whether `deny` would look again before it answers.
  func looksAgain(_ read: ClientRead) -> Bool {
    read.answerConfirmed != nil && !readiness.decidesAlone && read.query.soughtItem(for: read.call.session) != nil
  }

  func sendFreshness(asksMajority: Bool, _ call: ClientCall) {
    let isKnown = { [self] in readiness.currentMilliseconds != nil && (!asksMajority || readiness.decidesAlone) }
    if isKnown() { return answerCurrent(call) }
    reads.admit(.majority(book: .wrong), for: call.session) { [self] _ in
      answerCurrent(call)
    } orElse: { [self] refusal in
      guard refusal.cause == .notReady else { return call.refuse(refusal) }
      if isKnown() {
        answerCurrent(call)
      } else {
        call.answer(.record(FreshnessAnswer.stale(readiness.causeOfDoubt).bytes))
      }
    }
  }

  private func answerCurrent(_ call: ClientCall) {
    if let refusal = readiness.readModelRefusal {
      return call.answer(.record(FreshnessAnswer.stale(refusal.text).bytes))
    }
    // A gateway answers from its copy of an account, so that copy must get the waiting updates first.
    followers.sendWaiting()
    call.answer(.record(FreshnessAnswer.current(forMilliseconds: UInt64(readiness.currentMilliseconds ?? 0)).bytes))
  }
}
