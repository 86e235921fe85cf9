import RialtoClient

/// Tells clients whether this node's answers are current, and holds back those that need a majority behind them.
extension NodeServices {
  /// Says that the read's item does not exist. If that needs a majority, the node first gets it, and looks again.
  func deny(_ read: ClientRead, send: () -> Void) {
    let session = read.call.session
    guard !read.isConfirmed, !server.decidesAlone, let item = read.query.soughtItem(for: session) else {
      return send()
    }
    server.reads.admit(.majority(book: .fetching), for: session) { [self] in
      answer(ClientRead(query: read.query, call: read.call, isConfirmed: true), $0)
    } orElse: { [self] in
      read.call.refuse($0.code == .notReady ? .unconfirmedAbsence(of: item.rawValue, because: server.causeOfDoubt) : $0)
    }
  }

  func sendFreshness(asksMajority: Bool, _ call: ClientCall) {
    let isKnown = { [self] in server.currentMilliseconds != nil && (!asksMajority || server.decidesAlone) }
    if isKnown() { return answerCurrent(call) }
    server.reads.admit(.majority(book: .wrong), for: call.session) { [self] _ in
      answerCurrent(call)
    } orElse: { [self] refusal in
      guard refusal.code == .notReady else { return call.refuse(refusal) }
      if isKnown() {
        answerCurrent(call)
      } else {
        call.answer(.record(FreshnessAnswer.stale(server.causeOfDoubt).bytes))
      }
    }
  }

  private func answerCurrent(_ call: ClientCall) {
    if let refusal = server.presentRefusal { return call.answer(.record(FreshnessAnswer.stale(refusal.text).bytes)) }
    // A gateway answers from its copy of an account, so that copy must get the final entries first.
    server.collectFinal()
    server.followers.sendWaiting()
    call.answer(.record(FreshnessAnswer.current(forMilliseconds: UInt64(server.currentMilliseconds ?? 0)).bytes))
  }
}
