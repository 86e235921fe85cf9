import Foundation
import TestSupport
import Testing

/// `rialto cluster run`, while somebody uses the buttons of its page.
@Suite(.endsIfItHangs) struct ClusterRunTests {
  @Test func aPacedRunReportsItsLatencyAndTheWorstLag() async throws {
    try await BackgroundCluster.with { cluster in
      let run = try await cluster.run("run", "--nodes", "2", "--pace", "tables", "--seconds", "2")
      #expect(run.code == 0 && run.output.contains("a second, final after"), "\(run.output)")
      #expect(run.output.contains("ms behind)"), "\(run.output)")
      #expect(try await cluster.run("run", "--pace", "tables", "--rate", "5").errors.contains("leave --rate out"))
    }
  }

  @Test func aNodeThatWasKilledAndRestartedGetsOrdersAgain() async throws {
    try await BackgroundCluster.with { cluster in
      let run = try cluster.start("run", "--nodes", "3", "--rate", "100", "--seconds", "600")
      try await eventually("the flow runs") { (run.output + run.errors).contains("lag ms") }
      #expect(try await cluster.run("kill", "n3").code == 0)
      try await eventually("the flow misses n3") { run.errors.contains("n3 takes no orders") }
      #expect(try await cluster.run("restart", "n3").code == 0)
      try await eventually("the flow uses n3") { run.errors.contains("n3 takes orders again") }
      run.signal(SIGINT)
      #expect(try await run.outcome().errors.contains("all nodes have been stopped"))
    }
  }
}
