import Primitives

/// The Paxos proposer state of a member: the changes that it wants in the next view, and its current ballot.
struct Proposer: Sendable {
  struct Proposal: Sendable {
    let ballot: Ballot
    let fence: LeaseBallot?
    /// Electors that have granted a later lease than the one that this ballot stands under.
    var fencedBy: [OriginIndex] = []
    var promises: [(member: OriginIndex, facts: ViewFacts, accepted: ViewMessage.Accepted?)] = []
    var value: ViewValue?
    var valueHash = Hash256.zero
    var votes: [Certificate.Vote] = []
    let startedMicroseconds: UInt64
    var resendAtMicroseconds: UInt64

    func hasPromise(of member: OriginIndex) -> Bool { promises.contains { $0.member == member } }
  }

  var proposal: Proposal?
  var wish = MembershipRequest()
  /// The lease under which the wish admits somebody.
  var fence: LeaseBallot?
  /// Highest round that anybody has used in this view.
  var roundSeen: UInt64 = 0

  mutating func noteRound(_ round: UInt64) { roundSeen = max(roundSeen, round) }

  /// The node that was to be admitted may have lost its lease. A renewal has none, and stays.
  mutating func dropAdmissions() {
    wish.admissions.removeAll { $0.leaseRound > 0 }
    fence = nil
  }
}

/// The proposer's side of a view change: ballots, values, certificates.
extension ViewChange {
  /// - Source: `docs/internals/views.md`, rule 8.
  mutating func propose(_ change: MembershipRequest, fence: LeaseBallot?) {
    guard isProposing, target == nil, !change.isEmpty, hearsMajority else { return }
    proposer.wish.merge(change)
    if let fence { proposer.fence = max(fence, proposer.fence ?? fence) }
    // If another ballot is in progress, this request waits for its end, or joins the ballot that ends it.
    if !isWedged { startBallot() }
  }

  mutating func endWedge() {
    guard hearsMajority else { return rearmWedge() }
    wedge.attempts += 1
    // A view that is already decided only has to be fetched.
    guard target == nil else { return rearmWedge() }
    // A fence must not keep a wedge from ending.
    proposer.dropAdmissions()
    startBallot()
  }

  private mutating func startBallot() {
    guard let me, let rank = rank(of: me), proposer.roundSeen < ViewLimits.numberMax, target == nil else { return }
    // Above every ballot seen and above our own promise, which survives restarts, so no ballot is run twice.
    if let promised { proposer.noteRound(promised.round) }
    let ballot = Ballot(round: seam(.round, proposer.roundSeen + 1, with: wedge.attempts), rank: rank)
    let fence = proposer.fence
    proposer.proposal = Proposer.Proposal(
      ballot: ballot, fence: fence, startedMicroseconds: now, resendAtMicroseconds: now + ViewLimits.resendMicroseconds)
    // To oneself first: durable before anybody else hears of the ballot.
    prepare(ballot, fence: nil, from: me)
    sendPrepare(ballot, fence, to: otherElectors())
  }

  private func otherElectors(except hasAnswered: (OriginIndex) -> Bool = { _ in false }) -> [ViewPeer] {
    electors.filter { $0 != me && !hasAnswered($0) }.map(ViewPeer.origin)
  }

  private mutating func sendPrepare(_ ballot: Ballot, _ fence: LeaseBallot?, to peers: [ViewPeer]) {
    send(.prepare(view: view.number, ballot, fence: fence), toAll: peers, after: acceptor.promisePersist)
  }

  /// - Source: `docs/internals/views.md`, rule 10.
  mutating func countPromise(
    _ ballot: Ballot, _ facts: ViewFacts, _ accepted: ViewMessage.Accepted?, by member: OriginIndex
  ) {
    guard let current = proposer.proposal, current.ballot == ballot, current.value == nil,
      !current.hasPromise(of: member)
    else { return }
    var whole: ViewMessage.Accepted?
    if let accepted {
      guard accepted.ballot < ballot, let next = accepted.value.completed(after: value), canBeNext(next) else { return }
      whole = ViewMessage.Accepted(ballot: accepted.ballot, value: next)
    }
    proposer.proposal?.promises.append((member, facts, whole))
    chooseValue()
  }

  private mutating func chooseValue() {
    guard var current = proposer.proposal, current.value == nil, current.promises.count >= view.majority else { return }
    var newest: ViewMessage.Accepted?
    for promise in current.promises {
      if let accepted = promise.accepted, accepted.ballot > newest?.ballot ?? .none { newest = accepted }
    }
    guard let chosen = seam(.adopted, newest?.value) ?? wished(current) else { return }
    current.value = chosen
    current.valueHash = chosen.hash
    current.resendAtMicroseconds = now + ViewLimits.resendMicroseconds
    proposer.proposal = current
    send(.accept(view: view.number, current.ballot, chosen), toAll: electors.map(ViewPeer.origin))
  }

