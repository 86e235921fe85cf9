import Gossip
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// When an idle replica can reduce its tick rate.
@Suite(.takesTurns) struct DozeTests {
  private func dozing(_ cluster: VirtualCluster) -> Int { cluster.nodes.count { $0.replica.mayDoze } }

  @Test func writersDozeUntilAnEntryWaits() throws {
    let cluster = try VirtualCluster(nodes: 7, seed: 1, dropsLateWriters: false)
    cluster.run(milliseconds: 2_000)
    let instrument = cluster.defineInstrument()
    #expect(cluster.nodes.allSatisfy { !$0.replica.isAtEase }, "a checkpoint is open")
    #expect((4...6).contains(dozing(cluster)), "all but the collector, and those who are about to speak")
    cluster.cut = Set((0..<6).map { 6 * 1_000 + $0 })
    let order = Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
    cluster.submit([.order(order)], to: 0)
    cluster.run(milliseconds: 70)
    #expect(cluster.nodes.contains { $0.replica.isBusy })
    #expect(!cluster.nodes.contains { $0.replica.isBusy && $0.replica.mayDoze })
  }

  @Test func nobodyDozesWithoutTallies() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    cluster.run(milliseconds: 1_000)
    #expect(dozing(cluster) == 0)
  }
}
