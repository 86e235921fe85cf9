import EventLog
import Gossip
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

@Suite(.takesTurns) struct FinalExtentTests {
  /// One log, with an entry in each of these seconds.
  private func extent(_ seconds: [UInt64], through: UInt64) -> FinalExtent {
    FinalExtent(
      through: Checkpoint.lastStamp(through), newest: Checkpoint.lastStamp(seconds[seconds.count - 1]),
      logs: ActiveLogs(originCount: 1, ends: [Dot(origin: OriginIndex(0), sequence: UInt64(seconds.count))]),
      seconds: CheckpointList.thinned(seconds))
  }

  @Test func aNodeThatIsBehindIsNoContradiction() {
    let all = (1...300).map { (number: UInt64) -> UInt64 in number * number / 7 + number }
    let ahead = extent(all, through: 20_000)
    for count in 1..<all.count {
      let behind = extent(Array(all.prefix(count)), through: all[count] - 1)
      #expect(!ahead.omits(behind) && !behind.omits(ahead))
    }
  }

  @Test(arguments: [0, 1, 500] as [UInt64]) func aHistoryThatSkipsFinalEntriesIsOne(newEntries: UInt64) throws {
    let survivor = extent([10, 20, 30], through: 40)
    let setBack = extent([10] + Array(200..<200 + newEntries), through: 700)
    #expect(setBack.omits(survivor) && !survivor.omits(setBack))
    #expect(try FinalExtent(bytes: setBack.bytes) == setBack)
  }

  @Test func allSurvivorsOfOneSetBackShowOneIncident() {
    let own = extent([5, 10, 200, 300], through: 400)
    let incidents = [[5, 10, 20], [5, 10, 20, 30], [5, 10, 200, 210]].map {
      own.incident(shownBy: extent($0, through: 250), of: OriginIndex(1))
    }
    #expect(incidents[0].since == Checkpoint.lastStamp(9) && incidents[0].through == Checkpoint.lastStamp(199))
    #expect(incidents[0].covers(incidents[1]) && incidents[1].covers(incidents[0]))
    #expect(!incidents[0].covers(incidents[2]) && !incidents[2].covers(incidents[1]))
  }
}
