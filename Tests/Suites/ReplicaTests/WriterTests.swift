import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Writers that are dropped, and how they return.
@Suite(.takesTurns) struct WriterTests {
  private let cluster: VirtualCluster
  private let order: EngineCommand

  init() throws {
    cluster = try VirtualCluster(nodes: 3, seed: 37)
    order = .order(
      Order(instrument: cluster.defineInstrument(), account: AccountID(1), side: .buy, priceTicks: 10, quantityLots: 1))
    #expect(cluster.rest())
  }

  private func status(_ index: Int) -> ReplicaStatus { cluster.nodes[index].replica.status }

  /// Loses all that the third node sends, or nothing.
  private func muteThird(_ isMuted: Bool) { cluster.cut = isMuted ? [2_000, 2_001] : [] }

  /// Trades through the first node until something holds.
  /// - Returns: how many milliseconds that took; nil if it did not.
  private func trade(for milliseconds: Int, until isDone: () -> Bool = { false }) -> Int? {
    for elapsed in stride(from: 0, to: milliseconds, by: 5) {
      if isDone() { return elapsed }
      cluster.submit([order], to: 0)
      cluster.run(milliseconds: 5)
    }
    return nil
  }

  @Test func aWriterThatHoldsFinalityUpIsDroppedAndStaysAMember() throws {
    muteThird(true)
    let took = try #require(trade(for: 500) { status(0).writers.count == 2 })
    #expect((50...100).contains(took))
    cluster.run(milliseconds: 30)
    #expect(status(0).members.count == 3 && status(0).tentative == 0 && status(0).writersDropped == 1)
    cluster.submit([order], to: 2)
    #expect(cluster.nodes[2].refused == [.notReady])
  }

  @Test func aWriterHasMoreTimeForAnEntryWithVeryManyEvents() throws {
    for _ in 0..<25 {
      cluster.submit(Array(repeating: order, count: 2_000), to: 0)
      cluster.run(milliseconds: 20)
    }
    #expect(cluster.rest())
    muteThird(true)
    cluster.submit([.cancelAll(CancelAll(account: AccountID(1), instrument: .none))], to: 0)
    let took = try #require(trade(for: 1_000) { status(0).writers.count == 2 })
    #expect((150...300).contains(took))
  }

  @Test func aWriterThatHearsNothingIsDroppedAlthoughItPromises() throws {
    cluster.submit([order], to: 2)
    cluster.cut = [2, 1_002]
    let took = try #require(trade(for: 1_000) { status(0).writers.count == 2 })
    #expect(took >= 500 && !status(0).writers.contains(OriginIndex(2)))
  }

  @Test func itReturnsUnderItsOriginAndLaterEachTime() throws {
    for probation in [1_000, 2_000, 4_000] {
      // Between two checkpoints, so that it has no attestation to lose.
      #expect(cluster.rest())
      muteThird(true)
      _ = try #require(trade(for: 500) { status(0).writers.count == 2 })
      muteThird(false)
      let took = try #require(trade(for: 6_000) { status(2).isReady && status(0).writers.count == 3 })
      #expect((probation...probation + 700).contains(took))
    }
    #expect(cluster.nodes[0].replica.viewValue.origins.count == 3)
  }

  @Test func onlyTheEndOfALongProbationHasToBeFlawless() {
    var standby = Standby(WriterConfiguration())
    for _ in 0..<20 {
      standby.returned(nowMicroseconds: 0)
      standby.dropped(nowMicroseconds: 0)
    }
    #expect(standby.proofMicroseconds(nowMicroseconds: 595_000_000) == nil)
    #expect(standby.proofMicroseconds(nowMicroseconds: 596_000_000) == 4_000_000)
  }

  @Test func aVoidEntryEndsItsOriginAlsoAfterARestart() throws {
    muteThird(true)
    cluster.submit([order], to: 2)
    _ = try #require(trade(for: 500) { status(2).writers.count == 2 })
    muteThird(false)
    cluster.restart(2)
    _ = try #require(trade(for: 3_000) { status(2).isReady })
    #expect(status(2).me == OriginIndex(3) && cluster.nodes[0].replica.viewValue.isSealed(OriginIndex(2)))
  }

