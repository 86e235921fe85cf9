import RialtoClient

@testable import Gateway

/// The rows of the gateway. The WebSocket API runs the same operations as HTTP.
extension MatrixItems {
  static let symbol = "symbol=\(TestCluster.symbol)"
  /// The routes below `/rialto/v1` that are no `Operation`. Those without a row show health, or only later events.
  static let ownRoutes = (
    read: ["orders", "hash"], other: ["ready", "live", "status", "cluster", "findings", "demo", "events"]
  )

  var routeReads: [MatrixRead] {
    var all = Operation.allCases.flatMap { operation in
      parameters(of: operation).map { MatrixRead.route(operation.request, $0, as: operation.signer) }
    }
    all += orders.map { .route("GET /rialto/v1/orders/\($0.dot)", "", as: 1) }
    return all + [.route("GET /rialto/v1/hash", "", as: nil)]
  }

  func parameters(of operation: Operation) -> [String] {
    let symbol = Self.symbol
    switch operation {
    case .exchangeInfo, .executionRules, .tradeFee, .accountStatus, .openOrders, .openLists, .allLists, .account,
      .customer, .customerOrders, .deposits, .withdrawals, .audit, .changes, .instruments:
      return [""]
    case .depth, .trades, .historicalTrades, .aggregateTrades, .averagePrice, .ticker24Hours, .tickerWindow,
      .tickerPrice, .tickerBook, .referencePrice, .allOrders, .commission, .accountFilters:
      return [symbol]
    // The test runs at noon in this zone, so no day ends meanwhile.
    case .tickerTradingDay: return ["\(symbol)&timeZone=\(noonZone)"]
    case .klines, .chartKlines: return ["\(symbol)&interval=1d&timeZone=\(noonZone)"]
    case .order:
      let names = orders.flatMap { ["orderId=\($0.dot.orderNumber)", "origClientOrderId=\($0.name)"] }
      return (names + ["origClientOrderId=absent"]).map { "\(symbol)&\($0)" }
    case .orderList: return lists.flatMap { ["orderListId=\($0.dot.orderNumber)", "origClientOrderId=\($0.name)"] }
    case .accountTrades: return [symbol] + orders.map { "\(symbol)&orderId=\($0.dot.orderNumber)" }
    case .fiatOrders: return ["transactionType=0"]
    case .statement: return ["format=csv&until=\(end)"]
    case .transfers: return [""] + transfers.map { "type=\($0.name.prefix { $0 != "-" }.uppercased())&id=\($0.name)" }
    // `changes(at:)` has their rows.
    case .cancelOrder, .cancelReplace, .amendOrder, .cancelList: return []
    // The log does not decide their answers.
    case .ping, .time, .systemStatus, .delistSchedule, .keyRestrictions, .orderLimit, .createListenKey,
      .renewListenKey, .endListenKey, .keys, .addKey, .removeKey:
      return []
    // They look up no order, list or transfer: the book decides.
    case .placeOrder, .testOrder, .cancelOpenOrders, .placeOCO, .placeDeprecatedOCO, .placeOTO, .placeOTOCO,
      .changeCustomer, .transfer, .defineInstrument, .changeInstrument, .cancelAfter:
      return []
    }
  }

  private var noonZone: Int { 12 - Int(began / 3_600_000 % 24) }

  var fixReads: [MatrixRead] {
    let names = orders.flatMap { ["11=\($0.name)", "11=none|37=\($0.dot.orderNumber)"] }
    return names.enumerated().map {
      .fix(.orderStatus, "\($1)|790=ID|55=\(TestCluster.symbol)|54=1", session: 1 + $0 % 5)
    } + [
      .fix(.massStatus, "584=ID|585=7"), .fix(.trades, "568=ID|569=0"),
      .fix(.marketData, "262=ID|263=0|264=1|267=1|269=0|146=1|55=\(TestCluster.symbol)"),
    ]
  }

