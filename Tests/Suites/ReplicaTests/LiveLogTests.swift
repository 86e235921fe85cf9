import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Logs that were sealed long ago cause no work until data for them arrives.
@Suite(.takesTurns) struct LiveLogTests {
  private func batch(of origin: OriginIndex, stamp: UInt64) throws -> Batch {
    var builder = BatchBuilder(origin: origin, firstSequence: 1)
    builder.append(
      Entry(stamp: Stamp(stamp), payload: .command(.cancelAll(CancelAll(account: AccountID(1))))))
    let signature = try #require(Signature(bytes: Array(repeating: 1, count: Signature.byteCount)))
    return Batch(
      origin: origin, firstSequence: 1, entries: builder.entries, bytes: [], hash: .zero, view: 0, signature: signature)
  }

  @Test func onlyMembersAndWhatIsNotFinalAreLookedAt() throws {
    var log = OrderedLog(logs: [])
    for position in 0..<4 as Range<UInt32> { log.add(OriginLog(origin: OriginIndex(position), chainStart: .zero)) }
    log.pruneLive(keeping: [OriginIndex(1)])
    #expect(log.live == [1])
    // Something of one that was at its end comes after all.
    log.append(try batch(of: OriginIndex(3), stamp: 9))
    log.append(try batch(of: OriginIndex(0), stamp: 5))
    #expect(log.live == [0, 1, 3] && log.tentative == 2)
    log.pruneLive(keeping: [OriginIndex(1)])
    #expect(log.live == [0, 1, 3], "they are not final")
    for index in [0, 3] { _ = log.logs[index].makeVisible(nowMilliseconds: .max) }
    #expect(log.oldestTentative == Stamp(5) && log.unapplied == 2)
    #expect(log.apply(through: Stamp(9), atMost: 9) == 2 && log.finalize(through: Stamp(5)) == 1)
    log.pruneLive(keeping: [OriginIndex(1)])
    #expect(log.live == [1, 3] && log.tentative == 1)
  }
}
