import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs in which signed requests reach two nodes.
@Suite(.takesTurns) struct SimulatedRequestsTests {
  private func profile(_ name: SimulationProfile.Name, seconds: UInt64, rules: Rules = .newest) -> SimulationProfile {
    var recipe = SimulationRecipe(seed: 1, name: name, nodes: 3, seconds: seconds)
    (recipe.hasFunds, recipe.overrides[.rules]) = (true, UInt64(rules.rawValue))
    return recipe.profile
  }

  private func repeats(in simulation: Simulation) -> Int {
    simulation.history.entries.count { $0.entry.command?.requestID != 0 && $0.rejection == .repeated }
  }

  @Test func aSecondEffectIsSeen() {
    let sound = Simulation(seed: 1, profile: profile(.calm, seconds: 3))
    sound.run()
    #expect(sound.violation == nil && repeats(in: sound) > 3, "\(sound.report)")
    let broken = Simulation(
      seed: 1, profile: profile(.calm, seconds: 3), defect: .repeatsRequests, checkers: [RequestsChecker()])
    broken.run()
    #expect(broken.violation?.checker == "requests")
  }

  @Test(.needsOptimisedCode) func theyBeginAfterAnUpgradeFromVersion7() {
    let simulation = Simulation(seed: 1, profile: profile(.upgrade, seconds: 30, rules: .version7))
    simulation.run()
    #expect(simulation.violation == nil && repeats(in: simulation) > 0, "\(simulation.report)")
  }
}
