import Gossip
import Membership
import Primitives

/// Serves nodes of 0.1.0: how a view is changed under their rules, and the rise to newer ones.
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

  /// Proposes a view without the members that are unreachable, that lie or whose timestamps are too far ahead, and
  /// without this node if it is leaving. If there are none, proposes a newer protocol version once all support it.
  mutating func proposeUnderFirstRules(_ me: OriginIndex, _ micros: UInt64) {
    guard !views.isWedged, !views.isBehind, let rank = view.members.firstIndex(of: me) else { return }
    let stagger = UInt64(rank) * Self.proposalStaggerMicroseconds
    guard micros >= membership.nextProposalMicroseconds else { return }
    var request = MembershipRequest()
    // Nothing can be decided without a majority, so stay in this view until there is one again.
    if view.members.count - membership.silent.count >= view.majority,
      membership.silent.contains(where: { micros >= $0.sinceMicroseconds + stagger })
    {
      request.removals = membership.silent.map(\.member)
    }
    if membership.isLeaving, view.members.count > 1, isReadyToLeave(me, micros) { request.removals.append(me) }
    let disbelieved = membersTooFarAhead(rank: rank)
    request.expulsions = disbelieved + forkedMembers
    if request.isEmpty { request.rules = rulesToPropose(micros, after: max(stagger, tieBreakerWaitMicroseconds)) }
    guard !request.isEmpty else { return }
    membership.nextProposalMicroseconds = micros + Self.proposalPauseMicroseconds
    for origin in disbelieved { notify(.unbelieved(origin)) }
    change(.propose(request))
  }

  /// A tie-breaker that is away may return with the older program, so the rise waits for it as for a silent member.
  private var tieBreakerWaitMicroseconds: UInt64 {
    guard let tieBreaker = views.tieBreaker, !membership.departed.contains(tieBreaker) else { return 0 }
    return peer(of: tieBreaker) == nil ? configuration.writers.removeAfterMicroseconds : Self.rejoinMicroseconds
  }
}
