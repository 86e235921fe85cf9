import Primitives

/// The join mutex at both its ends, and the sponsor's part.
extension ViewChange {
  // MARK: Members

  /// Only nodes that are not members take the mutex; they speak as nodes.
  mutating func requestLease(_ ballot: LeaseBallot, from sender: ViewPeer) {
    guard votingRight != nil, target == nil, case .node(let key) = sender, key.nodeID == ballot.node else { return }
    switch mutex.request(ballot, nowMicroseconds: now) {
    case .granted:
      answer(.grant(view: view.number, ballot, vote: signatures.sign(leaseVoteBytes(ballot))), to: sender)
    case .denied(let highest, let left):
      answer(.denied(view: view.number, ballot, highest: highest, leftMicroseconds: left), to: sender)
    }
  }

  private func leaseVoteBytes(_ ballot: LeaseBallot) -> [UInt8] {
    ballot.voteBytes(cluster: configuration.cluster, view: view.number)
  }

  /// A joiner shows that it holds the mutex and asks to be proposed.
  mutating func sponsor(
    _ ballot: LeaseBallot, name: String, token: StoreToken, _ certificate: Certificate, from sender: ViewPeer
  ) {
    guard isProposing, target == nil, token != .none, case .node(let key) = sender, key.nodeID == ballot.node,
      value.namesake(of: name, key: key) == nil, value.hasOriginsLeft, value.hasRoom(for: key)
    else { return }
    guard !mutex.isStale(ballot) else {
      return send(
        .denied(view: view.number, ballot, highest: mutex.highest ?? ballot, leftMicroseconds: 0), to: sender)
    }
    guard
      certificate.isValid(
        leaseVoteBytes(ballot), electors: view.members, tieBreaker: tieBreaker, register: register,
        signatures: signatures)
    else { return }
    let admission = Admission(publicKey: key, name: name, token: token, leaseRound: ballot.round)
    if proposer.wish.admissions.contains(admission) { return }
    // One joiner at a time: the last holder of the mutex has lost it.
    proposer.wish.admissions.removeAll { $0.publicKey != key }
    propose(MembershipRequest(admissions: [admission]), fence: ballot)
  }

  /// A member is its own sponsor, and needs no lease: it competes with other members' ballots, not with joiners.
  /// - Source: `docs/internals/views.md`, rule 31.
  mutating func renew(token fresh: StoreToken) {
    guard isProposing, let me, let name = register[me]?.name else { return }
    chooseSuccessor(fresh)
    let token = records.successorToken ?? fresh
    // A ballot that is under way may take the wish up at once.
    guard !isWedged || commits.isDurable(commits.last) else { return }
    propose(
      MembershipRequest(admissions: [Admission(publicKey: signatures.publicKey, name: name, token: token)]), fence: nil)
  }

  /// On disk before any ballot, and never another one: whatever was once proposed may still be decided.
  mutating func chooseSuccessor(_ token: StoreToken) {
    guard let me, entering == nil, records.successorToken == nil else { return }
    persist([.successor(ViewMember(origin: me, token: token))])
  }

  // MARK: Joiners

  /// Starts to ask for membership. Repeated calls change nothing.
  /// - Source: `docs/internals/views.md`, rules 15, 18 and 21.
  mutating func join(name: String, token: StoreToken) {
    guard me == nil, entering == nil, token != .none, name.utf8.count <= Limits.nameBytesMax else { return }
    if joiner?.token == token {
      // It may have learnt since that another member has the one that it began with.
      joiner?.name = name
      return
    }
    if records.store != token {
      // It is the same disk under another name: what it promised as the member that it was, it still knows.
      if let identity = records.identity, identity.token == records.store {
        let kept = ViewMember(origin: identity.origin, token: token.unadmitted)
        persist([.store(token), .identity(kept)])
        records.identity = kept
      } else {
        persist([.store(token)])
      }
    }
    joiner = Joiner(
      name: name, token: token, node: signatures.publicKey.nodeID,
      sponsor: Int(generator.below(UInt64(Limits.membersMax))), nowMicroseconds: now)
    tickJoiner()
  }

  mutating func tickJoiner() {
    // Admitted already, if only the base were here.
    guard let joiner, entering == nil, target == nil, value.hasOriginsLeft, value.hasRoom(for: signatures.publicKey)
    else { return }
    switch joiner.state {
    case .resting(let until):
      guard hearsMajority else {
        // It is not others that were faster: once there is a majority, it is asked at once.
        self.joiner?.attempts = 0
        self.joiner?.state = .resting(untilMicroseconds: now)
        return
      }
      if now >= until { askForLease() }
    case .asking(let since):
      useLease(since: since)
      guard let joiner = self.joiner, case .asking = joiner.state else { return }
      let patience = ViewLimits.leaseRequestMicroseconds << min(joiner.attempts, 8)
      if now >= since + min(patience, ViewLimits.leaseRequestMicrosecondsMax) {
        giveBackLease()
      } else if now >= joiner.nextRequestMicroseconds {
        requestVotes()
      }
    case .holding(let until, let next):
      if now >= until {
        giveBackLease()
      } else if now >= next {
        askSponsor(until: until)
      }
    }
  }

