import RialtoClient
import TestSupport
import Testing

/// Money over HTTP, through the gateways of two nodes.
@Suite(.takesTurns, .endsIfItHangs) struct HTTPMoneyTests {
  private static let transfers = "/rialto/v1/transfers"
  private static let instruments = "/rialto/v1/instruments"

  /// The test cluster's instrument is not funded; `ETH-USD` is, and account 7 has 1,000 USD and account 8 has 10 ETH.
  private func withMarket(_ body: (_ first: HTTPTrader, _ second: HTTPTrader) async throws -> Void) async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1")
      try await cluster.start("n2", peers: ["n1"])
      try await cluster.waitForMembers(cluster.names, at: "n2")
      _ = try await cluster.defineInstrument()
      try await cluster.withGateway(at: "n1", configure: { ($0.checksFunds, $0.credit) = (true, 50) }) { first in
        try await cluster.withGateway(at: "n2") { second in
          let terms = "symbol=ETH-USD&tick=0.01&lot=0.001&funded=true&makerFee=0.001&takerFee=0.002&minNotional=5"
          #expect(try await first.ask("POST", Self.instruments, terms, as: 7).status == 401)
          #expect(try await first.ask("POST", Self.instruments, terms, as: 0)["name"] == "ETHUSD")
          for deposit in ["id=a&account=7&asset=USD&amount=1000", "id=b&account=8&asset=ETH&amount=10"] {
            for http in [first, second] {
              #expect(try await http.ask("POST", Self.transfers, "type=DEPOSIT&" + deposit, as: 0)["status"] == "DONE")
            }
          }
          try await body(first, second)
        }
      }
    }
  }

  private func order(_ http: HTTPTrader, _ terms: String, as account: Int) async throws -> HTTPTrader.Reply {
    try await http.ask("POST", "order", "symbol=ETHUSD&finalWithin=10000&" + terms, as: account)
  }

  private func limit(_ side: String, _ quantity: String, at price: Int) -> String {
    "type=LIMIT&timeInForce=GTC&side=\(side)&quantity=\(quantity)&price=\(price)"
  }

  @Test func ordersSpendTheLedgerAndPayFees() async throws {
    try await withMarket { first, second in
      #expect(try await order(second, limit("SELL", "10", at: 100) + "&newClientOrderId=s", as: 8)["status"] == "NEW")
      let dust = "symbol=ETHUSD&origClientOrderId=s&newQty=0.049&finalWithin=10000"
      #expect(try await second.ask("PUT", "order/amend/keepPriority", dust, as: 8)["msg"] == "Filter failure: NOTIONAL")
      #expect(try await order(first, limit("BUY", "11", at: 100), as: 7)["code"] == "-2010")
      #expect(try await order(first, limit("BUY", "0.01", at: 100), as: 7)["msg"] == "Filter failure: NOTIONAL")
      // It costs more than the gateway's credit, which funded instruments ignore.
      let bought = try await order(first, "type=MARKET&side=BUY&quoteOrderQty=500.05", as: 7)
      #expect([bought["status"], bought["origQty"], bought["origQuoteOrderQty"]] == ["FILLED", "5.000", "500.05000"])
      #expect(bought.description.contains(#""commission":"0.010","commissionAsset":"ETH""#), "\(bought)")
      let account = try await first.ask("GET", "account", as: 7)
      #expect(account.balance("USD") == 500 && account.balance("ETH") == 4.99, "\(account)")
      #expect(try await first.ask("GET", "myTrades", "symbol=ETHUSD", as: 8).column("commission") == ["0.50000"])
      #expect(try await first.ask("GET", "account", as: 9).balance("USD") == 0)
      #expect(try await first.ask("GET", "account", as: 9).balance("BTC") == 50)

      let payment = "type=PAYMENT&id=p&toAccount=9&asset=USD&amount="
      #expect(try await first.ask("POST", Self.transfers, payment + "501", as: 7)["code"] == "-2010")
      #expect(try await second.ask("POST", Self.transfers, payment + "1", as: 7)["code"] == "-2010")
      #expect(try await first.ask("GET", Self.transfers, "type=PAYMENT&id=p", as: 7)["amount"] == "501")
      #expect(try await first.ask("GET", Self.transfers, "type=DEPOSIT&id=a", as: 8).status == 404)
      #expect(try await first.ask("GET", Self.transfers, "account=7", as: 8).status == 401)
      #expect(try await first.ask("GET", "/rialto/v1/audit", as: 0).description.contains(#""conserved":true,"assets""#))

      #expect(try await second.ask("POST", "/rialto/v1/cancelAfter", "timeout=1", as: 8).status == 200)
      try await eventually("the cancel-after has fired") {
        try await second.ask("GET", "allOrders", "symbol=ETHUSD", as: 8).column("status") == ["CANCELED"]
      }
    }
  }

  @Test func anotherGatewayShowsAChangedAndARedefinedInstrument() async throws {
    try await withMarket { first, second in
      func expectAtSecond(_ text: String) async throws {
        try await eventually("the second gateway shows \(text)") {
          try await second.ask("GET", "exchangeInfo", "symbol=ETHUSD").description.contains(text)
        }
      }
      func set(_ status: String) async throws {
        #expect(
          try await first.ask("PUT", Self.instruments, "symbol=ETHUSD&status=\(status)", as: 0)["status"] == status)
      }
      _ = try await order(first, limit("SELL", "1", at: 101), as: 8)
      let filled = try await order(second, limit("BUY", "1", at: 101), as: 7)
      let resting = try await order(second, limit("BUY", "1", at: 100), as: 7)
      try await set("CANCEL_ONLY")
      try await expectAtSecond(#""status":"HALT""#)
      for status in ["HALT", "CANCEL_ONLY"] {
        let listed = try await second.ask("GET", "exchangeInfo", "symbolStatus=\(status)")
        #expect(listed.column("symbol", in: "symbols") == ["ETHUSD"], "\(listed)")
      }
      #expect(try await order(second, limit("BUY", "1", at: 100), as: 7)["msg"] == "Market is closed.")
      try await set("DELISTED")
      try await expectAtSecond(#""status":"BREAK""#)
      let ended = try await second.ask("GET", "order", "symbol=ETHUSD&orderId=\(resting["orderId"])", as: 7)
      #expect(ended["status"] == "EXPIRED" && ended["expiryReason"] == "EXCHANGE_CANCELED", "\(ended)")

      #expect(
        try await first.ask("POST", Self.instruments, "symbol=ETH-USD&tick=5&lot=1&funded=true", as: 0).status == 200)
      try await expectAtSecond(#""tickSize":"5""#)
      #expect(try await order(second, limit("BUY", "2", at: 100), as: 7)["price"] == "100")
      #expect(try await second.ask("GET", "depth", "symbol=ETHUSD").description.contains(#""bids":[["100","2"]]"#))
      let old = "symbol=ETHUSD&orderId=\(filled["orderId"])"
      let shown = try await second.ask("GET", "order", old, as: 7)
      #expect(shown["status"] == "FILLED" && shown["price"] == filled["price"], "\(shown)")
      #expect(try await second.ask("GET", "myTrades", old, as: 7).column("price") == [filled["price"]])
      #expect(try await second.ask("GET", Self.instruments).column("status").count { $0 == "DELISTED" } == 1)
    }
  }
}
