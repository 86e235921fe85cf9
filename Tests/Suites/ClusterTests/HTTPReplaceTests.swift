import EventLog
import Gateway
import Membership
import OrderBook
import Primitives
import Replica
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import Resources
@testable import Server

/// What `cancelReplace` logs and reports, and how it meets a node's limits. `HTTPStopTests` has the book's rejections.
@Suite(.takesTurns, .endsIfItHangs) struct HTTPReplaceTests {
  private let symbol = "symbol=\(TestCluster.symbol)&finalWithin=10000"
  private let stop = "side=SELL&type=STOP_LOSS&quantity=1&stopPrice=90"
  private let slowKey = AccountKey.test("slow", account: 1, .trade, AccountLimits(ordersPerSecond: 1))

  private func terms(_ old: String, _ new: String, _ order: String, mode: String = "STOP_ON_FAILURE") -> String {
    "\(symbol)&cancelReplaceMode=\(mode)&cancelOrigClientOrderId=\(old)&newClientOrderId=\(new)&\(order)"
  }

  private func replace(_ terms: String, at http: HTTPTrader) async throws -> HTTPTrader.Reply {
    try await http.ask("POST", "order/cancelReplace", terms, as: 1)
  }

  private func placeStop(_ id: String, at http: HTTPTrader) async throws -> Int {
    try await http.ask("POST", "order", "\(symbol)&\(stop)&newClientOrderId=\(id)", as: 1).status
  }

  private func open(at http: HTTPTrader) async throws -> [String] {
    try await http.get("openOrders", as: 1).column("clientOrderId")
  }

  /// The commands of account 1 in each batch that has some, through its one open order.
  private func batches(in cluster: TestCluster) async throws -> [[EngineCommand]] {
    let client = try await cluster.connect("n1")
    let last = try #require(try await client.openOrders().first).dot
    return try await client.log(of: last.origin, from: 1, through: last.sequence).batches.map {
      try SealedBatch(bytes: $0.bytes, view: $0.view, signature: $0.signature).commands()
        .filter { $0.account == client.account }
    }.filter { !$0.isEmpty }
  }

