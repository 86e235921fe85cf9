import EventLog
import OrderBook
import Primitives
import Testing

@testable import Replica

/// Work that is too much for one step.
struct SliceTests {
  private func deposits(_ ids: Range<UInt64>) -> [EngineCommand] {
    let (asset, amount) = (Asset("USD")!, Amount(lots: 1, of: .one)!)
    return ids.map { .transfer(Transfer(.deposit, amount, asset, account: AccountID($0 % 4_000), id: TransferID($0))) }
  }

  @Test func aSnapshotKeepsItsStateWhileBalancesChange() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1, snapshotSeconds: 1)
    let node = cluster.nodes[0]
    cluster.submit(deposits(0..<4_000), to: 0)
    var changes = 0
    for id in UInt64(4_000)..<5_000 where node.snapshots.isEmpty {
      if node.replica.snapshots.making != nil { changes += 1 }
      cluster.submit(deposits(id..<id + 1), to: 0)
      cluster.run(milliseconds: 4)
    }
    #expect(changes >= 2)
    let snapshot = try #require(node.snapshots.first)
    // The reader compares the book with the checkpoint's hash.
    _ = try SnapshotContents(snapshot.info, snapshot.bytes, cluster: cluster.genesis.clusterID, origins: 1)
  }

  @Test func fewEntriesAreAppliedAheadUntilFinalityStalls() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    #expect(cluster.rest())
    cluster.cut = [1, 2, 1_000, 1_002, 2_000, 2_001]
    func applied() -> Int { cluster.nodes[0].replica.orderedLog.tail.count }
    cluster.submit(deposits(0..<3_000), to: 0)
    cluster.run(milliseconds: 500)
    #expect(applied() == Replica.appliedAheadMax)
    cluster.run(milliseconds: 600)
    #expect(applied() == 3_000)
  }

  @Test func aLargeBookDoublesAShortInterval() {
    #expect([0, 499_999, 500_000, 5_000_000].map { Snapshots.seconds(atLeast: 1, records: $0) } == [1, 1, 2, 32])
    #expect([15_000_000, 16_000_000].map { Snapshots.seconds(atLeast: 60, records: $0) } == [60, 120])
  }
}
