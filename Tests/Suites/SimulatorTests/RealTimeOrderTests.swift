import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Final commands respect real-time order across nodes, whatever the clocks show.
@Suite(.takesTurns) struct RealTimeOrderTests {
  private func run(
    _ seed: UInt64, _ name: SimulationProfile.Name, skewMilliseconds: UInt64, defect: Defect? = nil
  ) -> Simulation {
    var profile = SimulationProfile.draw(seed: seed, name: name, nodes: 3, seconds: 4)
    profile.skewMilliseconds = skewMilliseconds
    let simulation = Simulation(seed: seed, profile: profile, defect: defect, checkers: [RealTimeChecker()])
    simulation.run()
    return simulation
  }

  @Test(
    .needsOptimisedCode,
    arguments: [SimulationProfile.Name.clocks, .sharedClock, .membership, .swarm], [UInt64(400), 20_000])
  func holdsWithWrongClocks(_ name: SimulationProfile.Name, skewMilliseconds: UInt64) {
    for seed in UInt64(1)...5 {
      let simulation = run(seed, name, skewMilliseconds: skewMilliseconds)
      #expect(simulation.violation == nil, "\(simulation.report)")
    }
  }

  /// The node outside the quorum has not seen the order. If its clock is behind, it sorts a later order first.
  @Test(.needsOptimisedCode, arguments: [SimulationProfile.Name.clocks, .membership])
  func anAnswerAfterAQuorumOfAcksBreaksIt(_ name: SimulationProfile.Name) throws {
    let broken = (UInt64(1)...200).lazy.map { run($0, name, skewMilliseconds: 400, defect: .finalAtQuorum) }
    let failed = try #require(broken.first { $0.violation != nil }, "no seed shows the defect")
    print("seed \(failed.seed): \(String(describing: failed.violation))")
    #expect(failed.violation?.checker == "real time", "\(failed.report)")
    #expect(run(failed.seed, name, skewMilliseconds: 400).violation == nil)
  }
}
