import EventLog
import Gossip
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Membership
@testable import Replica

/// The batches that an author sends before it has synced them, and what the other members do meanwhile.
@Suite(.takesTurns) struct TermTests {
  private struct Sent: Equatable {
    var to: PeerIndex
    var message: PeerMessage
    var after: CommitNumber
  }

  private func sent(_ effects: [Effect]) -> [Sent] {
    effects.compactMap { effect in
      if case .send(let to, let message, let commit) = effect {
        Sent(to: to, message: message, after: commit)
      } else {
        nil
      }
    }
  }

  private func commits(_ effects: [Effect]) -> [CommitNumber] {
    effects.compactMap { if case .commit(let number) = $0 { number } else { nil } }
  }

  /// Three members that have just traded, so that their clock ceilings reach far enough.
  private func cluster() throws -> (cluster: VirtualCluster, order: EngineCommand) {
    let cluster = try VirtualCluster(nodes: 3, seed: 71)
    let order = EngineCommand.order(
      Order(
        instrument: cluster.defineInstrument(), account: AccountID(1), side: .buy, priceTicks: 10, quantityLots: 6))
    cluster.submit([order], to: 0)
    #expect(cluster.settle())
    return (cluster, order)
  }

  private func step(_ cluster: VirtualCluster, _ index: Int, _ inputs: [Input]) -> [Effect] {
    var effects: [Effect] = []
    let now = cluster.now(cluster.nodes[index])
    for input in inputs { cluster.nodes[index].replica.step(input, now: now, &effects) }
    return effects
  }

  private func submit(_ order: EngineCommand) -> Input {
    .submit(Submission(session: SessionID(1), firstRequest: 9, commands: [order], wantsReports: true))
  }

  private func batches(_ effects: [Effect]) -> [Sent] {
    sent(effects).filter { if case .batch = $0.message { true } else { false } }
  }

  private func isFinal(_ effects: [Effect]) -> Bool {
    effects.contains { effect in
      if case .report(_, let reports, _) = effect { reports.contains { $0.isFinal } } else { false }
    }
  }

  @Test func anOrderIsFinalAfterTheAuthorsDiskAndTheFastestOther() throws {
    let (cluster, order) = try cluster()
    var said = step(cluster, 0, [submit(order), .flush])
    let (commit, batches) = (try #require(commits(said).first), batches(said))
    #expect(batches.map(\.to) == [PeerIndex(1), PeerIndex(2)] && batches.allSatisfy { $0.after == 0 })
    #expect(said.contains { if case .accepted(_, _, _, _, commit) = $0 { true } else { false } })

    // Both promise before they sync, and only one gets further.
    var heard: [Input] = []
    for index in [1, 2] {
      var effects = step(cluster, index, [.message(from: PeerIndex(0), batches[0].message), .flush])
      if index == 2 { effects += step(cluster, 2, [.committed(try #require(commits(effects).first))]) }
      let words = sent(effects).filter { $0.to == PeerIndex(0) && $0.after == 0 }
      heard += words.map { .message(from: cluster.peer(index), $0.message) }
    }
    said = step(cluster, 0, heard + [.flush])
    #expect(!isFinal(said), "the author's disk lacks it")
    #expect(isFinal(step(cluster, 0, [.committed(commit)])))
  }

  @Test func aRoundAwaitsABatchOrAPromiseOfEveryWriter() throws {
    let (cluster, order) = try cluster()
    let batch = try #require(batches(step(cluster, 0, [submit(order), .flush])).first).message
    var rounds = [cluster.nodes[0].replica.round]
    for (index, own) in [(1, [submit(order)]), (2, [])] {
      let answers = sent(step(cluster, index, [.message(from: PeerIndex(0), batch)] + own + [.flush]))
      let heard = answers.filter { $0.to == PeerIndex(0) }.map { Input.message(from: cluster.peer(index), $0.message) }
      _ = step(cluster, 0, heard)
      rounds.append(cluster.nodes[0].replica.round)
    }
    #expect(rounds.map(\.awaitsWriters) == [true, true, false])
    #expect(rounds.map(\.hasOthersBatch) == [false, true, true])
  }

  @Test func aFinalReportDoesNotWaitForTheCommitOfLaterOrders() throws {
    let (cluster, order) = try cluster()
    let said = step(cluster, 0, [submit(order), .flush])
    let commit = try #require(commits(said).first)
    _ = step(cluster, 0, [.committed(commit)])
    var heard: [Input] = []
    for index in [1, 2] {
      var effects = step(cluster, index, [.message(from: PeerIndex(0), batches(said)[0].message), .flush])
      effects += step(cluster, index, [.committed(try #require(commits(effects).first))])
      heard += sent(effects).filter { $0.to == PeerIndex(0) }.map { .message(from: cluster.peer(index), $0.message) }
    }
    let reports = step(cluster, 0, heard + [submit(order), .flush]).filter { isFinal([$0]) }
    #expect(reports.map(\.waitsFor) == [commit])
  }

  @Test func noSecondBatchIsAheadOfTheDisk() throws {
    let (cluster, order) = try cluster()
    #expect(batches(step(cluster, 0, [submit(order), .flush])).map(\.after) == [0, 0])
    let said = step(cluster, 0, [submit(order), .flush])
    #expect(batches(said).map(\.after) == commits(said) + commits(said))
  }

  @Test func aFirstBatchWaitsUntilTheDiskKnowsOfTheTerm() throws {
    let (cluster, order) = try cluster()
    let said = step(cluster, 1, [submit(order), .flush])
    let commit = try #require(commits(said).first)
    #expect(said.contains { if case .persist(RecordKey.ahead, [1, 0, 0, 0]) = $0 { true } else { false } })
    #expect(batches(said).map(\.after) == [commit, commit])
    #expect(batches(step(cluster, 1, [.committed(commit), submit(order), .flush])).map(\.after) == [0, 0])
  }

  @Test func nothingLeavesAheadOnceTheNodeStops() throws {
    let (cluster, order) = try cluster()
    let said = step(cluster, 0, [.stop, submit(order), .flush])
    let commit = try #require(commits(said).first)
    #expect(said.contains { if case .persist(RecordKey.ahead, []) = $0 { true } else { false } })
    #expect(batches(said).map(\.after) == [commit, commit])
  }

  @Test func noTermIsRiskedOnceOriginsAreScarce() throws {
    let (cluster, order) = try cluster()
    let origins = cluster.nodes[1].replica.register.origins
    let sealed = Array(repeating: origins[2], count: ViewLimits.admissionsMax / 2 - origins.count)
    cluster.nodes[1].replica.register = Register(origins: origins + sealed)
    let said = step(cluster, 1, [submit(order), .flush])
    #expect(!batches(said).isEmpty)
    #expect(!said.contains { if case .persist(RecordKey.ahead, _) = $0 { true } else { false } })
  }

  @Test func aSoleMemberHasNoTermToLose() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 71)
    _ = cluster.defineInstrument()
    #expect(!cluster.nodes[0].records.contains { $0.key == RecordKey.ahead })
  }
}
