import Primitives

/// As what a node votes on the successor of its view.
///
/// A majority of a view's members decides on the next view. With an even number of members, half may be away for long
/// or for ever. Two rules let the rest continue; neither changes how many votes are needed.
///
/// - **Tie-breaker.** One node that was a member before has a vote besides the members. So any two of three nodes can
///   continue, in whatever order they were stopped and started.
/// - **Successor of a lost disk.** In a view of two without a tie-breaker, a node whose disk is gone speaks for the
///   member that it was, and adds nothing: no acks, no accepted value, no ceiling. The other member has acked all that
///   was final, so it can decide alone. In any other view two halves could decide differently, and such a node is
///   silent.
/// - Source: `docs/internals/views.md`, rules 27 and 28.
enum VotingRight: Hashable, Sendable {
  case member(OriginIndex)
  case tieBreaker(OriginIndex)
  case successor(of: OriginIndex)

  var origin: OriginIndex {
    switch self {
    case .member(let origin), .tieBreaker(let origin), .successor(let origin): origin
    }
  }
}

extension ViewValue {
  /// The node with the casting vote: of those that have no member, the one that was admitted last. Nil where the number
  /// of members is odd, or every node is a member.
  /// - Parameter origins: those that had been admitted when these were the members.
  static func tieBreaker(of members: [OriginIndex], among origins: ArraySlice<RegisteredOrigin>) -> OriginIndex? {
    guard members.count.isMultiple(of: 2) else { return nil }
    let nodes = members.map { origins[$0.int].publicKey }
    return origins.lastIndex { !nodes.contains($0.publicKey) }.map { OriginIndex(UInt32($0)) }
  }

  public var tieBreaker: OriginIndex? { Self.tieBreaker(of: members.map(\.origin), among: origins[...]) }
}

extension ViewFacts {
  /// The facts that a node reports on behalf of a member that has lost its disk.
  static let forgotten = ViewFacts(acks: [], ceiling: Stamp(.max))

  /// Every node has at least one log to speak of.
  var isForgotten: Bool { acks.isEmpty && ceiling == Self.forgotten.ceiling }

  /// A tie-breaker beats in no view, so nothing was made final on the strength of its ceiling.
  var withoutCeiling: ViewFacts {
    var facts = self
    facts.ceiling = Self.forgotten.ceiling
    return facts
  }
}

extension ViewChange {
  /// Nil while this node has no vote, or is on its way to another view.
  var votingRight: VotingRight? {
    guard entering == nil else { return nil }
    if let me { return .member(me) }
    guard target == nil else { return nil }
    if let tieBreaker {
      // Only with the disk that knows what it has promised.
      let isIntact = [records.store, records.store.unadmitted].contains {
        records.identity == ViewMember(origin: tieBreaker, token: $0)
      }
      return isIntact && register[tieBreaker]?.publicKey == signatures.publicKey ? .tieBreaker(tieBreaker) : nil
    }
    guard view.members.count == 2,
      let former = view.members.first(where: { register[$0]?.publicKey == signatures.publicKey })
    else { return nil }
    return .successor(of: former)
  }

  /// Everybody who may vote on the next view.
  public var electors: [OriginIndex] { view.members + (tieBreaker.map { [$0] } ?? []) }

  /// Whether this node has a vote without being a member.
  public var isGuestVoter: Bool { me == nil && votingRight != nil }

  /// Those votes of which a certificate is made, once there are enough; else nil.
  ///
  /// Members' votes do without the tie-breaker's: nodes of the first versions count no others.
  /// - Parameters:
  ///   - needed: how many.
  ///   - start: when they were asked for.
  func certified(_ votes: [Certificate.Vote], needed: Int, since start: UInt64) -> Certificate? {
    let ofMembers = votes.filter { view.contains($0.member) }
    if ofMembers.count >= needed { return Certificate(votes: ofMembers) }
    let isLate = now >= start + ViewLimits.tieBreakerMicroseconds
    return isLate && votes.count >= needed ? Certificate(votes: votes) : nil
  }

  /// Sends a vote, or what else an elector says as such.
  mutating func answer(_ message: ViewMessage, to peer: ViewPeer, after persist: PersistNumber = 0) {
    guard let votingRight else { return }
    send(message, to: peer, as: .origin(votingRight.origin), after: persist)
  }
}
