import Foundation
import TestSupport
import Testing

/// `rialto cluster run --scenario`: the steps that real nodes take, and those that the command refuses.
@Suite(.takesTurns, .endsIfItHangs) struct ClusterScenarioTests {
  private func run(_ text: String, _ options: String..., flow: String = "") async throws -> CommandOutcome {
    let folder = try TemporaryDirectory()
    defer { withExtendedLifetime(folder) {} }
    try text.write(toFile: folder.path + "/test.scenario", atomically: false, encoding: .utf8)
    try flow.write(toFile: folder.path + "/orders.csv", atomically: false, encoding: .utf8)
    return try await rialto(["cluster", "run", "--scenario", folder.path + "/test.scenario"] + options)
  }

  private func rows(_ json: [String: Any]) throws -> [[String: Any]] {
    try #require(json["faults"] as? [[String: Any]])
  }

  @Test func eachFaultGetsARowAndNoOrderIsLost() async throws {
    let outcome = try await run(
      """
      nodes 3
      spares 1
      at 0s flow random for 3s rate 200
      at 300ms kill n2 for 200ms
      at 1s pause n3 for 200ms
      at 1500ms add n4
      at 2s corrupt n1
      """, "--json")
    let json = try outcome.json()
    #expect(outcome.code == 0 && json["passed"] as? Bool == true, "\(outcome)")
    let faults = try rows(json)
    #expect(faults.map { $0["line"] as? Int } == [4, 5, 6, 7])
    for row in faults { #expect(row["agreed_after_us"] is Int && row["bytes"] as? Int != 0, "\(row)") }
    #expect((json["nodes"] as? [Any])?.count == 4 && json["kills"] as? Int == 1, "\(outcome)")
    #expect(json["accepted"] as? Int == 600 && json["acknowledged_missing"] as? Int == 0, "\(outcome)")
  }

  @Test func anOrderOfTheMinorityIsVoidAndTradesAfterTheHeal() async throws {
    let outcome = try await run(
      """
      at 0s n1 defines BTC-USD
      at 0s n1 buy 10 @ 100 id a
      at 0s once all have bids 10 @ 100 then partition n1 n2 | n3
      at 0s n3 sell 4 @ 100 id b
      at 0s n1 sell 1 @ 200
      at 0s once n3 has bids 6 @ 100 then expect n1 has bids 10 @ 100
      at 0s once writers n1 n2 then heal
      at 0s once all have bids 6 @ 100 then expect members n1 n2 n3
      """, "--json")
    let row = try #require(try rows(outcome.json()).first)
    #expect(outcome.code == 0 && row["void_orders"] as? Int == 1, "\(outcome)")
    #expect(try outcome.json()["orders_per_second"] as? Int == 0, "without a flow, there is no throughput")
  }

  @Test func aFlowFileRunsOverDelayedLinks() async throws {
    let flow = try await rialto("flow", "random", "--count", "100", "--seed", "7", "--out", "-").output
    let outcome = try await run("latency 40ms\nat 0s flow orders.csv\nat 1s restart n1\n", "--json", flow: flow)
    let json = try outcome.json()
    #expect(outcome.code == 0 && json["accepted"] as? Int == 100, "\(outcome)")
    // Nothing is final at every node before a round trip.
    let agreed = try #require((json["whole_run"] as? [String: Any])?["agreed_after_us"] as? Int)
    #expect(agreed >= 80_000, "\(outcome)")
  }

  @Test func aFailedExpectationNamesItsLine() async throws {
    let outcome = try await run("nodes 1\nat 0s n1 defines BTC-USD\nat 0s expect n1 has bids 1 @ 5\n")
    #expect(outcome.code == 1 && outcome.output.contains(/line 3, .*n1 has no bids/), "\(outcome)")
    #expect(outcome.output.contains("whole run"), "\(outcome)")
  }

  @Test(arguments: [
    "sync 5ms", "latency 1ms to 5ms", "drop-after 10.5ms", "at 1s full disk n1 for 1s", "at 1s expect n1 is wedged",
    "at 1s once n1 is wedged then kill n1", "at 0s flow random for 1s to n4",
  ])
  func aLineForTheSimulatorIsRefusedBeforeAnyNodeStarts(line: String) async throws {
    let outcome = try await run("spares 1\n\(line)\nat 2s heal\n")
    #expect(
      outcome.code == 2 && outcome.errors.contains("line 2, ") && !outcome.errors.contains("listens"), "\(outcome)")
  }

  @Test(arguments: ["--nodes=3", "--seed=1", "--chaos=kill", "--rate=5", "--tick=0.1", "--drop-after=1s"])
  func anOptionThatTheFileSetsIsRefused(option: String) async throws {
    let outcome = try await run("nodes 1\n", option)
    #expect(outcome.code == 2 && outcome.errors.contains("The file of --scenario sets"), "\(outcome)")
  }

  @Test func theBuiltInScenariosKeepTheirFields() async throws {
    async let killing = rialto("cluster", "run", "--chaos", "kill", "--rate", "100", "--seconds", "3", "--json")
    let cut = try await rialto("cluster", "run", "--chaos", "partition", "--seconds", "1", "--json")
    let partition = try #require(try cut.json()["partition"] as? [String: Any], "\(cut)")
    #expect(cut.code == 0 && (partition["sides"] as? [Any])?.count == 2, "\(cut)")
    #expect(partition["cut_ms"] is Int && partition["healed_ms"] is Int, "\(cut)")
    let killed = try await killing
    let json = try killed.json()
    let kills = try rows(json).count
    #expect(killed.code == 0 && kills > 0 && json["kills"] as? Int == kills, "\(killed)")
  }
}
