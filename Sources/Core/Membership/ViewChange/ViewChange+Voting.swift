import Primitives

/// The Paxos acceptor state of a voter in one view: its promise, its accepted value, and the proposer that awaits its
/// reply.
struct Acceptor: Sendable {
  struct Request: Sendable {
    var ballot: Ballot
    var value: ViewValue
    var hash: Hash256
    var proposer: OriginIndex
  }

  /// This node's state, read after its heartbeats and acks had stopped.
  var facts: ViewFacts?
  /// Commits of the newest promise and of the newest accepted value.
  var promisePersist: PersistNumber = 0
  var acceptedPersist: PersistNumber = 0
  /// The proposer that waits for a PROMISE of the promised ballot.
  var owedPromise: OriginIndex?
  /// Accepted as soon as its base is held.
  var pending: Request?
  private var heldValues: [Hash256] = []

  func holdsBase(_ valueHash: Hash256) -> Bool { heldValues.contains(valueHash) }

  mutating func noteBase(_ valueHash: Hash256) {
    guard !holdsBase(valueHash) else { return }
    if heldValues.count >= Limits.membersMax { heldValues.removeFirst() }
    heldValues.append(valueHash)
  }
}

/// The elector's side of a view change: promise, accept, and enter the decided view.
extension ViewChange {
  // MARK: Promise

  /// - Source: `docs/internals/views.md`, rule 9.
  mutating func prepare(_ ballot: Ballot, fence: LeaseBallot?, from proposer: OriginIndex) {
    self.proposer.noteRound(ballot.round)
    if forked.contains(proposer), proposer != me { return }
    if let fence, mutex.isStale(fence) {
      return refuse(ballot, promised: promised ?? .none, fence: mutex.highest, to: proposer)
    }
    if let promised, ballot <= promised {
      guard ballot == promised else { return refuse(ballot, promised: promised, to: proposer) }
      // Else the answer waits for its commit already.
      guard commits.isDurable(acceptor.promisePersist) else { return }
    } else {
      stopBeats()
      promise(ballot)
    }
    acceptor.owedPromise = proposer
    answerPrepare()
  }

  private mutating func stopBeats() {
    guard !isWedged else { return }
    wedge.begin(nowMicroseconds: now)
    acceptor.facts = nil
    effects.append(.wedged(view: view.number))
  }

  /// Asks for the commit of a promise, and of what goes with it.
  private mutating func promise(_ ballot: Ballot, with others: [ViewRecord] = []) {
    persist([.promise(PromiseRecord(view: view.number, ballot: ballot))] + others)
    acceptor.promisePersist = commits.last
    if let own = proposer.proposal?.ballot, own < ballot { proposer.proposal = nil }
    rearmWedge()
  }

  /// Sends the PROMISE that is owed, once it is known what is acked.
  mutating func answerPrepare() {
    guard let proposer = acceptor.owedPromise, let facts = acceptor.facts, let promised, let votingRight,
      proposer.int < value.origins.count, rank(of: proposer) == promised.rank
    else { return }
    acceptor.owedPromise = nil
    // Report a value that is about to be accepted, too: its commit was requested earlier.
    var report = accepted.map { ViewMessage.Accepted(ballot: $0.ballot, value: $0.value) }
    let reported: ViewFacts
    switch votingRight {
    case .member: reported = facts
    case .tieBreaker: reported = facts.withoutCeiling
    case .successor: (reported, report) = (.forgotten, nil)
    }
    let after = max(acceptor.promisePersist, acceptor.acceptedPersist)
    answer(.promise(view: view.number, promised, reported, accepted: report), to: .origin(proposer), after: after)
  }

  private mutating func refuse(
    _ ballot: Ballot, promised: Ballot, fence: LeaseBallot? = nil, to proposer: OriginIndex
  ) {
    answer(.nack(view: view.number, ballot, promised: promised, fence: fence), to: .origin(proposer))
  }

  // MARK: Accept

  /// - Source: `docs/internals/views.md`, rule 11.
  mutating func accept(_ ballot: Ballot, _ proposed: ViewValue, from proposer: OriginIndex) {
    self.proposer.noteRound(ballot.round)
    if let promised, ballot < promised { return refuse(ballot, promised: promised, to: proposer) }
    guard let value = proposed.completed(after: self.value), canBeNext(value) else { return }
    let hash = value.hash
    if let accepted, accepted.ballot == ballot {
      // A ballot never carries a second value.
      guard accepted.value.hash == hash, commits.isDurable(acceptor.acceptedPersist) else { return }
      return sendAccepted(ballot, hash, to: proposer)
    }
    if let pending = acceptor.pending, ballot <= pending.ballot { return }
    acceptor.pending = Acceptor.Request(ballot: ballot, value: value, hash: hash, proposer: proposer)
    rearmWedge()
    if holdsBase(of: hash) {
      acceptPending()
    } else {
      effects.append(.needsEntries(value, valueHash: hash))
    }
  }

