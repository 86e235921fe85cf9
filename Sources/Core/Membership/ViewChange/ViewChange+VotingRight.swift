import Primitives

/// The role in which a node votes on the next view.
///
/// A quorum of a view's members decides the next view. Two kinds of nodes vote without being members. Neither changes
/// how many votes are needed.
///
/// - **Successor of a lost disk.** In a view of two members without a tie-breaker, a node that has lost its disk votes
///   in place of its former identity. It reports no acks, no accepted value and no clock ceiling. The other member has
///   acked every final entry, so its state alone is enough for the decision. In any other view, two halves of the
///   cluster could decide differently, so such a node does not vote.
/// - **Tie-breaker**, in protocol version 1 only: see `TieBreaker.swift`.
/// - Source: `docs/internals/views.md`, rules 27 and 28.
enum VotingRight: Equatable, Sendable {
  case member(OriginIndex)
  case tieBreaker(OriginIndex)
  case successor(of: OriginIndex)

  var origin: OriginIndex {
    switch self {
    case .member(let origin), .tieBreaker(let origin), .successor(let origin): origin
    }
  }
}

extension ViewFacts {
  /// The facts that a node reports on behalf of a member that has lost its disk.
  static let forgotten = ViewFacts(acks: [], ceiling: Stamp(.max))

  /// Every node has at least one log to speak of.
  var isForgotten: Bool { acks.isEmpty && ceiling == Self.forgotten.ceiling }
}

extension ViewChange {
  /// Nil while this node has no vote, or is on its way to another view.
  var votingRight: VotingRight? {
    guard entering == nil else { return nil }
    if let me { return .member(me) }
    guard target == nil else { return nil }
    if let tieBreaker { return isTieBreaker(tieBreaker) ? .tieBreaker(tieBreaker) : nil }
    guard view.members.count == 2,
      let former = view.members.first(where: { register[$0]?.publicKey == signatures.publicKey })
    else { return nil }
    return .successor(of: former)
  }

  /// Everybody who may vote on the next view.
  public var electors: [OriginIndex] { view.members + (tieBreaker.map { [$0] } ?? []) }

  /// Whether this node has a vote without being a member.
  public var isGuestVoter: Bool { me == nil && votingRight != nil }

  /// Sends a vote, or what else an elector says as such.
  mutating func answer(_ message: ViewMessage, to peer: ViewPeer, after persist: PersistNumber = 0) {
    guard let votingRight else { return }
    send(message, to: peer, as: .origin(votingRight.origin), after: persist)
  }
}
