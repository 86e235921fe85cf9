import Primitives
import Simulator
import TestSupport
import Testing

@testable import Scenarios

/// Regression tests: seeds that once failed, each with the bug that it found. Longer runs are in `.ci/run`.
@Suite(.takesTurns) struct FailedSeedsTests {
  struct Run: Sendable, CustomTestStringConvertible {
    let seed: UInt64
    var seconds: UInt64 = 87
    var profile = SimulationProfile.Name.swarm
    var nodes: Int? = 5
    let testDescription: String
  }

  static let all = [
    Run(seed: 679, testDescription: "a joiner that took a new token while it was being admitted under the old one"),
    Run(seed: 874, nodes: 3, testDescription: "a member that moved, and whose clock was set back meanwhile"),
    Run(
      seed: 74, seconds: 30, profile: .damage, nodes: nil,
      testDescription: "a wrong chain of checkpoints that was called sound"),
    Run(
      seed: 100, seconds: 20, profile: .damage, nodes: nil,
      testDescription: "a replay from a snapshot that had the damage in it"),
    Run(
      seed: 2, seconds: 4, profile: .damage, nodes: nil,
      testDescription: "a hole that was called repaired when the log's beginning had moved into it"),
    Run(
      seed: 29, seconds: 20, profile: .membership, nodes: nil,
      testDescription: "a node that skipped views and removed a paused member as a silent newcomer"),
    Run(
      seed: 35, seconds: 20, profile: .liars, nodes: nil,
      testDescription: "a branch that was set aside and went on being reported"),
    Run(
      seed: 704, seconds: 12, profile: .liars, nodes: 7,
      testDescription: "a majority that rightly waited for more promises to choose between two logs"),
  ]

  @Test(.needsOptimisedCode, arguments: all) func passes(_ run: Run) {
    let profile = SimulationProfile.draw(seed: run.seed, name: run.profile, nodes: run.nodes, seconds: run.seconds)
    let simulation = Simulation(seed: run.seed, profile: profile)
    simulation.run()
    #expect(simulation.violation == nil, "\(simulation.report)")
  }
}
