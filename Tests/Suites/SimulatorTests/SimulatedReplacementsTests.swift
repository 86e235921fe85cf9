import Membership
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs and scripts in which clients replace orders. `ReplacementsChecker` detects each injected defect.
@Suite(.takesTurns) struct SimulatedReplacementsTests {
  private func run(
    _ seed: UInt64, _ name: SimulationProfile.Name, seconds: UInt64, defect: Defect? = nil, only: (any Checker)? = nil
  ) -> Simulation {
    var recipe = SimulationRecipe(seed: seed, name: name, nodes: 3, seconds: seconds)
    (recipe.hasFunds, recipe.overrides[.retention]) = (true, 0)
    let simulation = Simulation(seed: seed, profile: recipe.profile, defect: defect, checkers: only.map { [$0] })
    simulation.run()
    return simulation
  }

  @Test(.needsOptimisedCode) func everyCaseIsMet() {
    var missing = ReplacementCount.allCases
    for seed in 1...UInt64(30) where !missing.isEmpty {
      let simulation = run(seed, .protection, seconds: 5)
      #expect(simulation.violation == nil, "seed \(seed): \(simulation.violation?.description ?? "")")
      let counts = simulation.replacementCounts
      missing.removeAll { counts[$0] != nil }
    }
    #expect(missing.isEmpty)
  }

  @Test(
    .needsOptimisedCode, arguments: [(Defect.replacesInPart, "without placing"), (.voidReplacementEndsStop, "void")])
  func aDefectIsSeen(_ defect: Defect, words: String) {
    for seed in 1...UInt64(20) {
      guard let seen = run(seed, .protection, seconds: 4, defect: defect, only: ReplacementsChecker()).violation else {
        continue
      }
      print("\(defect): seed \(seed), \(seen)")
      #expect(seen.checker == "replacements" && seen.message.contains(words), "\(seen)")
      #expect(run(seed, .protection, seconds: 4, only: ReplacementsChecker()).violation == nil)
      return
    }
    Issue.record("no seed shows \(defect)")
  }

  @Test(.needsOptimisedCode) func replacementsContinueThroughAnUpgrade() {
    let isFound = stride(from: UInt64(4), through: 49, by: 5).contains { seed in
      let simulation = run(seed, .upgrade, seconds: 16)
      #expect(simulation.profile.rules == .version6 && simulation.violation == nil, "\(simulation.report)")
      return simulation.replacementCounts[.done] != nil
    }
    #expect(isFound)
  }

  @Test func onlyRunsWithFundsHaveThemUnlessTold() {
    var recipe = SimulationRecipe(seed: 1)
    #expect(!recipe.profile.hasReplacements)
    recipe.hasFunds = true
    #expect(recipe.profile.hasReplacements)
    recipe.overrides[.replacements] = 0
    #expect(!recipe.profile.hasReplacements && recipe.command.hasSuffix("--set replacements=0"))
  }

  // MARK: Scripts

  private func expect(_ script: String, exposes defect: Defect, words: String) throws {
    #expect(try ScenarioRun.run(script).failure == nil)
    let failure = try #require(try ScenarioRun.run(script, defect: defect).failure)
    #expect(failure.hasPrefix("replacements at") && failure.contains(words), "\(failure)")
  }

  @Test func aRejectedReplacementKeepsTheStopAndLeavesItsIDFree() throws {
    let script = """
      at 0 ms    n1 defines BTC-USD
      at 100 ms  n2 buy 1 @ 100
      at 100 ms  n1 sell 5 stop 90 id old
      at 200 ms  n1 replace old with sell 5 @ 100 post-only id new
      at 400 ms  expect new told rejected wouldTrade
      at 400 ms  expect all have old open 5 final
      at 500 ms  n3 replace old known with sell 5 @ 105 id new account 1
      at 700 ms  expect all have old cancelled final
      at 700 ms  expect all have asks 5 @ 105
      """
    try expect(script, exposes: .replacesInPart, words: "without placing")
  }

  @Test func aVoidReplacementCancelsAPlainOrderAndNoStop() throws {
    let script = """
      at 0 ms    n1 defines BTC-USD
      at 100 ms  n3 sell 5 stop 90 id guard
      at 100 ms  n3 buy 5 @ 80 id plain
      at 700 ms  partition n3 | n1 n2
      at 800 ms  n1 buy 1 @ 70
      at 800 ms  n3 replace guard with sell 5 stop 95 id higher
      at 800 ms  n3 replace plain with buy 5 @ 81 id better
      at 810 ms  n3 buy 2 @ 60 id late
      at 820 ms  n3 replace late with buy 2 @ 61 id later
      at 2 s     heal
      at 5 s     expect higher void
      at 5 s     expect higher told rejected sealed
      at 5 s     expect all have guard open 5 final
      at 5 s     expect all have bids 1 @ 70
      at 5 s     n1 repeats higher
      at 5.5 s   expect all have guard cancelled final
      """
    try expect(script, exposes: .voidReplacementEndsStop, words: "is void, and cancels")
  }

  @Test func aVoidReplacementThatTookEffectElsewhereIsARepeat() throws {
    let result = try ScenarioRun.run(
      """
      at 0 ms    n1 defines BTC-USD
      at 100 ms  n3 sell 5 stop 90 id old
      at 700 ms  partition n3 | n1 n2
      at 800 ms  n3 replace old with sell 5 @ 105 id new
      at 900 ms  n1 repeats new
      at 2 s     heal
      at 5 s     expect new told rejected repeated
      at 5 s     expect all have old cancelled final
      at 5 s     expect all have asks 5 @ 105
      """)
    #expect(result.failure == nil)
  }
}
