import EventLog
import Gossip
import Membership
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Replica

/// Origins that were sealed long ago cost little memory.
@Suite(.takesTurns) struct RetiredLogTests {
  @Test func onlyACompleteLogIsRetired() throws {
    var log = OrderedLog(logs: [])
    let signature = try #require(Signature(bytes: Array(repeating: 1, count: Signature.byteCount)))
    for origin in (0..<4).map(OriginIndex.init) {
      var builder = BatchBuilder(origin: origin, firstSequence: 1)
      let command = EngineCommand.cancelAll(CancelAll(account: AccountID(1)))
      builder.append(Entry(stamp: Stamp(UInt64(origin.int + 1)), payload: .command(command)))
      log.add(OriginLog(origin: origin, chainStart: .zero))
      log.append(
        Batch(
          origin: origin, firstSequence: 1, entries: builder.entries, bytes: [], hash: .zero, view: 0,
          signature: signature))
      _ = log[origin].makeVisible(nowMilliseconds: .max)
      // Log 1 is not on disk, log 2 is open, and log 3 does not become final.
      if origin.int != 1 { log[origin].becameDurable(through: 1) }
      if origin.int != 2 { log[origin].end = 1 }
    }
    #expect(log.apply(through: Stamp(9), atMost: 9) == 4 && log.finalize(through: Stamp(3)) == 3)
    #expect(log.retire { _ in false }.isEmpty)
    #expect(log.retire { _ in true } == [OriginIndex(0)])
    #expect(log.active == [1, 2, 3] && log.logs[0].batches.isEmpty)
    #expect(log.heldVector == VersionVector([1, 1, 1, 1]) && log.finalEntries == 3)
  }

  @Test func aVectorWithoutRetiredLogsTellsThemFromUnknownOnes() {
    let ends = [Dot(origin: OriginIndex(0), sequence: 7), Dot(origin: OriginIndex(2), sequence: 0)]
    let logs = ActiveLogs(originCount: 3, ends: ends)
    #expect((0..<4).map { logs[OriginIndex($0)] } == [7, nil, 0, 0])
  }

  @Test(arguments: [5, 700, 300_000] as [UInt64]) func theBookReleasesItsIndexOfAnOrigin(entries: UInt64) {
    var index = DotIndex(origins: 2)
    let (emptied, resting) = (OriginIndex(0), OriginIndex(1))
    for sequence in 1...entries {
      for dot in [emptied, resting].map({ Dot(origin: $0, sequence: sequence) }) {
        index.advance(dot.origin, to: sequence)
        index.set(dot, to: 9)
        if dot.origin == emptied || sequence < entries { index.clear(index.cell(of: dot), dot, from: 9) }
      }
    }
    index.release(emptied)
    index.release(resting)
    let (root, slot) = (index.rows[0].root, index.slot(of: Dot(origin: resting, sequence: entries)))
    #expect(root == noSlot && slot == 9)
    // A rollback of another origin's cancel brings an order back.
    let back = Dot(origin: emptied, sequence: entries - 1)
    index.set(back, to: 4)
    let found = index.slot(of: back)
    #expect(found == 4)
  }

  private func fill(_ home: Int, sequence: UInt64 = 2) -> FillAttestation {
    let taker = Dot(origin: OriginIndex(UInt32(home)), sequence: sequence)
    return FillAttestation(
      maker: Dot(origin: OriginIndex(0), sequence: 1), taker: taker, priceTicks: 1, quantityLots: 1)
  }

  private func ledger(_ fills: [FillAttestation], quotasSince: Stamp?) -> FillLedger {
    var ledger = FillLedger()
    for fill in fills {
      ledger.derive(fill, at: Stamp(5), quotasSince: quotasSince)
      #expect(ledger.compare(fill, isOwn: false) == .equal)
    }
    return ledger
  }

  @Test(arguments: [nil, Stamp(5), Stamp(6)]) func beforeRules4OnlyAVeryOldHomeForgetsItsFills(quotasSince: Stamp?) {
    var ledger = ledger([0, 1, FillLedger.oldRememberingHomesMax].map { fill($0) }, quotasSince: quotasSince)
    let findings = [0, 1].map { ledger.compare(fill($0), isOwn: false) }
    #expect(findings == [.unknown, .repeated])
  }

  @Test func keptFillsDoNotGrowWithTheOrigins() {
    // Home 0 outlives all others.
    let fills = (1...200).flatMap { [fill(0, sequence: UInt64($0)), fill($0)] }
    var ledger = ledger(fills, quotasSince: Stamp(4))
    #expect(ledger.homes.map(\.compared.count).reduce(0, +) == FillLedger.rememberingHomesMax)
    #expect(ledger.firstMissing(of: self.ledger(fills, quotasSince: nil)) == nil)
    let late = [fill(1), fill(200), fill(0, sequence: 200), fill(0, sequence: 201)]
    let findings = late.map { ledger.compare($0, isOwn: false) }
    #expect(findings == [.unknown, .repeated, .unknown, .wrong])
  }

  @Test(.needsOptimisedCode) func aRestartAndAReplayForgetTheSameFills() throws {
    let count = FillLedger.rememberingHomesMax + 1
    let cluster = try VirtualCluster(nodes: count, seed: 1, snapshotSeconds: 1, dropsLateWriters: false)
    cluster.run(milliseconds: 5_000)
    let instrument = cluster.defineInstrument()
    func trade(at node: Int) {
      let orders = [(Side.buy, AccountID(1)), (.sell, AccountID(2))].map {
        EngineCommand.order(Order(instrument: instrument, account: $1, side: $0, priceTicks: 5, quantityLots: 1))
      }
      cluster.submit(orders, to: node)
      cluster.run(milliseconds: 3_000)
    }
    for node in [0, count - 1, 2] { trade(at: node) }
    cluster.restart(1, from: cluster.nodes[1].snapshots[1])
    for node in [2, 2] { trade(at: node) }
    let snapshot = try #require(cluster.nodes[0].snapshots.last)
    #expect(cluster.nodes.allSatisfy { $0.snapshots.last == snapshot })
    let id = cluster.genesis.clusterID
    let home = try SnapshotContents(snapshot.info, snapshot.bytes, cluster: id, origins: count).homes[0]
    #expect(home.compared.isEmpty && home.forgottenThrough > 0)

    var replay = HistoryReplay(cluster: id, finalThrough: Checkpoint.lastStamp(snapshot.info.number))
    var replayed = LastSnapshot()
    for batch in cluster.nodes[0].log.sorted(by: { $0.firstKey < $1.firstKey }) { try replay.add(batch, &replayed) }
    try replay.finish(&replayed)
    #expect(replayed.snapshot == snapshot)
  }

  private struct LastSnapshot: HistoryObserver {
    var snapshot: Snapshot?

    func wantsState(of number: UInt64) -> Bool { true }
    mutating func reached(_ snapshot: Snapshot) { self.snapshot = snapshot }
  }
}
