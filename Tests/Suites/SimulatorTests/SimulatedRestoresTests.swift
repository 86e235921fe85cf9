import Membership
import TestSupport
import Testing

@testable import Simulator

/// Restores that lose final trades: from the disk of a member that was down for a second, and from a killed member.
@Suite(.takesTurns) struct SimulatedRestoresTests {
  private func simulation(seed: UInt64) -> Simulation {
    var profile = SimulationProfile()
    (profile.nodes, profile.seconds) = (3, 7)
    profile.faults = [
      Fault(kind: .crash, at: 1_200_000, microseconds: 1_300_000, node: 1, detail: 0),
      Fault(kind: .restore, at: 2_200_000, microseconds: 500_000, node: 1, detail: 1),
      Fault(kind: .restore, at: 5_500_000 + seed * 1_000, microseconds: 500_000, node: 2, detail: 1),
    ]
    return Simulation(seed: seed, profile: profile, checkers: Checkers.ofLosses)
  }

  @Test(arguments: (1...20 as ClosedRange<UInt64>).inDebugOnly(2))
  func noIDOfALostTradeIsUsedAgain(seed: UInt64) throws {
    let simulation = simulation(seed: seed)
    simulation.run()
    #expect(simulation.violation == nil && simulation.faultCounts[.restore] == 2)
    #expect(try #require(simulation.checkers.compactMap { $0 as? IDsChecker }.first).lostFills > 0)
  }

  @Test func theCheckerFailsWithoutTheJump() {
    let simulation = simulation(seed: 1)
    simulation.advance(until: 2_200_000)
    simulation.tradeIDs = TradeIDs()
    simulation.run()
    #expect(simulation.violation?.checker == "ids")
  }
}
