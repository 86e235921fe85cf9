import Foundation
import Membership
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import ReadModel
@testable import Server
@testable import Storage

/// Orders over HTTP at real nodes. The instrument has a tick and a lot of 1.
@Suite(.takesTurns, .endsIfItHangs) struct HTTPTradingTests {
  private let symbol = "symbol=\(TestCluster.symbol)"

  private func settle(_ command: EngineCommand, at client: RialtoClient) async throws {
    try await client.waitUntilFinal(client.accepted(command), timeoutMilliseconds: UInt64(Patience.milliseconds))
  }

  @Test func anAccountTradesWhileTheFileIsLockedAndTheTablesAreFarBehind() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1", historyBacklogMax: 10)
      let instrument = try await cluster.defineInstrument()
      try await server.loop.submit { server.readModel.bounds.endedOrders = 5 }.get()
      let lock = try SQLiteConnection(cluster.directory("n1") + "/" + Store.fileName)
      lock.wait(milliseconds: CInt(Patience.milliseconds))
      try lock.run("BEGIN IMMEDIATE")
      let client = try await cluster.connect("n1")
      var flow = TestFlow(instrument, seed: 1)
      try await flow.run(200, to: client)
      try await settle(.cancelAll(CancelAll(account: AccountID(1))), at: client)
      try await settle(.limit(instrument, .sell, 2_000, 1, account: 8), at: cluster.connect("n1", account: 8))
      let fills = try await client.status().fills
      try await eventually("the lock is noticed") { cluster.log.contains("holds the write lock") }

