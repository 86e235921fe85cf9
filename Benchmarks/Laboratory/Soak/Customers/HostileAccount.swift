import Measuring
import RialtoClient

/// A hostile account, which tries to access another account's orders and funds, floods the book, and sends garbage.
struct HostileAccount: Sendable {
  enum Attack: String, CaseIterable {
    case native = "another's orders and money, native"
    case http = "another's orders and money, HTTP"
    case fix = "another's orders, FIX"
    case flood = "a flood of small orders"
    case garbage = "garbage and silent connections"
  }

  private static let floodOrders = 200
  private static let silentConnections = 20

  let venue: SoakVenue
  /// Orders of the market maker, which never cancels them.
  let targets: [(order: Order, id: Dot)]
  var random: SeededGenerator

  mutating func run() async throws {
    for turn in 0... {
      guard !venue.isOver else { return }
      let (attack, node) = (Attack.allCases[turn % Attack.allCases.count], random.one(of: venue.servers.nodes))
      do {
        try await run(attack, at: node, name: "h\(turn)")
        venue.recorder.count(attack.rawValue)
      } catch {
        venue.recorder.note(error, during: "\(attack.rawValue) at \(node.name)")
      }
      try await venue.rest(.seconds(3))
    }
  }

  private mutating func run(_ attack: Attack, at node: SoakServer, name: String) async throws {
    let (key, (order, id)) = (venue.key(of: SoakVenue.hostile), random.one(of: targets))
    switch attack {
    case .native: try await node.ask(with: key) { await steal(id, $0, name: name) }
    case .http: try await onThread { [self] in try steal(order, id, SignedHTTP(node, key: key), name: name) }
    case .fix:
      let inbox = SoakInbox(key.account, source: "FIX at \(node.name)", OpenOrders(), venue)
      let session = try await InitiatorConnection(to: node, key: key, inbox, venue)
      forbid("cancel over FIX", try await session.send(.cancel(order, id: id)) == .done)
      forbid("replace over FIX", try await session.send(.reduce(order, id: id)) == .done)
    case .flood: try await node.ask(with: key) { try await flood(order.instrument, $0, name: name) }
    case .garbage:
      var sockets: [BlockingSocket] = []
      for address in [node.address, node.http, node.fix] {
        sockets += try (0..<Self.silentConnections).map { _ in
          try BlockingSocket(host: address.host, port: address.port)
        }
        let start = random.one(of: ["", "8=FIX.4.4\u{1}9=", "POST /api/v3/order HTTP/1.1\r\nContent-Length: 9"])
        let garbage = Array(start.utf8) + (0..<4_096).map { _ in UInt8(random.below(256)) }
        try sockets.last?.write(garbage)
        guard address != node.address else { continue }
        try await onThread { try TLSSocket(address, trusting: node.certificate).write(garbage) }
      }
      try await venue.rest(.seconds(1))
      withExtendedLifetime(sockets) {}
    }
  }

  private func forbid(_ what: String, _ hasWorked: Bool) {
    if hasWorked { venue.recorder.report(.access, "the hostile account was allowed this: \(what)") }
  }

  private mutating func steal(_ order: Dot, _ client: RialtoClient, name: String) async {
    let (own, victim) = (client.account, SoakVenue.maker)
    let commands: [EngineCommand] = [
      .cancel(Cancel(account: own, target: .dot(order))), .cancel(Cancel(account: victim, target: .dot(order))),
      .amend(Amend(account: own, target: .dot(order), priceTicks: 1, quantityLots: nil)),
      .cancelAll(CancelAll(account: victim)), .cancelAfter(CancelAfter(account: victim, milliseconds: 1_000)),
      .transfer(.random(.payment(to: own), of: victim, id: .text(name), &random)),
      .transfer(.random(.deposit, of: own, id: .text(name), &random)),
    ]
    for command in commands {
      let outcome = try? await client.execute(command, timeoutMilliseconds: 1_000)
      forbid("\(command)", outcome != nil && outcome?.rejectCause == nil)
    }
    forbid("reading balances", (try? await client.funds(of: victim)) != nil)
    forbid("reading an order", (try? await client.finalOrder(.dot(order))) != nil)
    forbid("reading the keys", (try? await client.keys()) != nil)
    forbid("injecting a fault", (try? await client.inject(.pause(milliseconds: 0))) != nil)
  }

  private func steal(_ order: Order, _ id: Dot, _ http: SignedHTTP, name: String) throws {
    let target = ["symbol": venue.market.symbol(of: order.instrument), "orderId": "\(id.orderNumber)"]
    let victim = "\(SoakVenue.maker)"
    let payment = [
      "type": "PAYMENT", "id": name, "asset": "USD", "amount": "1", "account": victim,
      "toAccount": "\(SoakVenue.hostile)",
    ]
    for (route, parameters) in [
      ("GET /api/v3/order", target), ("DELETE /api/v3/order", target), ("POST /rialto/v1/transfers", payment),
      ("GET /rialto/v1/account", ["account": victim]), ("GET /rialto/v1/keys", [:]),
      ("PUT /rialto/v1/account", ["account": victim, "frozen": "true"]),
    ] {
      forbid(route, try http.ask(route, parameters).status == 200)
    }
  }

  private func flood(_ instrument: Dot, _ client: RialtoClient, name: String) async throws {
    let orders = (0..<Self.floodOrders).map { number in
      Order(
        instrument: instrument, account: client.account, side: number.isMultiple(of: 2) ? .buy : .sell,
        priceTicks: SoakMarket.middleTicks + Int64(number % 7 - 3), quantityLots: 11,
        clientOrderID: .text("\(name)-\(number)"), clientTimeMilliseconds: Timing.wallMilliseconds())
    }
    for order in orders { venue.record(order, label: "native flood", .unknown) }
    _ = try await client.submit(orders.map(EngineCommand.order) + [.cancelAll(CancelAll(account: client.account))])
  }
}
