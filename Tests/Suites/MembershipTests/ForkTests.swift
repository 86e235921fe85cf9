import EventLog
import Primitives
import TestSupport
import Testing

@testable import Membership

/// Where a view change ends a log whose author has signed two versions. The log keeps the entries that may be final,
/// and no others.
@Suite(.takesTurns) struct ForkTests {
  private static let liar = OriginIndex(0)
  private static let before = Head(sequence: 10, hash: SHA256().hash(Array("before".utf8)))
  private static let a = SHA256().hash(Array("a".utf8))
  private static let b = SHA256().hash(Array("b".utf8))

  /// What a member holds of the forked log: nothing after the fork, or one branch up to a sequence number.
  private enum Holding {
    case nothing
    case branch(Hash256, UInt64, isFinal: Bool)
    /// It does not know of the fork.
    case unaware(UInt64)
  }

  private func facts(_ holding: Holding) -> ViewFacts {
    func head(_ branch: Hash256, _ sequence: UInt64) -> Head {
      Head(sequence: sequence, hash: SHA256().hash(branch.bytes + [UInt8(sequence)]))
    }
    func report(_ branch: Hash256?, _ isFinal: Bool) -> ForkReport {
      ForkReport(origin: Self.liar, before: Self.before, branch: branch, isFinal: isFinal)
    }
    switch holding {
    case .nothing: return ViewFacts(acks: [Self.before], ceiling: Stamp(1), forks: [report(nil, false)])
    case .branch(let branch, let sequence, let isFinal):
      return ViewFacts(acks: [head(branch, sequence)], ceiling: Stamp(1), forks: [report(branch, isFinal)])
    case .unaware(let sequence): return ViewFacts(acks: [head(Self.a, sequence)], ceiling: Stamp(1))
    }
  }

  /// Members 1, 2, … hold these; the author is member 0.
  private func choice(
    members: Int, _ holdings: [Holding], author: Holding? = nil, base: UInt64 = 0
  ) -> BranchChoice {
    let world = ViewWorld(WorldSettings(members: members, spares: 0))
    let genesis = world.nodes[0].machine.value
    let value = ViewValue(
      number: 1, members: genesis.members, origins: genesis.origins,
      base: genesis.base.indices.map { $0 == 0 && base > 0 ? Head(sequence: base, hash: Self.a) : genesis.base[$0] },
      floor: .zero, checkpoint: nil)
    let promisers = holdings.indices.map { OriginIndex(UInt32($0 + 1)) }
    guard let author else { return value.branch(of: Self.liar, holdings.map(facts), of: promisers) }
    return value.branch(of: Self.liar, (holdings + [author]).map(facts), of: promisers + [Self.liar])
  }

  private func ends(_ choice: BranchChoice) -> UInt64? {
    if case .ends(let head) = choice { head.sequence } else { nil }
  }

  @Test func whatIsFinalStays() {
    let a = Holding.branch(Self.a, 15, isFinal: true)
    #expect(ends(choice(members: 3, [a, .branch(Self.b, 20, isFinal: false)])) == 15)
    #expect(ends(choice(members: 3, [.branch(Self.b, 20, isFinal: false), a])) == 15)
    #expect(ends(choice(members: 5, [a, .branch(Self.b, 20, isFinal: false), .nothing, .nothing])) == 15)
  }

  @Test func whatNobodyCanHaveMadeFinalGoes() {
    #expect(
      ends(choice(members: 3, [.branch(Self.a, 15, isFinal: false), .branch(Self.b, 20, isFinal: false)])) == 10)
    #expect(ends(choice(members: 3, [.nothing, .nothing])) == 10)
    // An earlier view rests on more of it.
    #expect(ends(choice(members: 3, [.nothing, .nothing], base: 12)) == 12)
  }

  @Test func theBranchOfAMajorityStays() {
    let a = Holding.branch(Self.a, 15, isFinal: false)
    let b = Holding.branch(Self.b, 20, isFinal: false)
    #expect(ends(choice(members: 5, [a, .branch(Self.a, 17, isFinal: false), b, .nothing])) == 17)
    // One who is silent may be the one that made it final, and cannot have made the other one so.
    #expect(ends(choice(members: 7, [a, a, a, b, .nothing])) == 15)
  }

  @Test func moreAreWaitedForWhileTwoMayBeFinal() {
    let a = Holding.branch(Self.a, 15, isFinal: false)
    let b = Holding.branch(Self.b, 20, isFinal: false)
    #expect(choice(members: 5, [a, b, a]) == .undecided)
    #expect(choice(members: 3, [.nothing]) == .undecided)
    #expect(ends(choice(members: 5, [a, b, a, b])) == 10)
    // Who does not know of the fork has to be told first.
    #expect(choice(members: 3, [a, .unaware(20)]) == .undecided)
  }

  /// With the author, they may have been a majority for a branch that nobody has told of.
  @Test func thoseWhoAreSilentMayHaveMadeAnotherOneFinal() {
    let a = Holding.branch(Self.a, 15, isFinal: false)
    #expect(choice(members: 3, [a]) == .undecided)
    #expect(choice(members: 3, [.branch(Self.a, 15, isFinal: true)]) == .undecided)
    #expect(choice(members: 5, [a, a]) == .undecided)
    #expect(ends(choice(members: 5, [a, a, a])) == 15)
  }

  /// Of the five members that a majority needs three of, the silent one must have acked what is final.
  @Test func whoMadeOneFinalMadeNoOtherFinal() {
    let a = Holding.branch(Self.a, 15, isFinal: true)
    let b = Holding.branch(Self.b, 20, isFinal: false)
    #expect(ends(choice(members: 5, [a, b, b])) == 15)
    #expect(ends(choice(members: 7, [a, a, b, b, b])) == 15)
    #expect(choice(members: 7, [a, a, a, b, b]) == .undecided, "three have acked it, and so the last one need not")
  }

  /// Neither is final with anybody else: the author's clients were told of this one.
  @Test func whatIsFinalWithTheAuthorStaysIfItCan() {
    let a = Holding.branch(Self.a, 15, isFinal: false)
    let b = Holding.branch(Self.b, 20, isFinal: false)
    let final = Holding.branch(Self.a, 18, isFinal: true)
    #expect(ends(choice(members: 5, [a, b, a, b], author: final)) == 15)
    #expect(ends(choice(members: 5, [a, b, a, b], author: a)) == 10)
    #expect(choice(members: 5, [a, b, a], author: final) == .undecided)
    #expect(ends(choice(members: 5, [a, .branch(Self.b, 20, isFinal: true), a, b], author: final)) == 20)
  }

  @Test func twoFinalBranchesCannotBeReconciled() {
    let choice = choice(
      members: 3, [.branch(Self.a, 15, isFinal: true), .branch(Self.b, 20, isFinal: true)])
    #expect(choice == .irreconcilable)
  }

  @Test func aLiarIsPromisedNothing() throws {
    let world = ViewWorld(WorldSettings(members: 3, spares: 0))
    var machine = world.nodes[1].machine
    let me = try #require(machine.me)
    let proposer = OriginIndex(me.value == 0 ? 1 : 0)
    let prepare = world.signed(
      .prepare(view: 0, Ballot(round: 3, rank: proposer.value), fence: nil), by: proposer)
    var effects: [ViewEffect] = []
    machine.forked = [proposer]
    machine.step(.message(prepare), nowMicroseconds: 10, &effects)
    #expect(effects.isEmpty)
    machine.forked = []
    machine.step(.message(prepare), nowMicroseconds: 20, &effects)
    #expect(!effects.isEmpty)
  }
}
