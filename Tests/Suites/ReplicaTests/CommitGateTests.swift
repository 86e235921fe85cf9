import EventLog
import Gossip
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

@Suite(.takesTurns) struct CommitGateTests {
  /// A class that wraps the value under test, because `#expect` cannot call mutating methods.
  private final class Gate {
    private var gate = CommitGate()
    var committed: CommitNumber { gate.committed }
    func admit(_ effect: Effect) -> Bool { gate.admit(effect) }
    func open(through commit: CommitNumber) -> [Effect] { gate.open(through: commit) }
    func dropMessages(to peer: PeerIndex) { gate.dropMessages(to: peer) }
    /// As the runtime does after a failed commit.
    func reset() { gate = CommitGate() }
  }

  /// An effect that a test knows again.
  private func report(_ number: UInt64, after commit: CommitNumber) -> Effect {
    .report(SessionID(number), [], after: commit)
  }

  private func numbers(_ effects: [Effect]) -> [UInt64] {
    effects.map { effect in
      guard case .report(let session, _, _) = effect else { return 0 }
      return session.value
    }
  }

  @Test func onlyWhatGoesOutWaits() {
    let session = SessionID(1)
    let peer = PeerIndex(1)
    let origin = OriginIndex(2)
    let dot = Dot(origin: origin, sequence: 1)
    let range = LogRange(origin: origin, from: 1, through: 2)
    let waiting: [Effect] = [
      .send(to: peer, .served(origin: origin, through: 1), after: 7),
      .accepted(session, firstRequest: 1, first: dot, stamps: [], after: 7), .report(session, [], after: 7),
    ]
    let others: [Effect] = [
      .persist(key: "key", value: []), .commit(7), .serve(to: peer, range), .dial("a:1"),
      .disconnect(peer, reason: "r"), .refused(session, firstRequest: 1, count: 1, .notReady),
      .notice(.deepRollback(depth: 1)), .halt("r"), .void(origin, after: 1), .left,
    ]
    #expect(waiting.map(\.waitsFor) == [7, 7, 7])
    #expect(others.allSatisfy { $0.waitsFor == nil })
    let gate = Gate()
    #expect(waiting.allSatisfy { !gate.admit($0) })
    #expect(others.allSatisfy { gate.admit($0) })
    #expect(gate.open(through: 7).count == 3)
  }

  /// Commit 0 is what was on disk at the start.
  @Test func whatIsDurableAlreadyPasses() {
    let gate = Gate()
    #expect(gate.committed == 0)
    #expect(gate.admit(report(1, after: 0)))
    #expect(!gate.admit(report(2, after: 1)))
    #expect(numbers(gate.open(through: 1)) == [2])
    #expect(gate.committed == 1)
    #expect(gate.admit(report(3, after: 1)))
    #expect(!gate.admit(report(4, after: 2)))
  }

  @Test func whatWaitedComesInOrderAndOnce() {
    let gate = Gate()
    for (number, commit) in [(1, 2), (2, 1), (3, 3), (4, 1), (5, 2), (6, 3)] as [(UInt64, CommitNumber)] {
      #expect(!gate.admit(report(number, after: commit)))
    }
    #expect(numbers(gate.open(through: 1)) == [2, 4])
    #expect(!gate.admit(report(7, after: 2)))
    // A commit makes those before it durable, too.
    #expect(numbers(gate.open(through: 3)) == [1, 3, 5, 6, 7])
    #expect(gate.open(through: 4).isEmpty)
  }

  private func message(to peer: PeerIndex) -> Effect {
    .send(to: peer, .served(origin: OriginIndex(0), through: 1), after: 1)
  }

  @Test func messagesForALinkThatIsDownAreDropped() {
    let gate = Gate()
    for effect in [message(to: PeerIndex(1)), message(to: PeerIndex(2)), report(5, after: 1)] { _ = gate.admit(effect) }
    gate.dropMessages(to: PeerIndex(1))
    let left = gate.open(through: 1)
    #expect(numbers(left) == [0, 5])
    if case .send(let peer, _, _)? = left.first { #expect(peer == PeerIndex(2)) }
  }

  @Test func aFullGateLosesMessagesButNoAnswers() {
    let gate = Gate()
    for _ in 0..<CommitGate.waitingMax + 10 { _ = gate.admit(message(to: PeerIndex(1))) }
    _ = gate.admit(report(5, after: 1))
    let left = numbers(gate.open(through: 1))
    #expect(left.count == CommitGate.waitingMax + 1 && left.last == 5)
  }

  @Test func aCommitMakesNothingDurableThatWasCutMeanwhile() {
    var commits = Commits(durableCeiling: .zero)
    let origin = OriginIndex(1)
    var builder = BatchBuilder(origin: origin, firstSequence: 10)
    builder.append(.instrument(Instrument(symbol: Symbol("A-B")!)), stamp: Stamp(milliseconds: 1))
    commits.add(
      Batch(
        origin: origin, firstSequence: 10, entries: builder.entries, bytes: [], hash: .zero, view: 0,
        signature: Signature(bytes: Array(repeating: 0, count: 64))!))
    let number = commits.start()
    commits.truncate(origin, after: 4)
    let durable = commits.finish(through: number)
    #expect(durable.map(\.sequence) == [4])
  }

  @Test func whatWaitsForAFailedCommitNeverHappens() {
    let gate = Gate()
    #expect(numbers(gate.open(through: 1)) == [])
    #expect(!gate.admit(report(1, after: 2)))
    #expect(!gate.admit(report(2, after: 3)))
    #expect(gate.committed == 1)
    gate.reset()
    #expect(gate.open(through: 3).isEmpty)
  }
}
