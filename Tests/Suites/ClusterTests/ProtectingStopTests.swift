import RialtoClient
import TestSupport
import Testing

/// Stops at real nodes.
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

  @Test func oneOrderMakesAllStopsTradeOnEveryNode() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let (client, seller) = (try await cluster.connect("n1"), try await cluster.connect("n1", account: 2))
      let (instrument, count) = (try await client.openMarket(dollars: 1_000_000), 203)
      func order(_ side: Side, _ ticks: Int64, lots: Int64 = 1) -> Order {
        let account = AccountID(side == .buy ? 1 : 2)
        return Order(instrument: instrument, account: account, side: side, priceTicks: ticks, quantityLots: lots)
      }
      try await client.settled(.order(order(.buy, 100)))
      try await seller.settled(.order(order(.sell, 100)))
      let stops = (0..<count).map { number -> EngineCommand in
        var stop = order(.sell, 0)
        stop.type = .stop
        if number % 2 == 0 { stop.stopPriceTicks = 90 } else { stop.protection.trailingBasisPoints = 500 }
        return .order(stop)
      }
      _ = try await seller.submit(stops)
      try await client.settled(.order(order(.buy, 50, lots: 500)))
      try await eventually("no stop has traded") { try await client.status().fills == 1 }
      try await seller.settled(.order(order(.sell, 50)))
      let clients = try await [client, cluster.connect("n2"), cluster.connect("n3")]
      for node in clients {
        try await eventually("all stops have traded") { try await node.status().fills == count + 2 }
      }
      _ = try await clients.expectAgreement()
      #expect(try await seller.funds().balances.allSatisfy { $0.locked == .zero })
      #expect(try await client.auditFunds().isConserved)
    }
  }
}
