import Primitives

/// Checks who has sent a message, and hands it to the part that it is for.
extension ViewChange {
  /// A decision proves itself.
  mutating func receive(_ decision: Decision) {
    // Logs are cut already for the view that is being entered. An older decision would open them again.
    guard decision.number > max(view.number, target?.number ?? 0), decision.number >= entering?.decision.number ?? 0,
      decision.value.rules <= configuration.rulesMax,
      seam(.decision, decision.isValid(after: value, cluster: configuration.cluster, signatures: signatures))
    else { return }
    learn(decision)
  }

  mutating func receive(_ signed: SignedViewMessage) {
    if case .decided(let decision) = signed.message { return receive(decision) }
    let key: PublicKey
    switch signed.sender {
    case .node(let publicKey): key = publicKey
    case .origin(let origin):
      guard let registered = register[origin] else {
        // Admitted by a view that this node does not know yet.
        return heardView(signed.sender, signed.message.view, isBeat: false)
      }
      key = registered.publicKey
    }
    guard signed.isValid(cluster: configuration.cluster, key: key, signatures: signatures) else { return }
    guard signed.message.view == view.number else {
      switch signed.message {
      case .nack, .grant, .denied, .release:
        if signed.message.view < view.number { return }
      case .prepare, .promise, .accept, .accepted, .decided, .ask, .lease, .join: break
      }
      return heardView(signed.sender, signed.message.view, isBeat: false)
    }
    dispatch(signed.message, from: signed.sender)
  }

  /// - Precondition: the message is of this node's view, and of that sender.
  mutating func dispatch(_ message: ViewMessage, from sender: ViewPeer) {
    let elector: OriginIndex? = if case .origin(let origin) = sender, electors.contains(origin) { origin } else { nil }
    // Electors talk to each other of ballots, and to joiners of leases.
    let fellow = votingRight != nil && mayVote ? elector : nil
    switch message {
    case .prepare(_, let ballot, let fence):
      if let fellow, rank(of: fellow) == ballot.rank { prepare(ballot, fence: fence, from: fellow) }
    case .promise(_, let ballot, let facts, let accepted):
      if let fellow { countPromise(ballot, facts, accepted, by: fellow) }
    case .nack(_, let ballot, let promised, let fence):
      if let fellow { refused(ballot, promised: promised, fence: fence, by: fellow) }
    case .accept(_, let ballot, let value):
      if let fellow, rank(of: fellow) == ballot.rank { accept(ballot, value, from: fellow) }
    case .accepted(_, let ballot, let hash, let vote):
      if let fellow { countVote(ballot, hash, vote, by: fellow) }
    case .ask, .decided: break
    case .lease(_, let ballot): requestLease(ballot, from: sender)
    case .grant(_, let ballot, let vote):
      if let elector { leaseGranted(ballot, vote, by: elector) }
    case .denied(_, let ballot, let highest, let left):
      if let elector { leaseDenied(ballot, highest: highest, leftMicroseconds: left, by: elector) }
    case .release(_, let ballot):
      if votingRight != nil, nodeID(of: sender) == ballot.node { mutex.release(ballot) }
    case .join(_, let ballot, let name, let token, let certificate):
      sponsor(ballot, name: name, token: token, certificate, from: sender)
    }
  }

  private func nodeID(of peer: ViewPeer) -> NodeID? {
    switch peer {
    case .node(let key): key.nodeID
    case .origin(let origin): register[origin]?.origin.node
    }
  }

  /// Shows the newest decision to a peer that is behind; asks one that is ahead.
  mutating func heardView(_ peer: ViewPeer, _ number: UInt64, isBeat: Bool) {
    if isBeat, case .origin(let origin) = peer, number == view.number { newcomers.heard(origin) }
    let known = newestKnown
    if number < known.number {
      send(.decided(known), to: peer)
    } else if number > known.number {
      send(.ask(view: known.number), to: peer)
    }
  }
}
