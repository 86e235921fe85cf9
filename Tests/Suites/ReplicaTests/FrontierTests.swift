import EventLog
import Membership
import Primitives
import TestSupport
import Testing

@testable import Gossip

/// Which promises and acks count towards finality, and when.
@Suite(.takesTurns) struct FrontierTests {
  private let view = View(number: 0, members: [OriginIndex(0), OriginIndex(1), OriginIndex(2)])
  private let a = SHA256().hash([1])
  private let b = SHA256().hash([2])

  private func ack(_ sequence: UInt64, _ hash: Hash256) -> Ack {
    Ack(origin: OriginIndex(1), head: Head(sequence: sequence, hash: hash))
  }

  private func beat(_ frontier: inout Frontier, _ promise: UInt64) {
    for member in view.members {
      let sequence: UInt64 = member == OriginIndex(1) ? 5 : 0
      frontier.receive(Beat(promise: Stamp(promise), head: Head(sequence: sequence, hash: a)), from: member)
    }
  }

  /// An ack of more than is held here may speak of another log of that author: it counts once that is known.
  @Test(arguments: [true, false]) func anEarlyAckCountsWhenItCanBeCompared(isOwn: Bool) {
    var frontier = Frontier(view: view)
    beat(&frontier, 100)
    frontier.receive(ack(5, a), from: OriginIndex(1))
    frontier.receive(ack(9, isOwn ? a : b), from: OriginIndex(2), held: 5)
    let isThis: (Ack) -> Bool = { $0.head.hash == a }
    _ = frontier.update(held: { $0 == OriginIndex(1) ? 5 : 0 }, isOwn: isThis)
    #expect(frontier.final == .zero && frontier.majorityAcked(OriginIndex(1)) == 0)
    _ = frontier.update(held: { $0 == OriginIndex(1) ? 9 : 0 }, isOwn: isThis)
    #expect(frontier.final == (isOwn ? Stamp(100) : .zero))
    #expect(frontier.majorityAcked(OriginIndex(1)) == (isOwn ? 5 : 0))
  }

  /// However many come early, few are kept, and the newest is among them.
  @Test func earlyAcksAreBounded() {
    var frontier = Frontier(view: view)
    beat(&frontier, 100)
    frontier.receive(ack(5, a), from: OriginIndex(1))
    for sequence in 6...500 as ClosedRange<UInt64> {
      frontier.receive(ack(sequence, a), from: OriginIndex(2), held: 5)
    }
    #expect(frontier.earlyAcks == Frontier.earlyAcksMax)
    _ = frontier.update(held: { $0 == OriginIndex(1) ? 500 : 0 })
    #expect(frontier.acked(OriginIndex(1), by: OriginIndex(2)) == 500)
    #expect(frontier.final == Stamp(100))
  }

  /// Nothing beyond the fork of a log becomes final; what is stays.
  @Test func aCapHolds() {
    var frontier = Frontier(view: view)
    beat(&frontier, 100)
    frontier.receive(ack(5, a), from: OriginIndex(1))
    frontier.receive(ack(5, a), from: OriginIndex(2))
    frontier.capFinal(at: Stamp(60))
    #expect(frontier.update(held: { _ in 5 }) && frontier.final == Stamp(60))
    beat(&frontier, 200)
    #expect(!frontier.update(held: { _ in 5 }) && frontier.final == Stamp(60))
    frontier.capFinal(at: Stamp(30))
    #expect(!frontier.update(held: { _ in 5 }) && frontier.final == Stamp(60))
  }

  /// Only `update` moves finality: entries are made final in the same step, and a caller that asked in between would be
  /// told that something is final which nobody finds. That it could move is said until it has.
  @Test func lookingMovesNothing() {
    var frontier = Frontier(view: view)
    beat(&frontier, 100)
    frontier.receive(ack(5, a), from: OriginIndex(1))
    #expect(!frontier.wouldAdvance(held: { _ in 5 }) && frontier.final == .zero)
    frontier.receive(ack(5, a), from: OriginIndex(2))
    for _ in 0..<2 {
      #expect(frontier.wouldAdvance(held: { _ in 5 }) && frontier.final == .zero && frontier.complete == .zero)
    }
    // A fork that is proven meanwhile still holds it back.
    frontier.capFinal(at: Stamp(60))
    #expect(frontier.update(held: { _ in 5 }) && frontier.final == Stamp(60) && frontier.complete == Stamp(100))
    #expect(!frontier.wouldAdvance(held: { _ in 5 }) && frontier.final == Stamp(60))
  }
}
