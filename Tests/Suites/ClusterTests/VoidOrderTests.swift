import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

/// The orders that a node accepted during a partition, after the node has reconnected but is still not a writer.
@Suite(.takesTurns, .endsIfItHangs) struct VoidOrderTests {
  /// Runs three nodes, of which the third is cut off, and stays no writer once the partition heals.
  private func withThirdCutOff(
    _ body: (TestCluster, _ instrument: Dot, _ before: Dot) async throws -> Void
  )
    async throws
  {
    try await withCluster(3) { cluster in
      for name in cluster.names {
        try await cluster.start(
          name, peers: name == "n1" ? [] : ["n1"], configure: { $0.writers.probationMicroseconds = 600_000_000 })
      }
      let instrument = try await cluster.defineInstrument()
      try await expectWriters(cluster, cluster.names)
      let third = try await cluster.connect("n3")
      let before = try await third.accepted(.limit(instrument, .buy, 7, 1))
      try await third.waitUntilFinal(before, timeoutMilliseconds: 60_000)
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await expectWriters(cluster, ["n1", "n2"])
      try await body(cluster, instrument, before.dot)
      #expect(try await cluster.connect("n1").status().writers.sorted() == ["n1", "n2"])
    }
  }

  @Test func anAcceptedStopLossIsRejectedAtEveryNodeAndOnTheStream() async throws {
    try await withThirdCutOff { cluster, instrument, _ in
      let third = try await cluster.connect("n3")
      let updates = try await third.accountUpdates()
      let stop = Order(
        instrument: instrument, account: AccountID(1), side: .sell, type: .stop, priceTicks: 0, quantityLots: 1,
        stopPriceTicks: 5, clientOrderID: ClientOrderID("stop")!, clientTimeMilliseconds: UInt64(nowMilliseconds()))
      let void = try await third.accepted(.order(stop)).dot
      try await cluster.partition([])
      var reported: [AccountEvent] = []
      for try await case .entries(let entries) in updates {
        reported = entries.flatMap(\.events).filter { $0.order.dot == void }
        if !reported.isEmpty { break }
      }
      #expect(reported.map(\.order.detail.rejectCause) == [.sealed])
      for name in cluster.names {
        try await cluster.connect(name).order(void, is: .rejected)
      }
      try await cluster.withGateway(at: "n1") { http in
        for query in ["orderId=\(void.orderNumber)", "origClientOrderId=stop"] {
          let order = try await http.get("order", query, as: 1)
          #expect(order["status"] == "REJECTED" && order["orderId"] == "\(void.orderNumber)", "\(order)")
        }
        #expect(try await http.get("allOrders", as: 1).column("status") == ["NEW", "REJECTED"])
      }
    }
  }

  @Test func aNodeCountsTheTentativeAnswersAndCorrectionsThatItSends() async throws {
    try await withThirdCutOff { cluster, instrument, _ in
      let reported = UpdateRecorder()
      let third = try await cluster.connect("n3", onUpdates: reported.record)
      let before = try await third.status()
      let stop = Order(
        instrument: instrument, account: AccountID(1), side: .sell, type: .stop, priceTicks: 0, quantityLots: 1,
        stopPriceTicks: 5)
      let void = try await third.accepted(.order(stop)).dot
      try await eventually("a tentative answer") { !reported.all(of: void).isEmpty }
      try await cluster.partition([])
      try await reported.rejection(of: void, for: .sealed)
      try await eventually("the final answer") { reported.all(of: void).contains { $0.flags.contains(.final) } }
      let tentative = UInt64(reported.all(of: void).count { !$0.flags.contains(.final) })
      #expect(reported.all(of: void).filter { $0.flags.contains(.correction) }.count == 1)
      let after = try await third.status()
      #expect(after.condition.tentativeAnswers == before.condition.tentativeAnswers + tentative)
      #expect(before.correctedAnswers == 0 && after.correctedAnswers == 1)
      #expect(after.condition.correctionDelays.sumMicroseconds > 0)
    }
  }