  /// The value that a proposer is free to choose: as wished, if a majority of its members can be heard now. Otherwise
  /// the cluster might never leave that view again.
  /// - Returns: nil if it is worth waiting for more promises.
  private func wished(_ current: Proposer.Proposal) -> ViewValue? {
    let heard = current.promises.map(\.member)
    // A node that has lost its disk may vote for its former identity, but that member does not count as alive.
    let alive = current.promises.filter { !$0.facts.isForgotten }.map(\.member)
    let until = current.startedMicroseconds + ViewLimits.promiseMicroseconds
    // If nobody else has made either branch of a forked log final, its author's branch stays: wait for the author.
    if now < until, forked.contains(where: { view.contains($0) && !alive.contains($0) }) { return nil }
    var wish = proposer.wish
    // A member that promises is alive; only this node may ask for its own removal all the same.
    wish.removals.removeAll { alive.contains($0) && $0 != me }
    // The base must not rest on a node that is expelled or dropped: it may never hand over what only it holds.
    let isWithout = heard.count { !wish.expulsions.contains($0) && !wish.drops.contains($0) } >= view.majority
    if isWithout, let whole = value.completed(wish, with: offers.filter { alive.contains($0.member) }),
      let value = successor(whole, current)
    {
      // The floor may rest on one writer, and never sinks. Another one's ceiling may be lower.
      let isFloorWild = value.floor > max(self.value.floor, believedCeiling)
      if isFloorWild, now < until, !view.writers.allSatisfy(alive.contains) { return nil }
      let there = value.members.count { alive.contains($0.origin) || $0.origin.int >= self.value.origins.count }
      if there >= value.view.majority { return value }
    }
    guard heard.count == electors.count || now >= until else { return nil }
    // A wish that cannot be fulfilled must not keep the wedge from ending.
    return successor(MembershipRequest(), current)
  }

  private func successor(_ wish: MembershipRequest, _ current: Proposer.Proposal) -> ViewValue? {
    let promises = seam(.promises, current.promises.map(\.facts))
    let next = value.successor(
      wish, promises: promises, of: seam(.promisers, current.promises.map(\.member)), forked: seam(.forks, forked))
    return seam(.proposal, next, with: promises)
  }

  mutating func refused(_ ballot: Ballot, promised: Ballot, fence: LeaseBallot?, by member: OriginIndex) {
    proposer.noteRound(promised.round)
    guard let current = proposer.proposal, current.ballot == ballot else { return }
    if promised > ballot {
      proposer.proposal = nil
    } else if let fence, let mine = current.fence, mine < fence, current.value == nil,
      !current.fencedBy.contains(member)
    {
      proposer.proposal?.fencedBy.append(member)
      guard current.fencedBy.count + 1 > electors.count - view.majority else { return }
      // The joiner has lost its lease to another; what remains is to end the wedge.
      proposer.dropAdmissions()
      proposer.proposal = nil
    }
  }

  mutating func countVote(_ ballot: Ballot, _ hash: Hash256, _ vote: Signature, by member: OriginIndex) {
    guard let current = proposer.proposal, current.ballot == ballot, current.value != nil, current.valueHash == hash,
      !current.votes.contains(member), target == nil, let key = register[member]?.publicKey,
      signatures.isValid(vote, of: voteBytes(ballot, valueHash: hash), by: key)
    else { return }
    proposer.proposal?.votes.append(Certificate.Vote(member: member, signature: vote))
    decide()
  }

  /// Ends the ballot, once enough have voted for its value.
  private mutating func decide() {
    let needed = seam(.quorum, view.majority)
    guard let current = proposer.proposal, let chosen = current.value,
      let certificate = certified(current.votes, needed: needed, since: current.startedMicroseconds)
    else { return }
    let decision = Decision(value: chosen, electors: view.members, ballot: current.ballot, certificate: certificate)
    proposer.proposal = nil
    announce(decision)
    learn(decision)
  }

  /// Tells those who leave, stay and come. A node that misses it is shown the decision when it is heard again.
  private mutating func announce(_ decision: Decision) {
    send(.decided(decision), toAll: otherElectors())
    for member in decision.value.members where member.origin.int >= value.origins.count {
      send(.decided(decision), to: .node(decision.value.origins[member.origin.int].publicKey))
    }
  }

  /// Repeats what a ballot waits for an answer to.
  mutating func resend() {
    chooseValue()
    decide()
    guard let current = proposer.proposal, now >= current.resendAtMicroseconds,
      commits.isDurable(acceptor.promisePersist)
    else { return }
    proposer.proposal?.resendAtMicroseconds = now + ViewLimits.resendMicroseconds
    if let chosen = current.value {
      let silent = otherElectors(except: { current.votes.contains($0) })
      send(.accept(view: view.number, current.ballot, chosen), toAll: silent)
    } else {
      sendPrepare(current.ballot, current.fence, to: otherElectors(except: current.hasPromise))
    }
  }

  mutating func removeSilentNewcomers() {
    guard !newcomers.isEmpty, hearsMajority else { return }
    propose(MembershipRequest(removals: newcomers.takeSilent(nowMicroseconds: now)), fence: nil)
  }
}
