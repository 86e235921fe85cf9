import Membership
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// A customer floods the shared tables. The tables really fill up, and the checkers detect any harm to an honest
/// account.
@Suite(.takesTurns) struct HostileCustomerTests {
  private func run(
    _ seed: UInt64, _ name: SimulationProfile.Name, defect: Defect? = nil, only: (any Checker)? = nil
  ) -> Simulation {
    var recipe = SimulationRecipe(seed: seed, name: name, nodes: 3, seconds: name == .calm && only != nil ? 3 : 5)
    (recipe.hasFunds, recipe.isHostile) = (true, true)
    recipe.overrides = [.rules: UInt64(Rules.newest.rawValue), .retention: 0]
    let simulation = Simulation(seed: seed, profile: recipe.profile, defect: defect, checkers: only.map { [$0] })
    simulation.run()
    return simulation
  }

  @Test func everyTableFillsAndNobodyElseSuffers() {
    let simulation = run(1, .calm)
    #expect(simulation.violation == nil, "\(simulation.report)")
    for count in HostileCount.allCases { #expect(simulation.hostileCounts[count, default: 0] > 0, "\(count)") }
  }

  @Test(
    .needsOptimisedCode,
    arguments: [
      (Defect.keepsNoOwnNames, "and again as"), (.sealsAfterAnyFlood, "rejected as sealed"),
      (.keepsNoReserve, "refused with tailFull"),
    ])
  func aDefectIsSeen(_ defect: Defect, words: String) {
    let checker: any Checker = defect == .keepsNoOwnNames ? DoubleEntryChecker() : QuotasChecker()
    let name: SimulationProfile.Name = defect == .sealsAfterAnyFlood ? .membership : .calm
    for seed in UInt64(1)...40 {
      guard let seen = run(seed, name, defect: defect, only: checker).violation else { continue }
      print("\(defect): seed \(seed), \(seen)")
      #expect(seen.message.contains(words), "\(seen)")
      #expect(run(seed, name, only: checker).violation == nil)
      return
    }
    Issue.record("no seed shows \(defect)")
  }

  @Test func everyThirdSeedWithFundsHasOneUnlessTold() {
    var recipe = SimulationRecipe(seed: 3)
    #expect(!recipe.profile.isHostile)
    recipe.hasFunds = true
    #expect(recipe.profile.isHostile)
    recipe.isHostile = false
    #expect(!recipe.profile.isHostile && recipe.command.hasSuffix("--funds --no-hostile"))
  }
}