      try await cluster.withGateway(at: "n1") { http in
        let placed = try await http.place("BUY", 5, at: 2_000, as: 7, "&newClientOrderId=a")
        #expect(placed["status"] == "PARTIALLY_FILLED" && placed["cummulativeQuoteQty"] == "2000", "\(placed)")
        let name = "\(symbol)&origClientOrderId=a"
        let amended = try await http.ask("PUT", "order/amend/keepPriority", name + "&newQty=3", as: 7)
        #expect(amended.status == 200, "\(amended)")
        #expect(try await http.get("openOrders", as: 7).column("origQty") == ["3"])
        #expect(try await http.get("depth").description.contains(#""bids":[["2000","2"]]"#))
        #expect(try await http.ask("DELETE", "order", name, as: 7)["status"] == "CANCELED")

        // Memory forgets the ended orders of others sooner than those of an account in use.
        try await flow.run(50, to: client)
        try await settle(.cancelAll(CancelAll(account: AccountID(1))), at: client)
        #expect(try await http.ask("GET", "order", name, as: 7)["status"] == "CANCELED")
        #expect(try await http.get("allOrders", as: 7).column("clientOrderId") == ["a"])
        #expect(try await http.get("myTrades", as: 7).column("id") == ["\(fills + 1)"])
        #expect(try await http.ask("GET", "account", as: 7).balance("USD") == 998_000)
        let all = try await client.status().fills
        #expect(try await http.get("ticker/24hr")["count"] == "\(all)")
        let candles = try await http.get("klines", "interval=1m&startTime=0").rows
        #expect(candles.reduce(0) { $0 + (($1 as? [Any])?[8] as? Int ?? 0) } == all)

        // The past of a busy account is behind, and says so. An order that is not open needs none of it.
        let past = try await http.get("allOrders", as: 1)
        #expect(past.status == 503 && past["msg"].contains("behind"), "\(past)")
        #expect(try await http.ask("DELETE", "order", "\(symbol)&origClientOrderId=none", as: 1)["code"] == "-2011")
        #expect(try await client.status().auditLag > 250)
        lock.close()
        try await eventually("the tables catch up") { try await http.get("allOrders", as: 1).rows.count == 250 }
      }
    }
  }

  /// Ten trades of account 7 with an order of account 8 that has no client order id and stays open.
  private func tradeUntilCompacted(_ cluster: TestCluster) async throws {
    try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
    let instrument = try await cluster.defineInstrument()
    let (buyer, seller) = (try await cluster.connect("n1", account: 7), try await cluster.connect("n1", account: 8))
    try await settle(.limit(instrument, .sell, 100, 11, account: 8), at: seller)
    for _ in 0..<10 { try await settle(.limit(instrument, .buy, 100, 1, account: 7), at: buyer) }
    let other = try await cluster.connect("n1", account: 9)
    try await eventually("the trades are in no log any more") {
      try await settle(.limit(instrument, .buy, 1, 1, account: 9), at: other)
      try await Task.sleep(for: .milliseconds(300))
      return try await other.status().logBase.reduce(0, +) > 25
    }
    try await cluster.stop("n1")
  }

  private func expectTheReadModel(_ http: HTTPTrader) async throws {
    let account = try await eventually("balances are known") {
      let reply = try await http.ask("GET", "account", as: 7)
      return reply.status == 200 ? reply : nil
    }
    #expect(account.balance("USD") == 999_000 && account.balance("BTC") == 1_000_010)
    #expect(try await http.ask("GET", "account", as: 8).balance("USD") == 1_001_000)
    let open = try await http.get("openOrders", as: 8)
    #expect(open.column("cummulativeQuoteQty") == ["1000"] && open.column("time") != ["0"], "\(open)")
    #expect(try await http.get("ticker/24hr")["volume"] == "10")
    #expect(try await http.get("myTrades", as: 8).rows.count == 10)
  }

  @Test(arguments: [false, true]) func balancesSurviveARestart(losesSavedReadModel: Bool) async throws {
    try await withCluster(1) { cluster in
      try await tradeUntilCompacted(cluster)
      if losesSavedReadModel {
        let file = try SQLiteConnection(cluster.directory("n1") + "/" + Store.fileName)
        try file.run("UPDATE present_pieces SET bytes = zeroblob(length(bytes))")
        file.close()
      }
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.withGateway(at: "n1", expectTheReadModel)
      #expect(cluster.log.contains("from the history tables") == losesSavedReadModel)
    }
  }

  @Test func aNodeThatJoinedFromASnapshotKeepsTheReadModelAndSaysWhatItLacks() async throws {
    try await withCluster(1) { cluster in
      try await tradeUntilCompacted(cluster)
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1, configure: { $0.fetchesHistory = false })
      try await eventually("n2 has the present") { cluster.log.contains("open orders from another member") }
      #expect(cluster.log.contains("starting from snapshot"))
      try await cluster.withGateway(at: "n2") { http in
        try await expectTheReadModel(http)
        try await eventually("n1 has the past") { try await http.get("allOrders", as: 7).rows.count == 10 }
        try await cluster.stop("n1")
        try await expectTheReadModel(http)
        let past = try await http.get("allOrders", as: 7)
        #expect(past.status == 503 && past["msg"].contains("history begins at"), "\(past)")
        // A new account has no past.
        #expect(try await http.get("allOrders", as: 70).description == "[]")
      }
    }
  }

  @Test func aGatewayForgetsTheTradesOfAWrongBook() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      try await settle(.limit(instrument, .sell, 5, 100), at: client)
      try await cluster.withGateway(at: "n2") { http in
        for lots: Int64 in 1...4 {
          if lots == 2 { _ = try await cluster.connect("n2").inject(.corrupt(.skipFill, seed: 1)) }
          try await settle(.limit(instrument, .buy, 5, lots), at: client)
          _ = try await http.get("trades")
        }
        try await eventually("the trades are right") {
          try await http.get("trades").column("qty") == ["1", "2", "3", "4"]
        }
      }
    }
  }

  @Test func oneGatewayLetsNoAccountSpendMoreThanItHas() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      try await cluster.withGateway(at: "n1", configure: { ($0.checksFunds, $0.credit) = (true, 1_000) }) { http in
        try await http.place("SELL", 1_000, at: 400, as: 8)
        #expect(try await http.place("BUY", 3, at: nil, as: 7)["code"] == "-2010")
        for account in 10..<20 {
          let filled = try await withThrowingTaskGroup(of: String.self) { group in
            for index in 0..<6 {
              group.addTask {
                let price = index.isMultiple(of: 2) ? 400 : nil
                return try await http.place("BUY", 1, at: price, as: account, "&newClientOrderId=o\(index)")["status"]
              }
            }
            return try await group.reduce(0) { $0 + ($1 == "FILLED" ? 1 : 0) }
          }
          #expect(filled == 2)
          // An order that is sent again is answered with the first one, although nothing is left to pay with.
          let paid = try #require(try await http.get("allOrders", as: account).column("clientOrderId").first)
          let price = ["o0", "o2", "o4"].contains(paid) ? 400 : nil
          #expect(
            try await http.place("BUY", 1, at: price, as: account, "&newClientOrderId=\(paid)")["status"] == "FILLED")
          #expect(try await http.ask("GET", "account", as: account).balance("USD") == 200)
        }
      }
    }
  }

  @Test func aReplacementBeyondTheLimitCancelsOnlyIfAskedTo() async throws {
    try await withCluster(1) { cluster in
      let instrument = try await cluster.startMarket()
      let client = try await cluster.connect("n1", account: 7)
      try await settle(.limit(instrument, .buy, 5, 1, account: 7, id: ClientOrderID(1)), at: client)
      try await cluster.withGateway(at: "n1", configure: { $0.ordersPerTenSeconds = 0 }) { http in
        let terms =
          "\(symbol)&side=BUY&type=LIMIT&timeInForce=GTC&quantity=1&price=6&cancelOrigClientOrderId=1"
          + "&cancelReplaceMode=STOP_ON_FAILURE"
        let refused = try await http.ask("POST", "order/cancelReplace", terms, as: 7)
        #expect(refused.status == 429)
        #expect(try await http.get("openOrders", as: 7).rows.count == 1)
        let only = terms + "&orderRateLimitExceededMode=CANCEL_ONLY"
        let half = try await http.ask("POST", "order/cancelReplace", only, as: 7)
        #expect(half.status == 429 && half["code"] == "-2021", "\(half)")
        #expect(try await http.get("openOrders", as: 7).description == "[]")
        let neither = try await http.ask("POST", "order/cancelReplace", only, as: 7)
        #expect(neither.status == 429 && neither["code"] == "-2022", "\(neither)")
        let allowed = only.replacing("STOP_ON", with: "ALLOW")
        #expect(try await http.ask("POST", "order/cancelReplace", allowed, as: 7).status == 400)
      }
    }
  }

  /// The numbers of orders of two nodes do not ascend with time, and many are neighbours.
  @Test func pagesOfAllOrdersFollowTime() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      var ids: [String] = []
      for name in ["n2", "n1", "n2"] {
        let client = try await cluster.connect(name, account: 7)
        for _ in 0..<12 {
          ids.append("o\(ids.count)")
          try await settle(
            .limit(instrument, .buy, 5, 1, account: 7, id: ClientOrderID(ids[ids.count - 1])!), at: client)
        }
      }
      try await cluster.withGateway(at: "n2") { http in
        var (listed, cursor) = ([String](), 0)
        for _ in 0..<ids.count {
          let page = try await http.get("allOrders", "limit=5&orderId=\(cursor)", as: 7)
          guard let last = page.column("orderId").last.flatMap({ Int($0) }) else { break }
          (listed, cursor) = (listed + page.column("clientOrderId"), last + 1)
        }
        #expect(listed == ids)
      }
    }
  }

  @Test func theFirstTradesAreFoundBehindMoreThanAPageOfLaterOnes() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      // Account 7 sells ten times at the start, and account 9 from then on. Account 8 buys it all.
      for (account, numbers) in [(7 as UInt64, 0..<10), (9, 10..<600), (8, 0..<600)] {
        let client = try await cluster.connect("n1", account: account)
        let orders = numbers.map { number -> EngineCommand in
          .limit(instrument, account == 8 ? .buy : .sell, 5, 1, account: account, id: ClientOrderID("o\(number)")!)
        }
        try await settle(orders[0], at: client)
        _ = try await client.submit(Array(orders.dropFirst().dropLast()))
        try await settle(orders[orders.count - 1], at: client)
      }
      try await cluster.withGateway(at: "n1") { http in
        for (account, numbers) in [(7, 0..<10), (8, 100..<600), (6, 0..<0)] {
          let (orders, trades) = try await (http.get("allOrders", as: account), http.get("myTrades", as: account))
          #expect(orders.status == 200 && orders.column("clientOrderId") == numbers.map { "o\($0)" })
          #expect(trades.status == 200 && trades.column("price") == numbers.map { _ in "5" })
          let times = trades.column("time").compactMap { Int($0) }
          #expect(times.count == numbers.count && times == times.sorted())
        }
        for account in [7, 8] {
          #expect(try await http.get("order", "origClientOrderId=o0", as: account)["status"] == "FILLED")
          #expect(try await http.get("order", "origClientOrderId=never", as: account)["code"] == "-2013")
        }
      }
    }
  }

  @Test func aNameLeadsToOneOrder() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      try await settle(.limit(instrument, .buy, 10, 1, account: 7), at: cluster.connect("n1", account: 7))
      try await cluster.withGateway(at: "n1") { http in
        let given = try #require(try await http.get("openOrders", as: 7).column("clientOrderId").first)
        #expect(try await http.place("BUY", 1, at: 20, as: 7, "&newClientOrderId=\(given)")["code"] == "-2010")
        try await http.place("BUY", 1, at: 30, as: 7, "&newClientOrderId=rialto-0-1")
        for (name, price) in [("rialto-0-1", "30"), (given, "10")] {
          #expect(try await http.ask("DELETE", "order", "\(symbol)&origClientOrderId=\(name)", as: 7)["price"] == price)
        }
      }
    }
  }
}
