import Primitives
import TestSupport
import Testing

@testable import Replica

@Suite(.takesTurns) struct LimpWatchTests {
  private static let writers = (0..<7).map { OriginIndex($0) }
  private var watch = LimpWatch(writers: writers, dropAfterMicroseconds: 50_000)
  private var now: UInt64 = 0

  /// All writers promise after 10 ms, but one after 120 ms.
  private mutating func wait(for slow: Int, times: Int, backlog: UInt64 = 1, looks: [UInt64] = [10, 60, 120]) {
    for _ in 0..<times {
      let (stamp, since) = (Stamp(milliseconds: now + 1), now)
      watch.notePromises(nowMicroseconds: now) { _ in .zero }
      watch.beginWait(for: stamp, backlog: backlog, nowMicroseconds: now)
      for milliseconds in looks {
        now = since + milliseconds * 1_000
        watch.notePromises(nowMicroseconds: now) { $0.int == slow && milliseconds < 120 ? .zero : stamp }
      }
    }
  }

  private mutating func limping(afterTrip milliseconds: UInt64 = 10, distant: [Int] = []) -> [Int] {
    watch.noteOwnBatch(through: 1, nowMicroseconds: now)
    now += milliseconds * 1_000
    watch.noteAcks(nowMicroseconds: now) { distant.contains($0.int) ? 0 : 1 }
    return Self.writers.filter { watch.strikes(ofLimping: $0) != nil }.map(\.int)
  }

  @Test mutating func twoWritersLimpAtTheirSixthStrikes() {
    for writer in [3, 4] { wait(for: writer, times: 5) }
    #expect(limping() == [])
    for writer in [3, 4] { wait(for: writer, times: 1) }
    #expect(limping() == [3, 4])
  }

  @Test mutating func aDistantWriterIsNeverQuick() {
    wait(for: 3, times: 40)
    #expect(limping(afterTrip: 100) == [])
    #expect(Self.writers.filter { watch.isOftenSlow($0) } == [OriginIndex(3)])
  }

  @Test mutating func distantWritersDoNotExcuseANearOne() {
    for writer in [3, 5, 6] { wait(for: writer, times: 20) }
    #expect(limping(distant: [5, 6]) == [3])
  }

  @Test mutating func theStrikesOfTheOthersExcuseAWriter() {
    for writer in 0..<7 { wait(for: writer, times: writer == 3 ? 13 : 2) }
    #expect(limping(distant: [0, 1, 2]) == [])
    wait(for: 3, times: 1)
    #expect(limping() == [3])
  }

  @Test mutating func backlogsAndOldStrikesDoNotCount() {
    wait(for: 1, times: 10)
    wait(for: 2, times: 130, backlog: 4_000)
    #expect(limping() == [])
  }

  @Test mutating func aStallOfThisNodeHalvesAllStrikes() {
    wait(for: 3, times: 10)
    wait(for: 3, times: 1, looks: [10, 120])
    #expect(limping() == [])
  }
}
