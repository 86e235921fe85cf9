import Logging
import Testing
import Wire

@testable import Gateway
@testable import RialtoClient
@testable import Server

/// A secure cluster shows a customer's values to admins, and to no stranger, whatever it has found and repaired.
///
/// The requests come from `Operation.allCases`, and from the routes and queries that `ReadMatrixTests` keeps complete.
@Suite(.takesTurns, .endsIfItHangs) struct PrivateDetailsTests {
  private typealias Planted = PlantedCustomer

  private static let (admin, customer) = (0, 1)
  /// Without a key, and with another customer's key.
  private static let strangers = [nil, customer]
  /// These are real keys, under the names that the test clients sign with.
  private static let keys = [admin, customer].map { (number: Int) in
    AccountKey(
      key: "demo-\(number)", secret: Array("demo-\(number)".utf8), account: AccountID(UInt64(number)),
      scopes: number == admin ? .admin : [.read, .trade])
  }
  private static let damaged = "n2"
  /// The values that the findings quote.
  private static let quoted: Set = [
    "\(Planted.number)", "\(Planted.dollars)", "\(Planted.stopPrice)", Planted.withdrawalName,
  ]

  private static func credential(_ number: Int) -> Credential {
    Credential(key: "demo-\(number)", secret: "demo-\(number)")
  }

  @Test func onlyAnAdminOfASecureClusterSeesDetails() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await expectWriters(cluster, cluster.names)
      let planted = try await Planted(cluster, damaging: Self.damaged)
      try await cluster.withGateway(at: Self.damaged) { http in
        for path in ["findings", "cluster"] {
          let shown = try await secrets(http, "GET /rialto/v1/\(path)", as: nil)
          #expect(shown == Self.quoted, "not secure: \(path)")
        }
      }

