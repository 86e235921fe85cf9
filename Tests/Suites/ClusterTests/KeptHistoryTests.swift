import Inspect
import OrderBook
import Primitives
import RialtoClient
import Server
import Storage
import TestSupport
import Testing

/// Real nodes that prune old order history, and that fetch missing history from other members.
@Suite(.takesTurns, .endsIfItHangs) struct KeptHistoryTests {
  private func trade(_ client: RialtoClient, _ instrument: Dot, until isDone: (NodeStatus) -> Bool) async throws {
    var seed: UInt64 = 0
    try await eventually("enough is traded") {
      seed += 1
      var flow = TestFlow(instrument, seed: seed)
      try await flow.run(40, to: client)
      try await Task.sleep(for: .milliseconds(100))
      return isDone(try await client.status())
    }
  }

  /// An order that has traded and ended.
  private func filledOrder(_ client: RialtoClient, _ instrument: Dot) async throws -> OrderDetail {
    try await client.accepted(.limit(instrument, .sell, 5_000, 2))
    let taker = try await client.accepted(.limit(instrument, .buy, 5_000, 2))
    return try await client.order(taker.dot, is: .filled)
  }

  @Test func aNodeThatKeepsLittleAsksAnotherOrSaysSo() async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      let instrument = try await cluster.defineInstrument()
      var client = try await cluster.connect("n1")
      let old = try await filledOrder(client, instrument)
      let resting = try await client.accepted(.limit(instrument, .buy, 1, 1))
      try await trade(client, instrument) { $0.historySinceMilliseconds ?? 0 > resting.stamp.milliseconds }
      let other = try await cluster.connect("n2")
      let whole = try await [client, other].expectAgreement()
      #expect(try await other.status().historySinceMilliseconds == 0 && whole.wantsHistory == false)
      #expect(try await client.order(.dot(old.dot), level: .final).fills.count == 1)

      try await cluster.stop("n1")
      try await cluster.stop("n2")
      let file = try NodeFile(cluster.directory("n1"), genesis: cluster.genesis)
      let report = try Verification.run(file)
      #expect(report.isSound, "\(report.damages)")
      #expect(try file.store.order(old.dot) == nil && file.store.order(resting.dot)?.stamp == resting.stamp)
      file.store.close()

      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      client = try await cluster.connect("n1")
      #expect(try await client.status().tradesHash == whole.tradesHash)
      try await eventually("n1 says what it lacks") {
        do { _ = try await client.order(.dot(old.dot)) } catch { return "\(error)".contains("history begins at") }
        return false
      }
    }
  }

  @Test func answersAboutADroppedOrderSayWhy() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let old = try await client.accepted(.limit(instrument, .sell, 5_000, 2))
      try await cluster.withGateway(at: "n1") { trader in
        let placed = try await trader.place("BUY", 2, at: nil, as: 7, "&newClientOrderId=once")
        #expect(placed.status == 200, "\(placed)")
      }
      let ended = nowMilliseconds()
      try await trade(client, instrument) { $0.historySinceMilliseconds ?? 0 > ended + 1_000 }
      // Memory has the newest ended orders.
      try await cluster.stop("n1")
      try await cluster.start("n1", snapshotSeconds: 1, configure: { $0.keepMilliseconds = 2_000 })
      try await cluster.withGateway(at: "n1") { trader in
        let again = try await trader.place("BUY", 2, at: nil, as: 7, "&newClientOrderId=once")
        #expect(again["code"] == "-2010" && again["msg"].contains("history begins at"), "\(again)")
      }
      let explained = try await rialto("explain", old.dot.description, "--to", cluster.address("n1").description)
      #expect(explained.errors.contains("--keep") && !explained.errors.contains("--account 1"), "\(explained)")
    }
  }

  @Test func historyOutlivesTheMemberThatWroteIt() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let instrument = try await cluster.defineInstrument()
      var first = try await cluster.connect("n1")
      let old = try await filledOrder(first, instrument)
      try await trade(first, instrument) { $0.logBase.first ?? 0 > 50 }
      // It would still send the entries that it has in memory.
      try await cluster.stop("n1")
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1)
      try await eventually("n2 has the history") { cluster.log.contains("this node's history is complete") }
      #expect(cluster.log.contains("starting from snapshot"))
      first = try await cluster.connect("n1")
      let second = try await cluster.connect("n2")
      try await eventually("n2 is a member") { try await second.status().ready }
      _ = try await [first, second].expectAgreement()
      let expected = try await first.order(.dot(old.dot), level: .final)

      try await cluster.stop("n1")
      #expect(try await second.order(.dot(old.dot), level: .final) == expected)
      let status = try await second.status()
      #expect(status.historySinceMilliseconds == 0 && status.wantsHistory == false)
      try await cluster.stop("n2")
      let report = try Verification.run(try NodeFile(cluster.directory("n2"), genesis: cluster.genesis))
      #expect(report.isSound, "\(report.damages)")
    }
  }
}
