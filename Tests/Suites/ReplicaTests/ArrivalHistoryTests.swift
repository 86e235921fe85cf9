import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// A node's record of when entries arrived and became final.
@Suite(.takesTurns) struct ArrivalHistoryTests {
  /// It is not the moment of the start.
  @Test func whatWasFinalBeforeAStartHasNoMoment() {
    var arrivals = ArrivalHistory()
    arrivals.recordFinal(.zero, 5_000)
    arrivals.recordFinal(Stamp(milliseconds: 4_900), 5_100)
    arrivals.recordFinal(Stamp(milliseconds: 5_200), 5_300)
    #expect(arrivals.finalMilliseconds(of: Stamp(milliseconds: 1_000)) == nil)
    #expect(arrivals.finalMilliseconds(of: Stamp(milliseconds: 5_150)) == 5_300)
  }

  @Test(arguments: ([1, 2, 3] as [UInt64]).inDebugOnly(1)) func answersAsAPlainListWould(seed: UInt64) throws {
    var (history, random) = (ArrivalHistory(), SeededGenerator(seed: seed))
    let signature = try #require(Signature(bytes: Array(repeating: 1, count: Signature.byteCount)))
    var arrivals: [ArrivalHistory.Arrival] = []
    var rollbacks: [ArrivalHistory.Rollback] = []
    for step in 1...UInt64(3 * TimedRows.rowsPerBlock + 5) {
      // The clock is set back now and then.
      let (now, stamp) = (1_800_000_000_000 + step % 100 * 20, Stamp(milliseconds: 10 * step))
      let (origin, first) = (OriginIndex(UInt32(random.below(3) * 30_000)), 1 + random.below(2_000))
      let source = random.chance(1, of: 3) ? nil : OriginIndex(UInt32(random.below(3)))
      var builder = BatchBuilder(origin: origin, firstSequence: first)
      for entry in 0...random.below(4) {
        let command = EngineCommand.cancelAll(CancelAll(account: AccountID(1)))
        builder.append(Entry(stamp: Stamp(stamp.value + entry), payload: .command(command)))
      }
      let batch = Batch(
        origin: origin, firstSequence: first, entries: builder.entries, bytes: [], hash: .zero, view: 0,
        signature: signature)
      let from = OrderKey(stamp: stamp, origin: origin)
      let through = OrderKey(stamp: Stamp(milliseconds: 10 * step + 25), origin: OriginIndex(1))
      history.recordArrival(batch, from: source, now)
      history.recordFinal(stamp, now)
      history.recordRollback(first: from, last: through, depth: Int(first), now)
      arrivals.append(
        .init(origin: origin, firstSequence: first, lastSequence: batch.lastSequence, source: source, milliseconds: now)
      )
      rollbacks.append(.init(first: from, last: through, depth: first, milliseconds: now))
    }
    for (arrival, rollback) in zip(arrivals, rollbacks).dropFirst() {
      let (dot, key) = (Dot(origin: arrival.origin, sequence: arrival.firstSequence + 2), rollback.first)
      let expected = arrivals.last { $0.origin == dot.origin && $0.firstSequence...$0.lastSequence ~= dot.sequence }
      #expect(history.arrival(of: dot) == expected)
      #expect(history.finalMilliseconds(of: key.stamp) == arrival.milliseconds)
      #expect(history.finalMilliseconds(of: Stamp(key.stamp.value - 1)) == arrival.milliseconds)
      #expect(history.rollbacks(of: key) == rollbacks.filter { !(key < $0.first) && !($0.last < key) })
    }
    #expect(history.finalMilliseconds(of: Stamp(milliseconds: 1_000_000)) == nil)
  }

  @Test(arguments: [(1_024, 1_000_000), (1_000_000, 10_240)] as [(Int, UInt64)])
  func keepsTheNewestArrivalsInAFewBytesEach(rowsMax: Int, keptMilliseconds: UInt64) {
    var kept = TimedRows(columns: 5, rowsMax: rowsMax, keptMilliseconds: keptMilliseconds)
    let all = (0..<10_000 as Range<UInt64>).map { (step: UInt64) in
      let (origin, first) = (OriginIndex(UInt32(step % 3)), step % 3 * 100_000 + step)
      return ArrivalHistory.Arrival(
        origin: origin, firstSequence: first, lastSequence: first + 2, source: origin,
        milliseconds: 1_800_000_000_000 + 10 * step
      ).row
    }
    for row in all { kept.append(row) }
    let rows = kept.blocks.flatMap(kept.rows(of:))
    #expect(rows.count >= 1_024 && rows.count <= 1_024 + 2 * TimedRows.rowsPerBlock)
    #expect(rows == Array(all.suffix(rows.count)))
    #expect(kept.blocks.map(\.byteCount).reduce(0, +) < 8 * rows.count)
  }
}