  private func holdsBase(of valueHash: Hash256) -> Bool {
    seam(.base, acceptor.holdsBase(valueHash))
  }

  /// The base of a value is held: accepts it, and enters it if it is decided.
  mutating func noteHeldBase(_ valueHash: Hash256) {
    acceptor.noteBase(valueHash)
    if acceptor.pending?.hash == valueHash { acceptPending() }
    enterTarget()
  }

  private mutating func acceptPending() {
    guard votingRight != nil, let pending = acceptor.pending else { return }
    acceptor.pending = nil
    if let promised, pending.ballot < promised { return }
    stopBeats()
    let record = AcceptedRecord(view: view.number, ballot: pending.ballot, value: pending.value)
    promise(pending.ballot, with: [.accepted(record)])
    acceptor.acceptedPersist = commits.last
    sendAccepted(pending.ballot, pending.hash, to: pending.proposer)
  }

  private mutating func sendAccepted(_ ballot: Ballot, _ hash: Hash256, to proposer: OriginIndex) {
    let vote = signatures.sign(voteBytes(ballot, valueHash: hash))
    let message = ViewMessage.accepted(view: view.number, ballot, valueHash: hash, vote: vote)
    answer(message, to: .origin(proposer), after: acceptor.acceptedPersist)
  }

  /// The bytes that an elector of this view signs for a value.
  func voteBytes(_ ballot: Ballot, valueHash: Hash256) -> [UInt8] {
    Decision.voteBytes(
      cluster: configuration.cluster, view: view.number, ballot: ballot, electors: view.members, valueHash: valueHash)
  }

  // MARK: Decided

  /// - Precondition: the decision is proven, and newer than all that is known.
  /// - Source: `docs/internals/views.md`, rules 13 and 21.
  mutating func learn(_ decision: Decision) {
    target = decision
    effects.append(.decided(decision))
    if entering == nil, let me, !decision.value.members.contains(ViewMember(origin: me, token: records.store)) {
      stopActingAsMember()
      effects.append(.sealed(me, decision))
    }
    let hash = decision.value.hash
    if holdsBase(of: hash) {
      enterTarget()
    } else {
      effects.append(.needsEntries(decision.value, valueHash: hash))
    }
  }

  /// Enters the decided view, if its base is held.
  private mutating func enterTarget() {
    guard entering == nil, let decision = target, holdsBase(of: decision.value.hash) else { return }
    let member = ownMember(in: decision.value)
    if me != nil { stopBeats() }
    persist(recordsToEnter(decision, as: member))
    entering = (commits.last, decision, member?.origin)
    target = nil
    proposer.proposal = nil
    effects.append(.entering(decision, commits.last))
  }

  private func recordsToEnter(_ decision: Decision, as member: ViewMember?) -> [ViewRecord] {
    guard let member, member.origin != me else { return [.view(decision)] }
    let token: [ViewRecord] = member.token == records.successorToken ? [.store(member.token)] : []
    return [.view(decision), .identity(member), .ceiling(decision.value.floor)] + token
  }

  /// The records that make the next start enter the newest decided view as this store's member; nil if this store
  /// belongs to no member of it.
  public func recordsAsMember() -> [ViewRecord]? {
    ownMember(in: newestKnown.value).map { recordsToEnter(newestKnown, as: $0) }
  }

  mutating func finishEntering() {
    guard let (persist, decision, identity) = entering, commits.isDurable(persist) else { return }
    entering = nil
    let before = value
    wedge.measure(nowMicroseconds: now)
    leaveView()
    records.view = decision
    records.promise = nil
    records.accepted = nil
    view = value.view
    tieBreaker = value.tieBreaker
    me = identity
    mutex = JoinMutex(nowMicroseconds: now, hasRestarted: false)
    if let identity {
      records.identity = ViewMember(origin: identity, token: records.store)
      joiner = nil
    } else {
      // A lease is one view's.
      joiner?.state = .backingOff(untilMicroseconds: now)
    }
    newcomers.enter(
      value, after: before, me: me, changeMicroseconds: wedge.changeMicroseconds, nowMicroseconds: now)
    effects.append(.entered(view, me: me))
    if me != nil { effects.append(.unwedged(view: view.number)) }
    guard let decision = target else { return }
    // A later view was decided meanwhile.
    target = nil
    if decision.number > view.number { learn(decision) }
  }
}
