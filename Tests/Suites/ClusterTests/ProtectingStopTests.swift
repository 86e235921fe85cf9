import RialtoClient
import TestSupport
import Testing

/// A bracket's stop at a real node, as its owner sees it over HTTP.
@Suite(.takesTurns, .endsIfItHangs) struct ProtectingStopTests {
  @Test func aStopOutlivesTheFeeAndTheBand() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      var change = InstrumentChange(instrument: try await client.openMarket())
      change.terms.setBands(width: try Multiplier(decimal: "0.05"))
      try await client.done(.transfer(Transfer(.deposit, 20_000, of: 3, id: "third")))
      try await cluster.withGateway(at: "n1") { http in
        let bracket =
          "symbol=\(TestCluster.symbol)&workingType=LIMIT&workingSide=BUY&workingPrice=100&workingQuantity=100"
          + "&workingTimeInForce=GTC&pendingSide=SELL&pendingQuantity=100&pendingAboveType=LIMIT_MAKER"
          + "&pendingAbovePrice=110&pendingBelowType=STOP_LOSS&pendingBelowStopPrice=96&listClientOrderId=b"
        let placed = try await http.ask("POST", "orderList/otoco", bracket + "&finalWithin=10000", as: 1)
        try await http.place("BUY", 1, at: 80, as: 3)
        try await client.done(.change(change))
        try await http.place("SELL", 100, at: 100, as: 2)
        #expect(try await http.get("openOrders", as: 1).column("origQty") == ["99", "99"])

        try await http.place("BUY", 1, at: 96, as: 3)
        try await http.place("SELL", 1, at: 96, as: 2)
        let open = try await http.get("openOrders", as: 1)
        #expect(open.column("type") == ["STOP_LOSS"] && open.column("price") == ["92"], "\(open)")
        let again = try await http.ask("POST", "orderList/otoco", bracket + "&finalWithin=0", as: 1)
        #expect(again["orderListId"] == placed["orderListId"], "\(again)")
        #expect(try await client.auditFunds().isConserved)

        try await http.place("BUY", 99, at: 95, as: 3)
        let all = try await http.get("allOrders", as: 1)
        #expect(all.column("status") == ["FILLED", "FILLED", "EXPIRED"], "\(all)")
      }
    }
  }
}
