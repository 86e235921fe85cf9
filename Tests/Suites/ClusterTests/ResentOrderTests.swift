import RialtoClient
import TestSupport
import Testing

/// Requests that arrive again after the book has evicted their client order ids.
@Suite(.takesTurns, .endsIfItHangs) struct ResentOrderTests {
  private let symbol = "symbol=\(TestCluster.symbol)"

  private func buy(_ id: String, quantity: Int = 1) -> String {
    "\(symbol)&side=BUY&type=LIMIT&timeInForce=GTC&price=10&quantity=\(quantity)&newClientOrderId=\(id)"
  }

  private func fixBuy(_ id: String, at time: String) -> String {
    "11=\(id)|55=\(TestCluster.symbol)|54=1|38=1|40=2|44=10|60=\(time)"
  }

  /// Pushes the ids of account 1 out of the shared table, and out of the account's own.
  private func evictIDs(_ instrument: Dot, _ client: RialtoClient) async throws {
    let orders = (1...UInt64(300)).map { id in
      EngineCommand.order(
        Order(
          instrument: instrument, account: client.account, side: .buy, timeInForce: .immediateOrCancel, priceTicks: 1,
          quantityLots: 1, clientOrderID: ClientOrderID(id), clientTimeMilliseconds: nowMilliseconds()))
    }
    _ = try await client.submit(orders)
    _ = try await [client].rested()
  }

  /// Each of the account's bids fills at once. The gateway's client signs one time throughout.
  private func withSmallTable(
    _ count: Int = 1,
    _ body: (TestCluster, HTTPTrader, _ fix: Address, _ evict: () async throws -> Void) async throws -> Void
  ) async throws {
    try await withCluster(count) { cluster in
      let instrument = try await cluster.startMarket()
      let client = try await cluster.connect("n1")
      try await client.done(.rememberIDs(atMost: 10))
      try await cluster.withOwnGateway(at: "n1", configure: { $0.fix = $0.listen }) { gateway, http in
        try #require(try await http.place("SELL", 100, at: 10, as: 2).status == 200)
        let trader = HTTPTrader(address: http.address, timestamp: nowMilliseconds())
        try await body(cluster, trader, try #require(await gateway.fixAddress)) {
          try await evictIDs(instrument, client)
        }
      }
    }
  }

  @Test func everyKindOfRequestTakesEffectOnce() async throws {
    try await withSmallTable { _, http, address, evict in
      let list =
        "\(symbol)&listClientOrderId=list&workingType=LIMIT&workingSide=BUY&workingPrice=10&workingQuantity=1"
        + "&workingTimeInForce=GTC&pendingType=MARKET&pendingSide=BUY&pendingQuantity=1"
      let replacement = buy("alone") + "&cancelReplaceMode=ALLOW_FAILURE&cancelOrigClientOrderId=none"
      let (socket, fix) = (try await SocketTrader(http.address, account: 1), try await FIXTrader.loggedOn(to: address))
      socket.timestamp = http.timestamp
      let made = FIXTrader.now
      func sendAll() async throws -> [String] {
        let order = try await http.ask("POST", "order", buy("plain"), as: 1)
        let placed = try await http.ask("POST", "orderList/oto", list, as: 1)
        #expect(order["status"] == "FILLED" && placed.status == 200, "\(order) \(placed)")
        #expect(try await http.ask("POST", "order/cancelReplace", replacement, as: 1).status == 409)
        #expect(try await socket.ask(("order.place", buy("socket"))) == [200])
        return [order["orderId"], placed["orderListId"]]
      }
      let first = try await sendAll()
      await fix.send("D", fixBuy("fix", at: made))
      try await eventually("the FIX order fills") { await fix.messages().contains { $0[11] == "fix" && $0[39] == "2" } }
      try await evict()

      #expect(try await sendAll() == first)
      await fix.send("D", fixBuy("fix", at: made))
      try await eventually("its status") { await fix.messages().contains { $0[11] == "fix" && $0[150] == "I" } }
      #expect(try await http.ask("POST", "order", buy("plain", quantity: 2), as: 1)["msg"] == "Duplicate order sent.")
      #expect(try await http.get("myTrades", as: 1).rows.count == 6)
    }
  }

  @Test func anOrderThatReplacesHaveRenamedTakesEffectOnce() async throws {
    try await withSmallTable { cluster, http, address, evict in
      let (fix, made) = (try await FIXTrader.loggedOn(to: address), FIXTrader.now)
      let original = fixBuy("first", at: made).replacing("44=10", with: "44=5")
      for (type, fields, id, status) in [
        ("D", original, "first", "0"),
        ("G", fixBuy("second", at: made).replacing("44=10", with: "44=6") + "|41=first", "second", "0"),
        ("G", fixBuy("third", at: made) + "|41=second", "third", "2"),
      ] {
        await fix.send(type, fields)
        try await eventually("the report") { await fix.messages().contains { $0[11] == id && $0[39] == status } }
      }
      try await evict()

      await fix.send("D", original)
      try await eventually("its status") { await fix.messages().contains { $0[150] == "I" && $0[39] == "2" } }
      let overHTTP = try await http.ask("POST", "order", buy("first").replacing("price=10", with: "price=5"), as: 1)
      #expect(overHTTP["status"] == "FILLED" && overHTTP["clientOrderId"] == "third", "\(overHTTP)")
      let client = try await cluster.connect("n1")
      #expect(try await client.finalOrder(.client(ClientOrderID("first")!))?.order.detail.status == .filled)
      #expect(try await client.openOrders(level: .final).isEmpty)
    }
  }

  @Test func aSlowClientsNewOrderIsPlacedBeforeItsCancel() async throws {
    try await withSmallTable { _, http, _, evict in
      try await evict()
      #expect(try await http.ask("POST", "order", buy("slow"), as: 1)["status"] == "FILLED")
      let socket = try await SocketTrader(http.address, account: 1)
      socket.timestamp = http.timestamp
      let bid = buy("rests").replacing("price=10", with: "price=5")
      let statuses = try await socket.ask(("order.place", bid), ("order.cancel", symbol + "&origClientOrderId=rests"))
      #expect(statuses == [200, 200])
    }
  }

  @Test func aNodeThatCannotTellPlacesNothing() async throws {
    try await withSmallTable(3) { cluster, http, _, evict in
      try await evict()
      try await cluster.partition([["n1"], ["n2", "n3"]])
      let reply = try await http.ask("POST", "order", buy("unsure"), as: 1)
      #expect(reply.status == 503 && reply["msg"].contains("may repeat"), "\(reply)")
      #expect(try await cluster.connect("n1").status().tentative == 0)
    }
  }
}
