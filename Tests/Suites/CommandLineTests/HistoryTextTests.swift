import Inspect
import Primitives
import TestSupport
import Testing

@testable import CommandSupport

/// How commands print and parse times and positions in the order history.
@Suite("History text", .takesTurns)
struct HistoryTextTests {
  /// A user who pastes a displayed time finds the item that it was shown for.
  @Test func timesAreThoseOfTheirStamps() {
    #expect(EntryText.time(Stamp(milliseconds: 1_797_706_233_074)) == "2026-12-19T18:50:33.074Z")
    for milliseconds in 1_797_706_233_000...1_797_706_233_999 as ClosedRange<UInt64> {
      guard case .keys(let keys)? = HistoryPosition(EntryText.time(Stamp(milliseconds: milliseconds))) else {
        Issue.record("\(milliseconds) has no time that can be given")
        continue
      }
      #expect(keys.lowerBound.stamp == Stamp(milliseconds: milliseconds))
      #expect(keys.upperBound.stamp == Stamp(milliseconds: milliseconds, counter: .max))
    }
  }

  /// A range that begins there has them all, and so has one that ends there.
  @Test func aStampMeansAllItsEntries() {
    let stamp = Stamp(milliseconds: 1_797_706_231_190)
    let first = OrderKey(stamp: stamp, origin: OriginIndex(0))
    let last = OrderKey(stamp: stamp, origin: OriginIndex(.max))
    #expect(HistoryPosition("1797706231190.0") == .keys(first...last))
    let one = OrderKey(stamp: stamp, origin: OriginIndex(2))
    #expect(HistoryPosition("1797706231190.0@2") == .keys(one...one))
  }
}
