import Logging
import TestSupport
import Testing

@testable import Gateway
@testable import RialtoClient
@testable import Server

/// A gateway fails over to a writer while its own member is not a writer.
@Suite(.takesTurns, .endsIfItHangs) struct GatewayMoveTests {
  private static let account = 7

  /// Runs three nodes and the gateway of the third, which stays dropped until the others need it.
  private func withGatewayOfThird(
    isSecure: Bool = false, _ body: (TestCluster, Gateway, HTTPTrader, _ instrument: Dot) async throws -> Void
  ) async throws {
    try await withCluster(3) { cluster in
      for name in cluster.names {
        try await cluster.start(
          name, peers: name == "n1" ? [] : ["n1"],
          configure: { ($0.isSecure, $0.writers.probationMicroseconds) = (isSecure, 600_000_000) })
      }
      try await cluster.waitForMembers(cluster.names, at: "n3")
      let definition = EngineCommand.instrument(Instrument(symbol: TestCluster.symbol))
      let instrument = try await cluster.administrator("n3").accepted(definition).dot
      var configuration = GatewayConfiguration(
        listen: Address(host: "127.0.0.1", port: 0), nodes: [try cluster.address("n3")],
        logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
      (configuration.isInNode, configuration.credential) = (true, try cluster.server("n3").credential)
      (configuration.moveMilliseconds, configuration.fix) = (9_000, configuration.listen)
      let (gateway, address) = try await Gateway.start(configuration)
      do {
        let http = HTTPTrader(address: address)
        try await eventually("the gateway shows the book") { try await http.get("depth").status == 200 }
        try await body(cluster, gateway, http, instrument)
      } catch {
        await gateway.stop()
        throw error
      }
      await gateway.stop()
    }
  }

  private func cutThird(_ isCut: Bool, _ cluster: TestCluster) async throws {
    let links = ["n1", "n2"].map { CutLink(node: cluster.key($0).publicKey.nodeID, direction: .both) }
    try await cluster.administrator("n3").inject(.links(isCut ? links : []))
    let client = try await cluster.administrator(isCut ? "n1" : "n3")
    try await eventually("n3 is dropped") {
      let status = try await client.status()
      return status.writers.sorted() == ["n1", "n2"] && (isCut || status.peers.allSatisfy(\.connected))
    }
  }

  @Test(arguments: [false, true])
  func itTradesThroughAWriterAndReturns(isSecure: Bool) async throws {
    try await withGatewayOfThird(isSecure: isSecure) { cluster, gateway, http, _ in
      #expect(try await http.place("BUY", 1, at: 5, as: Self.account)["status"] == "NEW")
      try await cutThird(true, cluster)
      try await cutThird(false, cluster)

      let order = try await http.place("BUY", 1, at: 6, as: Self.account)
      #expect(order["status"] == "NEW", "\(order)")
      #expect(try await http.get("openOrders", as: Self.account).rows.count == 2)
      let target = "symbol=\(TestCluster.symbol)&orderId=\(order["orderId"])"
      #expect(try await http.ask("DELETE", "order", target, as: Self.account)["status"] == "CANCELED")
      _ = try await gateway.health.readiness(for: .orders)
      #expect(try await [cluster.address("n1"), cluster.address("n2")].contains(gateway.usedNode))
      let own = try await gateway.cluster.briefStatus()
      #expect(own.name == "n3" && own.isWriter == false, "the status is still that of its own node")

      // Now a majority of writers needs n3.
      try await cluster.stop("n2")
      try await eventually("the gateway is back") { await gateway.usedNode == (try cluster.address("n3")) }
      #expect(try await http.place("BUY", 1, at: 7, as: Self.account)["status"] == "NEW")
      #expect(try await http.get("openOrders", as: Self.account).rows.count == 2)
    }
  }

  @Test(arguments: [true, false])
  func theVoidPaymentOfARemovedKeyIsNotSentAgain(knowsKeys: Bool) async throws {
    try await withGatewayOfThird { cluster, gateway, http, _ in
      let key = AccountKey(key: "demo-7", secret: Array("demo-7".utf8), account: AccountID(7), scopes: [.read, .trade])
      await gateway.setKeys([key])
      #expect(try await http.place("BUY", 1, at: 5, as: Self.account)["status"] == "NEW")
      try await cutThird(true, cluster)
      let terms = "type=PAYMENT&id=p&asset=USD&amount=5&toAccount=9"
      async let payment = http.ask("POST", "/rialto/v1/transfers", terms, as: Self.account)
      let third = try await cluster.connect("n3")
      try await eventually("n3 has taken the payment") { try await third.status().transfers == 1 }
      if knowsKeys { await gateway.setKeys([]) } else { await gateway.withdrawAllCommands() }
      try await cutThird(false, cluster)
      #expect(try await payment.status >= 503)
      #expect(try await cluster.connect("n1").status().transfers == 0)
    }
  }

  /// The gateway sends it again if it moves before the book has sealed it. Otherwise its client must.
  @Test func aVoidListIsPlacedOnceOrSaysThatItIsNot() async throws {
    try await withGatewayOfThird { cluster, _, http, _ in
      #expect(try await http.place("BUY", 1, at: 5, as: Self.account)["status"] == "NEW")
      try await cutThird(true, cluster)
      let terms =
        "symbol=\(TestCluster.symbol)&side=SELL&quantity=1&aboveType=LIMIT_MAKER&abovePrice=110&belowType=STOP_LOSS"
        + "&belowStopPrice=90&listClientOrderId=exit&finalWithin=10000"
      async let list = http.ask("POST", "orderList/oco", terms, as: Self.account)
      let third = try await cluster.connect("n3")
      try await eventually("n3 has taken the list") { try await third.status().tentative >= 3 }
      try await cutThird(false, cluster)
      let answer = try await list
      let direct = try await cluster.connect("n1", account: UInt64(Self.account))
      _ = try await [direct, third].rested()
      let isPlaced = answer.column("status", in: "orderReports") == ["NEW", "NEW"]
      #expect(isPlaced || answer["code"] == "-1001", "\(answer)")
      #expect(try await direct.openOrders().count == (isPlaced ? 3 : 1), "\(answer)")
      let again = try await http.ask("POST", "orderList/oco", terms, as: Self.account)
      #expect(again.column("status", in: "orderReports") == ["NEW", "NEW"], "\(again)")
      _ = try await [direct, third].rested()
      #expect(try await direct.openOrders().count == 3)
    }
  }

  /// The book may seal a void copy just before a later copy takes effect. No cut can be timed so exactly, so the test
  /// supplies that rejection.
  @Test func aSealedCopyDoesNotAnswerAFIXOrderThatIsInFlight() async throws {
    try await withGatewayOfThird { cluster, gateway, http, _ in
      let fix = try await FIXTrader.loggedOn(to: try #require(await gateway.fixAddress))
      #expect(try await http.place("BUY", 1, at: 5, as: 1)["status"] == "NEW")
      try await cutThird(true, cluster)
      let order = "11=ID|55=\(TestCluster.symbol)|54=1|38=1|40=2|44=6|60=\(FIXTrader.now)"
      async let answers = fix.ask("D", order)
      try await eventually("n3 has taken the order") { await gateway.reportTentativeOrderAsSealed(of: 1) }
      try await cutThird(false, cluster)
      let first = try #require(try await answers.first)
      // After two seconds of the cut, finality stops at n3 and the gateway logs out. A rejection would come first.
      if first[35] == "5", first[58]?.contains("is unknown") == true { return }
      #expect(first[39] == "0", "\(first)")
      let direct = try await cluster.connect("n1")
      try await eventually("both orders rest") { try await direct.openOrders().count == 2 }
    }
  }

  @Test func aVoidOrderIsPlacedOnceAndNoEntryIsMissed() async throws {
    try await withGatewayOfThird { cluster, gateway, http, instrument in
      #expect(try await http.place("BUY", 1, at: 5, as: Self.account)["status"] == "NEW")
      let session = try await gateway.session(of: Self.account)
      try await cutThird(true, cluster)
      let direct = try await cluster.connect("n1", account: UInt64(Self.account))
      for price: Int64 in 1...3 {
        try await direct.accepted(.limit(instrument, .buy, price, 1, account: UInt64(Self.account)))
      }
      async let order = http.place("BUY", 1, at: 6, as: Self.account)
      let third = try await cluster.connect("n3")
      try await eventually("n3 has taken the order") { try await third.status().tentative > 0 }
      try await cutThird(false, cluster)
      #expect(try await order["status"] == "NEW")
      #expect(try await http.place("BUY", 1, at: 7, as: Self.account)["status"] == "NEW")
      let after = try await gateway.session(of: Self.account)
      #expect(after === session && after.openings == 1, "the session has followed the account all along")

      try await cluster.stop("n2")
      try await eventually("n3 has resubmitted its void tail") { try await third.status().ready }
      _ = try await [direct, third].rested()
      #expect(try await direct.status().restingOrders == 6)
      try await eventually("the gateway lists each order once") {
        try await http.get("openOrders", as: Self.account).rows.count == 6
      }
    }
  }
}

extension Gateway {
  /// - Returns: false if the account has no such order.
  fileprivate func reportTentativeOrderAsSealed(of account: UInt64) -> Bool {
    guard let session = sessions.all[AccountID(account)], var copy = session.tentativeOrders.first else { return false }
    (copy.detail.status, copy.detail.reason) = (.rejected, RejectCause.sealed.rawValue)
    let entry = AccountEntry(entry: copy.dot, stamp: copy.detail.stamp, events: [AccountEvent(.rejected, copy)])
    AccountReporter(marketData, credit: 0).publish(.entry(EntryNews(entry: entry)), in: session)
    return true
  }

  fileprivate var usedNode: Address? { marketData.assumeIsolated { $0.client == nil ? nil : $0.node } }

  fileprivate func session(of account: Int) async throws -> AccountSession {
    try await sessions.session(AccountID(UInt64(account)))
  }
}
