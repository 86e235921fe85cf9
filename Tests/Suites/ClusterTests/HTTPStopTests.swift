import RialtoClient
import TestSupport
import Testing

@testable import Server

/// No HTTP request removes an account's stop order without saying so.
@Suite(.takesTurns, .endsIfItHangs) struct HTTPStopTests {
  /// A funded market with a last trade at 100 and an ask at 105. Account 7 has 2 A and 200 B.
  private struct Market {
    let http: HTTPTrader

    @discardableResult func send(
      _ request: String, _ query: String, as account: Int = 7
    ) async throws -> HTTPTrader.Reply {
      let words = request.split(separator: " ").map(String.init)
      return try await http.ask(words[0], words[1], "symbol=AB&finalWithin=10000&" + query, as: account)
    }

    func replace(_ id: String, by terms: String, mode: String = "STOP_ON_FAILURE") async throws -> HTTPTrader.Reply {
      try await send("POST order/cancelReplace", "cancelReplaceMode=\(mode)&cancelOrigClientOrderId=\(id)&\(terms)")
    }

    func admin(_ method: String, _ path: String, _ query: String) async throws {
      let reply = try await http.ask(method, "/rialto/v1/" + path, query, as: 0)
      try #require(reply.status == 200, "\(reply)")
    }

    func open() async throws -> [String] { try await http.ask("GET", "openOrders", as: 7).column("clientOrderId") }
  }

  private func stop(_ id: String, at price: Int = 90, lots: Int = 2) -> String {
    "side=SELL&type=STOP_LOSS&quantity=\(lots)&stopPrice=\(price)&newClientOrderId=\(id)"
  }

  private func withMarket(_ body: (Market) async throws -> Void) async throws {
    try await withCluster(1) { cluster in
      try await cluster.startMarket()
      try await cluster.withGateway(at: "n1", configure: { ($0.checksFunds, $0.credit) = (true, 200) }) { http in
        let market = Market(http: http)
        try await market.admin("POST", "instruments", "symbol=A-B&tick=1&lot=1&funded=true&minNotional=50")
        for (account, amount, asset) in [(7, 2, "A"), (7, 200, "B"), (8, 9, "A"), (8, 900, "B")] {
          let terms = "id=\(asset)\(account)&asset=\(asset)&amount=\(amount)&account=\(account)"
          try await market.admin("POST", "transfers", "type=DEPOSIT&" + terms)
        }
        for terms in ["SELL&price=100", "BUY&price=100", "SELL&price=105"] {
          try await market.send("POST order", "type=LIMIT&timeInForce=GTC&quantity=1&side=" + terms, as: 8)
        }
        try await body(market)
      }
    }
  }

  @Test func aReplacementThatIsBoundToFailCancelsNothing() async throws {
    try await withMarket { market in
      try await market.send("POST order", stop("first"))
      #expect(try await market.replace("first", by: stop("second")).status == 200)
      try await market.admin("PUT", "account", "account=7&maxOpenOrders=1&maxUnbackedOrders=0")
      for (terms, words) in [
        (stop("second"), "Duplicate"), (stop("second", at: 95), "Duplicate"), (stop("first"), "Duplicate"),
        (stop("new", lots: 3), "insufficient balance"), (stop("new", at: 20), "NOTIONAL"),
        (stop("new", at: 100), "trigger immediately"), ("side=BUY&type=LIMIT_MAKER&quantity=1&price=105", "match"),
        ("side=BUY&type=STOP_LOSS&quantity=1&stopPrice=120", "MAX_NUM_ALGO_ORDERS"),
      ] {
        let reply = try await market.replace("second", by: terms, mode: "ALLOW_FAILURE")
        #expect(reply.status == 400 && reply["msg"].contains(words), "\(terms): \(reply)")
        try #require(try await market.open() == ["second"])
      }
      // The refusals have not taken the id.
      let moved = try await market.replace("second", by: stop("new"))
      #expect(moved.status == 200 && moved.warning == nil, "\(moved)")

      let resent = try await market.replace("second", by: stop("new"))
      #expect(resent["code"] == "-2022" && resent.warning?.contains("has this 'newClientOrderId'") == true)
      #expect(try await market.replace("second", by: stop("new"), mode: "ALLOW_FAILURE").status == 409)
      #expect(try await market.replace("first", by: stop("second"), mode: "ALLOW_FAILURE")["code"] == "-2022")
      #expect(try await market.open() == ["new"])
    }
  }

  @Test func aReplacementThatFindsNoBuyerNamesTheLostStop() async throws {
    try await withMarket { market in
      let old = try await market.send("POST order", stop("first"))["orderId"]
      let reply = try await market.replace("first", by: "side=SELL&type=MARKET&quantity=2")
      #expect(reply.warning?.contains("stop \(old) is not open") == true, "\(reply)")
    }
  }