  /// Places an order or a list for each way to cancel or amend one. These look it up first, and so can deny it.
  func changes(at client: RialtoClient) async throws -> [MatrixRead] {
    var count = 0
    func target(isList: Bool = false) async throws -> Item {
      count += 1
      return try await isList ? list("target-\(count)", client) : buy("target-\(count)", 2, at: 10, client)
    }
    let replacement = "&cancelReplaceMode=STOP_ON_FAILURE&side=BUY&type=LIMIT&timeInForce=GTC&price=9&quantity=1"
    var all: [MatrixRead] = []
    for (operation, byID, byName, more): (Operation, String, String, String) in [
      (.cancelOrder, "orderId", "origClientOrderId", ""), (.amendOrder, "orderId", "origClientOrderId", "&newQty=1"),
      (.cancelReplace, "cancelOrderId", "cancelOrigClientOrderId", replacement),
      (.cancelList, "orderListId", "listClientOrderId", ""),
    ] {
      let isList = operation == .cancelList
      let (first, second) = try await (target(isList: isList), target(isList: isList))
      all += ["\(byID)=\(first.dot.orderNumber)", "\(byName)=\(second.name)"].map {
        .route(operation.request, "\(Self.symbol)&\($0)\(more)", as: 1)
      }
    }
    let terms = "11=ID|55=\(TestCluster.symbol)|54=1|60=\(FIXTrader.now)"
    all.append(.fix(.cancel, "41=\(try await target().name)|\(terms)"))
    all.append(.fix(.replace, "41=\(try await target().name)|\(terms)|40=2|44=10|38=1"))
    // This cancel is logged even if the order is unknown.
    let early = "order cancel \(try await target().dot) --in-advance --account 1 --json"
    all.append(.command(early, .needsWarning, only: ["known"]))
    let lines = try await [
      "cancel --client-id \(target().name)", "cancel --client-id \(target(isList: true).name)",
      "amend \(target().dot) --quantity 1", "amend --client-id \(target().name) --quantity 1",
    ]
    return all + lines.map { .command("order \($0) --account 1 --json", only: []) }
  }
}

extension Operation {
  fileprivate var signer: Int? { permission == .anybody ? nil : permission == .admin ? 0 : 1 }
}

extension MatrixRead {
  fileprivate static func route(_ request: String, _ query: String, as account: Int?) -> MatrixRead {
    var clocks: Set = ["serverTime", "lastUpdateId", "openTime", "closeTime", "timestamp", "node"]
    if request.hasSuffix("/audit") { clocks.insert("time") }
    if request.hasSuffix("/account") { clocks.insert("updateTime") }
    return MatrixRead(.route, "\(request)?\(query)") { [clocks] node in
      let isRead = request.hasPrefix("GET")
      let wait = isRead ? "" : "&finalWithin=\(node.fault == nil ? 10_000 : 500)"
      let reply = try await node.http.askOnOwnConnection(request, query + wait, as: account)
      if reply.status == 200 {
        var reported = Reported.json(reply.description) { isRead && !clocks.contains($0) }
        reported.caveat = reply.description.firstMatch(of: /"(?:fillsOmitted|next)":[1-9]/).map { String($0.output) }
        return reported
      }
      let isDenial = [-2011, -2013, -2018, -2038].contains { reply.description.contains(#""code":\#($0)"#) }
      return isDenial || reply.status == 404 ? .denied(reply.description) : .refused(reply)
    }
  }

  fileprivate static func fix(_ kind: FIXRequest.Kind, _ fields: String, session: Int = 0) -> MatrixRead {
    let type =
      switch kind {
      case .orderStatus: "H"
      case .massStatus: "AF"
      case .trades: "AD"
      case .marketData: "V"
      case .cancel: "F"
      case .replace: "G"
      case .newOrder, .massCancel: preconditionFailure("\(kind) looks up no order")
      }
    return MatrixRead(.route, "FIX \(kind) \(fields)") { node in
      var messages = try await node.fix[session % node.fix.count].ask(type, fields)
      // On a busy machine, a node without a fault can be out of date for a moment. That ends its session for good.
      if node.fault == nil, messages.last?[35] == "5", let address = await node.gateway.fixAddress {
        messages = try await FIXTrader.loggedOn(to: address).ask(type, fields)
      }
      let last = messages[messages.count - 1]
      if last[103] == "5" || ["0", "1"].contains(last[102]) { return .denied(last[58] ?? "") }
      if ["3", "5", "9", "j", "Y"].contains(last[35]) || last[749] ?? "0" != "0" { return .refused(last[58] ?? "") }
      return .answer(messages.map { $0.map { "\($0)=\($1)" }.sorted() })
    }
  }
}
