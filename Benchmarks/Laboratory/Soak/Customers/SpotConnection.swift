import Experiments
import Measuring
import RialtoClient

/// A customer's connection that sends signed HTTP requests, and follows the account on a WebSocket. One task uses it at
/// a time.
final class SpotConnection: SoakConnection, @unchecked Sendable {
  static let name = "HTTP"
  static let lacking = [RequestKind.move]
  static func serves(_ server: SoakServer) -> Bool { true }

  private let http: SignedHTTP
  private let events: EventSocket?
  private let inbox: SoakInbox
  private let market: SoakMarket

  init(to server: SoakServer, key: AccountKey, _ inbox: SoakInbox, _ venue: SoakVenue) async throws {
    (self.inbox, market) = (inbox, venue.market)
    (http, events) = try await onThread { () -> (SignedHTTP, EventSocket?) in
      let http = try SignedHTTP(server, key: key)
      guard inbox.isTrading else { return (http, nil) }
      let listenKey = try http.value(of: "POST /api/v3/userDataStream")["listenKey"].literal
      return (http, try EventSocket(server, path: "/ws/" + listenKey))
    }
  }

  func close() async {}

  func send(_ request: SoakRequest) async throws -> SoakAnswer {
    try await onThread { [self] in
      do { try readEvents() } catch let error as BenchError { return .unavailable("\(error)") }
      let (route, parameters) = call(request)
      let (status, body) = try http.ask(route, parameters)
      let text = "\(status) \(body["code"].literal) \(body["msg"].literal)"
      switch status {
      case 200: try takeOrders(in: body)
      case 401, 503: return .unavailable(text)
      case 400..<500: return .refused(text)
      case 504: throw BenchError(text)
      default: throw MalformedAnswer(description: "\(route): \(text)")
      }
      return .done
    }
  }

  func fetchFills(of listing: Listing, sinceMilliseconds since: UInt64) async throws -> FetchedFills {
    try await onThread { [self] in
      let window = ["symbol": "\(listing.instrument.symbol)", "startTime": "\(since)", "limit": "1000"]
      let rows = try http.value(of: "GET /api/v3/myTrades", window).items
      let names = ["id", "orderId", "symbol", "price", "qty", "commission"]
      return (try rows.map { try fill($0, isBuy: $0["isBuyer"].integer == 1, names) }, rows.last?["time"].unsigned)
    }
  }

  // MARK: Queries

  func ask(_ query: SoakQuery) async throws -> FaultAnswer.Reply? {
    if case .fills(let listing, let since) = query {
      return try await .fills(fetchFills(of: listing, sinceMilliseconds: since).fills)
    }
    guard let (route, parameters) = call(query) else { return nil }
    return try await onThread { [self] in
      let (status, body) = try http.ask(route, parameters)
      let text = "\(status) \(body["code"].literal) \(body["msg"].literal)"
      switch (status, body["code"].integer) {
      case (200, _): return try reply(to: query, body)
      // The key has been rotated, and the next connection takes the new one.
      case (401, _): throw BenchError(text)
      case (_, -2011): return .notOpen
      case (404, _), (_, -2013), (_, -2018): return .denied(text)
      case (400..<500, _), (503, _), (504, _): return .refused(text)
      default: throw MalformedAnswer(description: "\(route): \(text)")
      }
    }
  }

  private func call(_ query: SoakQuery) -> (route: String, parameters: SignedHTTP.Parameters)? {
    func naming(
      _ reference: OrderReference, of order: Order?, _ number: String = "orderId", _ name: String = "origClientOrderId"
    ) -> SignedHTTP.Parameters {
      var parameters = order.map { ["symbol": market.symbol(of: $0.instrument)] } ?? [:]
      switch reference {
      case .dot(let id): parameters[number] = "\(id.orderNumber)"
      case .client(let id): parameters[name] = "\(id)"
      }
      return parameters
    }
    switch query {
    case .order(let order, let name): return ("GET /api/v3/order", naming(name, of: order))
    case .finalState(_, .dot(let id)): return ("GET /rialto/v1/orders/\(id)", [:])
    case .openOrders(let order): return ("GET /api/v3/openOrders", ["symbol": market.symbol(of: order.instrument)])
    case .list(_, let name): return ("GET /api/v3/orderList", naming(name, of: nil, "orderListId"))
    case .transfer(let transfer):
      let type = transfer.kind == .deposit ? "DEPOSIT" : transfer.kind == .withdrawal ? "WITHDRAWAL" : "PAYMENT"
      return ("GET /rialto/v1/transfers", ["type": type, "id": "\(transfer.id)"])
    case .balances: return ("GET /api/v3/account", [:])
    case .cancel(let order, let name): return ("DELETE /api/v3/order", naming(name, of: order))
    case .cancelList(let list, let name):
      return ("DELETE /api/v3/orderList", naming(name, of: list.orders[0], "orderListId", "listClientOrderId"))
    case .resend(let request):
      var (route, parameters) = call(request)
      if !request.newOrders.isEmpty { parameters["finalWithin"] = "10000" }
      return (route, parameters)
    case .finalState, .fills: return nil
    }
  }

