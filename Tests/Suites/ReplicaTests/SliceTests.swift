import Captures
import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Work that is too large for one step, and is therefore done incrementally.
@Suite(.takesTurns) struct SliceTests {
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

  /// Each turn brings more changes than a slice hashes.
  @Test func aReaderOfTheHashIsNotOutrunByChanges() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1)
    cluster.bookUnitsPerSlice[0] = 160
    cluster.restart(0)
    cluster.run(milliseconds: 3_100 - cluster.now(cluster.nodes[0]).wallMilliseconds % 1_000)
    let node = cluster.nodes[0]
    cluster.submit(deposits(0..<200), to: 0)
    var turns: UInt64 = 0
    while turns < 100, !node.replica.prepareBookHash() {
      node.replica.setMatching(paused: true)
      turns += 1
      cluster.submit(deposits(200 + 20 * turns..<220 + 20 * turns), to: 0)
    }
    node.replica.setMatching(paused: false)
    #expect((20..<30).contains(turns))
    #expect(cluster.rest() && node.replica.withBook { $0.transferCount } == 200 + 20 * turns)
  }

  /// The last order is tentative when the checkpoint begins, and takes the orders that it saves.
  @Test(arguments: [20, 600] as [Int64]) func aCheckpointOverManyTurnsIsTheSame(taken: Int64) throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1, snapshotSeconds: 1)
    let instrument = cluster.defineInstrument()
    #expect(cluster.rest())
    cluster.bookUnitsPerSlice[0] = 60
    cluster.restart(0)
    cluster.run(milliseconds: 3_000 - cluster.now(cluster.nodes[0]).wallMilliseconds % 1_000)
    func order(_ side: Side, _ ticks: Int64, _ lots: Int64) -> EngineCommand {
      .order(Order(instrument: instrument, account: AccountID(1), side: side, priceTicks: ticks, quantityLots: lots))
    }
    let node = cluster.nodes[0]
    for _ in 0..<2 { cluster.submit((0...taken / 2).map { order(.buy, 1 + $0 % 7, 1) }, to: 0, reports: true) }
    cluster.run(milliseconds: 1_000)
    cluster.submit([order(.sell, 1, taken)], to: 0, reports: true)
    var tails: [Int] = []
    for _ in 0..<200 {
      cluster.run(milliseconds: 1)
      let (shown, unsettled) = (node.replica.viewStamp, node.replica.orderedLog.tail.first?.key.stamp)
      #expect(shown < unsettled ?? Stamp(.max), "final reads would lack an entry")
      guard node.replica.audit.closing != nil, node.replica.hasBacklog else { continue }
      // The checkpoints of the other nodes may be in the tail, too.
      let origins = (0..<node.replica.orderedLog.tail.count).map { node.replica.orderedLog.tail[$0].dot.origin }
      tails.append(origins.count { $0 == cluster.origin(0) })
    }
    #expect(tails.first == 1 && tails.last == (taken == 20 ? 1 : 0), "\(tails)")
    #expect(cluster.rest())
    cluster.run(milliseconds: 100)
    #expect(!node.snapshots.isEmpty && node.snapshots == cluster.nodes[1].snapshots)
    #expect(node.replica.checkpoints == cluster.nodes[1].replica.checkpoints)
    #expect(node.reports.contains { $0.isFinal && $0.filledLots == taken })
    #expect(taken > 20 || !node.reports.contains(where: \.isCorrection))
  }

  /// Node 1 copies the same book at once.
  @Test(arguments: [true, false]) func aBookThatIsCopiedOverManyTurnsIsTheSame(isRaw: Bool) throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1)
    let instrument = cluster.defineInstrument()
    #expect(cluster.rest())
    cluster.bookUnitsPerSlice[0] = 20
    cluster.restart(0)
    cluster.run(milliseconds: 3_000)
    var ids: UInt64 = 0
    func order(_ side: Side, _ ticks: Int64) -> EngineCommand {
      var order = Order(instrument: instrument, account: AccountID(1), side: side, priceTicks: ticks, quantityLots: 1)
      ids += 1
      order.clientOrderID = ClientOrderID(ids)
      order.clientTimeMilliseconds = cluster.now(cluster.nodes[0]).wallMilliseconds
      return .order(order)
    }
    cluster.submit((0..<200).flatMap { [order(.buy, 1 + $0 % 40), order(.sell, 50 + $0 % 40)] }, to: 1)
    #expect(cluster.rest())
    let (nodes, view) = (cluster.nodes.prefix(2), cluster.nodes[0].replica.view.number)
    let stamp = Stamp(milliseconds: cluster.now(nodes[0]).wallMilliseconds + 20)
    for node in nodes { _ = node.replica.capture(1, at: stamp, isRaw: isRaw, levels: [], namesMax: .max) }
    var (books, slices) = ([Replica.CapturedBook](), 0)
    for _ in 0..<1_000 where books.count < 2 {
      cluster.submit([order(.sell, 1)], to: 0, reports: true)
      cluster.run(milliseconds: 2)
      if nodes[0].replica.isCopyingBook { slices += 1 }
      // A turn has one slice, however often the host asks.
      for _ in 0..<3 { books += nodes.flatMap { $0.replica.takeCaptures() } }
    }
    let captures = books.map { BookCapture($0.image, id: $0.id, stamp: $0.stamp, finalVector: $0.finalVector) }
    try #require(captures.count == 2)
    #expect(slices > (isRaw ? 300 : 140))
    #expect(captures[0].summary == captures[1].summary && captures[0].ledger.summary == captures[1].ledger.summary)
    #expect(cluster.rest() && nodes[0].replica.view.number == view)
    #expect(nodes[0].replica.checkpoints == nodes[1].replica.checkpoints)
  }

  /// The replica gets no input, as in a node that is read-only.
  @Test func aSecondCopyFollowsWithoutFinality() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1)
    cluster.submit(deposits(0..<20), to: 0)
    #expect(cluster.rest())
    cluster.bookUnitsPerSlice[0] = 20
    cluster.restart(0)
    cluster.run(milliseconds: 3_000)
    let node = cluster.nodes[0]
    for id: UInt64 in [1, 2] { _ = node.replica.capture(id, at: nil, isRaw: true, levels: []) }
    var copied: [UInt64] = []
    for _ in 0..<100 {
      node.replica.beginTurn()
      copied += node.replica.takeCaptures().map(\.id)
    }
    #expect(copied == [1, 2])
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
