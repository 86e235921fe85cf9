import EventLog
import Primitives
import TestSupport
import Testing

@testable import Membership

/// Computing the next view when some members are not writers.
@Suite(.takesTurns) struct WriterViewTests {
  private let a = OriginIndex(0)
  private let b = OriginIndex(1)
  private let c = OriginIndex(2)
  private let zero = ViewWorld(WorldSettings(members: 3, spares: 0)).genesis.value

  private func facts(_ sequences: [UInt64], ceiling: UInt64) -> ViewFacts {
    let hash = Hash256(word0: 1, word1: 2, word2: 3, word3: 4)
    return ViewFacts(acks: sequences.map { Head(sequence: $0, hash: hash) }, ceiling: Stamp(ceiling))
  }

  /// `c` is dropped at sequence 5.
  private func dropped() throws -> ViewValue {
    let promises = [facts([5, 5, 5], ceiling: 50), facts([5, 5, 4], ceiling: 60)]
    return try #require(zero.successor(MembershipRequest(drops: [c]), promises: promises, of: [a, b]))
  }

  @Test func aDroppedWriterStaysAMemberWhoseLogIsClosed() throws {
    let value = try dropped()
    #expect(value.members == zero.members && value.writers == [a, b] && value.tieBreaker == nil)
    #expect(value.truncationPoint(of: c) == 5 && !value.isSealed(c) && value.canFollow(zero))
  }

  @Test func theFloorComesFromWritersAndTheBaseFromAll() throws {
    let promises = [facts([6, 6, 5], ceiling: 900), facts([6, 8, 7], ceiling: 70)]
    let wish = MembershipRequest(resumptions: [c])
    let value = try #require(try dropped().successor(wish, promises: promises, of: [a, c]))
    #expect(value.floor == Stamp(900))
    #expect(value.base.map(\.sequence) == [6, 8, 5], "a closed log does not grow")
    #expect(value.writers == [a, b, c] && value.origins.count == 3)
  }

  @Test func theWritersStayAMajority() throws {
    let (value, wish) = (try dropped(), MembershipRequest(drops: [b]))
    let promises = [facts([6, 6, 5], ceiling: 90), facts([6, 6, 5], ceiling: 70)]
    #expect(value.successor(wish, promises: promises, of: [a, c]) == nil)
    #expect(value.completed(wish, with: []) == nil)
    #expect(value.completed(MembershipRequest(removals: [b]), with: []) == nil)
    let renewing = try #require(value.completed(wish, with: [WriterOffer(member: c, token: StoreToken(77))]))
    let next = try #require(value.successor(renewing, promises: promises, of: [a, c]))
    #expect(next.writers == [a, OriginIndex(3)] && next.members.count == 3 && next.isSealed(c))
  }

  @Test func anOfferIsTakenOnlyIfItIsNeeded() throws {
    let wish = MembershipRequest(removals: [OriginIndex(9)])
    #expect(try dropped().completed(wish, with: [WriterOffer(member: c, token: nil)]) == wish)
  }

  /// The older one would open a log that the newer one has closed, and late void batches would count.
  @Test func anOlderDecisionIsIgnoredWhileAViewIsEntered() throws {
    let world = ViewWorld(WorldSettings(members: 3, spares: 0))
    func decided(_ value: ViewValue) -> ViewInput {
      let ballot = Ballot(round: 1, rank: 0)
      let bytes = Decision.voteBytes(
        cluster: world.cluster, view: value.number - 1, ballot: ballot, electors: [a, b, c], valueHash: value.hash)
      let votes = [a, b].map { Certificate.Vote(member: $0, signature: world.node(of: $0).signatures.sign(bytes)) }
      let decision = Decision(
        value: value, electors: [a, b, c], ballot: ballot, certificate: Certificate(votes: votes))
      return .message(world.signed(.decided(decision), by: a))
    }
    let promises = [facts([5, 5, 5], ceiling: 50), facts([5, 5, 5], ceiling: 60)]
    let open = try #require(zero.successor(MembershipRequest(), promises: promises, of: [a, b]))
    let closed = try #require(open.successor(MembershipRequest(drops: [c]), promises: promises, of: [a, b]))
    var machine = world.node(of: b).machine
    var effects: [ViewEffect] = []
    machine.step(decided(closed), nowMicroseconds: 10, &effects)
    machine.step(.holdsBase(valueHash: closed.hash), nowMicroseconds: 20, &effects)
    try #require(machine.entering?.decision.number == 2)
    effects = []
    machine.step(decided(open), nowMicroseconds: 30, &effects)
    #expect(effects.isEmpty, "\(effects)")
  }

  @Test func theRulesRiseAndNeverFall() throws {
    var settings = WorldSettings(members: 3, spares: 0)
    settings.rules = .first
    let first = ViewWorld(settings).genesis.value
    let promises = [facts([1, 1, 1], ceiling: 9), facts([1, 1, 1], ceiling: 9)]
    let old = try #require(first.successor(MembershipRequest(drops: [c]), promises: promises, of: [a, b]))
    #expect(old.writers == [a, b, c] && old.rules == .first && old.canFollow(zero))
    let risen = try #require(old.successor(MembershipRequest(rules: .writers), promises: promises, of: [a, b]))
    #expect(risen.rules == .writers && risen.canFollow(old))
    #expect(risen.successor(MembershipRequest(rules: .first), promises: promises, of: [a, b])?.rules == .writers)
    let fallen = ViewValue(
      number: 3, members: risen.members, origins: risen.origins, base: risen.base, floor: risen.floor, checkpoint: nil)
    #expect(!fallen.canFollow(risen))
  }
}
