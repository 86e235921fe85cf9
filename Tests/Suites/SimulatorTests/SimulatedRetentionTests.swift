import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs in which transfer ids expire. `FundsChecker` alone detects an expiry at the wrong time.
@Suite(.takesTurns) struct SimulatedRetentionTests {
  private func world(
    _ seed: UInt64, _ name: SimulationProfile.Name, seconds: UInt64, retention: Bool = true, defect: Defect? = nil,
    only: (any Checker)? = nil
  ) -> Simulation {
    var recipe = SimulationRecipe(seed: seed, name: name, nodes: 3, seconds: seconds)
    recipe.hasFunds = true
    if !retention { recipe.overrides[.retention] = 0 }
    return Simulation(seed: seed, profile: recipe.profile, defect: defect, checkers: only.map { [$0] })
  }

  @Test func expiredIDsAreUsedAgainAndAnIdleClusterForgetsTheRest() throws {
    let simulation = world(1, .calm, seconds: 5)
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    #expect(simulation.fundsCounts.reuses > 5, "\(simulation.fundsCounts)")
    #expect(try #require(simulation.nodes[0].process).replica.withBook { $0.transferCount } == 0)
  }

  @Test(arguments: [(Defect.expiresEarly, "is decided again"), (.expiresLate, "is still called a repeat")])
  func aDefectIsSeen(_ defect: Defect, words: String) throws {
    let broken = world(1, .calm, seconds: 6, defect: defect, only: FundsChecker())
    broken.run()
    let seen = try #require(broken.violation)
    #expect(seen.checker == "funds" && seen.message.contains(words), "\(seen)")
    let sound = world(1, .calm, seconds: 6, only: FundsChecker())
    sound.advance(until: seen.atMicroseconds)
    #expect(sound.violation == nil)
  }

  @Test func aJumpOfAllClocksCountsAsADay() throws {
    func violation(_ defect: Defect?) -> Violation? {
      let simulation = world(1, .calm, seconds: 4, retention: false, defect: defect, only: FundsChecker())
      simulation.advance(until: 1_500_000)
      let twoDays = simulation.clients.add(
        [.rememberTransfers(seconds: 2 * 86_400)], client: 0, node: 0, isRepeatable: false)
      simulation.scheduleRequest(twoDays, at: 0)
      simulation.advance(until: 2_000_000)
      simulation.setClocks(aheadBy: 3 * 86_400_000)
      simulation.advance(until: 4_000_000)
      return simulation.violation
    }
    #expect(violation(nil) == nil)
    let seen = try #require(violation(.expiresAfterClockJump))
    #expect(seen.checker == "funds" && seen.message.contains("is decided again"), "\(seen)")
  }

  @Test(.needsOptimisedCode) func theOperatorDoesEverythingAfterAnUpgrade() {
    var missing: Set = ["set", "off", "lock", "reconcile"]
    for seed in 1...UInt64(30) where !missing.isEmpty {
      let simulation = world(seed, .upgrade, seconds: 20)
      simulation.run()
      #expect(simulation.violation == nil, "seed \(seed): \(simulation.violation?.description ?? "")")
      for item in simulation.history.entries where item.rejection == nil {
        switch item.entry.command {
        case .rememberTransfers(let seconds)?: missing.remove(seconds == 0 ? "off" : "set")
        case .lockPayouts?: missing.remove("lock")
        case .reconcile?: missing.remove("reconcile")
        default: break
        }
      }
    }
    #expect(missing.isEmpty)
  }

  @Test func onlyRunsWithFundsHaveOneUnlessTold() {
    var recipe = SimulationRecipe(seed: 1, name: .calm)
    #expect(!recipe.profile.hasRetention)
    recipe.hasFunds = true
    #expect(recipe.profile.hasRetention)
    recipe.overrides[.retention] = 0
    #expect(!recipe.profile.hasRetention && recipe.command.hasSuffix("--set retention=0"))
  }
}
