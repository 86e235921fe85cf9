import OrderBook
import Primitives
import Replica
import Testing

/// No node may get an entry that its program cannot read.
@Suite struct ClientIDLimitTests {
  private func limits(_ cluster: VirtualCluster) -> [UInt64] {
    cluster.nodes.map { $0.replica.withBook { $0.rememberedIDs(asOf: .zero).countMax } }
  }

  @Test func theLimitWaitsUntilEveryMemberIsKnownToReadIt() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 5)
    cluster.programsWithoutIDLimit = [2]
    cluster.restart(2)
    cluster.run(milliseconds: 3_000)
    cluster.submit([.rememberIDs(atMost: 5_000)], to: 0)
    #expect(cluster.nodes[0].refused == [.olderProgram])

    cluster.give(.linkDown(cluster.peer(2)), to: 0)
    cluster.cut = [2]
    cluster.run(milliseconds: 3_000)
    cluster.submit([.rememberIDs(atMost: 5_000)], to: 0)
    #expect(cluster.nodes[0].refused == [.olderProgram, .olderProgram])

    cluster.cut = []
    cluster.programsWithoutIDLimit = []
    cluster.restart(2)
    cluster.run(milliseconds: 3_000)
    cluster.submit([.rememberIDs(atMost: 5_000)], to: 0)
    #expect(cluster.settle() && limits(cluster) == [5_000, 5_000, 5_000])
  }

  @Test(arguments: [false, true]) func anOlderProgramIsTurnedAwayOnlyOnceTheLimitIsSet(isSet: Bool) throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 6)
    if isSet { cluster.submit([.rememberIDs(atMost: 5_000)], to: 0) }
    #expect(cluster.settle())
    cluster.programsWithoutIDLimit = [2]
    cluster.restart(2)
    cluster.run(milliseconds: 500)
    #expect(cluster.nodes[0].notices.contains(.olderProgram(cluster.peer(2))) == isSet)
    // This network closes no link: the node goes unheard all the same.
    cluster.run(milliseconds: 3_000)
    #expect(cluster.nodes[0].replica.status.writers.contains(cluster.origin(2)) != isSet)
  }
}