  @Test func aResubmittedOrderIsCancelledOverHTTPByItsFormerID() async throws {
    try await withThirdCutOff { cluster, instrument, _ in
      let placed = ClientOrderID("placed")!
      let void = try await cluster.connect("n3").accepted(.limit(instrument, .buy, 6, 1, id: placed)).dot
      try await cluster.partition([])
      let first = try await cluster.connect("n1")
      try await first.order(void, is: .open)
      var amend = Amend(account: AccountID(1), target: .client(placed), priceTicks: nil, quantityLots: nil)
      amend.newClientOrderID = ClientOrderID("second")!
      try await first.done(.amend(amend))
      try await cluster.withGateway(at: "n1") { http in
        let query = "symbol=\(TestCluster.symbol)&finalWithin=10000&origClientOrderId=placed"
        let order = try await http.ask("DELETE", "order", query, as: 1)
        #expect(order["status"] == "CANCELED" && order["orderId"] == "\(void.orderNumber)", "\(order)")
      }
    }
  }

  @Test func aVoidListIsSealedUnlessItWasPlacedElsewhere() async throws {
    try await withThirdCutOff { cluster, instrument, _ in
      let reported = UpdateRecorder()
      let third = try await cluster.connect("n3", onUpdates: reported.record)
      let (lost, moved) = (OrderList.protecting(instrument, id: "lost"), OrderList.protecting(instrument, id: "moved"))
      let (lostID, movedID) = try await (third.accepted(lost).dot, third.accepted(moved).dot)
      let first = try await cluster.connect("n1").placed(moved)
      try await cluster.partition([])
      for entry in [lostID] + lost.orderIDs(inList: lostID) { try await reported.rejection(of: entry, for: .sealed) }
      for (entry, original) in zip([movedID] + moved.orderIDs(inList: movedID), [first.list] + first.orders) {
        #expect(try await reported.rejection(of: entry, for: .repeated).other == original)
      }
      let second = try await cluster.connect("n2")
      for order in lost.orderIDs(inList: lostID) { try await second.order(order, is: .rejected) }
      #expect(try await second.openOrders().filter { !$0.list.isNone }.map(\.dot) == first.orders)
      #expect(try await !second.placed(lost).isRepeat, "a sealed list leaves its client id free")
    }
  }

  @Test func voidCancelsTakeEffectBeforeVoidOrdersCanTrade() async throws {
    try await withThirdCutOff { cluster, instrument, before in
      let third = try await cluster.connect("n3")
      let crossing = try await third.accepted(.limit(instrument, .buy, 9, 1))
      let kept = try await third.accepted(.limit(instrument, .buy, 6, 1)).dot
      for target in [before, crossing.dot] {
        try await third.accepted(.cancel(Cancel(account: AccountID(1), target: .dot(target))))
      }
      let seller = try await cluster.connect("n1", account: 2)
      let ask = try await seller.accepted(.limit(instrument, .sell, 9, 1, account: 2)).dot
      try await cluster.partition([])
      let first = try await cluster.connect("n1")
      try await first.order(kept, is: .open)
      for cancelled in [before, crossing.dot] { try await first.order(cancelled, is: .cancelled) }
      try await seller.order(ask, is: .open)
    }
  }

  @Test(arguments: ["n1", "n3"]) func aVoidOrderDoesNotEscapeALaterCancelAll(at name: String) async throws {
    try await withThirdCutOff { cluster, instrument, _ in
      let void = try await cluster.connect("n3").accepted(.limit(instrument, .buy, 6, 1))
      try await eventually("the order's millisecond is over") { UInt64(nowMilliseconds()) > void.stamp.milliseconds }
      try await cluster.connect(name).accepted(.cancelAll(CancelAll(account: AccountID(1))))
      try await cluster.partition([])
      let detail = try await cluster.connect("n2").order(void.dot, is: .cancelled)
      #expect(detail.cancelCause == .cancelAll)
    }
  }
}
