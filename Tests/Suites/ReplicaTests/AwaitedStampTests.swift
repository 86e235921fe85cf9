import EventLog
import Gossip
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Timestamps that a reader waits for while the cluster is idle.
@Suite(.takesTurns) struct AwaitedStampTests {
  private func now(_ cluster: VirtualCluster) -> Stamp {
    Stamp(milliseconds: cluster.now(cluster.nodes[0]).wallMilliseconds)
  }

  private func finals(_ cluster: VirtualCluster) -> [Stamp] { cluster.nodes.map { $0.replica.finalStamp } }

  private func idleCluster(nodes: Int) throws -> VirtualCluster {
    let cluster = try VirtualCluster(nodes: nodes, seed: 47)
    _ = cluster.defineInstrument()
    #expect(cluster.rest())
    cluster.run(milliseconds: 2_000)
    return cluster
  }

  @Test(arguments: [1, 3, 9].inDebugOnly(2)) func aReaderMakesAnIdleClusterPromise(nodes: Int) throws {
    let cluster = try idleCluster(nodes: nodes)
    let wanted = now(cluster)
    let before = finals(cluster)
    #expect(before.allSatisfy { $0 < wanted }, "nobody has promised anything for two seconds")
    let reader = cluster.nodes[nodes / 2]
    reader.replica.awaitedStamp = wanted
    cluster.run(milliseconds: 200)
    #expect(reader.replica.viewStamp >= wanted)
    reader.replica.awaitedStamp = nil

    // What was asked for is there, so all fall silent again.
    cluster.run(milliseconds: 1_000)
    let then = finals(cluster)
    cluster.run(milliseconds: 2_000)
    #expect(finals(cluster) == then)
  }

  @Test func whatIsStillToComeIsWaitedFor() throws {
    let cluster = try idleCluster(nodes: 3)
    let wanted = Stamp(milliseconds: now(cluster).milliseconds + 3_000)
    let before = finals(cluster)
    cluster.nodes[0].replica.awaitedStamp = wanted
    cluster.run(milliseconds: 2_900)
    #expect(finals(cluster) == before, "nothing is promised for it before its time")
    cluster.run(milliseconds: 300)
    #expect(cluster.nodes[0].replica.viewStamp >= wanted)
  }

  /// Node 1 is asked by node 2, and its word comes back the same way.
  @Test func aWishGoesRoundACutLink() throws {
    let cluster = try idleCluster(nodes: 3)
    cluster.cut = [0 * 1_000 + 1, 1 * 1_000 + 0]
    cluster.run(milliseconds: 1_000)
    let wanted = now(cluster)
    cluster.nodes[0].replica.awaitedStamp = wanted
    cluster.run(milliseconds: 1_000)
    #expect(cluster.nodes[0].replica.viewStamp >= wanted)
  }

  /// Those who compare books ask several nodes for the one at a moment soon to come.
  @Test func aBookAtAStampComesFromAnIdleCluster() throws {
    let cluster = try idleCluster(nodes: 3)
    let stamp = Stamp(milliseconds: now(cluster).milliseconds + 100)
    for node in cluster.nodes.prefix(2) {
      guard case .pending = node.replica.capture(7, at: stamp, isRaw: false, levels: nil) else {
        Issue.record("it is there before its time")
        return
      }
    }
    cluster.run(milliseconds: 400)
    let books = cluster.nodes.prefix(2).map { $0.replica.takeCaptures() }
    #expect(books.map(\.count) == [1, 1])
    #expect(books.allSatisfy { $0.allSatisfy { $0.stamp == stamp && $0.id == 7 } })
  }
}