      try await secure(cluster)
      try await withGateway(cluster) { gateway, http in
        try await checkStreams(cluster, http, planted)
        try await checkAdmin(cluster, http)
        try await checkOperations(http, planted)
        try await checkOwnRoutes(gateway, http, planted)
        try await checkFIX(gateway, planted)
      }
      try await checkQueries(cluster, planted)
    }
  }

  // MARK: Setting up

  /// Restarts the nodes with `--secure`.
  private func secure(_ cluster: TestCluster) async throws {
    await cluster.end()
    for name in cluster.names {
      try await cluster.start(
        name, peers: name == "n1" ? [] : ["n1"], configure: { ($0.isSecure, $0.keys) = (true, Self.keys) })
    }
    try await cluster.waitForMembers(cluster.names, at: Self.damaged)
  }

  private func lockPayouts(_ cluster: TestCluster) async throws {
    let server = try cluster.server(Self.damaged)
    let incident = Incident(since: Stamp(5), evidence: Stamp(10), through: Stamp(15), survivor: OriginIndex(0))
    try await server.loop.submit { server.payouts.lockPayouts(for: incident) }.get()
  }

  private func withGateway(_ cluster: TestCluster, _ body: (Gateway, HTTPTrader) async throws -> Void) async throws {
    let anyPort = Address(host: "127.0.0.1", port: 0)
    var configuration = GatewayConfiguration(
      listen: anyPort, nodes: [try cluster.address(Self.damaged)],
      logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
    (configuration.fix, configuration.keys) = (anyPort, Self.keys)
    configuration.credential = Self.credential(Self.admin)
    let (gateway, address) = try await Gateway.start(configuration)
    try await attempt {
      let http = HTTPTrader(address: address)
      try await eventually("the gateway is ready") { try await http.ask("GET", "/rialto/v1/ready").status == 200 }
      try await body(gateway, http)
    } finally: {
      await gateway.stop()
    }
  }

  /// The whole response, with its headers.
  private func response(_ http: HTTPTrader, _ request: String, _ query: String, as signer: Int?) async throws -> String
  {
    let (connection, name) = (try http.send(request, query, as: signer), "the answer to \(request)?\(query)")
    var text = ""
    try await eventually(name) { !connection.appendText(to: &text) }
    return text
  }

  private func secrets(_ http: HTTPTrader, _ request: String, as signer: Int?) async throws -> Set<String> {
    Planted.secrets(in: try await response(http, request, "", as: signer).utf8)
  }

  private func expectNoSecret(
    in answer: String, to request: String, sourceLocation: SourceLocation = #_sourceLocation
  ) {
    let found = Planted.secrets(in: answer.utf8, to: request)
    #expect(found.isEmpty, "\(request) shows \(found.sorted())", sourceLocation: sourceLocation)
  }

  // MARK: The gateway

  /// Listens to every kind of stream while the node finds and repairs more damage, and while the customer trades.
  private func checkStreams(_ cluster: TestCluster, _ http: HTTPTrader, _ planted: Planted) async throws {
    let asked = [
      (nil, "cluster"), (Self.customer, "cluster"), (Self.customer, "cluster&orders"), (Self.admin, "cluster"),
    ]
    let events = try asked.map { (signer: Int?, query: String) in
      try http.send("GET /rialto/v1/events", query, as: signer)
    }
    var texts = asked.map { _ in "" }
    func waitForEvents(with parts: String...) async throws {
      try await eventually("events with \(parts)") {
        events.indices.allSatisfy { index in
          // A repair of its only node ends a stream of orders.
          let hasEnded = !events[index].appendText(to: &texts[index]) && asked[index].1.contains("orders")
          return hasEnded || parts.allSatisfy { texts[index].contains($0) }
        }
      }
    }
    let kinds = ["depth", "depth20", "bookTicker", "trade", "aggTrade", "ticker", "kline_1m"]
    let market = try await SocketTrader(
      http.address, account: nil, path: "/stream?streams=" + kinds.map { "btcusd@\($0)" }.joined(separator: "/"))
    let account = try await SocketTrader(http.address, account: Self.customer)
    #expect(try await account.ask(("userDataStream.subscribe.signature", "")) == [200])
    let native = try await cluster.connect(Self.damaged, with: Self.credential(Self.customer))
    let (tape, updates) = try await (native.tape(), native.accountUpdates())
    try await waitForEvents(with: "event: status", "event: cluster")

    let admin = try await cluster.connect(Self.damaged, with: Self.credential(Self.admin), account: Planted.number)
    try await native.settled(.limit(planted.items.market, .sell, 100, 1))
    try await admin.settled(.limit(planted.items.market, .buy, 100, 1, account: Planted.number))
    try await eventually("the trade is in the streams") {
      try "\(market.messages())".contains("aggTrade") && "\(account.reports())".contains("FILLED")
    }
    try await expectNoSecret(in: tape)
    try await expectNoSecret(in: updates)
    // The lock would have refused the trade.
    try await lockPayouts(cluster)

    // The scrubber's finding names the account. If the trade's checkpoint closed after the flip, the other members
    // would notice the damage first, and that finding names only hashes.
    _ = try await [admin].rested()
    try await admin.repairing { _ = try await admin.flip(.deadline, seed: 1) }
    let number = try await admin.briefStatus().findingsTotal
    try await waitForEvents(with: "event: finding", #""last_finding":"finding \#(number):"#)
    for (text, request) in zip(texts, asked).dropLast() { expectNoSecret(in: text, to: "events \(request)") }
    #expect(Planted.secrets(in: texts[texts.count - 1].utf8) == Self.quoted.union([Planted.lockWords]))
    for socket in [market, account] { expectNoSecret(in: "\(try socket.messages())", to: "a WebSocket stream") }
    try await eventually("the gateway is ready") { try await http.ask("GET", "/rialto/v1/ready").status == 200 }
  }

  private func expectNoSecret<Event>(in stream: AsyncThrowingStream<Event, any Error>) async throws {
    // The first event is the state before the trade.
    for try await event in stream.prefix(2) { expectNoSecret(in: "\(event)", to: "a stream of \(Event.self)") }
  }

  private func checkAdmin(_ cluster: TestCluster, _ http: HTTPTrader) async throws {
    for (path, quoted) in [("findings", Self.quoted), ("cluster", Self.quoted.union([Planted.lockWords]))] {
      #expect(try await secrets(http, "GET /rialto/v1/\(path)", as: Self.admin) == quoted, "\(path)")
    }
    let status = try await response(http, "GET /rialto/v1/status", "", as: Self.admin)
    #expect(Planted.secrets(in: status.utf8) == ["\(Planted.number)", Planted.lockWords])
    #expect(status.contains("no-store") && !status.contains("Access-Control-Allow-Origin"), "\(status)")

    // The summaries have the same findings and fields.
    let whole = try await http.ask("GET", "/rialto/v1/findings", as: Self.admin)
    let summaries = try await http.ask("GET", "/rialto/v1/findings")
    for field in ["number", "cause", "state", "noticed_ms", "corrected_rows_total"] {
      #expect(summaries.column(field, in: "findings") == whole.column(field, in: "findings"), "\(field)")
    }
    #expect(Set(whole.column("cause", in: "findings")).isSuperset(of: ["book_damage", "log_damage"]))
    #expect(summaries.description.contains(#""details_withheld":true"#))
    #expect(!whole.description.contains(#""details_withheld":true"#))

    // The admin's key counts only with its signature.
    let forgery = "apiKey=demo-0&timestamp=\(nowMilliseconds())&signature=\(Hash256.zero)"
    for query in ["apiKey=demo-0", forgery] {
      let reply = try await http.ask("GET", "/rialto/v1/findings", query)
      #expect(reply.description == summaries.description && reply.warning != nil, "\(query)")
    }
  }

  /// Queries that ask for the customer's items, in the parameters of any operation.
  private func pointers(to planted: Planted, in operation: Operation) -> [String] {
    let values = [
      "account": "\(Planted.number)", "orderId": "\(planted.stop.orderNumber)",
      "cancelOrderId": "\(planted.stop.orderNumber)", "orderListId": "\(planted.stop.orderNumber)",
      "origClientOrderId": Planted.orderName, "id": "\(Planted.depositName)&type=DEPOSIT", "txId": Planted.depositName,
    ]
    let symbol = operation.parameters.contains("symbol") ? [MatrixItems.symbol] : []
    let named = values.filter { operation.parameters.contains($0.key) }.map { "\($0)=\($1)" }
    return ([symbol, symbol + named] + named.map { symbol + [$0] }).map { $0.joined(separator: "&") }
  }

  private func checkOperations(_ http: HTTPTrader, _ planted: Planted) async throws {
    for signer in Self.strangers {
      let socket = try await SocketTrader(http.address, account: signer)
      // Reads come first, so that they find the other customer's orders.
      for operation in Operation.allCases.sorted(on: { $0.request.hasPrefix("GET") ? 0 : 1 }) {
        let (ordinary, method) = (planted.items.parameters(of: operation), Operation.byName.first { $1 == operation })
        var isAnswered = false
        for query in Set(ordinary + pointers(to: planted, in: operation)) {
          let answer = try await response(http, operation.request, query, as: signer)
          expectNoSecret(in: answer, to: "\(operation.request)?\(query)")
          isAnswered = isAnswered || answer.hasPrefix("HTTP/1.1 200")
          guard let method = method?.key else { continue }
          _ = try await socket.ask((method, query))
          expectNoSecret(in: "\(try socket.messages().suffix(1))", to: "\(method) \(query)")
        }
        let isAllowed = operation.permission == .anybody || operation.permission == .read && signer != nil
        // The payout lock withholds withdrawals.
        let isWithheld = operation.request.hasSuffix("withdraw/history")
        #expect(isAnswered || !isAllowed || isWithheld || ordinary.isEmpty, "\(operation.request) was only refused")
      }
    }
  }

  private func checkOwnRoutes(_ gateway: Gateway, _ http: HTTPTrader, _ planted: Planted) async throws {
    let probes = ProbeServer(reason: "starting")
    let probePort = HTTPTrader(address: try await probes.listen(on: Address(host: "127.0.0.1", port: 0), option: ""))
    probes.serve(gateway)
    // The events have no end, and `checkStreams` reads them.
    let names = (MatrixItems.ownRoutes.read + MatrixItems.ownRoutes.other).filter { $0 != "events" }
    let paths = (names + ["orders/\(planted.stop)"]).map { OwnRoutes.prefix + $0 } + ["/", "/metrics"]
    try await attempt {
      for request in paths.map({ "GET \($0)" }) + ["POST /rialto/v1/demo/corrupt"] {
        for signer in Self.strangers {
          for port in [http, probePort] {
            expectNoSecret(in: try await response(port, request, "trace&node=n2", as: signer), to: request)
          }
        }
      }
    } finally: {
      await probes.close()
    }
  }

  private func checkFIX(_ gateway: Gateway, _ planted: Planted) async throws {
    let trader = try await FIXTrader.loggedOn(to: try #require(await gateway.fixAddress))
    let (symbol, order) = ("55=\(TestCluster.symbol)", "37=\(planted.stop.orderNumber)")
    for (type, fields) in [
      ("H", "11=none|\(order)|790=ID|\(symbol)|54=1"), ("AF", "584=ID|585=7"), ("AD", "568=ID|569=0"),
      ("V", "262=ID|263=0|264=0|267=1|269=0|146=1|\(symbol)"),
      ("F", "41=none|\(order)|11=ID|\(symbol)|54=1|60=\(FIXTrader.now)"),
    ] {
      expectNoSecret(in: "\(try await trader.ask(type, fields))", to: "FIX \(type)")
    }
  }

  // MARK: The native protocol

  private func checkQueries(_ cluster: TestCluster, _ planted: Planted) async throws {
    await #expect(throws: ClientError.self) { try await cluster.connect(Self.damaged, with: nil) }
    let (account, market, stop) = (Planted.account, planted.items.market, planted.stop)
    let replacement = Order(instrument: market, account: AccountID(1), side: .buy, priceTicks: 1, quantityLots: 1)
    let pointed: [Query] = [
      .order(.dot(stop), .final), .order(.dot(stop), .tentative), .history(.order(.dot(stop))),
      .lists(.one(.dot(stop))),
      .history(.accountTrades(instrument: market, order: stop, HistoryWindow())),
      .preview(PreviewQuery(replacement, replacing: stop)), .money(.funds(account, after: nil, .final)),
      .money(.transfers(account, before: nil, count: 100)), .money(.totals(account)),
    ]
    // A client can name any account in its handshake.
    for acting in [1, Planted.number] {
      let client = try await cluster.connect(Self.damaged, with: Self.credential(Self.customer), account: acting)
      for query in planted.items.queries + [.peers, .findings] + pointed {
        do throws(ClientError) {
          let found = Planted.secrets(in: try await client.answer(to: query).bytes, to: "\(query)")
          #expect(found.isEmpty, "\(query) shows \(found.sorted())")
        } catch {
          #expect(!error.isLoss)
          expectNoSecret(in: "\(error)", to: "\(query) as \(acting)")
        }
      }
      let (findings, status) = try await (client.findings(), client.status())
      #expect(findings.count >= 4 && findings.allSatisfy { $0.areDetailsWithheld == true })
      #expect(status.lastFinding == findings.last?.text && status.payoutLock != nil && status.incidents == nil)
    }
    let admin = try await cluster.connect(Self.damaged, with: Self.credential(Self.admin), account: 0)
    #expect(Planted.secrets(in: try await admin.answer(to: .findings).bytes) == Self.quoted)
    #expect(Planted.secrets(in: try await admin.answer(to: .status).bytes) == ["\(Planted.number)", Planted.lockWords])
  }
}

extension RawConnection {
  /// Appends all that has come.
  /// - Returns: false once the other side has closed.
  @discardableResult
  func appendText(to text: inout String) -> Bool {
    while let bytes = bytesNow() {
      if bytes.isEmpty { return true }
      text += String(decoding: bytes, as: UTF8.self)
    }
    return false
  }
}
