import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Which writers are dropped when disks stall.
@Suite(.takesTurns) struct DiskStallTests {
  private static let stepMicroseconds: UInt64 = 1_000

  /// Stalls the disks once in each five seconds. A commit that begins in a stall ends with it.
  /// - Parameter lengths: the microseconds of a stall, for each node.
  /// - Returns: how often each node was dropped.
  private static func drops(nodes: Int, stalls: UInt64, lengths: () -> [UInt64]) -> [Int] {
    var profile = SimulationProfile()
    (profile.nodes, profile.seconds) = (nodes, 5 * stalls + 3)
    (profile.burstMicroseconds, profile.burstCommands) = (10_000, 1)
    let simulation = Simulation(seed: 1, profile: profile, checkers: [ConvergenceChecker()])
    for stall in 0..<stalls {
      let (start, lengths) = (3_000_000 + stall * 5_000_000, lengths())
      for elapsed in stride(from: 0, through: lengths.max() ?? 0, by: Int(stepMicroseconds)) {
        simulation.advance(until: start + elapsed)
        for (node, length) in zip(simulation.nodes, lengths) { node.disk.slowness = length - min(length, elapsed) }
      }
    }
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    return simulation.views.drops
  }

  /// A disk that resumes serves its waiting commits one after another, so the stall ends at different times.
  @Test(.needsOptimisedCode, arguments: [3, 5, 9]) func aStallOfASharedDiskDropsNoWriter(nodes: Int) {
    var generator = SeededGenerator(seed: 1)
    let drops = Self.drops(nodes: nodes, stalls: 12) {
      let shortest = 50 + generator.below(250)
      return (0..<nodes).map { _ in (shortest + generator.below(2 * shortest)) * 1_000 }
    }
    #expect(drops == Array(repeating: 0, count: nodes))
  }

  @Test(.needsOptimisedCode, arguments: [0, 100_000] as [UInt64])
  func aDiskThatStallsFarLongerThanTheOthersIsDropped(others: UInt64) {
    #expect(Self.drops(nodes: 3, stalls: 1) { [others, 1_000_000, others] } == [0, 1, 0])
  }
}
