import TestSupport
import Testing

@testable import Gateway
@testable import RialtoClient

/// Every HTTP parameter has an effect, or is refused. Only reads that no payout depends on may just warn.
@Suite(.takesTurns, .endsIfItHangs) struct HTTPParameterTests {
  private static let transfers = "/rialto/v1/transfers"
  private static let instruments = "/rialto/v1/instruments"
  private static let limit = "symbol=AB&type=LIMIT&timeInForce=GTC&finalWithin=10000"

  /// `A-B` is funded, with a minimum of 5 B. Account 0 has plenty of both assets.
  private func withMarket(_ body: (HTTPTrader) async throws -> Void) async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      try await cluster.withGateway(at: "n1") { http in
        try await done(http, "POST", Self.instruments, "symbol=A-B&tick=0.01&lot=0.1&funded=true&minNotional=5")
        for asset in ["A", "B"] {
          try await done(http, "POST", Self.transfers, "type=DEPOSIT&id=\(asset)&asset=\(asset)&amount=99999&account=0")
        }
        try await body(http)
      }
    }
  }

  /// Expects success without a warning.
  @discardableResult
  private func done(
    _ http: HTTPTrader, _ method: String, _ path: String, _ query: String, isSigned: Bool = true
  ) async throws -> HTTPTrader.Reply {
    let reply = try await http.ask(method, path, query, as: isSigned ? 0 : nil)
    #expect(reply.status == 200 && reply.warning == nil, "\(method) \(path)?\(query): \(reply) \(reply.warning ?? "")")
    return reply
  }

  /// Requests that together have all parameters of an operation. `NUMBER` and `NAME` stand for an open order,
  /// or `LIST` and `NAME` for an open list.
  private static func examples(of operation: Operation) -> [String] {
    let rows = "symbol=AB&startTime=1&endTime=9999999999999&limit=5"
    let markets = ["symbol=AB&symbolStatus=TRADING", "symbols=%5B%22AB%22%5D"]
    let order = "symbol=AB&orderId=NUMBER&origClientOrderId=NAME"
    let fees = "makerFee=0.001&takerFee=0.001&minNotional=1"
    let orders = [
      "type=MARKET&quoteOrderQty=10&newOrderRespType=ACK&selfTradePreventionMode=NONE&newClientOrderId=new-NAME",
      "type=STOP_LOSS_LIMIT&quantity=2&price=9&stopPrice=9&icebergQty=1&timeInForce=GTD&goodTillDate=9999999999999",
      "type=TAKE_PROFIT&quantity=2&stopPrice=3&trailingDelta=100",
    ].map { $0 + "&symbol=AB&side=BUY&finalWithin=10000" }
    let cancel =
      "&cancelReplaceMode=STOP_ON_FAILURE&cancelOrderId=NUMBER&cancelOrigClientOrderId=NAME&cancelNewClientOrderId=c"
      + "&cancelRestrictions=ONLY_NEW&orderRateLimitExceededMode=DO_NOTHING"
    switch operation {
    case .exchangeInfo: return markets + ["permissions=SPOT&showPermissionSets=false"]
    case .depth: return ["symbol=AB&symbolStatus=TRADING&limit=5"]
    case .trades, .historicalTrades: return ["symbol=AB&fromId=1&limit=5"]
    case .aggregateTrades: return [rows, "symbol=AB&fromId=1"]
    case .klines, .chartKlines: return [rows + "&interval=1d&timeZone=8"]
    case .averagePrice, .tradeFee, .openOrders, .commission, .referencePrice, .accountFilters: return ["symbol=AB"]
    case .ticker24Hours: return markets + ["type=MINI"]
    case .tickerWindow: return markets + ["type=MINI&windowSize=1h"]
    case .tickerTradingDay: return markets + ["type=MINI&timeZone=8"]
    case .tickerPrice, .tickerBook, .executionRules: return markets
    case .placeOrder: return orders
    case .testOrder: return orders.map { $0 + "&computeCommissionRates=true" }
    case .cancelReplace: return orders.map { $0 + cancel }
    case .order: return [order]
    case .cancelOrder: return [order + "&newClientOrderId=c&cancelRestrictions=ONLY_NEW&finalWithin=10000"]
    case .cancelOpenOrders: return ["symbol=AB&finalWithin=10000"]
    case .amendOrder: return [order + "&newQty=1&newClientOrderId=NAME&finalWithin=10000"]
    case .placeOCO, .placeDeprecatedOCO, .placeOTO, .placeOTOCO: return listExamples(of: operation)
    case .orderList: return ["orderListId=LIST&origClientOrderId=NAME"]
    case .cancelList: return ["symbol=AB&orderListId=LIST&listClientOrderId=NAME&newClientOrderId=c&finalWithin=10000"]
    case .allLists: return ["startTime=1795287243000&endTime=1795287244000&limit=5", "fromId=1"]
    case .allOrders: return [rows + "&orderId=NUMBER"]
    case .accountTrades: return [rows + "&orderId=NUMBER&fromId=1"]
    case .changes: return ["before=3&limit=5"]
    case .account: return ["omitZeroBalances=true"]
    case .deposits: return ["coin=A&status=1&startTime=1&endTime=9999999999999&offset=0&limit=5&txId=A"]
    case .withdrawals: return ["coin=A&status=6&startTime=1&endTime=9999999999999&offset=0&limit=5&withdrawOrderId=A"]
    case .fiatOrders: return ["transactionType=0&beginTime=1&endTime=9999999999999&page=1&rows=5"]
    case .statement: return ["account=0&since=2020-01-01&until=2020-02-01&format=csv"]
    case .customer: return ["account=8"]
    case .customerOrders: return ["account=8&symbol=AB"]
    case .changeCustomer:
      return ["account=8&frozen=false" + AccountChange.parameters.dropFirst().map { "&\($0)=1" }.joined()]
    case .keys: return ["account=7"]
    case .addKey:
      return ["label=b&account=7&scopes=read&publicKey=p&comment=c&ordersPerSecond=1&openOrders=1&sockets=1"]
    case .removeKey: return ["key=k"]
    case .renewListenKey, .endListenKey: return ["listenKey=KEY"]
    case .transfer:
      return [
        "type=PAYMENT&id=p&asset=B&amount=1&account=0&toAccount=8",
        "type=DEPOSIT&id=forced&asset=B&amount=1&account=8&force=true",
      ]
    case .transfers: return ["type=DEPOSIT&id=A&account=0", "account=0&before=2&limit=5"]
    case .defineInstrument: return ["symbol=C-D&tick=1&lot=1&funded=true&base=C&quote=D&" + fees]
    case .changeInstrument:
      let bounds = PriceBound.allCases.map { "&\($0.apiName)=1" }.joined()
      return ["symbol=CD&status=TRADING&fees=EXACT&priceStep=2&quantityStep=2&priceBand=0.1&" + fees + bounds]
    case .cancelAfter: return ["timeout=0"]
    default: return [""]
    }
  }

  /// The last trade is at 6.
  private static func listExamples(of operation: Operation) -> [String] {
    func order(_ prefix: String, _ type: String, at price: Int) -> String {
      let trigger = type == "LIMIT" ? [] : ["StopPrice=\(price)", "TrailingDelta=100"]
      let terms = ["Type=\(type)", "Price=\(price)", "TimeInForce=GTC", "IcebergQty=1", "ClientOrderId=\(prefix)-NAME"]
      return (terms + trigger).map { "&" + prefix + $0 }.joined()
    }
    let (stop, profit) = ("STOP_LOSS_LIMIT", "TAKE_PROFIT_LIMIT")
    let working =
      "workingSide=BUY&workingQuantity=2&pendingSide=SELL&pendingQuantity=2" + order("working", "LIMIT", at: 5)
    let terms =
      switch operation {
      case .placeOCO: "side=SELL&quantity=2" + order("above", profit, at: 20) + order("below", stop, at: 3)
      case .placeOTO: working + order("pending", stop, at: 3)
      case .placeOTOCO: working + order("pendingAbove", profit, at: 20) + order("pendingBelow", stop, at: 3)
      default:
        "side=SELL&quantity=2&price=20&limitClientOrderId=a&limitIcebergQty=1&stopPrice=3&trailingDelta=100"
          + "&stopClientOrderId=b&stopIcebergQty=1&stopLimitPrice=3&stopLimitTimeInForce=GTC"
      }
    let common = "&symbol=AB&listClientOrderId=list-NAME&newOrderRespType=ACK&selfTradePreventionMode=NONE"
    return [terms + common + "&finalWithin=10000"]
  }

  @Test func everyOperationReadsAllItsParametersAndNamesOthers() async throws {
    try await withMarket { http in
      // The reference price needs a trade.
      for side in ["SELL", "BUY"] {
        try await done(http, "POST", "order", Self.limit + "&side=\(side)&price=6&quantity=1")
      }
      let key = try await http.ask("POST", "userDataStream", as: 0)["listenKey"]
      for operation in Operation.allCases {
        let examples = Self.examples(of: operation)
        let sent = examples.map { Form(Array($0.utf8)) }.flatMap { $0.places.map($0.name) }
        #expect(Operation.commonParameters.union(sent) == operation.parameters, "\(operation) needs an example")
        let request = operation.request.split(separator: " ").map(String.init)
        let account = operation.permission == .anybody ? nil : 0
        // Only a secure cluster keeps keys, so Tests/Outside/Secure sends these parameters.
        if operation.managesKeys {
          #expect(try await http.ask(request[0], request[1], examples[0], as: account)["code"] == "-1020")
          continue
        }
        for (index, var query) in examples.enumerated() {
          let name = "\(operation)\(index)"
          if query.contains("LIST") {
            let oco = "symbol=AB&side=SELL&quantity=2&price=20&stopPrice=3&listClientOrderId=\(name)"
            let open = try await done(http, "POST", "order/oco", oco)
            query = query.replacing("NAME", with: name).replacing("LIST", with: open["orderListId"])
          } else if query.contains("NAME") || query.contains("NUMBER") {
            let open = try await done(
              http, "POST", "order", Self.limit + "&side=BUY&price=6&quantity=2&newClientOrderId=\(name)")
            query = query.replacing("NAME", with: name).replacing("NUMBER", with: open["orderId"])
          }
          query = query.replacing("KEY", with: key)
          var reply = try await http.ask(request[0], request[1], query + "&misspelt=1", as: account)
          #expect((reply.warning ?? reply["msg"]).contains("'misspelt'"), "\(operation): \(reply)")
          if reply.status != 200 { reply = try await http.ask(request[0], request[1], query, as: account) }
          #expect(reply.status == 200, "\(operation): \(reply)")
          #expect(sent.filter { reply.warning?.contains("'\($0)'") == true } == [], "\(operation)")
          let isRemoved = request[1] == "/api/v3/userDataStream"
          #expect((reply.warning ?? "").contains("Binance removed") == isRemoved, "\(operation)")
        }
      }
    }
  }

  @Test func noWriteAndNoLookupOfMoneyIgnoresAParameter() async throws {
    try await withMarket { http in
      // A listen key moves no money, and an open cluster has no keys to manage.
      for operation in Operation.allCases where operation.permission != .key && !operation.managesKeys {
        let request = operation.request.split(separator: " ").map(String.init)
        let isOfMoney = ["/rialto/", "/capital/", "/fiat/"].contains { request[1].contains($0) }
        #expect(operation.isStrict == (request[0] != "GET" || isOfMoney), "\(operation)")
        guard operation.permission != .anybody else { continue }
        let socket = try await SocketTrader(http.address, account: 0)
        let method = Operation.byName.first { $0.value == operation }?.key
        var refused = operation.parameters.subtracting(Operation.commonParameters).map { ("\($0)=1&\($0)=2", "-1101") }
        if !operation.parameters.contains("account") { refused.append(("account=7", "-1106")) }
        if operation.isStrict { refused += [("dryRun=1", "-1106"), ("dryRun=", "-1106")] }
        for (query, code) in refused {
          #expect(try await http.ask(request[0], request[1], query, as: 0)["code"] == code, "\(operation) \(query)")
          guard let method, code == "-1106" else { continue }
          _ = try await socket.ask((method, query))
          let error = try socket.messages().last?["error"] as? [String: Any]
          #expect(error?["code"] as? Int == -1106, "\(method) \(query)")
        }
      }
    }
  }

  @Test func whatClientLibrariesAddIsHarmless() async throws {
    try await withMarket { http in
      for (method, path, query) in [
        ("GET", "/sapi/v1/fiat/orders", "transactionType=0&fiat=true"),
        ("GET", "/sapi/v1/capital/deposit/hisrec", "includeSource=true&_=17"),
        ("POST", "order", Self.limit + "&side=BUY&price=6&quantity=1&price=6&recvWindow=59000"),
      ] {
        let reply = try await http.ask(method, path, query, as: 0)
        #expect(reply.status == 200, "\(query): \(reply)")
      }
    }
  }

  @Test func theLibraryRefusesTermsThatAnOrderWouldLose() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      let plain = Order(
        instrument: .none, account: client.account, side: .buy, timeInForce: .goodTillCancel, priceTicks: 5,
        quantityLots: 1)
      var (expiring, stopping) = (plain, plain)
      (expiring.expiry, stopping.stopPriceTicks) = (Stamp(milliseconds: 1), 6)
      for order in [expiring, stopping] {
        let refusal = try #require(order.refusalOfUnusedTerms)
        let list = OrderList.oto(plain, then: order)
        #expect(try await client.submit([Command.order(order)]) == [.refused(refusal)])
        #expect(try await client.submit(list) == .refused(refusal))
        #expect(try await refusalCode { _ = try await client.execute(list) } == .malformed)
        let cancel = Cancel(account: client.account, target: .dot(.none), targetStamp: .zero)
        #expect(try await refusalCode { _ = try await client.replace(cancel, with: order) } == .malformed)
      }
    }
  }

  @Test func everyOperationSaysHowItHasReadAnUnlikelyTime() async throws {
    try await withMarket { http in
      for operation in Operation.allCases {
        let request = operation.request.split(separator: " ").map(String.init)
        for name in operation.parameters.intersection(["startTime", "beginTime", "endTime", "since", "until"]) {
          let others = Self.examples(of: operation)[0].split(separator: "&").filter { !$0.hasPrefix(name) }
          let query = others.joined(separator: "&").replacing("NUMBER", with: "1") + "&\(name)=1795287243"
          let reply = try await http.ask(request[0], request[1], query, as: 0)
          #expect(reply.warning?.contains("1795287243 means 1970-01-21") == true, "\(operation) \(name): \(reply)")
        }
      }
      for (time, year) in [("20261201", 1970), ("202612011200", 1976), ("20261201120000", 2612)] {
        let reply = try await http.ask("GET", "/rialto/v1/statement", "until=" + time, as: 7)
        #expect(reply["warnings"].contains("means \(year)-"), "\(reply)")
      }
    }
  }

  @Test func aTransferAndItsLookupObeyTheirParameters() async throws {
    try await withMarket { http in
      func deposit(_ terms: String) async throws -> HTTPTrader.Reply {
        try await http.ask("POST", Self.transfers, "type=DEPOSIT&amount=1&" + terms, as: 0)
      }
      #expect(try await deposit("id=a&asset=B&account=")["code"] == "-1105")
      #expect(try await deposit("id=a&asset=B")["code"] == "-1102")
      #expect(try await deposit("id=b&asset=BB&account=7")["warnings"].contains("asset BB"))
      #expect(try await deposit("id=c&asset=B&account=7&toAccount=")["warnings"].contains("toAccount"))
      #expect(
        try await deposit("account=7&asset=B&id=" + String(repeating: "f", count: 68))["msg"].contains("36 bytes"))
      for (query, status) in [
        ("DEPOSIT", 200), ("DEPOSIT&account=7", 200), ("DEPOSIT&account=8", 404), ("WITHDRAWAL", 404),
        ("WITHDRAWAL&account=7", 404), ("PAYMENT&account=7", 404),
      ] {
        let reply = try await http.ask("GET", Self.transfers, "id=b&type=" + query, as: 0)
        #expect(reply.status == status, "\(query): \(reply)")
      }
    }
  }

  @Test func reopeningABlockedMarketWarns() async throws {
    try await withMarket { http in
      for terms in ["SELL&price=100", "BUY&price=100", "SELL&price=90"] {
        try await done(http, "POST", "order", Self.limit + "&quantity=1&side=" + terms)
      }
      try await done(http, "PUT", Self.instruments, "symbol=AB&status=CANCEL_ONLY&priceBand=0.05")
      let reply = try await http.ask("PUT", Self.instruments, "symbol=AB&status=TRADING", as: 0)
      #expect(reply["warnings"].contains("Nobody can buy A-B") && reply.warning?.contains("bidLimitMultDown") == true)
      try await done(http, "PUT", Self.instruments, "symbol=AB&bidLimitMultDown=0.9")
    }
  }

  @Test func anEmptyValueCountsAsAbsent() async throws {
    try await withMarket { http in
      for (method, path, query, words) in [
        ("POST", Self.instruments, "symbol=C-D&tick=1&lot=1&funded=true&base=", "taken from the symbol"),
        ("POST", "order", Self.limit + "&side=BUY&price=6&quantity=1&stopPrice=&strategyId=", "'strategyId'"),
      ] {
        let reply = try await http.ask(method, path, query, as: 0)
        #expect(reply.status == 200 && reply.warning?.contains(words) == true, "\(query): \(reply)")
      }
    }
  }

  @Test func anEmptyValueChoosesNoAccountAndNoSetting() async throws {
    try await withMarket { http in
      for (method, path, query) in [
        ("POST", Self.transfers, "type=WITHDRAWAL&id=w&asset=B&amount=1&account="),
        ("POST", Self.transfers, "type=PAYMENT&id=p&asset=B&amount=1&toAccount=7&account="),
        ("GET", Self.transfers, "id="), ("GET", "/sapi/v1/capital/withdraw/history", "withdrawOrderId="),
        ("GET", Self.transfers, "account="), ("PUT", "/rialto/v1/account", "frozen=true&account="),
        ("POST", Self.instruments, "symbol=C-D&tick=1&lot=1&funded="),
        ("POST", Self.instruments, "symbol=C-D&tick=1&lot=1&funded=true&makerFee="),
        ("PUT", Self.instruments, "symbol=AB&takerFee=0.001&makerFee="),
      ] {
        let reply = try await http.ask(method, path, query, as: 0)
        #expect(reply["code"] == "-1105", "\(method) \(query)")
      }
      #expect(try await http.ask("GET", "account", as: 0).balance("B") == 99_999)
    }
  }

  @Test func aTestOfAMarketOrderAgreesWithTheBook() async throws {
    try await withMarket { http in
      for side in ["SELL&price=100", "BUY&price=10"] {
        try await done(http, "POST", "order", Self.limit + "&quantity=9&side=" + side)
      }
      for (terms, code) in [
        ("SELL&quantity=0.4", "-1013"), ("SELL&quantity=0.5", ""), ("BUY&quantity=0.1", ""),
        ("BUY&quoteOrderQty=9", "-1013"), ("BUY&quoteOrderQty=10", ""), ("SELL&quoteOrderQty=4", "-1013"),
      ] {
        for path in ["order/test", "order"] {
          let reply = try await http.ask("POST", path, "symbol=AB&type=MARKET&side=" + terms, as: 0)
          #expect(reply["code"] == code, "\(path) \(terms)")
        }
      }
    }
  }

  @Test func listsCoverEarlierListingsAndKeepAllTheirBounds() async throws {
    try await withMarket { http in
      for (tick, price) in [("0.01", "10.25"), ("0.5", "20.5"), ("1", "30")] {
        if tick != "0.01" {
          try await done(http, "PUT", Self.instruments, "symbol=AB&status=DELISTED")
          try await done(http, "POST", Self.instruments, "symbol=A-B&tick=\(tick)&lot=1&funded=true")
        }
        for side in ["SELL", "BUY"] {
          try await done(http, "POST", "order", Self.limit + "&side=\(side)&quantity=1&price=\(price)")
        }
      }
      func list(_ path: String, _ query: String = "", _ column: String = "price") async throws -> [String] {
        try await done(http, "GET", path, "symbol=AB&" + query, isSigned: ["myTrades", "allOrders"].contains(path))
          .column(column)
      }
      #expect(try await list("trades") == ["10.25", "20.5", "30"])
      #expect(try await list("historicalTrades", "fromId=2&limit=1") == ["20.5"])
      #expect(try await list("aggTrades", "limit=2", "p") == ["20.5", "30"])
      #expect(try await list("myTrades", "fromId=0&limit=3") == ["10.25", "10.25"], "a self-trade stays whole")
      #expect(try await list("myTrades", "limit=5") == ["20.5", "20.5", "30", "30"])
      let numbers = try await list("allOrders", "", "orderId")
      try #require(numbers.count == 6)
      #expect(try await list("allOrders", "orderId=\(numbers[1])&limit=2") == ["10.25", "20.5"])
      #expect(try await list("allOrders", "orderId=\(numbers[1])&startTime=9999999999999") == [])
      #expect(try await list("myTrades", "fromId=1&startTime=9999999999999") == [])
      #expect(try await http.ask("GET", "ticker/24hr", "symbol=AB").warning?.contains("earlier listing") == true)

      try await done(http, "PUT", Self.instruments, "symbol=AB&status=DELISTED")
      try await done(http, "POST", Self.instruments, "symbol=A-B&tick=7&lot=1&funded=true")
      let candles = try await http.ask("GET", "klines", "symbol=AB&interval=1d")
      #expect(candles.description.contains(#""30","30""#), "\(candles)")
      #expect(candles.warning?.contains("earlier listing") == true)
    }
  }
}