  private func reply(to query: SoakQuery, _ body: JSONTree) throws -> FaultAnswer.Reply {
    func found(_ row: JSONTree) throws -> FaultAnswer.Reply {
      let isFinal = (row["rialto"]["final"].integer ?? row["final"].integer) != 0 && row["status"].text != nil
      return isFinal ? .orders(try [row].compactMap(Self.order)) : .refused("the order is shown as tentative")
    }
    switch query {
    case .order: return try found(body)
    case .finalState: return try found(body["final"])
    case .openOrders(let order):
      let name = "\(order.clientOrderID)"
      return try body.items.first { $0["clientOrderId"].literal.prefix { $0 != "." } == name }.map(found) ?? .notOpen
    case .list: return body["listOrderStatus"].text == "ALL_DONE" ? .notOpen : .open
    case .transfer, .resend(.pay):
      return .transfer(body["status"].text == "DONE" ? [body["asset"].literal, body["amount"].literal] : nil)
    case .balances:
      return try .balances(
        body["balances"].items.reduce(into: [:]) { sums, row in
          for part in ["free", "locked"] { sums.add(try SoakMarket.units(row[part].text), row["asset"].literal) }
        })
    case .cancel, .cancelList:
      try takeOrders(in: body)
      return .notOpen
    // It has asked for finality, so a tentative state is judged too.
    case .resend(.placeList): return .orders(try body["orderReports"].items.compactMap(Self.order))
    case .resend: return .orders(try [body].compactMap(Self.order))
    case .fills: preconditionFailure("fills have their own request")
    }
  }

  // MARK: Requests

  private func call(_ request: SoakRequest) -> (route: String, parameters: SignedHTTP.Parameters) {
    func on(_ instrument: Dot, _ parts: SignedHTTP.Parameters...) -> SignedHTTP.Parameters {
      parts.reduce(["symbol": market.symbol(of: instrument)]) { $0.merging($1) { first, _ in first } }
    }
    switch request {
    case .place(let order): return ("POST /api/v3/order", on(order.instrument, Self.single(order)))
    case .placeList(let list):
      return ("POST /api/v3/orderList/\(list.kind)", on(list.orders[0].instrument, Self.parameters(list)))
    case .cancel(let order, _):
      return ("DELETE /api/v3/order", on(order.instrument, ["origClientOrderId": "\(order.clientOrderID)"]))
    case .reduce(let order, let id):
      let change = ["orderId": "\(id.orderNumber)", "newQty": SoakMarket.quantity(order.quantityLots / 2)]
      return ("PUT /api/v3/order/amend/keepPriority", on(order.instrument, change))
    case .replace(_, let id, let order):
      let cancel = ["cancelOrderId": "\(id.orderNumber)", "cancelReplaceMode": "STOP_ON_FAILURE"]
      return ("POST /api/v3/order/cancelReplace", on(order.instrument, cancel, Self.single(order)))
    case .moveDistant(let old, let new):
      let cancel = ["cancelOrigClientOrderId": "\(old.clientOrderID)", "cancelReplaceMode": "STOP_ON_FAILURE"]
      return ("POST /api/v3/order/cancelReplace", on(new.instrument, cancel, Self.single(new)))
    case .cancelAll(let instrument): return ("DELETE /api/v3/openOrders", on(instrument))
    case .cancelAfter(let milliseconds): return ("POST /rialto/v1/cancelAfter", ["timeout": "\(milliseconds)"])
    case .pay(let payment):
      let terms = [
        "type": "PAYMENT", "id": "\(payment.id)", "asset": "\(payment.asset)", "amount": "\(payment.amount)",
        "toAccount": payment.to?.description ?? "",
      ]
      return ("POST /rialto/v1/transfers", terms)
    case .move: preconditionFailure("the protocol lacks this request")
    }
  }

  private static func single(_ order: Order) -> SignedHTTP.Parameters {
    var all = terms(order).merging(size(order)) { first, _ in first }
    let modes = ["NONE", "EXPIRE_TAKER", "EXPIRE_MAKER", "EXPIRE_BOTH", "DECREMENT"]
    all["selfTradePreventionMode"] = modes[Int(order.selfTradePrevention.rawValue)]
    all["newClientOrderId"] = all.removeValue(forKey: "clientOrderId")
    all["newOrderRespType"] = "RESULT"
    return all
  }

  private static func parameters(_ list: OrderList) -> SignedHTTP.Parameters {
    var all = ["listClientOrderId": "\(list.clientID)"]
    func add(_ prefixes: [String], _ parameters: SignedHTTP.Parameters) {
      for (name, value) in parameters {
        let words = prefixes + [name]
        all[words[0] + words.dropFirst().map { $0.prefix(1).uppercased() + $0.dropFirst() }.joined()] = value
      }
    }
    let (pending, later) = list.kind == .oco ? ([], list.orders[...]) : (["pending"], list.orders.dropFirst())
    if list.kind != .oco { for part in [terms, size] { add(["working"], part(list.orders[0])) } }
    for order in later {
      add(pending, size(order))
      let index = order.postOnly == (order.side == .sell) ? "above" : "below"
      add(pending + (later.count == 2 ? [index] : []), terms(order))
    }
    return all
  }

