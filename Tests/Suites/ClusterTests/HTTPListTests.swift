import RialtoClient
import TestSupport
import Testing

@testable import Server

/// Order lists and trailing stops over HTTP at real nodes. The instrument has a tick and a lot of 1.
@Suite(.takesTurns, .endsIfItHangs) struct HTTPListTests {
  private let symbol = "symbol=\(TestCluster.symbol)"
  private let oco = "side=SELL&quantity=30&aboveType=LIMIT_MAKER&abovePrice=110&belowType=STOP_LOSS&belowStopPrice=90"
  private let bracket =
    "workingType=LIMIT&workingSide=BUY&workingPrice=100&workingQuantity=2&workingTimeInForce=GTC&pendingSide=SELL"
    + "&pendingQuantity=2&pendingAboveType=LIMIT_MAKER&pendingAbovePrice=110&pendingBelowType=STOP_LOSS"
    + "&pendingBelowTrailingDelta=500&workingClientOrderId=w&listClientOrderId=b"

  @discardableResult
  private func send(
    _ http: HTTPTrader, _ method: String, _ path: String, _ query: String, within: Int = 10_000
  ) async throws -> HTTPTrader.Reply {
    try await http.ask(method, path, "\(symbol)&finalWithin=\(within)&\(query)", as: 7)
  }

  /// Other accounts trade one lot.
  private func trade(_ http: HTTPTrader, at price: Int) async throws {
    try await http.place("SELL", 1, at: price, as: 8)
    try #require(try await http.place("BUY", 1, at: price, as: 9)["status"] == "FILLED")
  }

