import Flow
import OrderBook
import TestSupport
import Testing

/// The prices at which the demo trades along a path. A negative price in a path is a jump to that price.
@Suite(.takesTurns) struct PathWalkTests {
  private func visits(_ path: [Int64], _ triggers: [PathWalk.Trigger] = []) -> [Int64] {
    var walk = PathWalk(path.map { PathWalk.Corner(abs($0), isJump: $0 < 0) })
    return Array(AnyIterator { walk.next(triggers) })
  }

  @Test func withoutTriggersItVisitsTheExtremesInTheirOrder() {
    #expect(visits([50, 70, 60, 90, 20, 40]) == [90, 20, 40])
    #expect(visits([50, 20, 90, 40]) == [20, 90, 40])
    #expect(visits([50, 50, 50]) == [50])
    #expect(visits((0..<1_000).map { 50 + $0 % 2 }) == [50, 51])
  }

  @Test func itStopsAtEveryTriggerUnlessThePathJumps() {
    let triggers: [PathWalk.Trigger] = [.atOrBelow(30), .atOrBelow(40), .atOrAbove(95), .atOrBelow(10)]
    #expect(visits([50, 20], triggers) == [50, 40, 30, 20])
    #expect(visits([50, -35, 20], triggers) == [50, 35, 30, 20])
  }

  /// Its order may be unable to trade, as in a halted market.
  @Test func aTriggerBehindThePriceCostsOneVisit() {
    #expect(visits([50, 60, 20], [.atOrBelow(55)]) == [50, 60, 55, 20])
    #expect(visits([50, 20], [.atOrBelow(70)]) == [50, 20])
  }

  @Test func aTrailingStopSeesAPeakThatIsNoExtreme() {
    let trailing = PathWalk.Trigger.trailing(.sell, Protection(trailingBasisPoints: 1_000), extreme: 100)
    #expect(visits([100, 200, 150, 300], [trailing]).prefix(3) == [100, 200, 180])
  }
}