  private static func size(_ order: Order) -> SignedHTTP.Parameters {
    let side = order.side == .buy ? "BUY" : "SELL"
    return order.quoteValue > 0
      ? ["side": side, "quoteOrderQty": SoakMarket.value(order.quoteValue)]
      : ["side": side, "quantity": SoakMarket.quantity(order.quantityLots)]
  }

  private static func terms(_ order: Order) -> SignedHTTP.Parameters {
    let stop = order.protection.isTakeProfit ? "TAKE_PROFIT" : "STOP_LOSS"
    let types = [order.postOnly ? "LIMIT_MAKER" : "LIMIT", "MARKET", stop, stop + "_LIMIT"]
    var all = ["type": types[Int(order.type.rawValue)], "clientOrderId": "\(order.clientOrderID)"]
    if order.priceTicks > 0 { all["price"] = SoakMarket.price(order.priceTicks) }
    if order.priceTicks > 0, !order.postOnly { all["timeInForce"] = order.timeInForce.word.uppercased() }
    if order.stopPriceTicks > 0 { all["stopPrice"] = SoakMarket.price(order.stopPriceTicks) }
    if order.displayLots > 0 { all["icebergQty"] = SoakMarket.quantity(order.displayLots) }
    if order.expiry != .zero { all["goodTillDate"] = "\(order.expiry.milliseconds)" }
    if order.protection.isTrailing { all["trailingDelta"] = "\(order.protection.trailingBasisPoints)" }
    return all
  }

  // MARK: Answers

  private func takeOrders(in body: JSONTree) throws {
    if body["rialto"]["final"].integer == 0 { throw BenchError("the answer is tentative") }
    if body["executedQty"].text != nil {
      return record(try Self.order(body), inList: body["orderListId"])
    }
    let halves = body["cancelResult"].text == nil ? [] : [body["cancelResponse"], body["newOrderResponse"]]
    for part in body.items + body["orderReports"].items + halves { try takeOrders(in: part) }
  }

  private func readEvents() throws {
    while let event = try events?.next() {
      guard event["e"].text == "executionReport" else { continue }
      let name = event["C"].literal.isEmpty ? event["c"].literal : event["C"].literal
      record(try Self.order(event["i"], name: name, status: event["X"], filled: event["z"]), inList: event["g"])
      guard event["x"].text == "TRADE" else { continue }
      inbox.record(try fill(event, isBuy: event["S"].text == "BUY", ["t", "i", "s", "L", "l", "n"]), isStreamed: true)
    }
  }

  private func record(_ order: SoakHistory.ReportedOrder?, inList list: JSONTree) {
    if let order { inbox.record(order, inList: try? Dot(orderID: list.literal)) }
  }

  private static func order(_ row: JSONTree) throws -> SoakHistory.ReportedOrder? {
    let name = row["origClientOrderId"].text ?? row["clientOrderId"].literal
    return try order(row["orderId"], name: name, status: row["status"], filled: row["executedQty"])
  }

  private static func order(
    _ id: JSONTree, name: String, status: JSONTree, filled: JSONTree
  ) throws -> SoakHistory.ReportedOrder? {
    let state: SoakHistory.ReportedOrder.State
    switch status.literal {
    case "REJECTED": return nil
    case "NEW", "PENDING_NEW", "PARTIALLY_FILLED": state = .open
    case "FILLED": state = .filled
    default: state = .cancelled
    }
    return try .init(id: Dot(orderID: id.literal), name: name, state: state, filledLots: SoakMarket.lots(filled.text))
  }

  /// - Parameter names: those of the trade, the order, the symbol, the price, the quantity and the fee.
  private func fill(_ row: JSONTree, isBuy: Bool, _ names: [String]) throws -> SoakHistory.ReportedFill {
    let values = names.map { row[$0].literal }
    return try .init(
      id: .init(number: need(UInt64(values[0]), "a trade's id"), side: isBuy ? .buy : .sell),
      account: inbox.account.value, order: Dot(orderID: values[1]), base: SoakMarket.base(of: values[2]),
      priceTicks: SoakMarket.ticks(values[3]), lots: SoakMarket.lots(values[4]),
      feeUnits: SoakMarket.units(values[5]) - SoakMarket.units(row["rebate"].text ?? "0"))
  }
}

extension Dot {
  /// Reads the order id of HTTP and FIX.
  init(orderID text: String?) throws {
    self = try need(
      text.flatMap { UInt64($0) }.flatMap(Dot.init(orderNumber:)), "an order id, not \(text ?? "nothing")")
  }
}
