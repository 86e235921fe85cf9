import Gossip
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Clusters that are large enough for tallies.
@Suite(.takesTurns) struct ManyMembersTests {
  @Test(.needsOptimisedCode, arguments: zip([SimulationProfile.Name.network, .sick, .membership], 7...9))
  func nothingIsViolated(name: SimulationProfile.Name, nodes: Int) {
    let simulation = Simulation(seed: 3, profile: .draw(seed: 3, name: name, nodes: nodes, seconds: 3))
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
    #expect(!simulation.faultCounts.isEmpty)
  }

  @Test(
    arguments: zip([Defect.tallyAcksForAll, .tallyRaisesPromises, .collectorAcksEarly], ["tally", "tally", "word"]))
  func aFalseTallyIsSeen(defect: Defect, checker: String) {
    var profile = SimulationProfile()
    (profile.nodes, profile.seconds) = (7, 2)
    let simulation = Simulation(seed: 1, profile: profile, defect: defect)
    simulation.run()
    #expect(simulation.violation?.checker == checker)
  }

  @Test(.needsOptimisedCode, arguments: [0, 13]) func theFirstNodesAreNoHubs(joiners: Int) throws {
    var plan = ScalePlan(members: 16)
    (plan.joiners, plan.ordersPerSecond) = (joiners, 100)
    (plan.warmUpMicroseconds, plan.measuredMicroseconds) = (2_000_000, 2_000_000)
    let outcome = ScaleRun.run(plan)
    #expect(outcome.failure == nil && outcome.dropped.isEmpty)
    let sent = try #require(outcome.steady).sent.batchesBySender
    let busiest = sent.sorted().suffix(3).reduce(0, +)
    let all = sent.reduce(0, +)
    #expect(3 * busiest <= all, "\(sent)")
  }

  /// At a low rate, batches cannot hide the heartbeats.
  @Test(.needsOptimisedCode) func fourTimesTheMembersCostANodeFewMoreFrames() throws {
    func frames(members: Int) throws -> Int {
      var plan = ScalePlan(members: members)
      plan.ordersPerSecond = 100
      let outcome = ScaleRun.run(plan)
      #expect(outcome.failure == nil && outcome.dropped.isEmpty)
      let sent = try #require(outcome.steady).sent
      #expect(sent[.tally].frames > 0)
      return sent.total.frames / members
    }
    let (small, large) = (try frames(members: 8), try frames(members: 32))
    // log 32 : log 8
    #expect(3 * large <= 5 * small)
    #expect(small < 400)
  }
}
