import Foundation
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// Every display of a cluster shows the same verdict, in every state.
@Suite(.takesTurns, .endsIfItHangs) struct OneVerdictTests {
  private static let commands = [
    ["status", "--cluster"], ["hash", "--cluster"], ["findings", "--cluster"], ["top"], ["diff"],
  ]

  /// Waits until each command and the gateway show this verdict, as JSON and as text, and checks the exit codes.
  /// - Parameters:
  ///   - words: a part of the summary.
  ///   - work: keeps the state up, or brings it about.
  private func expectEverywhere(
    _ kind: String, _ reason: String?, _ nodes: [String], _ words: String, _ cluster: TestCluster, _ http: HTTPTrader,
    while work: () async throws -> Void = {}
  ) async throws {
    func isMeant(_ json: Any?) -> Bool {
      guard let verdict = json as? [String: Any] else { return false }
      return verdict["kind"] as? String == kind && verdict["reason"] as? String == reason
        && verdict["nodes"] as? [String] == nodes && (verdict["summary"] as? String)?.contains(words) == true
    }
    let (to, isGood) = (["--to", try cluster.address("n1").description], ["good", "repaired"].contains(kind))
    for command in Self.commands {
      let run = try await eventually("\(command[0]) --json says \(kind)") { () -> CommandOutcome? in
        try await work()
        let run = try await rialto(command + to + ["--json"])
        return try isMeant(run.output.jsonLines().last?[command == ["diff"] ? "cluster_verdict" : "verdict"])
          ? run : nil
      }
      // For `diff`, 1 means a difference, and a node that is behind has none.
      let codes: [Int32] =
        isGood ? [0] : command != ["diff"] || kind == "wrong" ? [1] : kind == "behind" ? [0, 2] : [2]
      #expect(codes.contains(run.code), "\(command): \(run)")
      let text = try await eventually("\(command[0]) says \(words)") { () -> String? in
        let output = try await rialto(command + to).output
        return output.contains(words) ? output : nil
      }
      #expect(!text.contains(/attests|accused|\bsound\b| lots\b|\b1\d{9}\b/.wordBoundaryKind(.simple)), "\(text)")
      #expect(text.contains("all agree") == (kind == "good"), "\(text)")
    }
    try await eventually("GET /cluster says \(kind)") {
      let json = try await http.ask("GET", "/rialto/v1/cluster").description.jsonLines().first
      return isMeant(json?["verdict"]) && json?["good"] as? Bool == isGood
    }
  }

  private func withMarket(_ body: (TestCluster, HTTPTrader, () async throws -> Void) async throws -> Void) async throws
  {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let (instrument, client) = (try await cluster.defineInstrument(), try await cluster.connect("n1"))
      try await cluster.withGateway(at: "n1") { http in
        try await body(cluster, http) {
          for side in [Side.sell, .buy] { try await client.accepted(.limit(instrument, side, 100, 1)) }
        }
      }
    }
  }

  @Test func hashNeedsNoCheckpointInANewCluster() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let run = try await rialto("hash", "--to", cluster.address("n1").description)
      #expect(run.code == 0, "\(run)")
    }
  }

  /// A skipped fill leaves the books equal, so only a comparison at a checkpoint finds it.
  @Test func goodThenWrongThenRepaired() async throws {
    try await withMarket { cluster, http, trade in
      try await expectEverywhere("good", nil, [], "all agree", cluster, http, while: trade)
      let victim = try await cluster.connect("n2")
      try await victim.inject(.pause(milliseconds: 300_000))
      try await victim.inject(.corrupt(.skipFill, seed: 1))
      try await expectEverywhere("wrong", "fill", ["n2"], "n2's book is wrong since ", cluster, http, while: trade)
      try await victim.inject(.pause(milliseconds: 0))
      try await expectEverywhere("repaired", "fill", ["n2"], "n2's book was wrong from ", cluster, http, while: trade)
      let client = try await cluster.connect("n1")
      try await eventually("n1 itself no longer blames n2") {
        try await client.findings().map(\.state) == ["repaired"]
      }
    }
  }

  @Test func partitionedThenUnreachable() async throws {
    try await withMarket { cluster, http, trade in
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await expectEverywhere("partitioned", "injected", ["n3"], "n3 is cut off", cluster, http, while: trade)
      #expect(cluster.log.all.filter { $0.contains("notAMember") && !$0.contains(" debug ") } == [])
      try await cluster.stop("n3")
      try await expectEverywhere("unreachable", "down", ["n3"], "n3 is down", cluster, http)
    }
  }

  @Test func locked() async throws {
    try await withMarket { cluster, http, _ in
      let incident = Incident(since: Stamp(5), evidence: Stamp(10), through: Stamp(15), survivor: OriginIndex(0))
      for name in cluster.names {
        let server = try cluster.server(name)
        try await server.loop.submit { server.payouts.lockPayouts(for: incident) }.get()
      }
      try await expectEverywhere("locked", "payouts", cluster.names, "payouts are locked", cluster, http)
    }
  }

  @Test func behind() async throws {
    try await withMarket { cluster, http, trade in
      let slow = try await cluster.connect("n3")
      try await slow.slowSyncs(milliseconds: 4_000)
      try await attempt {
        try await expectEverywhere("behind", "lagging", ["n3"], "n3 is behind", cluster, http, while: trade)
      } finally: {
        try await slow.slowSyncs(milliseconds: 0)
      }
    }
  }
}
