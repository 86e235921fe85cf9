import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs with money. They exercise the intended cases, and the checkers for money detect injected defects without the
/// other checkers.
@Suite(.takesTurns) struct SimulatedFundsTests {
  private func run(
    _ seed: UInt64, _ name: SimulationProfile.Name, seconds: UInt64, defect: Defect? = nil, only: (any Checker)? = nil
  ) -> Simulation {
    var recipe = SimulationRecipe(seed: seed, name: name, nodes: 3, seconds: seconds)
    recipe.hasFunds = true
    // The seeds that show a rare defect were chosen under the standard budget, and without a retention.
    if only != nil { recipe.overrides = [.steps: ProfileSetting.steps.allowed.upperBound, .retention: 0] }
    let simulation = Simulation(seed: seed, profile: recipe.profile, defect: defect, checkers: only.map { [$0] })
    simulation.run()
    return simulation
  }

  private func firstViolation(
    _ name: SimulationProfile.Name, _ defect: Defect, _ checker: any Checker
  ) -> (seed: UInt64, violation: Violation)? {
    // This defect needs a rare sequence of trades: begin at a seed that shows it, for the test's time.
    let first: UInt64 = defect == .freesTriggeredStops ? 289 : 1
    for seed in first..<first + DefectTests.seedsMax {
      if let found = run(seed, name, seconds: 6, defect: defect, only: checker).violation { return (seed, found) }
    }
    return nil
  }

  @Test func moneyIsScarceAndMoves() {
    let simulation = run(2, .network, seconds: 4)
    #expect(simulation.violation == nil, "\(simulation.report)")
    let counts = simulation.fundsCounts
    #expect(counts.transfers > 20 && counts.repeats > 20 && counts.uncovered > 20 && counts.fills > 20, "\(counts)")
    #expect(counts.overdue > 0 && counts.ticks > 0, "\(counts)")
    #expect(run(2, .network, seconds: 4).runHash == simulation.runHash)
  }

  @Test func theCommandThatReplaysARunHasItsFunds() {
    var recipe = SimulationRecipe(seed: 3)
    let faults = recipe.profile.faults
    recipe.hasFunds = true
    #expect(recipe.command == "rialto simulate --seed 3 --seconds 20 --profile swarm --funds")
    #expect(recipe.profile.faults == faults)
  }

  @Test(
    .needsOptimisedCode,
    arguments: [
      (Defect.overdraws, "its open orders need"), (.mintsFees, "deposits less withdrawals"),
      (.repeatsTransfers, "is decided again"), (.freesTriggeredStops, "its open orders need"),
      (.outlivesCancelAfter, "after its account's cancel-after"), (.roundsExactFees, "differ from their rates"),
    ])
  func aDefectIsSeen(_ defect: Defect, words: String) throws {
    let (seed, seen) = try #require(firstViolation(.membership, defect, FundsChecker()))
    print("\(defect): seed \(seed), \(seen)")
    #expect(seen.checker == "funds" && seen.message.contains(words), "\(seen)")
    #expect(run(seed, .membership, seconds: 6, only: FundsChecker()).violation == nil)
  }

  @Test(.needsOptimisedCode) func moneyMovesThroughAnUpgrade() throws {
    let whole = run(1, .upgrade, seconds: 12)
    #expect(whole.violation == nil, "\(whole.report)")
    #expect(whole.fundsCounts.transfers > 0)
    let (seed, seen) = try #require(firstViolation(.upgrade, .raisesRulesEarly, VersionsChecker(nodes: 5)))
    print("version 8 before the last upgrade: seed \(seed), \(seen)")
    #expect(seen.checker == "versions", "\(seen)")
  }
}