  private func withNode(_ body: (TestCluster) async throws -> Void) async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      try await body(cluster)
    }
  }

  @Test func aListThatIsSentToTwoNodesIsPlacedOnce() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      try await cluster.waitForMembers(cluster.names, at: "n2")
      _ = try await cluster.defineInstrument()
      try await cluster.withGateway(at: "n1") { first in
        try await cluster.withGateway(at: "n2") { second in
          let terms = oco + "&listClientOrderId=l"
          let placed = try await send(first, "POST", "orderList/oco", terms)
          #expect(placed.column("type", in: "orderReports") == ["STOP_LOSS", "LIMIT_MAKER"], "\(placed)")
          let (id, orders) = (placed["orderListId"], placed.column("orderId", in: "orders"))
          for within in [10_000, 0] {
            let again = try await send(second, "POST", "orderList/oco", terms, within: within)
            #expect(again["orderListId"] == id && again.column("orderId", in: "orderReports") == orders, "\(again)")
            let smaller = terms.replacing("quantity=30", with: "quantity=1")
            let other = try await send(second, "POST", "orderList/oco", smaller, within: within)
            #expect(other["msg"] == "Duplicate order sent.", "\(other)")
          }
          #expect(try await second.get("openOrders", as: 7).column("orderListId") == [id, id])

          try await first.place("BUY", 1, at: 110, as: 8)
          let stop = try await first.get("order", "orderId=\(orders[0])", as: 7)
          #expect(stop["status"] == "EXPIRED" && stop["expiryReason"] == "OCO_TRIGGER", "\(stop)")
          #expect(try await first.get("myTrades", as: 7).column("orderListId") == [id])
          #expect(try await second.ask("GET", "openOrderList", as: 7).column("orderListId") == [id])
          #expect(try await second.ask("GET", "orderList", "orderListId=\(id)", as: 8)["code"] == "-2018")
          #expect(try await second.ask("DELETE", "orderList", "\(symbol)&orderListId=\(id)", as: 8)["code"] == "-2011")

          let cancelled = try await send(second, "DELETE", "orderList", "listClientOrderId=l")
          #expect(cancelled["listOrderStatus"] == "ALL_DONE", "\(cancelled)")
          #expect(cancelled.column("orderId", in: "orderReports") == [orders[1]])
          #expect(try await send(second, "DELETE", "orderList", "orderListId=\(id)")["code"] == "-2011")
          let late = try await send(first, "POST", "orderList/oco", terms)
          #expect(late["orderListId"] == id && late["listStatusType"] == "ALL_DONE", "\(late)")

          // The ids of two nodes need not ascend, but they serve as a cursor.
          var ids = [id]
          for http in [first, second, first] {
            ids.append(
              try await send(http, "POST", "orderList/oco", oco.replacing("=110", with: "=120"))["orderListId"])
          }
          for index in ids.indices {
            let page = try await first.ask("GET", "allOrderList", "fromId=\(ids[index])", as: 7)
            #expect(page.column("orderListId") == Array(ids[index...]), "\(page)")
          }
        }
      }
    }
  }

  @Test func aBracketIsReleasedAndItsStopTrails() async throws {
    try await withNode { cluster in
      try await cluster.withGateway(at: "n1") { http in
        let placed = try await send(http, "POST", "orderList/otoco", bracket)
        #expect(placed.column("status", in: "orderReports") == ["NEW", "PENDING_NEW", "PENDING_NEW"], "\(placed)")
        try await http.place("SELL", 2, at: 100, as: 8)
        let open = try await http.get("openOrders", as: 7)
        #expect(open.column("status") == ["NEW", "NEW"] && open.column("trailingDelta") == ["500", ""], "\(open)")
        #expect(open.column("workingTime").map { $0 == "-1" } == [true, false], "\(open)")
        #expect(open.column("trailingTime").first != "-1")
      }
      // This gateway has never seen the working order.
      try await cluster.withGateway(at: "n1") { http in
        let stop = try #require(try await http.get("openOrders", as: 7).column("orderId").first)
        let amended = try await send(http, "PUT", "order/amend/keepPriority", "orderId=\(stop)&newQty=1")
        #expect(amended["listStatus"].contains("EXECUTING"), "\(amended)")
        #expect(amended.description.contains(#""clientOrderId":"w""#), "\(amended)")
        #expect(try await http.get("openOrders", as: 7).column("origQty") == ["1", "1"])
        try await http.place("BUY", 1, at: 50, as: 9)
        for price in [108, 103] { try await trade(http, at: price) }
        #expect(try await http.ask("GET", "orderList", "origClientOrderId=b", as: 7)["listOrderStatus"] == "EXECUTING")
        try await trade(http, at: 102)
        #expect(try await http.get("allOrders", as: 7).column("status") == ["FILLED", "FILLED", "EXPIRED"])
        #expect(try await http.ask("GET", "orderList", "origClientOrderId=b", as: 7)["listOrderStatus"] == "ALL_DONE")
      }
    }
  }

  @Test func aPairLocksOnceAndEveryCancelEndsAWholeList() async throws {
    try await withNode { cluster in
      try await cluster.withGateway(at: "n1", configure: { ($0.checksFunds, $0.credit) = (true, 200) }) { http in
        try await trade(http, at: 100)
        let beside = try await send(http, "POST", "orderList/oco", oco.replacing("=90", with: "=100"))
        #expect(beside["msg"] == "The relationship of the prices for the orders is not correct.", "\(beside)")
        let large = "aboveClientOrderId=a&" + oco.replacing("quantity=30", with: "quantity=200")
        #expect(try await send(http, "POST", "orderList/oco", large).status == 200)
        #expect(try await send(http, "POST", "orderList/oco", oco)["msg"].contains("insufficient balance"))
        #expect(try await send(http, "POST", "orderList/otoco", bracket).status == 200)
        let account = try await http.ask("GET", "account", as: 7)
        #expect(account.column("locked", in: "balances") == ["200", "200"], "\(account)")

        let replacement = "cancelReplaceMode=STOP_ON_FAILURE&side=SELL&type=TAKE_PROFIT&quantity=1&stopPrice=120"
        let replaced = try await send(http, "POST", "order/cancelReplace", replacement + "&cancelOrigClientOrderId=a")
        #expect(replaced["cancelResponse"].contains("ALL_DONE") && replaced.status == 200, "\(replaced)")
        let held = try #require(try await http.get("openOrders", as: 7).column("orderId").dropFirst().first)
        let cancelled = try await send(http, "DELETE", "order", "orderId=\(held)")
        #expect(cancelled.column("status", in: "orderReports") == ["CANCELED", "CANCELED", "CANCELED"], "\(cancelled)")

        let early = try await send(http, "POST", "orderList/oco", oco, within: 0)
        #expect(early.column("status", in: "orderReports") == ["NEW", "NEW"], "\(early)")
        let all = try await http.ask("DELETE", "openOrders", symbol, as: 7)
        #expect(all.column("orderListId") == ["-1", early["orderListId"]], "\(all)")
        #expect(all.column("type") == ["TAKE_PROFIT", ""] && all.column("contingencyType") == ["", "OCO"], "\(all)")
        #expect(try await http.ask("GET", "account", as: 7).column("locked", in: "balances") == ["0", "0"])
        #expect(try await http.ask("GET", "allOrderList", as: 7).rows.count == 3)
        #expect(try await http.ask("GET", "allOrderList", "fromId=1&endTime=2", as: 7)["code"] == "-1128")
        #expect(try await http.ask("GET", "allOrderList", "startTime=1&endTime=86400002", as: 7)["code"] == "-1127")

        #expect(try await http.ask("PUT", "/rialto/v1/account", "account=7&maxOpenOrders=1", as: 0).status == 200)
        #expect(try await send(http, "POST", "orderList/oco", oco)["msg"] == "Filter failure: EXCHANGE_MAX_NUM_ORDERS")
      }
    }
  }
}