  private mutating func askForLease() {
    guard let joiner else { return }
    let round = max(records.leaseRound, joiner.roundSeen) + 1
    guard round < ViewLimits.numberMax else { return }
    // On disk first, so that no attempt is ever made twice.
    persist([.leaseRound(round)])
    self.joiner?.ask(round: round, nowMicroseconds: now)
    requestVotes()
  }

  /// Asks the electors that have not answered this attempt. One that has lent its vote under it says so again.
  private mutating func requestVotes() {
    guard let joiner else { return }
    self.joiner?.nextRequestMicroseconds = now + ViewLimits.leaseResendMicroseconds
    for elector in electors where !joiner.votes.contains(elector) && !joiner.hasDenial(of: elector) {
      if elector == votingRight?.origin {
        askOneself(joiner.ballot, as: elector)
      } else {
        send(.lease(view: view.number, joiner.ballot), to: .origin(elector), after: commits.last)
      }
    }
  }

  /// A joiner that has a vote itself lends it to itself, as it would to others.
  private mutating func askOneself(_ ballot: LeaseBallot, as elector: OriginIndex) {
    switch mutex.request(ballot, nowMicroseconds: now) {
    case .granted: leaseGranted(ballot, signatures.sign(leaseVoteBytes(ballot)), by: elector)
    case .denied(let highest, let left): leaseDenied(ballot, highest: highest, leftMicroseconds: left, by: elector)
    }
  }

  private mutating func giveBackLease() {
    guard let joiner else { return }
    let left = joiner.leftMicroseconds(of: electors, needed: view.majority, nowMicroseconds: now)
    self.joiner?.rest(leftMicroseconds: left, nowMicroseconds: now, &generator)
    mutex.release(joiner.ballot)
    for elector in electors where elector != votingRight?.origin {
      send(.release(view: view.number, joiner.ballot), to: .origin(elector), after: commits.last)
    }
  }

  mutating func leaseGranted(_ ballot: LeaseBallot, _ vote: Signature, by member: OriginIndex) {
    guard let joiner, joiner.ballot == ballot, case .asking(let since) = joiner.state, !joiner.votes.contains(member),
      let key = register[member]?.publicKey, signatures.isValid(vote, of: leaseVoteBytes(ballot), by: key)
    else { return }
    self.joiner?.votes.append(Certificate.Vote(member: member, signature: vote))
    useLease(since: since)
  }

  /// Looks for a sponsor, once enough have lent their votes.
  private mutating func useLease(since: UInt64) {
    guard let joiner, certified(joiner.votes, needed: view.majority, since: since) != nil else { return }
    // Counted from before the first member can have granted it.
    let until = since + ViewLimits.leaseMicroseconds - ViewLimits.leaseMarginMicroseconds
    guard now < until else { return }
    effects.append(.leaseTaken(joiner.ballot))
    askSponsor(until: until)
  }

  mutating func leaseDenied(
    _ ballot: LeaseBallot, highest: LeaseBallot, leftMicroseconds: UInt64, by member: OriginIndex
  ) {
    guard joiner?.ballot == ballot else { return }
    joiner?.noteDenial(by: member, highest: highest, untilMicroseconds: now + leftMicroseconds)
    guard let joiner, !joiner.isResting else { return }
    // A later ballot that only some have granted leaves the majority that this one has. Do not wait for silent
    // electors: two joiners would each keep half of the votes, again and again.
    if joiner.denials.count > min(electors.count, electorsHeard) - view.majority {
      giveBackLease()
    } else if case .holding(let until, _) = joiner.state {
      self.joiner?.state = .holding(untilMicroseconds: until, nextJoinMicroseconds: now)
    }
  }

  private mutating func askSponsor(until: UInt64) {
    // The member that this node was before may still be in the view; it sponsors nobody.
    let sponsors = view.members.filter { register[$0]?.publicKey != signatures.publicKey }
    guard var joiner, !sponsors.isEmpty else { return }
    joiner.state = .holding(
      untilMicroseconds: until, nextJoinMicroseconds: now + ViewLimits.joinResendMicroseconds)
    joiner.sponsor = (joiner.sponsor + 1) % sponsors.count
    self.joiner = joiner
    guard let certificate = certified(joiner.votes, needed: view.majority, since: 0) else { return }
    let message = ViewMessage.join(
      view: view.number, joiner.ballot, name: joiner.name, token: joiner.token, certificate)
    send(message, to: .origin(sponsors[joiner.sponsor]), after: commits.last)
  }
}