  @Test func aStopOutlastsAShortWaitAndANodeWithoutAMajority() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startMarket()
      try await cluster.withGateway(at: "n1") { http in
        let (market, symbol) = (Market(http: http), "symbol=\(TestCluster.symbol)&")
        func replace(_ old: String, by new: String) async throws -> HTTPTrader.Reply {
          let terms = "finalWithin=0&cancelReplaceMode=STOP_ON_FAILURE&cancelOrigClientOrderId=\(old)&"
          return try await http.ask("POST", "order/cancelReplace", symbol + terms + stop(new), as: 7)
        }
        _ = try await http.ask("POST", "order", symbol + stop("first"), as: 7)
        try #require(try await replace("first", by: "second").status == 200)
        _ = try await http.place("BUY", 1, at: 5, as: 7, "&newClientOrderId=plain")

        try await cluster.partition([["n1"], ["n2"]])
        // The replacement takes effect once the partition has ended.
        let unknown = try await replace("plain", by: "fourth")
        #expect(unknown.status == 504 && unknown.warning?.contains("Send it again with the same") == true, "\(unknown)")
        try await cluster.partition([])
        try await eventually("only stops are open") { try await market.open() == ["second", "fourth"] }
      }
    }
  }

  @Test func aReplacementMayUseTheCreditThatItsCancelFrees() async throws {
    try await withMarket { market in
      let old = try await market.http.place("SELL", 150, at: 9, as: 9)["orderId"]
      let terms = "symbol=\(TestCluster.symbol)&cancelReplaceMode=STOP_ON_FAILURE&cancelOrderId=\(old)&"
      for (lots, status) in [(201, 400), (200, 200)] {
        let reply = try await market.http.ask("POST", "order/cancelReplace", terms + stop("s", lots: lots), as: 9)
        #expect(reply.status == status, "\(reply)")
      }
    }
  }

  /// 200 B buy the ask at 105, but not the next one too.
  @Test func aMarketBuyThatTheBalanceDoesNotCoverIsRefused() async throws {
    try await withMarket { market in
      try await market.send("POST order", "type=LIMIT&timeInForce=GTC&quantity=1&side=SELL&price=106", as: 8)
      try await market.send("POST order", stop("first"))
      let buy = "side=BUY&type=MARKET&quantity="
      #expect(try await market.send("POST order/test", buy + "2").warning?.contains("does not cover") == true)
      for reply in [try await market.send("POST order", buy + "2"), try await market.replace("first", by: buy + "2")] {
        #expect(reply.status == 400 && reply["code"] == "-2010" && reply["msg"].contains("insufficient"), "\(reply)")
      }
      #expect(try await market.open() == ["first"])
      #expect(try await market.send("POST order", buy + "1")["status"] == "FILLED")
    }
  }

  @Test func aTestOrderMeetsTheBooksChecksButNeedsNoMoney() async throws {
    try await withMarket { market in
      let poor = try await market.send("POST order/test", stop("s", lots: 3))
      #expect(poor.description == "{}" && poor.warning?.contains("does not cover") == true)
      try await market.admin("PUT", "instruments", "symbol=AB&minNotional=101")
      for terms in ["side=BUY&type=LIMIT_MAKER&price=105", "side=SELL&type=STOP_LOSS&trailingDelta=100"] {
        let test = try await market.send("POST order/test", terms + "&quantity=1")
        let real = try await market.send("POST order", terms + "&quantity=1")
        #expect(test.status == 400 && test.description == real.description)
      }
    }
  }

  @Test func anAnswerNamesTheStopThatIsMissing() async throws {
    try await withMarket { market in
      func expect(_ reply: HTTPTrader.Reply, _ ending: String) {
        #expect(reply.status == 200 && reply.warning?.contains("is not open: it is \(ending)") == true, "\(reply)")
        #expect(reply.description.contains(#""status":"\#(ending)""#))
      }
      for _ in 0..<2 {
        let waiting = try await market.send("POST order", stop("s"))
        #expect(waiting.warning == nil && waiting["status"] == "")
      }
      try await market.send("DELETE order", "origClientOrderId=s")
      for type in ["ACK", "RESULT", "FULL"] {
        expect(try await market.send("POST order", stop("s") + "&newOrderRespType=" + type), "CANCELED")
        expect(try await market.send("POST order", stop(type, at: 100) + "&newOrderRespType=" + type), "EXPIRED")
      }

      let oco = "side=SELL&quantity=2&price=120&stopPrice=90&limitClientOrderId=target&listClientOrderId=pair"
      #expect(try await market.send("POST order/oco", oco).warning == nil)
      expect(try await market.replace("target", by: "side=SELL&type=LIMIT_MAKER&quantity=2&price=130"), "CANCELED")
      expect(try await market.send("POST order/oco", oco + "&newOrderRespType=ACK"), "CANCELED")

      let bracket =
        "workingType=LIMIT&workingSide=BUY&workingPrice=105&workingQuantity=1&workingTimeInForce=GTC&pendingSide=SELL"
        + "&pendingQuantity=1&pendingType=STOP_LOSS&pendingStopPrice=110&newOrderRespType=ACK"
      expect(try await market.send("POST orderList/oto", bracket), "EXPIRED")
    }
  }

  @Test func theLibraryNamesItToo() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1", account: 7)
      let entry = Order(instrument: instrument, account: client.account, side: .buy, priceTicks: 100, quantityLots: 2)
      var exit = entry
      (exit.side, exit.type, exit.stopPriceTicks) = (.sell, .stopLimit, 90)
      var list = OrderList.oto(entry, then: exit)
      (list.clientID, list.clientTimeMilliseconds) = (ClientOrderID(1), try await client.clock().nowMilliseconds)
      let first = try await client.execute(list)
      #expect(first.missingStops == [])
      let amend = Amend(account: client.account, target: .dot(first.orders[1]), priceTicks: nil, quantityLots: 1)
      _ = try await client.execute(.amend(amend))
      #expect(try await client.execute(list).missingStops?.map(\.order.quantityLots) == [1])
      _ = try await client.execute(.cancel(Cancel(account: client.account, target: .dot(first.list))))
      #expect(try await client.execute(list).missingStops?.map(\.order.status) == [.cancelled])
    }
  }
}
