import Membership
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Orderly restarts use no new origin, slow links get no writer dropped, and the profiles exercise their intended
/// cases.
@Suite(.takesTurns) struct WritersTests {
  @Test(.needsOptimisedCode) func aThousandOrderlyRestartsUseNoOrigin() {
    let restarts: UInt64 = 1_000
    var profile = SimulationProfile()
    (profile.nodes, profile.seconds) = (3, restarts / 2 + 2)
    (profile.burstMicroseconds, profile.burstCommands) = (100_000, 2)
    (profile.snapshotSeconds, profile.retainedEntries) = (5, 300)
    profile.faults = (0..<restarts).map {
      Fault(kind: .stop, at: 1_000_000 + $0 * 500_000, microseconds: 20_000, node: Int($0 % 3), detail: 0)
    }
    let simulation = Simulation(seed: 1, profile: profile)
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    #expect(simulation.nodes.reduce(0) { $0 + $1.boots } >= restarts + 3)
    #expect(simulation.views.drops.reduce(0, +) > 900, "hardly any stop handed over")
    #expect(simulation.views.newest.origins.count == 3)
    #expect(simulation.acknowledgedCount > 5_000)
  }

  @Test(.needsOptimisedCode, arguments: [3, 5]) func slowLinksDropNoWriter(nodes: Int) {
    var profile = SimulationProfile()
    (profile.nodes, profile.seconds) = (nodes, 60)
    (profile.latencyMin, profile.latencyMax) = (30_000, 70_000)
    let simulation = Simulation(seed: 1, profile: profile)
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    #expect(simulation.views.newest.number == 1, "only the rules have changed")
  }

  @Test func consecutiveSeedsHaveEveryOrderOfStopsAndStarts() {
    var orders: Set<[Int]> = []
    for seed in 1...7_200 as ClosedRange<UInt64> {
      let faults = SimulationProfile.draw(seed: seed, name: .majority, nodes: nil, seconds: 4).faults
      let starts = faults.filter { $0.at + $0.microseconds < 4_000_000 }
        .sorted { $0.at + $0.microseconds < $1.at + $1.microseconds }
      orders.insert((faults + starts).map(\.node))
    }
    #expect(orders.count == 7_200 && orders.allSatisfy { $0.count == 8 })
  }

  @Test(arguments: (1...6 as ClosedRange<UInt64>).inDebugOnly(1))
  func aClusterOfTheFirstRulesRisesAmongFaults(seed: UInt64) {
    var profile = SimulationProfile.draw(seed: seed, name: .membership, nodes: 3, seconds: 4)
    (profile.rules, profile.startGapMicroseconds) = (.first, 1_000_000)
    let simulation = Simulation(seed: seed, profile: profile)
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    #expect(simulation.views.values[0]?.rules == .first && simulation.views.newest.rules >= .minimum)
  }

  @Test func theSwarmHasBothRulesAndEarlyRemovals() {
    let profiles = (1...40 as ClosedRange<UInt64>).map { SimulationProfile.draw(seed: $0, nodes: nil, seconds: 20) }
    #expect((2...15).contains(profiles.count { $0.rules == .first }))
    #expect(profiles.contains { $0.removeAfterMicroseconds < 10_000_000 && $0.rules == .newest })
    #expect(profiles.contains { $0.faults.contains { $0.kind == .stop } })
  }
}
