import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs with an operator. Every control blocks some command, and a single checker detects each injected defect.
@Suite(.takesTurns) struct SimulatedControlsTests {
  private func run(_ seed: UInt64, defect: Defect? = nil, only: (any Checker)? = nil) -> Simulation {
    var profile = SimulationRecipe(seed: seed, name: .controls, nodes: 3, seconds: 6).profile
    profile.hasRetention = false
    let simulation = Simulation(seed: seed, profile: profile, defect: defect, checkers: only.map { [$0] })
    simulation.run()
    return simulation
  }

  @Test(.needsOptimisedCode) func everyControlTakesEffect() {
    var missing = ControlCount.allCases
    for seed in 1...UInt64(30) where !missing.isEmpty {
      let simulation = run(seed)
      #expect(simulation.violation == nil, "\(simulation.report)")
      let counts = simulation.controlCounts
      missing.removeAll { counts[$0] != nil }
    }
    #expect(missing.isEmpty)
  }

  @Test(
    .needsOptimisedCode,
    arguments: [
      (Defect.keepsFrozenOrders, "keeps open orders"), (.outlivesFreeze, "has outlived a freeze"),
      (.paysWhileFrozen, "money leaves the frozen account"), (.exceedsCap, "and a cap of"),
      (.overpaysRebates, "account 0 pays a rebate"), (.ignoresFillBand, "is outside the band"),
    ])
  func aDefectIsSeen(_ defect: Defect, words: String) {
    let checker: any Checker = defect == .overpaysRebates ? FundsChecker() : ControlsChecker()
    for seed in 1...DefectTests.seedsMax {
      guard let seen = run(seed, defect: defect, only: checker).violation else { continue }
      print("\(defect): seed \(seed), \(seen)")
      #expect(seen.checker == checker.name && seen.message.contains(words), "\(seen)")
      #expect(run(seed, only: checker).violation == nil)
      return
    }
    Issue.record("no seed shows \(defect)")
  }
}
