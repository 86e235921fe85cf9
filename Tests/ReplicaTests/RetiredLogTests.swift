import EventLog
import Gossip
import Primitives
import Testing

@testable import OrderBook
@testable import Replica

/// Origins that were sealed long ago cost little memory.
@Suite struct RetiredLogTests {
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
      _ = log[origin].reveal(nowMilliseconds: .max)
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

  @Test func anOldHomeForgetsItsFills() {
    func fill(_ home: Int) -> FillAttestation {
      let taker = Dot(origin: OriginIndex(UInt32(home)), sequence: 2)
      return FillAttestation(
        maker: Dot(origin: OriginIndex(0), sequence: 1), taker: taker, priceTicks: 1, quantityLots: 1)
    }
    var ledger = FillLedger()
    var findings: [FillLedger.Finding] = []
    for home in [0, 1, FillLedger.rememberingHomesMax] {
      ledger.derive(fill(home))
      findings.append(ledger.compare(fill(home), isOwn: false))
    }
    findings += [0, 1].map { ledger.compare(fill($0), isOwn: false) }
    #expect(findings == [.equal, .equal, .equal, .unknown, .repeated])
  }
}
