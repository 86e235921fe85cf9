import TestSupport
import Testing

@testable import Server

/// The state machine of a node's life cycle, tested without a node.
@Suite(.takesTurns) struct NodePhaseTests {
  @Test func anOrderlyStopRunsTurnsUntilItEnds() {
    var phase = NodePhase.running
    let (first, second) = (phase.beginStop(hasFailed: false), phase.beginStop(hasFailed: false))
    #expect(first && !second && phase == .stopping(nil) && phase.isActive && !phase.isServing)
    let (ended, endedAgain) = (phase.endStop(), phase.endStop())
    #expect(ended && !endedAgain && phase == .stopped && !phase.isActive)
  }

  @Test func aFailureEndsTheTurnsOfAStop() {
    var phase = NodePhase.stopping(nil)
    let isFirst = phase.beginStop(hasFailed: true)
    #expect(!isFirst && phase == .halted(nil) && !phase.isActive)
    _ = phase.beginStop(hasFailed: false)
    #expect(phase == .halted(nil))
  }

  @Test(arguments: [DiskOutage.full, .locked, .journalFull])
  func anOutageOutlastsAReloadAndAStop(_ outage: DiskOutage) {
    var phase = NodePhase.running
    phase.beginReload()
    phase.setOutage(outage)
    #expect(phase == .reloading(outage))
    phase.endReload()
    #expect(phase == .readOnly(outage) && phase.isServing && !phase.isActive)
    _ = phase.beginStop(hasFailed: false)
    #expect(phase == .stopping(outage) && !phase.isActive)
  }

  @Test func aReleasedLockLeadsThroughAReload() {
    var phase = NodePhase.readOnly(.locked)
    phase.setOutage(nil)
    phase.beginReload()
    #expect(phase == .reloading(nil) && !phase.isActive)
    phase.endReload()
    #expect(phase == .running)
  }

  @Test func aStopAndAReloadHaltInEitherOrder() {
    var (stopsFirst, reloadsFirst) = (NodePhase.stopping(nil), NodePhase.reloading(nil))
    stopsFirst.beginReload()
    stopsFirst.endReload()
    let isFirst = reloadsFirst.beginStop(hasFailed: false)
    #expect(isFirst && stopsFirst == .halted(nil) && reloadsFirst == .halted(nil))
  }
}
