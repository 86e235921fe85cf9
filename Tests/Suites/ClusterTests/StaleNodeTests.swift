import Logging
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import Gateway

/// The answers that clients receive from a node that is partitioned from its cluster.
@Suite(.takesTurns, .endsIfItHangs) struct StaleNodeTests {
  private final class Follower: SocketFollower {
    let unsentBytes = 0
    let cause = Mutex<String?>(nil)
    func send(_ event: SocketEvent) {}
    func lose() {}
    func turnAway(because cause: String) { self.cause.withLock { $0 = cause } }
  }

  @Test func aReadThatComesBeforeTheGatewayHasANodeIsNotOld() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let (first, third) = (try await cluster.connect("n1", account: 0), try await cluster.connect("n3"))
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await eventually("n3 is stale") { try await third.staleness() != nil }
      _ = try await first.transfer(Transfer(.deposit, 1, of: 7, id: "missed"))
      // The silent node draws out each search of the gateway.
      let silent = try await ScriptedNode.start(isSilent: true)
      let (gateway, address) = try await Gateway.start(
        GatewayConfiguration(
          listen: Address(host: "127.0.0.1", port: 0), nodes: [third.address, silent.address],
          logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() }))
      async let asked = HTTPTrader(address: address).ask("GET", "/rialto/v1/transfers", as: 7)
      _ = await gateway.router.freshness.node()
      try await cluster.partition([])
      let reply = try? await asked
      await gateway.stop()
      await silent.stop()
      let text = String(describing: reply)
      #expect(reply?.status == 503 || text.contains("missed"), "\(text)")
    }
  }

  @Test func oldStateDoesNotPassForThePresent() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (third, unknown) = (try await cluster.connect("n3"), try #require(TransferID("unknown")))
      try await cluster.withOwnGateway(at: "n3") { gateway, http in
        let order = "symbol=\(TestCluster.symbol)&orderId=\(try await http.place("BUY", 1, at: 5, as: 7)["orderId"])"
        let follower = Follower()
        try await gateway.subscriptions.follow(AccountID(7), follower)
        #expect(try await third.staleness() == nil)
        #expect(try await third.transfer(id: unknown, owner: nil) == nil)
        #expect(try await http.get("order", "origClientOrderId=unknown", as: 7)["code"] == "-2013")
        for path in ["order", "openOrders", "allOrders"] {
          let symbol = "symbol=\(TestCluster.symbol)"
          let terms = "&side=BUY&type=LIMIT&timeInForce=GTC&price=4&quantity=1&finalWithin=0"
          let id = try await http.ask("POST", "order", symbol + terms, as: 7)["orderId"]
          let reply = try await http.ask("GET", path, symbol + (path == "order" ? "&orderId=\(id)" : ""), as: 7)
          #expect(reply.status == 200 && !"\(reply)".contains("PENDING_NEW"), "\(reply)")
        }
        let deposit = "type=DEPOSIT&id=d&account=7"
        #expect(try await http.ask("POST", "/rialto/v1/transfers", deposit + "&asset=X&amount=1", as: 0).status == 200)
        try await expectWriters(cluster, cluster.names)

        try await cluster.partition([["n1", "n2"], ["n3"]])
        async let lookup = http.get("order", "origClientOrderId=unknown", as: 7)
        let terms = "symbol=\(TestCluster.symbol)&side=BUY&type=MARKET&quantity=1"
        async let placed = http.ask("POST", "order", terms, as: 7)
        #expect(try await refusalCode { _ = try await third.transfer(id: unknown, owner: nil) } == .notReady)
        #expect(try await lookup.status == 503)
        #expect(try await placed["code"] == "-1007")

        try await eventually("the stream ends") { follower.cause.withLock { $0 != nil } }
        for path in ["account", "openOrders", "/rialto/v1/transfers", "/rialto/v1/orders/0-1"] {
          let reply = try await http.ask("GET", path, as: 7)
          #expect(reply.status == 503 && reply["msg"].contains("n3: this node hears no majority"), "\(path): \(reply)")
        }
        #expect(try await http.get("depth").status == 200)
        #expect(try await http.ask("GET", "depth", "symbol=UNHEARD", as: 7).status == 503)
        let reads: [() async throws -> Any] = [
          { try await third.funds() }, { try await third.transfers() }, { try await third.holdings() },
          { try await third.openOrders(level: .final) }, { try await third.openLists() },
          { try await third.finalOrders(of: instrument) }, { try await third.finalTrades(of: instrument) },
        ]
        for read in reads { #expect(try await refusalCode { _ = try await read() } == .notReady) }
        #expect(try await third.funds(level: .tentative).balances.isEmpty)
        let account = ["--account", "7", "--to", third.address.description]
        let found = try await rialto(["funds", "history", "--id", "d"] + account)
        #expect(found.code == 2 && found.errors.contains("n3 may be out of date"), "\(found)")
        let shown = try await rialto(["funds", "show", "--tentative"] + account)
        #expect(shown.code == 0 && shown.errors.contains("n3 may be out of date"), "\(shown)")
        #expect(try await http.ask("DELETE", "order", order, as: 7)["code"] == "-1007")

        try await cluster.partition([])
        try await eventually("the cancel has taken effect") {
          try await http.ask("GET", "order", order, as: 7)["status"] == "CANCELED"
        }
      }
    }
  }

  @Test func anOrderThatHasEndedDoesNotHideANewerOneOfItsName() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      try await cluster.withOwnGateway(at: "n3") { _, http in
        let name = "symbol=\(TestCluster.symbol)&origClientOrderId=again"
        try await http.place("BUY", 1, at: 5, as: 7, "&newClientOrderId=again")
        #expect(try await http.ask("DELETE", "order", name, as: 7).status == 200)
        #expect(try await http.ask("DELETE", "order", name, as: 7)["code"] == "-2011")
        // The others may forget the id, and take it again.
        try await cluster.partition([["n1", "n2"], ["n3"]])
        #expect(try await http.ask("DELETE", "order", name, as: 7).status == 503)
      }
    }
  }
}

extension AccountSubscriptions {
  fileprivate func follow(_ account: AccountID, _ follower: any SocketFollower) async throws {
    try await sessionForFollower(account).follow(follower)
  }
}
