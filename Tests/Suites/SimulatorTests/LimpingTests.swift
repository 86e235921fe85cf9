import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Which writers are dropped when pauses are short, and after a partition.
@Suite(.takesTurns) struct LimpingTests {
  private static func run(nodes: Int, seconds: UInt64, seed: UInt64 = 1, _ faults: [Fault]) -> Simulation {
    var profile = SimulationProfile()
    (profile.nodes, profile.seconds, profile.faults) = (nodes, seconds, faults)
    (profile.burstMicroseconds, profile.burstCommands) = (25_000, 1)
    let simulation = Simulation(seed: seed, profile: profile, checkers: [ConvergenceChecker()])
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    return simulation
  }

  private static func pauses(count: Int, node: (Int) -> Int) -> [Fault] {
    (0..<count).map {
      Fault(kind: .pause, at: 1_000_000 + UInt64($0) * 200_000, microseconds: 120_000, node: node($0), detail: 0)
    }
  }

  @Test(.needsOptimisedCode, arguments: [3, 6, 7, 25]) func onlyTheWriterThatKeepsPausingIsDropped(nodes: Int) {
    let drops = Self.run(nodes: nodes, seconds: 4, Self.pauses(count: 15) { _ in 2 }).views.drops
    #expect(drops.indices.filter { drops[$0] > 0 } == [2])
  }

  @Test(.needsOptimisedCode) func writersThatAllPauseStay() {
    var generator = SeededGenerator(seed: 1)
    let faults = Self.pauses(count: 70) { _ in generator.pick(0...8) }
    #expect(Self.run(nodes: 9, seconds: 15, faults).views.drops == Array(repeating: 0, count: 9))
  }

  /// The cut outlasts the links, and the nodes dial less and less often.
  @Test(.needsOptimisedCode, arguments: [5, 6, 9], 1...2 as ClosedRange<UInt64>)
  func aPartitionDropsOnlyAMinorityAndOnlyOnce(nodes: Int, seed: UInt64) {
    let cut = Fault(kind: .partition, at: 1_000_000, microseconds: 9_000_000, node: 0, detail: 1 << (nodes / 2) - 1)
    let drops = Self.run(nodes: nodes, seconds: 16, seed: seed, [cut]).views.drops
    #expect(drops == (0..<nodes).map { nodes % 2 == 1 && cut.isOnFirstSide($0) ? 1 : 0 })
  }
}
