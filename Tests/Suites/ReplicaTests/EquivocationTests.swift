import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// How a replica handles two versions of one author's log. It acts only on what the author has signed.
@Suite(.takesTurns) struct EquivocationTests {
  private func cluster(_ seed: UInt64) throws -> VirtualCluster {
    let cluster = try VirtualCluster(nodes: 3, seed: seed)
    let instrument = cluster.defineInstrument()
    var workload = Workload(seed: seed, instrument: instrument)
    for count in 0..<40 {
      let time = VirtualCluster.wallStartMilliseconds + cluster.nowMicroseconds / 1000
      cluster.submit([workload.next(clientTimeMilliseconds: time)], to: count % 3, request: UInt64(count))
      cluster.run(milliseconds: 10)
    }
    return cluster
  }

  private func findings(_ cluster: VirtualCluster, _ index: Int) -> [Finding] {
    cluster.nodes[index].replica.findings.findings.filter { $0.cause == .equivocation }
  }

  @Test(arguments: (1...3 as ClosedRange<UInt64>).inDebugOnly(1)) func theAuthorIsExpelled(_ seed: UInt64) throws {
    let cluster = try cluster(seed)
    let liar = cluster.origin(2)
    cluster.give(.inject(.equivocate), to: 2)
    var workload = Workload(seed: seed + 9, instrument: cluster.nodes[0].accepted[0].dot)
    for count in 0..<200 {
      let time = VirtualCluster.wallStartMilliseconds + cluster.nowMicroseconds / 1000
      cluster.submit([workload.next(clientTimeMilliseconds: time)], to: count % 3, request: UInt64(1_000 + count))
      cluster.run(milliseconds: 10)
    }
    cluster.run(milliseconds: 2_000)
    for index in 0..<2 {
      let node = cluster.nodes[index]
      #expect(node.halted == nil && !node.replica.status.members.contains(liar))
      #expect(findings(cluster, index).map(\.origin) == [liar])
      #expect(findings(cluster, index).map(\.state) == [.accused])
      // It is on disk, and is proof for any reader.
      let record = try #require(node.records.last { $0.key == RecordKey.equivocations }?.value)
      let proof = try #require(try Equivocation.read(record).first)
      let known = node.replica.registered(liar)
      let author = try #require(known)
      #expect(
        proof.isProof(
          cluster: cluster.genesis.clusterID, author: author.origin, key: author.publicKey,
          signatures: cluster.keys[0], SHA256()))
    }
    #expect(cluster.nodes[0].replica.bookHash() == cluster.nodes[1].replica.bookHash())
  }

  /// Of two members neither can expel the other: a node that is told to lie there would end the cluster.
  @Test func ofTwoMembersNobodyLies() throws {
    let cluster = try VirtualCluster(nodes: 2, observers: 2, seed: 6)
    for from in 0..<4 { for to in 0..<4 where from != to && max(from, to) > 1 { cluster.link(from, to) } }
    let instrument = cluster.defineInstrument()
    cluster.give(.inject(.equivocate), to: 1)
    for price in 1...20 as ClosedRange<Int64> {
      let order = Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: price, quantityLots: 1)
      cluster.submit([.order(order)], to: 1, request: UInt64(price))
      cluster.run(milliseconds: 20)
    }
    #expect(cluster.settle() && cluster.nodes.allSatisfy { $0.replica.forkProofs.isEmpty && $0.halted == nil })
  }

  /// An ack is not signed: what one member says of another's log, or of one's own, stops nobody.
  @Test func aWordWithoutProofStopsNobody() throws {
    let cluster = try cluster(4)
    #expect(cluster.settle())
    let wrong = SHA256().hash([1])
    for origin in [cluster.origin(0), cluster.origin(1)] {
      let held = cluster.nodes[0].replica.status.vector[origin]
      let ack = Ack(origin: origin, head: Head(sequence: held, hash: wrong))
      let heartbeat = Heartbeat(
        view: cluster.nodes[0].replica.status.view, speaker: cluster.origin(2), beat: nil, acks: [ack])
      cluster.give(.message(from: cluster.peer(2), .heartbeat(heartbeat)), to: 0)
    }
    cluster.run(milliseconds: 3_000)
    #expect(cluster.nodes[0].halted == nil)
    #expect(cluster.nodes[0].notices.contains { if case .fork = $0 { true } else { false } })
    #expect(findings(cluster, 0).isEmpty)
    #expect(cluster.nodes.allSatisfy { $0.replica.status.members.count == 3 })
  }

  /// Two batches that an author has signed after what it never wrote fork no log that anybody holds.
  @Test func aForkOfNothingIsNoFork() throws {
    let cluster = try cluster(5)
    #expect(cluster.settle())
    let known = cluster.nodes[0].replica.registered(cluster.origin(2))
    let author = try #require(known)
    let held = cluster.nodes[0].replica.status.vector[cluster.origin(2)]
    for (sequence, before) in [(held + 1_000, SHA256().hash([7])), (held, SHA256().hash([8]))] {
      let batches = [3, 4].map { lots -> SealedBatch in
        var builder = BatchBuilder(origin: cluster.origin(2), firstSequence: sequence)
        builder.append(
          Entry(
            stamp: Stamp(milliseconds: VirtualCluster.wallStartMilliseconds + 100_000),
            payload: .fill(
              FillAttestation(
                maker: Dot(origin: cluster.origin(1), sequence: 1), taker: Dot(origin: cluster.origin(2), sequence: 2),
                priceTicks: 5, quantityLots: Int64(lots)))))
        let bytes = builder.canonicalBytes()
        let head = Head(sequence: sequence, hash: HashChain.link(previous: before, bytes: bytes, SHA256()))
        let message = HashChain.signedHead(
          cluster: cluster.genesis.clusterID, origin: author.origin, view: 0, head: head)
        return SealedBatch(bytes: bytes, view: 0, signature: cluster.keys[2].sign(message))
      }
      let proof = Equivocation(
        origin: cluster.origin(2), sequence: sequence, before: before, batches[0], batches[1], SHA256())
      #expect(
        proof.isProof(
          cluster: cluster.genesis.clusterID, author: author.origin, key: author.publicKey,
          signatures: cluster.keys[0], SHA256()))
      cluster.give(.message(from: cluster.peer(1), .proof(proof)), to: 0)
    }
    cluster.run(milliseconds: 2_000)
    #expect(findings(cluster, 0).isEmpty && cluster.nodes[0].halted == nil)
    #expect(cluster.nodes[0].replica.status.members.count == 3)
    #expect(cluster.settle())
  }
}