  @Test func aMemberOnProbationTakesThePlaceOfTheNextSickWriter() throws {
    muteThird(true)
    _ = try #require(trade(for: 500) { status(0).writers.count == 2 })
    muteThird(false)
    _ = trade(for: 200)
    cluster.cut = [1_000, 1_002]
    let took = try #require(trade(for: 500) { !status(0).writers.contains(OriginIndex(1)) })
    cluster.run(milliseconds: 50)
    #expect(took <= 120 && status(0).writers.count == 2 && status(0).tentative == 0)
  }

  @Test func nobodyIsDroppedWhenAllAreSlow() {
    cluster.latencyMicroseconds = 150_000...250_000
    _ = trade(for: 3_000)
    #expect(status(0).view == 0 && cluster.settle())
  }

  @Test func aStoppingWriterHandsOverAndKeepsItsOrigin() throws {
    cluster.submit([order], to: 2, reports: true)
    cluster.give(.handOver, to: 2)
    cluster.run(milliseconds: 50)
    #expect(cluster.nodes[2].hasHandedOver && cluster.nodes[2].reports.last?.isFinal == true)
    #expect(status(0).writers == [OriginIndex(0), OriginIndex(1)])
    // Too few would remain without the second one, which just ends.
    cluster.run(milliseconds: 500)
    cluster.give(.handOver, to: 1)
    cluster.run(milliseconds: 10)
    #expect(cluster.nodes[1].hasHandedOver && status(0).view == 1)
    cluster.restart(1)
    cluster.restart(2)
    _ = try #require(trade(for: 3_000) { status(2).isReady && status(1).isReady })
    #expect(cluster.nodes[0].replica.viewValue.origins.count == 3)
  }

  @Test func aDiskThatWasSetBackVotesOnlyWithAllThatItHadAcked() throws {
    cluster.give(.handOver, to: 2)
    cluster.run(milliseconds: 50)
    let copy = cluster.nodes[2].log
    _ = trade(for: 100)
    cluster.run(milliseconds: 20)
    let acked = status(2).vector
    cluster.nodes[2].log = copy
    cluster.restart(2)
    for _ in 0..<500 where !cluster.nodes[2].replica.views.mayVote { cluster.run(milliseconds: 1) }
    #expect(cluster.nodes[2].replica.views.mayVote && status(2).vector.covers(acked))
  }

  @Test func aMemberThatStartsKeepsTheAnswerOfANodeThatItDoesNotKnowYet() throws {
    let cluster = try VirtualCluster(nodes: 3, observers: 1, seed: 37)
    cluster.link(2, 3)
    cluster.link(3, 2)
    cluster.cut = [2, 1_002]
    cluster.restart(2)
    cluster.run(milliseconds: 20)
    let answered = cluster.nodes[2].replica.ackCheck.recalls.map(\.node)
    #expect(answered == [cluster.keys[3].publicKey])
  }

  @Test func theFramesOfWritersReadBack() throws {
    let acks = [Dot(origin: OriginIndex(4), sequence: 300)]
    let messages: [PeerMessage] = [
      .version(.writers), .version(Rules(rawValue: 200)), .served(origin: OriginIndex(65_535), through: 9),
      .recall(Recall(rules: .writers, view: 7, acks: acks)),
      .offer(OfferToWrite(view: 7, token: StoreToken(5), probationMicroseconds: nil)),
      .offer(OfferToWrite(view: 7, token: nil, probationMicroseconds: 1_000_000)),
    ]
    for message in messages {
      #expect(try message.body.withUnsafeBytes { try PeerMessage(frameType: message.frameType, body: $0) } == message)
    }
    #expect(messages[0].frameType == PeerMessage.FrameType.served)
  }
}
