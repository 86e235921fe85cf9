import OrderBook
import Primitives
import Replica
import TestSupport
import Testing

@Suite(.takesTurns) struct ClientIDLimitTests {
  private func limits(_ cluster: VirtualCluster) -> [UInt64] {
    cluster.nodes.map { $0.replica.withBook { $0.rememberedIDs(asOf: .zero).countMax } }
  }

  @Test func aMemberThatWasAwayGetsTheLimit() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 5)
    cluster.run(milliseconds: 3_000)
    cluster.give(.linkDown(cluster.peer(2)), to: 0)
    cluster.cut = [2]
    cluster.run(milliseconds: 3_000)
    cluster.submit([.rememberIDs(atMost: 5_000)], to: 0)
    #expect(cluster.nodes[0].refused.isEmpty)

    cluster.cut = []
    cluster.restart(2)
    cluster.run(milliseconds: 3_000)
    #expect(cluster.settle() && limits(cluster) == [5_000, 5_000, 5_000])
  }
}
