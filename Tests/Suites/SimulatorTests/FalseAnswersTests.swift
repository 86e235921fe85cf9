import TestSupport
import Testing

@testable import Simulator

/// Damaged nodes really give false final answers, and the checker sees whether their findings admit them.
@Suite(.takesTurns) struct FalseAnswersTests {
  /// The fault hits the second of three nodes.
  private func run(_ kind: FaultKind, outcomeWords: Int? = nil, defect: Defect? = nil) -> Simulation {
    var profile = SimulationProfile()
    profile.nodes = 3
    profile.seconds = 3
    profile.outcomeWords = outcomeWords ?? profile.outcomeWords
    profile.faults = [Fault(kind: kind, at: 1_500_000, microseconds: 100_000, node: 1, detail: 0)]
    let simulation = Simulation(seed: 1, profile: profile, defect: defect)
    simulation.run()
    return simulation
  }

  private func covered(in simulation: Simulation) throws -> (byID: Int, byPeriod: Int) {
    try #require(simulation.violation == nil, "\(simulation.violation?.description ?? "")")
    return try #require(simulation.checkers.compactMap { $0 as? AnswersChecker }.first).covered
  }

  @Test func aFindingNamesThoseOfASkippedFill() throws { #expect(try covered(in: run(.skippedFill)).byID > 0) }

  @Test func aFindingNamesThoseOfAFlippedFee() throws {
    var profile = SimulationProfile.draw(seed: 21, name: .damage, nodes: 3, seconds: 3)
    profile.faults = [Fault(kind: .flippedState, at: 1_500_000, microseconds: 100_000, node: 1, detail: 21)]
    let simulation = Simulation(seed: 21, profile: profile)
    simulation.run()
    #expect(try covered(in: simulation).byID > 0)
  }

  @Test func aPeriodCoversThoseThatTheNodeHasForgotten() throws {
    #expect(try covered(in: run(.skippedFill, outcomeWords: 64)).byPeriod > 0)
  }

  @Test func aFindingThatNamesOnlyTakersIsCaught() {
    #expect(run(.skippedFill, defect: .forgetsMakers).violation?.checker == "answers")
  }

  @Test func onlyAWipedDiskIsLostData() {
    for kind in [FaultKind.wipedDisk, .crash, .powerLoss, .leave, .restore] {
      let simulation = run(kind)
      #expect(simulation.violation == nil && simulation.faultCounts[kind] == 1, "\(kind)")
      let findings = simulation.nodes.flatMap { $0.process?.replica.findings.findings ?? [] }
      #expect(findings.map { "\($0.cause) \($0.state)" } == (kind == .wipedDisk ? ["lostData repaired"] : []))
    }
  }
}
