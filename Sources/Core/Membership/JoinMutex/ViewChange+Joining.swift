import Primitives

/// The join protocol: how members grant the join mutex and sponsor a joiner, and how a joiner acquires the mutex.
extension ViewChange {
  // MARK: Members

  /// Answers a joiner's request for this member's vote. Only non-members acquire the mutex, so the sender must identify
  /// itself by its node key rather than by an origin.
  mutating func requestLease(_ ballot: LeaseBallot, from sender: ViewPeer) {
    guard votingRight != nil, target == nil, case .node(let key) = sender, key.nodeID == ballot.node else { return }
    switch mutex.request(ballot, nowMicroseconds: now) {
    case .granted:
      answer(.grant(view: view.number, ballot, vote: signatures.sign(leaseVoteBytes(ballot))), to: sender)
    case .denied(let highest, let remaining):
      answer(.denied(view: view.number, ballot, highest: highest, leftMicroseconds: remaining), to: sender)
    }
  }

  private func leaseVoteBytes(_ ballot: LeaseBallot) -> [UInt8] {
    ballot.voteBytes(cluster: configuration.cluster, view: view.number)
  }

  /// Handles a join request. If the certificate proves that the joiner holds the mutex, this member proposes a view
  /// that admits the joiner.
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
    // Admit one joiner at a time. Any previous joiner has lost the mutex by now.
    proposer.wish.admissions.removeAll { $0.publicKey != key }
    propose(MembershipRequest(admissions: [admission]), fence: ballot)
  }

  /// Proposes to replace this member's origin with a new origin. A member sponsors itself and needs no lease, because
  /// its proposal competes with the ballots of other members, not with joiners.
  /// - Source: `docs/internals/views.md`, rule 31.
  mutating func renew(token fresh: StoreToken) {
    guard isProposing, let me, let name = register[me]?.name else { return }
    chooseSuccessor(fresh)
    let token = records.successorToken ?? fresh
    // A ballot in progress may pick up this request at once. In that case, wait until the new token is on disk.
    guard !isWedged || commits.isDurable(commits.last) else { return }
    propose(
      MembershipRequest(admissions: [Admission(publicKey: signatures.publicKey, name: name, token: token)]), fence: nil)
  }

  /// Persists the store token for this member's next origin. The token is written before any ballot proposes it, and is
  /// never replaced, because a value that was once proposed may still be decided.
  mutating func chooseSuccessor(_ token: StoreToken) {
    guard let me, entering == nil, records.successorToken == nil else { return }
    persist([.successor(ViewMember(origin: me, token: token))])
  }

  // MARK: Joiners

  /// Starts trying to join the cluster. A repeated call with the same token only updates the name.
  /// - Source: `docs/internals/views.md`, rules 15, 18 and 21.
  mutating func join(name: String, token: StoreToken) {
    guard me == nil, entering == nil, token != .none, name.utf8.count <= Limits.nameBytesMax else { return }
    if joiner?.token == token {
      // The node may have learnt in the meantime that another member has the name it first asked for.
      joiner?.name = name
      return
    }
    if records.store != token {
      // The disk is the same, and only its token is new. So the node keeps the Paxos promises of its former identity.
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
    // Do nothing while a decided view waits to be entered. It may already admit this node, which then lacks only the
    // log entries that the view is based on.
    guard let joiner, entering == nil, target == nil, value.hasOriginsLeft, value.hasRoom(for: signatures.publicKey)
    else { return }
    switch joiner.state {
    case .backingOff(let until):
      guard hearsMajority else {
        // A majority is unreachable, which is not contention with other joiners. Reset the back-off, so that the node
        // retries as soon as a majority is reachable.
        self.joiner?.attempts = 0
        self.joiner?.state = .backingOff(untilMicroseconds: now)
        return
      }
      if now >= until { beginLeaseAttempt() }
    case .requesting(let since):
      proceedIfQuorum(since: since)
      guard let joiner = self.joiner, case .requesting = joiner.state else { return }
      let timeout = ViewLimits.leaseRequestMicroseconds << min(joiner.attempts, 8)
      if now >= since + min(timeout, ViewLimits.leaseRequestMicrosecondsMax) {
        abandonLeaseAttempt()
      } else if now >= joiner.nextRequestMicroseconds {
        requestVotes()
      }
    case .holding(let until, let next):
      if now >= until {
        abandonLeaseAttempt()
      } else if now >= next {
        requestSponsorship(until: until)
      }
    }
  }

  private mutating func beginLeaseAttempt() {
    guard let joiner else { return }
    let round = max(records.leaseRound, joiner.roundSeen) + 1
    guard round < ViewLimits.numberMax else { return }
    // Persist the round first, so that the node never reuses a ballot, even after a restart.
    persist([.leaseRound(round)])
    self.joiner?.beginAttempt(round: round, nowMicroseconds: now)
    requestVotes()
  }

  /// Sends the lease request to every voter that has not answered the current attempt. Resending is safe: a voter that
  /// has already granted this ballot grants it again.
  private mutating func requestVotes() {
    guard let joiner else { return }
    self.joiner?.nextRequestMicroseconds = now + ViewLimits.leaseResendMicroseconds
    for elector in electors where !joiner.votes.contains(elector) && !joiner.hasDenial(of: elector) {
      if elector == votingRight?.origin {
        requestOwnVote(joiner.ballot, as: elector)
      } else {
        send(.lease(view: view.number, joiner.ballot), to: .origin(elector), after: commits.last)
      }
    }
  }

  /// A joiner may have a vote itself. It requests that vote from its local mutex, under the same conditions as any
  /// other joiner.
  private mutating func requestOwnVote(_ ballot: LeaseBallot, as elector: OriginIndex) {
    switch mutex.request(ballot, nowMicroseconds: now) {
    case .granted: leaseGranted(ballot, signatures.sign(leaseVoteBytes(ballot)), by: elector)
    case .denied(let highest, let remaining):
      leaseDenied(ballot, highest: highest, leftMicroseconds: remaining, by: elector)
    }
  }

  private mutating func abandonLeaseAttempt() {
    guard let joiner else { return }
    let remaining = joiner.microsecondsUntilQuorum(of: electors, needed: view.majority, nowMicroseconds: now)
    self.joiner?.backOff(leftMicroseconds: remaining, nowMicroseconds: now, &generator)
    mutex.release(joiner.ballot)
    for elector in electors where elector != votingRight?.origin {
      send(.release(view: view.number, joiner.ballot), to: .origin(elector), after: commits.last)
    }
  }

  mutating func leaseGranted(_ ballot: LeaseBallot, _ vote: Signature, by member: OriginIndex) {
    guard let joiner, joiner.ballot == ballot, case .requesting(let since) = joiner.state,
      !joiner.votes.contains(member),
      let key = register[member]?.publicKey, signatures.isValid(vote, of: leaseVoteBytes(ballot), by: key)
    else { return }
    self.joiner?.votes.append(Certificate.Vote(member: member, signature: vote))
    proceedIfQuorum(since: since)
  }

  /// Once a majority has granted its votes, takes the mutex and asks a member for sponsorship.
  private mutating func proceedIfQuorum(since: UInt64) {
    guard let joiner, certified(joiner.votes, needed: view.majority, since: since) != nil else { return }
    // Measure the lease from the start of the attempt, which is before any member can have granted it.
    let until = since + ViewLimits.leaseMicroseconds - ViewLimits.leaseMarginMicroseconds
    guard now < until else { return }
    effects.append(.leaseTaken(joiner.ballot))
    requestSponsorship(until: until)
  }

  mutating func leaseDenied(
    _ ballot: LeaseBallot, highest: LeaseBallot, leftMicroseconds: UInt64, by member: OriginIndex
  ) {
    guard joiner?.ballot == ballot else { return }
    joiner?.recordDenial(by: member, highest: highest, untilMicroseconds: now + leftMicroseconds)
    guard let joiner, !joiner.isBackingOff else { return }
    // Give up only if a majority is out of reach. A few members that granted a higher ballot do not take away this
    // ballot's majority. Do not count on unreachable voters, or two joiners could each keep half of the votes in every
    // attempt.
    if joiner.denials.count > min(electors.count, electorsHeard) - view.majority {
      abandonLeaseAttempt()
    } else if case .holding(let until, _) = joiner.state {
      self.joiner?.state = .holding(untilMicroseconds: until, nextJoinMicroseconds: now)
    }
  }

  private mutating func requestSponsorship(until: UInt64) {
    // This node's former identity may still be a member of the view. It cannot be a sponsor.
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
