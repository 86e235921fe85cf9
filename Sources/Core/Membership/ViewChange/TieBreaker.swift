import Primitives

// The stored view of a Rialto 0.1.0 cluster names protocol version 1. So the view change that upgrades it follows that
// version, and may have to finish a ballot that 0.1.0 began.
//
// Version 1 removed silent members, so three nodes often formed a view of two. One former member then has a vote
// besides the members: the tie-breaker. Source: `docs/internals/views.md`, rule 27.

extension ViewValue {
  /// The former member that was admitted last. Nil if the view has an odd size, or if no node is outside it.
  /// - Parameter origins: those that had been admitted when these were the members.
  static func tieBreaker(of members: [OriginIndex], among origins: Slice<PagedList<RegisteredOrigin>>) -> OriginIndex? {
    guard members.count.isMultiple(of: 2) else { return nil }
    let nodes = members.map { origins[$0.int].publicKey }
    return origins.lastIndex { !nodes.contains($0.publicKey) }.map { OriginIndex(UInt32($0)) }
  }

  public var tieBreaker: OriginIndex? {
    rules == .first ? Self.tieBreaker(of: members.map(\.origin), among: origins[...]) : nil
  }
}

extension Decision {
  /// The tie-breaker whose vote may be in the certificate, as far as a node in the view `known` can tell.
  func tieBreaker(after known: ViewValue) -> OriginIndex? {
    guard known.rules == .first || known.number == 0 else { return nil }
    return ViewValue.tieBreaker(of: electors, among: value.origins.prefix { UInt64($0.origin.incarnation) < number })
  }
}

extension ViewChange {
  /// Whether this node is that origin's, with the disk that knows what it has promised.
  func isTieBreaker(_ origin: OriginIndex) -> Bool {
    register[origin]?.publicKey == signatures.publicKey
      && [records.store, records.store.unadmitted].contains {
        records.identity == ViewMember(origin: origin, token: $0)
      }
  }

  /// Builds a certificate once there are enough votes; until then, returns nil.
  ///
  /// The tie-breaker's vote is omitted if the members' votes suffice.
  /// - Parameters:
  ///   - needed: the number of votes required.
  ///   - start: when the votes were requested.
  func certified(_ votes: [Certificate.Vote], needed: Int, since start: UInt64) -> Certificate? {
    let ofMembers = votes.filter { view.contains($0.member) }
    if ofMembers.count >= needed { return Certificate(votes: ofMembers) }
    let isLate = now >= start + ViewLimits.tieBreakerMicroseconds
    return isLate && votes.count >= needed ? Certificate(votes: votes) : nil
  }
}

extension ViewFacts {
  /// A tie-breaker sends no heartbeats in any view, so nothing was made final based on its ceiling.
  var withoutCeiling: ViewFacts {
    var facts = self
    facts.ceiling = Self.forgotten.ceiling
    return facts
  }
}
