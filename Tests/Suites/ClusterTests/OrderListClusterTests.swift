import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server

/// Lists and trailing stops at real nodes.
@Suite(.takesTurns, .endsIfItHangs) struct OrderListClusterTests {
  private func withMarket(_ nodes: Int, _ body: (TestCluster, Dot) async throws -> Void) async throws {
    try await withCluster(nodes) { cluster in
      try await cluster.startAll()
      try await expectWriters(cluster, cluster.names)
      try await body(cluster, cluster.defineInstrument())
    }
  }

  @Test func anOCOSentToThreeNodesWorksOnceWhenItsClientAndNodeAreGone() async throws {
    try await withMarket(3) { cluster, instrument in
      let list = OrderList.protecting(instrument, id: "exit")
      var tasks: [Task<ListOutcome, any Error>] = []
      for name in cluster.names {
        let client = try await cluster.connect(name)
        tasks.append(Task { try await client.placed(list) })
      }
      var outcomes: [ListOutcome] = []
      for task in tasks { outcomes.append(try await task.value) }
      #expect(outcomes.count(where: \.isRepeat) == 2 && Set(outcomes.map(\.orders)).count == 1)

      let home = try #require(outcomes.firstIndex { !$0.isRepeat })
      try await cluster.stop(cluster.names[home])
      let other = cluster.names[(home + 1) % 3]
      let buyer = try await cluster.connect(other, account: 2)
      try await buyer.settled(.limit(instrument, .buy, 90, 20, account: 2))
      try await cluster.connect(other, account: 3).settled(.limit(instrument, .sell, 90, 1, account: 3))
      let (owner, orders) = (try await cluster.connect(other), outcomes[home].orders)
      #expect(try await owner.order(orders[0], is: .cancelled).cancelCause == .otherLeg)
      #expect(try await owner.order(orders[1], is: .filled).list == outcomes[home].list)
      #expect(try await owner.openOrders().isEmpty)
    }
  }

  @Test func aNodeRefusesPartOfAList() async throws {
    try await withMarket(1) { cluster, instrument in
      let (raw, list) = (try await cluster.rawClient(to: "n1"), OrderList.protecting(instrument, account: 9).commands)
      for (first, part) in [(1, list[..<2]), (3, list[2...])] as [(UInt64, ArraySlice<EngineCommand>)] {
        raw.send(.submit(SubmitRequest(firstRequest: first, commands: Array(part))))
        let run = try await raw.find("a refusal") { frame -> RefusedRun? in
          if case .refused(let run) = try Response.decode(frame) { run } else { nil }
        }
        #expect(run == RefusedRun(firstRequest: first, count: part.count, refusal: .partOfList))
      }
      #expect(try await cluster.connect("n1").status().orders == 0)
    }
  }

  /// Account 1 buys at 100. That releases a limit order, and a trailing stop that has no stop price.
  private func withReleasedBracket(
    _ body: (RialtoClient, ListOutcome, [AccountEntry]) async throws -> Void
  ) async throws {
    try await withMarket(1) { cluster, instrument in
      let client = try await cluster.connect("n1")
      let updates = try await client.accountUpdates()
      var legs = OrderList.protecting(instrument).orders
      (legs[1].stopPriceTicks, legs[1].protection.trailingBasisPoints) = (0, 500)
      let working = Order(instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 5)
      let outcome = try await client.placed(.otoco(working, then: legs[0], or: legs[1]))
      let fill = try await cluster.connect("n1", account: 2).settled(.limit(instrument, .sell, 100, 5, account: 2))
      var reported: [AccountEntry] = []
      for try await case .entries(let entries) in updates {
        reported += entries.filter { !$0.events.isEmpty }
        if entries.contains(where: { $0.entry == fill.dot }) { break }
      }
      try await body(client, outcome, reported)
    }
  }

  private func words(_ entries: [AccountEntry], _ outcome: ListOutcome) -> [String] {
    entries.flatMap(\.events).map { event in
      let kind = event.isRelease ? "released" : event.beginsTracking ? "tracking" : "\(event.kind)"
      let detail = event.order.detail
      let state = detail.isHeld ? " held" : detail.isWaiting ? " waiting" : ""
      return "\(outcome.orders.firstIndex(of: detail.dot) ?? -1) \(kind)\(state)"
    }
  }

  @Test func anAccountHearsOfReleaseAndTracking() async throws {
    try await withReleasedBracket { client, outcome, reported in
      #expect(
        words(reported, outcome) == [
          "0 placed", "1 placed held", "2 placed held", "0 traded", "1 released", "2 released waiting",
          "2 tracking waiting",
        ])
      #expect(
        reported[0].entry == outcome.list
          && reported.flatMap(\.events).allSatisfy { $0.order.detail.list == outcome.list })
      let stop = try await client.order(.dot(outcome.orders[2]))
      #expect(stop.protection.trailingBasisPoints == 500 && stop.trackingStamp == reported[1].stamp)
    }
  }
}
