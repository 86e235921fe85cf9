import Primitives

/// The join protocol: how members grant the join mutex and propose a joiner's admission, and how a joiner acquires the
/// mutex.
extension ViewChange {
  // MARK: Members

  /// Answers a joiner's request for this member's vote. Only non-members acquire the mutex, so the sender must identify
  /// itself by its public key rather than by a member id.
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

  /// Handles a join request. If the certificate (signed votes of a majority) proves that the joiner holds the mutex,
  /// this member proposes a view that admits the joiner.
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
    // Admit one joiner at a time. This joiner has just shown a majority's votes, so it replaces any previous joiner.
    proposer.wish.admissions.removeAll { $0.publicKey != key }
    propose(MembershipRequest(admissions: [admission]), fence: ballot)
  }

  /// Proposes a view in which this member gets a new origin: a new member id with an empty log. The member makes the
  /// proposal itself and needs no join mutex, because it competes only with other members' Paxos ballots, not with
  /// joiners.
  /// - Source: `docs/internals/views.md`, rule 31.
  mutating func renew(token fresh: StoreToken) {
    guard isProposing, let me, let name = register[me]?.name else { return }
    chooseSuccessor(fresh)
    let token = records.successorToken ?? fresh
    // If a view change is already in progress (`isWedged`), its Paxos round may propose this request at once. So the
    // new disk id (`StoreToken`) must be durable first, or a crash could lose an id that the next view names.
    guard !isWedged || commits.isDurable(commits.last) else { return }
    propose(
      MembershipRequest(admissions: [Admission(publicKey: signatures.publicKey, name: name, token: token)]), fence: nil)
  }

  /// Persists the random disk id (`StoreToken`) that this member will use once it is readmitted with a new, empty log.
  /// The id is written before any Paxos round proposes it, and is never replaced, because a value that was once
  /// proposed may still be decided.
  mutating func chooseSuccessor(_ token: StoreToken) {
    guard let me, entering == nil, records.successorToken == nil else { return }
    persist([.successor(ViewMember(origin: me, token: token))])
  }

  // MARK: Joiners

  /// Starts trying to join the cluster. A repeated call with the same `token` only updates the name.
  /// - Source: `docs/internals/views.md`, rules 15, 18 and 21.
  mutating func join(name: String, token: StoreToken) {
    guard me == nil, entering == nil, token != .none, name.utf8.count <= Limits.nameBytesMax else { return }
    if joiner?.token == token {
      // The node may have learnt in the meantime that another member has the name it first asked for.
      joiner?.name = name
      return
    }
    if records.store != token {
      // A disk id is admitted only once, so a former member rejoins under a new one. If it still has the disk that was
      // admitted, it keeps the Paxos promises that it made under its former member id.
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
    // Do nothing while the next view is decided but this node has not entered it yet. That view may already admit this
    // node, which then only has to fetch the log entries that the view requires.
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

  /// Queues the lease request for every voter that has not answered the current attempt. The request is idempotent: a
  /// voter repeats its grant for as long as the lease lasts.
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

  /// A joiner may itself be a voter, for example if it replaces its own former identity in a cluster of two. It
  /// requests that vote from its local mutex, under the same conditions as any other joiner.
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

  /// Once a majority has granted its votes, takes the mutex and asks a member to propose this node's admission.
  private mutating func proceedIfQuorum(since: UInt64) {
    guard let joiner, certified(joiner.votes, needed: view.majority, since: since) != nil else { return }
    // Measure the lease from the start of the attempt. No voter can have granted it earlier, so it expires here first.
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
    // Give up only if a majority is out of reach: a few refusals do not matter while enough other voters can grant this
    // ballot. Treat unreachable voters as refusals, or two joiners could each keep half of the votes in every attempt.
    if joiner.denials.count > min(electors.count, electorsHeard) - view.majority {
      abandonLeaseAttempt()
    } else if case .holding(let until, _) = joiner.state {
      self.joiner?.state = .holding(untilMicroseconds: until, nextJoinMicroseconds: now)
    }
  }

  private mutating func requestSponsorship(until: UInt64) {
    // This node may still be listed in the view under its former member id. Do not ask that member to propose the
    // admission.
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
