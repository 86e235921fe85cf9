import Flow
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Workloads

@Suite("Replay: take-profits, trailing stops and lists", .takesTurns)
struct ProtectiveReplayTests {
  private struct Result {
    var trades: [String] = []
    var events: [String] = []
    var stops: [String] = []
    var counts = ReplayCounts()
    var notes: [String] = []
  }

  private func operations(_ rows: String) throws -> ContiguousArray<FlowOperation> {
    try FlowFile.parse(Array(("op,id,side,price,qty,stop,post_only,trail_bps\n" + rows + "\n").utf8))
  }

  private func run(_ operations: ContiguousArray<FlowOperation>, reusesIDs: Bool = false) throws -> Result {
    var (trades, events): ([UInt8], [UInt8]) = ([], [])
    var replay = Replay(reusesIDs: reusesIDs)
    try replay.run(operations, trades: { trades += $0 }, events: { events += $0 })
    func lines(_ bytes: [UInt8]) -> [String] {
      bytes.split(separator: 10).dropFirst().map { String(decoding: $0, as: UTF8.self) }
    }
    return Result(
      trades: lines(trades), events: lines(events), stops: lines(replay.stopsCSV()), counts: replay.counts,
      notes: replay.rejections.notes(reusesIDs: reusesIDs))
  }

  /// It buys at 1,000. The price rises to 1,050, and 1,029 is 2 % below that.
  @Test func aBracketIsReleasedAndItsTrailingLegSells() throws {
    let rows = """
      OTOCO,10,,,,,,
      L,11,B,1000,5,,,
      TP,12,S,,5,1100,,
      TS,13,S,,5,,,200
      L,1,S,1000,5,,,
      L,2,S,1050,1,,,
      L,3,B,1050,1,,,
      L,4,B,1030,1,,,
      L,5,B,1029,9,,,
      M,6,S,,1,,,
      M,7,S,,1,,,
      """
    let result = try run(operations(rows))
    #expect(result.trades == ["11,1,1000,5", "2,3,1050,1", "4,6,1030,1", "5,7,1029,1", "5,13,1029,5"])
    let named = ["1,done,10", "1,held,12", "1,held,13", "2,released,12", "2,tracking,13", "8,cancelled,12"]
    #expect(named.filter { start in !result.events.contains { $0.hasPrefix(start + ",") } } == [])
    #expect(result.counts.cancelled[.otherLeg] == 1 && result.stops.isEmpty && result.notes.isEmpty)
  }

  @Test func theStopsShowWhereATrailingStopTriggersNow() throws {
    let rows = "TS,1,S,,5,,,200\nOTO,2,,,,,,\nL,3,B,900,1,,,\nL,4,S,2000,1,,,"
    #expect(try Set(run(operations(rows)).stops) == ["S,,,5,1,trailing", "S,,2000,1,4,limit"])
    #expect(try run(operations("TP,1,S,,5,1100,,")).stops == ["S,1100,,5,1,take-profit"])
    #expect(try run(operations(rows + "\nL,5,S,1050,1,,,\nM,6,B,,1,,,")).stops.contains("S,1029,,5,1,trailing"))
  }

  private static let oco = "OCO,10,,,,,,\nL,11,S,110,5,,1,\nM,12,S,,5,90,,\n"

  @Test(arguments: [10, 11, 12]) func anyOfItsIDsCancelsAList(id: Int) throws {
    let result = try run(operations(Self.oco + "C,\(id),,,,,,"))
    #expect(result.counts.cancelled[.requested] == 2 && result.counts.rejected.total == 0)
  }

  @Test func aRejectedListIsNotedOnceByItsOwnLine() throws {
    let result = try run(operations("L,1,B,80,1,,,\nM,2,S,,1,,,\n" + Self.oco + "TS,3,S,,1,,,9"))
    #expect(result.counts.rejected[.legPrices] == 3)
    try #require(result.notes.count == 2)
    #expect(result.notes[0] == "7: trail_bps must be 10 to 2000, and is 9")
    #expect(result.notes[1].hasPrefix("4: list 10 is rejected with all its orders: its legs"))
  }

  @Test func aListMayReuseItsIDsOnceItHasEnded() throws {
    let flow = try operations(Self.oco + Self.oco + "P,11,,,2,,,\nC,10,,,,,,\n" + Self.oco + "C,10,,,,,,")
    #expect(try run(flow).counts.rejected[.repeated] == 6)
    let resolved = try Replay.resolved(flow, reusesIDs: true, account: AccountID(1), run: 5)
    for counts in try [run(flow, reusesIDs: true).counts, run(resolved).counts] {
      #expect(counts.rejected[.repeated] == 3 && counts.rejected.total == 3 && counts.cancelled[.requested] == 4)
    }
  }
}