  @Test func eachRequestLogsTwoEntriesInOneBatch() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startMarket()
      try await cluster.withGateway(at: "n1") { http in
        try #require(try await placeStop("a", at: http) == 200)
        #expect(try await replace(terms("a", "b", stop), at: http).status == 200)
        let socket = try await SocketTrader(http.address, account: 1)
        #expect(try await socket.ask(("order.cancelReplace", terms("b", "c", stop))) == [200])
        #expect(try await open(at: http) == ["c"])
        let kinds = try await batches(in: cluster).map { batch in
          batch.map { $0.isReplacement ? "replace" : $0.placesOrder ? "order" : "other" }
        }
        #expect(kinds == [["order"], ["replace", "order"], ["replace", "order"]])
      }
    }
  }

  /// The gateway does not know the key's limit, so it is the node that refuses.
  /// - Parameter isShortOfMemory: otherwise the account exceeds its orders per second.
  @Test(arguments: [true, false]) func aNodeRefusesBothHalvesOrCancelsOnly(isShortOfMemory: Bool) async throws {
    final class Level: Sendable { let percent = Atomic(10) }
    let level = Level()
    try await withCluster(1) { cluster in
      let instrument = try await cluster.startMarket {
        if !isShortOfMemory { $0.keys = [slowKey] }
        $0.memoryUse = {
          let used = level.percent.load(ordering: .relaxed) << 20
          return MemoryUse(limitBytes: 100 << 20, usedBytes: used, residentBytes: 50 << 20, after: .low)
        }
      }
      let client = try await cluster.connect("n1")
      try await cluster.withGateway(at: "n1") { http in
        try #require(try await placeStop("s0", at: http) == 200)
        if isShortOfMemory {
          level.percent.store(95, ordering: .relaxed)
          try await eventually("memory is short") {
            try await client.status().notReadyReason?.contains("memory") == true
          }
        }
        if isShortOfMemory {
          let deposit = try await http.ask(
            "POST", "/rialto/v1/transfers", "type=DEPOSIT&id=d&asset=X&amount=1&account=1", as: 0)
          #expect(deposit.status == 503 && deposit["msg"].contains("memory limit"), "\(deposit)")
        }
        var number = 0
        func refusal(_ mode: String) async throws -> HTTPTrader.Reply {
          // On a busy machine a second may pass between the two calls, and then the replacement succeeds.
          try await eventually("the node refuses") { () -> HTTPTrader.Reply? in
            _ = try await client.submit([.limit(instrument, .buy, 1, 1, timeInForce: .immediateOrCancel)])
            let query = terms("s\(number)", "s\(number + 1)", stop) + "&orderRateLimitExceededMode=" + mode
            let reply = try await replace(query, at: http)
            if reply.status != 200 || isShortOfMemory { return reply }
            number += 1
            return nil
          }
        }
        let (status, words) = isShortOfMemory ? (503, "memory limit") : (429, "1 order a second")
        let whole = try await refusal("DO_NOTHING")
        #expect(whole.status == status && whole["msg"].contains(words), "\(whole)")
        #expect(try await open(at: http) == ["s\(number)"])

        let half = try await refusal("CANCEL_ONLY")
        #expect(half.status == (isShortOfMemory ? 409 : 429) && half.description.contains(words), "\(half)")
        #expect(half.description.contains(#""cancelResult":"SUCCESS","newOrderResult":"FAILURE""#), "\(half)")
        #expect(half.warning?.contains("is not open") == true)
        #expect(try await open(at: http).isEmpty)
      }
    }
  }

  @Test func aReplacementPassesAtTheLimitOfOpenOrders() async throws {
    let key = AccountKey(
      key: "demo-1", secret: Array("demo-1".utf8), account: AccountID(1), scopes: [.read, .trade],
      limits: AccountLimits(openOrders: 1))
    try await withCluster(1) { cluster in
      try await cluster.startMarket { $0.keys = [key] }
      try await cluster.withGateway(at: "n1", configure: { $0.keys = [key] }) { http in
        try #require(try await placeStop("old", at: http) == 200)
        #expect(try await placeStop("second", at: http) == 429)
        #expect(try await replace(terms("old", "new", stop), at: http).status == 200)
        #expect(try await open(at: http) == ["new"])
      }
    }
  }

  @Test func streamsReportNothingOfARejectedReplacement() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startMarket()
      try await cluster.withOwnGateway(at: "n1", configure: { $0.fix = $0.listen }) { gateway, http in
        let dropCopy = try await FIXTrader.loggedOn(to: try #require(await gateway.fixAddress))
        let socket = try await SocketTrader(http.address, account: 1)
        try #require(try await socket.ask(("userDataStream.subscribe.signature", "")) == [200])
        try await http.place("SELL", 1, at: 105, as: 2)
        try await http.place("BUY", 1, at: 100, as: 1, "&newClientOrderId=old")

        let bid = "side=BUY&type=LIMIT_MAKER&quantity=1&price="
        #expect(try await replace(terms("old", "new", bid + "105"), at: http)["msg"].contains("immediately match"))
        // The gateway still sees the old order, so it is the book that finds it cancelled.
        let statuses = try await socket.ask(
          ("order.cancel", symbol + "&origClientOrderId=old"),
          ("order.cancelReplace", terms("old", "new", bid + "101", mode: "ALLOW_FAILURE")))
        #expect(statuses == [200, 409])
        #expect(try await open(at: http) == ["new"])
        #expect(try await batches(in: cluster).joined().count(where: \.isReplacement) == 2)

        try await eventually("both streams report the new order") {
          let isCopied = await dropCopy.messages().contains { $0[11] == "new" }
          return try isCopied && socket.reports().contains { $0["c"] as? String == "new" }
        }
        let streamed = try socket.reports().map { $0["x"] as? String }
        #expect(streamed == ["NEW", "CANCELED", "NEW"])
        let copied = await dropCopy.messages().filter { $0[35] == "8" || $0[35] == "9" }.map { $0[150] }
        #expect(copied == ["0", "4", "0"])
      }
    }
  }
}
