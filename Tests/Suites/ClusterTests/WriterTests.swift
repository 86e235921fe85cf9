import Foundation
import Gossip
import Membership
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Server

/// A member that is not a writer, as its clients and its operator see it.
@Suite(.takesTurns, .endsIfItHangs) struct WriterTests {
  /// Runs three nodes, of which the third has been dropped and is linked again.
  private func withDroppedThird(
    probationMicroseconds: UInt64, _ body: (TestCluster, _ instrument: Dot) async throws -> Void
  ) async throws {
    try await withCluster(3) { cluster in
      for name in cluster.names {
        try await cluster.start(
          name, peers: name == "n1" ? [] : ["n1"],
          configure: { $0.writers.probationMicroseconds = probationMicroseconds })
      }
      let instrument = try await cluster.defineInstrument()
      try await expectWriters(cluster, cluster.names)
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await expectWriters(cluster, ["n1", "n2"])
      try await cluster.partition([])
      let client = try await cluster.connect("n3")
      try await eventually("n3 knows that it was dropped") {
        let status = try await client.status()
        return status.view > 1 && status.awaited == nil && status.peers.allSatisfy(\.connected)
      }
      try await body(cluster, instrument)
    }
  }

  @Test func ordersWaitUntilTheirNodeWritesAgain() async throws {
    try await withDroppedThird(probationMicroseconds: 500_000) { cluster, instrument in
      let outcome = try await cluster.connect("n3").submit([.limit(instrument, .buy, 7, 1)])[0]
      guard case .accepted = outcome else { throw TimedOut(description: "the order was not taken: \(outcome)") }
      #expect(try await agreement(cluster, cluster.names).orders == 1)
    }
  }

  @Test func aLongWaitEndsWithTheNamesOfTheWritersAndAGatewayDoesNotWait() async throws {
    try await withDroppedThird(probationMicroseconds: 600_000_000) { cluster, instrument in
      let client = try await cluster.connect("n3")
      let gateway = try await cluster.rawClient(to: "n3", account: 1, features: [.client, .reroutes])
      let server = try cluster.server("n3")
      func isHolding() async throws -> Bool { try await server.loop.submit { server.orders.isHolding }.get() }
      async let held = client.submit([.limit(instrument, .buy, 7, 1)])
      try await eventually("the order is held") { try await isHolding() }
      gateway.send(.submit(SubmitRequest(firstRequest: 1, commands: [.limit(instrument, .buy, 7, 1)])))
      let first = try await gateway.find("a refusal") { frame -> Outcome? in
        if case .refused(let run) = try Response.decode(frame) { .refused(run.refusal) } else { nil }
      }
      #expect(try await isHolding(), "the gateway has its answer first")
      for outcome in try await [#require(first)] + held {
        guard case .refused(let refusal) = outcome else { throw TimedOut(description: "not refused: \(outcome)") }
        #expect(refusal.cause == .notReady && refusal.text.hasSuffix("send orders to n1, n2"), "\(refusal)")
      }
    }
  }

  @Test func aMemberThatIsNoWriterLeaves() async throws {
    try await withDroppedThird(probationMicroseconds: 600_000_000) { cluster, _ in
      try await cluster.connect("n3").leavePatiently()
      #expect(try await cluster.waitUntilStopped("n3") == nil)
      try await expectMembers(cluster, ["n1", "n2"])
    }
  }

  // MARK: Earlier versions

  @Test func theRulesRiseWhenTheLastNodeIsUpgraded() async throws {
    try await withCluster(3) { cluster in
      for name in cluster.names {
        try await cluster.start(name, peers: name == "n1" ? [] : ["n1"], configure: { $0.rulesMax = .version6 })
      }
      let instrument = try await cluster.defineInstrument()
      for name in cluster.names {
        let client = try await cluster.connect(name)
        try await client.accepted(.limit(instrument, .buy, 7, 1))
        #expect(try await agreement(cluster, cluster.names).rules == 6)
        try await cluster.stop(name)
        try await cluster.start(
          name, peers: cluster.names.filter { $0 != name }, configure: { $0.peerRulesMin = .version6 })
        try await expectMembers(cluster, cluster.names)
      }
      let client = try await cluster.connect("n1")
      try await eventually("the rules have risen") { try await client.status().rules == Rules.newest.rawValue }
      #expect(try await agreement(cluster, cluster.names).orders == 3)
    }
  }

  @Test func aPeerOfVersion6IsRefusedEvenIfTheClusterStillFollowsThatVersion() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startMarket(.version6)
      for name in cluster.names { try await cluster.stop(name) }
      try await cluster.start("n1")
      let raw = try await cluster.rawMember("old", to: "n1", boot: 5, isSilent: true)
      raw.send(type: PeerMessage.version(.version6).frameType, PeerMessage.version(.version6).body)
      #expect(try await raw.end() == .closed)
      await #expect(throws: PeerLinks.outdatedRefusal) {
        _ = try await cluster.rawMember("old", to: "n1", boot: 5, isSilent: true)
      }
      #expect(try await cluster.connect("n1").briefStatus().rules == 6)
    }
  }

  @Test(arguments: [Rules.budgets, .version6]) func anEarlierVersionIsToldToUpgrade(version: Rules) async throws {
    try await withCluster(1) { cluster in
      try await cluster.startMarket()
      try await cluster.start("n2", peers: ["n1"])
      try await expectMembers(cluster, ["n1", "n2"])
      let raw = try await cluster.rawMember("hasty", to: "n1", boot: 5, isSilent: true)
      raw.send(type: PeerMessage.version(version).frameType, PeerMessage.version(version).body)
      #expect(try await raw.end() == .closed)
      await #expect(throws: PeerLinks.outdatedRefusal) {
        _ = try await cluster.rawMember("hasty", to: "n1", boot: 5, isSilent: true)
      }

      try await cluster.start("old", peers: ["n1"], configure: { $0.rulesMax = version })
      #expect(try await cluster.waitUntilStopped("old")?.contains("upgrade this node") == true)
      try await cluster.start("old", peers: ["n1"])
      try await expectMembers(cluster, ["n1", "n2", "old"])
    }
  }
}
