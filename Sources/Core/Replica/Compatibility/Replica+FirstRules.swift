import Gossip
import Membership
import Primitives

/// Serves nodes of 0.1.0: how a view is changed under their rules, and the rise to the newest ones.
extension Replica {
  /// A tie-breaker that is back has this long to join before it loses its vote.
  private static let rejoinMicroseconds: UInt64 = 10_000_000

  /// A heartbeat has come. A newer program would have named its version before.
  mutating func assumeFirstRules(of peer: PeerIndex) {
    guard peers.rules(of: peer) == nil else { return }
    peers.hear(peer, knows: .first, isAnswer: false)
    change(.heardFirstRules)
    view = views.view
    checkAcks()
  }

  /// Asks for a view without the members that were given up, that lie or whose stamps nobody believes, and without
  /// this one if it leaves. If there are none, asks for the newest rules once all know them.
  mutating func proposeUnderFirstRules(_ me: OriginIndex, _ micros: UInt64) {
    guard !views.isWedged, !views.isBehind, let rank = view.members.firstIndex(of: me) else { return }
    let stagger = UInt64(rank) * Self.proposalStaggerMicroseconds
    let mayRise = mayRaiseRules(micros, after: stagger) || seam(.rise, false, with: configuration.rulesMax)
    guard micros >= membership.nextProposalMicroseconds else { return }
    var request = MembershipRequest()
    // Nothing can be decided without a majority, so stay in this view until there is one again.
    if view.members.count - membership.silent.count >= view.majority,
      membership.silent.contains(where: { micros >= $0.sinceMicroseconds + stagger })
    {
      request.removals = membership.silent.map(\.member)
    }
    if membership.isLeaving, view.members.count > 1, isReadyToLeave(me, micros) { request.removals.append(me) }
    let disbelieved = unbelieved(rank: rank)
    request.expulsions = disbelieved + forkedMembers
    if request.isEmpty, mayRise { request.rules = configuration.rulesMax }
    guard !request.isEmpty else { return }
    membership.nextProposalMicroseconds = micros + Self.proposalPauseMicroseconds
    for origin in disbelieved { notify(.unbelieved(origin)) }
    change(.propose(request))
  }

  /// Whether every member, and every node that is linked, has known the newest rules for this long. A tie-breaker that
  /// is away may return with the older program, so it is waited for as long as a silent member would be.
  private mutating func mayRaiseRules(_ micros: UInt64, after stagger: UInt64) -> Bool {
    let newest = configuration.rulesMax
    guard newest > .first, view.members.allSatisfy({ $0 == me || peer(of: $0) != nil }),
      gossip.connectedPeers.allSatisfy({ peers.rules(of: $0) ?? .first >= newest })
    else {
      membership.upgradedSinceMicroseconds = nil
      return false
    }
    let since = membership.upgradedSinceMicroseconds ?? micros
    membership.upgradedSinceMicroseconds = since
    var wait: UInt64 = 0
    if let tieBreaker = views.tieBreaker, !membership.departed.contains(tieBreaker) {
      wait = peer(of: tieBreaker) == nil ? configuration.writers.removeAfterMicroseconds : Self.rejoinMicroseconds
    }
    return micros - since >= wait && micros - since >= stagger
  }
}
