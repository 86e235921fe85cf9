import Membership
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs with a small budget of matching steps. They exercise the queues of triggered stops, and `QueuesChecker` alone
/// detects each injected defect.
@Suite(.takesTurns) struct SimulatedBudgetsTests {
  private func world(
    _ seed: UInt64, _ name: SimulationProfile.Name, defect: Defect? = nil, only: (any Checker)? = nil
  ) -> Simulation {
    var recipe = SimulationRecipe(seed: seed, name: name, nodes: 3, seconds: 4)
    (recipe.hasFunds, recipe.overrides[.retention]) = (true, 0)
    return Simulation(seed: seed, profile: recipe.profile, defect: defect, checkers: only.map { [$0] })
  }

  @Test(.needsOptimisedCode) func everyCaseIsMet() {
    var missing = BudgetCount.allCases
    for seed in stride(from: UInt64(2), through: 60, by: 2) where !missing.isEmpty {
      let simulation = world(seed, .swarm)
      simulation.run()
      #expect(simulation.violation == nil, "seed \(seed): \(simulation.violation?.description ?? "")")
      missing.removeAll { simulation.budgetCounts[$0] != nil }
    }
    #expect(missing.isEmpty)
  }

  @Test(arguments: [(Defect.overtakesQueue, "trades ahead of"), (.keepsTurn, "takes a fourth turn")])
  func aDefectIsSeen(_ defect: Defect, words: String) throws {
    let broken = world(2, .calm, defect: defect, only: QueuesChecker())
    broken.run()
    let seen = try #require(broken.violation)
    #expect(seen.checker == "queues" && seen.message.contains(words), "\(seen)")
    let sound = world(2, .calm)
    sound.advance(until: seen.atMicroseconds)
    #expect(sound.violation == nil)
  }

  @Test(arguments: [14, 28] as [UInt64]) func turnsOfSeveralStepsAreFair(seed: UInt64) {
    let simulation = world(seed, .calm)
    simulation.run()
    #expect(simulation.profile.stepsMax >= 20 && simulation.violation == nil, "\(simulation.report)")
    #expect(simulation.budgetCounts[.queued] != nil)
  }

  @Test func aWhaleCannotHoldBackASingleStop() throws {
    let result = try ScenarioRun.run(ScenarioTests.text("stops-take-turns"), defect: .overtakesQueue)
    #expect(result.failure?.contains("which its own stops hold back") == true, "\(result.failure ?? "no failure")")
  }

  @Test func aRunMustNotEndWithAQueue() {
    var checker = QueuesChecker()
    let simulation = world(2, .calm, only: checker)
    while simulation.stopQueues?.runnable == nil, simulation.violation == nil, simulation.now < 4_000_000 {
      simulation.advance(until: simulation.now + 100)
    }
    #expect(checker.end(simulation)?.contains("still queued") == true)
  }

  @Test func version8WaitsForTheLastUpgrade() {
    let sound = world(6, .upgrade)
    sound.run()
    #expect(sound.profile.rules == .version6 && sound.violation == nil, "\(sound.report)")
    #expect(sound.history.entries.contains { $0.entry.command?.neededVersion == 8 })
    let broken = world(6, .upgrade, defect: .adoptsRulesEarly, only: VersionsChecker(nodes: 5))
    broken.run()
    #expect(broken.violation?.checker == "versions" && broken.violation?.message.contains("version8") == true)
  }
}
