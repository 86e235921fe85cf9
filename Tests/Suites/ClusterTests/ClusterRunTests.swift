import Foundation
import TestSupport
import Testing

/// `rialto cluster run`: its summary, its faults, and the buttons of its web page.
@Suite(.takesTurns, .endsIfItHangs) struct ClusterRunTests {
  @Test func aPacedRunReportsItsLatencyAndTheWorstLag() async throws {
    try await BackgroundCluster.with { cluster in
      let run = try await cluster.run("run", "--nodes", "2", "--pace", "tables", "--seconds", "2")
      let summary = run.output.split(separator: "\n").suffix(3)
      let agreement = /^agreement   yes, all 2 nodes have the same book and fills, [\d.]+ [mµ]?s after the last order$/
      #expect(run.code == 0 && summary.first?.contains(agreement) == true, "\(run)")
      let throughput = try #require(summary.dropFirst().first)
      #expect(throughput.contains(/^throughput  [1-9][\d,]* operations accepted per second for \d/))
      let keptUp = run.output.contains("order history stayed up to date")
      #expect(throughput.hasSuffix(keptUp ? ", with order history up to date" : ", while order history lags"))
      let latency = try #require(summary.last)
      #expect(latency.contains(/^latency .* \(p99\) until an operation is final, in a sample of [1-9][\d,]*$/))
      #expect(run.output.contains("ms behind)") && run.output.contains("writers dropped: "), "\(run.output)")
      #expect(try await cluster.run("run", "--pace", "tables", "--rate", "5").errors.contains("leave --rate out"))
    }
  }

  @Test func aShortBurstIsNotCalledSustained() async throws {
    try await BackgroundCluster.with { cluster in
      let file = FileManager.default.temporaryDirectory.appendingPathComponent("burst-\(UUID().uuidString).csv").path
      defer { try? FileManager.default.removeItem(atPath: file) }
      #expect(try await rialto("flow", "random", "--count", "200", "--seed", "7", "--out", file).code == 0)
      let run = try await cluster.run("run", "--nodes", "1", "--flow", file)
      #expect(run.output.contains(/\nthroughput  [\d,]+ operations accepted per second for [\d.]+ [mµ]?s\n/), "\(run)")
      #expect(run.output.hasSuffix("until an operation is accepted\n"), "\(run)")
    }
  }

  /// Runs the README's command for a fault, with a shorter flow.
  private func example(_ fault: String) async throws -> String {
    let readme = try Repository.text(of: "README.md")
    let line = try #require(
      readme.split(separator: "\n").first { $0.hasPrefix("$ rialto") && $0.hasSuffix("--chaos " + fault) })
    let run = try await rialto(line.split(separator: " ").dropFirst(2).map(String.init) + ["--seconds", "1"])
    #expect(run.code == 0, "\(run)")
    return run.output
  }

  /// Both mostly wait, so they run side by side.
  @Test func theFaultsOfTheReadmeEndWell() async throws {
    async let mismatch = example("corrupt")
    expectSurvival(in: try await example("partition"))
    try expectExplanation(in: await mismatch)
  }

  private func expectSurvival(in output: String) {
    let books = output.matches(of: /\nn[14], .* ([0-9a-f]{8})/).map(\.1)
    #expect(Set(books).count == 2 && !output.contains("writers dropped: 0"), "\(output)")
    #expect(output.contains("missing anywhere: 0") && output.contains("all 5 nodes have the same book"), "\(output)")
  }

  private func expectExplanation(in output: String) throws {
    let flipped = try #require(output.firstMatch(of: /\ncause +its memory changed: order (\S+) had/)?.1, "\(output)")
    #expect(output.firstMatch(of: /\norder +(\S+)/)?.1 == flipped, "\(output)")
    #expect(Set(output.matches(of: /n[12]  ([0-9a-f]{16})\n/).map(\.1)).count == 2, "\(output)")
    #expect(output.contains("all 3 nodes have the same book and fills, "), "\(output)")
    #expect(output.contains("\nn2's book was wrong from ") && output.contains("nothing to do\n\n"), "\(output)")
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
