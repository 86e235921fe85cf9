import Primitives
import Testing

@testable import Simulator

/// Runs with protective orders: every fault meets an open list, and one checker alone sees each planted defect.
@Suite struct SimulatedProtectionTests {
  private func run(_ seed: UInt64, seconds: UInt64, defect: Defect? = nil, only: (any Checker)? = nil) -> Simulation {
    var profile = SimulationRecipe(seed: seed, name: .protection, nodes: 3, seconds: seconds).profile
    // A checker that runs alone must not depend on the tracker of queues, which a defect may stop.
    if only != nil { profile.stepsMax = SimulationProfile().stepsMax }
    let simulation = Simulation(seed: seed, profile: profile, defect: defect, checkers: only.map { [$0] })
    simulation.run()
    return simulation
  }

  @Test func everyCaseIsMet() {
    var missing = ProtectionCount.allCases
    for seed in 1...UInt64(30) where !missing.isEmpty {
      let simulation = run(seed, seconds: 7)
      #expect(simulation.violation == nil, "seed \(seed): \(simulation.violation?.description ?? "")")
      let counts = simulation.protectionCounts
      missing.removeAll { counts[$0] != nil }
    }
    #expect(missing.isEmpty)
  }

  @Test(arguments: [
    (Defect.keepsOtherLeg, "one leg", "both legs"), (.keepsOtherLeg, "whole lists", "its other leg"),
    (.dropsLegLock, "funds", "its open orders need"), (.repeatsLists, "one leg", "under the list id"),
    (.repeatsLists, "double entry", "and again as"), (.cancelsOneOfList, "whole lists", "stays open"),
    (.undoKeepsExtreme, "triggers", "extreme"), (.releasesUnfilled, "held orders", "is not filled"),
  ])
  func aDefectIsSeen(_ defect: Defect, by name: String, words: String) throws {
    let checker = try #require(Checkers.all(nodes: 4).first { $0.name == name })
    for seed in 1...DefectTests.seedsMax {
      // Nodes that roll back differ from each other too, which every run checks. With a defect none repairs itself.
      guard let seen = run(seed, seconds: 3, defect: defect, only: checker).violation,
        !["convergence", "liveness"].contains(seen.checker)
      else { continue }
      print("\(defect): seed \(seed), \(seen)")
      #expect(seen.checker == name && seen.message.contains(words), "\(seen)")
      #expect(run(seed, seconds: 3, only: checker).violation == nil)
      return
    }
    Issue.record("no seed shows \(defect)")
  }
}
