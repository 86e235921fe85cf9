import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct FIXBoundsTests {
  @Test func aFloodOfLogonsHidesNoOtherCause() {
    var refusals = LogonRefusals()
    let flood = (0..<100).compactMap { refusals.note("Tag \($0) is wrong.", from: "a", atMilliseconds: 0) }
    let other = refusals.note("Wrong\nclock.", from: "b", atMilliseconds: 1)
    let summaries = [59_999, 60_000, 60_001].map { refusals.takeSummary(atMilliseconds: $0) }
    #expect(flood.count == LogonRefusals.linesPerCauseMax)
    #expect(other == #"refused a FIX Logon from b: Wrong\nclock."#)
    #expect(summaries == [[], ["refused more FIX Logons (95), the last from a: Tag 99 is wrong."], []])
  }

  @Test(arguments: [(100, 100, 25), (100_000, 10_005, 10_000)])
  func aBusyAccountLosesOnlyItsOwnOldestNames(totalMax: Int, added: Int, kept: Int) throws {
    let (names, order) = (FIXOrderNames(totalMax: totalMax), try #require(Dot(orderNumber: 1 << 16)))
    let (quiet, busy, ids) = (AccountID(1), AccountID(2), (1...added).map { ClientOrderID(UInt64($0)) })
    names.add(ids[0], for: order, of: quiet, atMilliseconds: 0)
    for id in ids { names.add(id, for: order, of: busy, atMilliseconds: 0) }
    #expect(names.use(of: ids[0], by: quiet)?.order == order)
    #expect(ids.map { names.use(of: $0, by: busy) != nil }.firstIndex(of: true) == added - kept)
  }
}
