import FIX
import Measuring
import RialtoClient

/// A customer's FIX session. One task uses it at a time.
final class InitiatorConnection: SoakConnection, @unchecked Sendable {
  static let name = "FIX"
  static let lacking: [RequestKind] = [
    .takeProfit, .trailing, .oco, .oto, .bracket, .replace, .moveStop, .race, .payment, .cancelAfter,
  ]
  static func serves(_ server: SoakServer) -> Bool { true }
  /// A gateway answers a request, or ends the session, within ten seconds.
  private static let patienceMilliseconds: UInt64 = 20_000

  private let socket: TLSSocket
  private let inbox: SoakInbox
  private let market: SoakMarket
  private let compID = "S\(Timing.microseconds())"
  private var decoder = FIXDecoder()
  private var (lastSent, lastReceived) = (0, 0)

  init(to server: SoakServer, key: AccountKey, _ inbox: SoakInbox, _ venue: SoakVenue) async throws {
    (self.inbox, market) = (inbox, venue.market)
    socket = try await onThread { try TLSSocket(server.fix, trusting: server.certificate) }
    let logon = FIXBody(.logon) { body in
      body.add(.encryptMethod, 0)
      body.add(.heartBtInt, 30)
      body.add(.username, key.key)
      body.add(.password, String(decoding: key.secret, as: UTF8.self))
      body.add(.cancelOrdersOnDisconnect, inbox.isTrading && key.account.value.isMultiple(of: 2))
    }
    try await onThread { [self] in try ask(logon) { $0.type == .logon ? () : nil } }
  }

  func close() async {}

  func send(_ request: SoakRequest) async throws -> SoakAnswer {
    try await onThread { [self] in
      // An earlier report of the same order is no answer to a copy.
      do { while try next(waits: false) != nil {} } catch let error as BenchError { return .unavailable("\(error)") }
      let (body, id) = message(request)
      return try ask(body) { message in
        guard message.text(.clOrdID) == id else { return nil }
        let isRefused =
          message.type == .cancelReject || message.text(.ordStatus) == "8" || message.text(.massCancelResponse) == "0"
        return isRefused ? .refused(message.text(.text) ?? "") : .done
      }
    }
  }

  func fetchFills(of listing: Listing, sinceMilliseconds since: UInt64) async throws -> FetchedFills {
    let request = FIXBody(.tradeRequest) { body in
      body.add(.tradeRequestID, lastSent)
      body.add(.tradeRequestType, 1)
      body.add(.symbol, "\(listing.instrument.symbol)")
      body.add(.noDates, 1)
      body.add(.transactTime, FIXTime(milliseconds: since))
    }
    return try await onThread { [self] in
      var fills: [SoakHistory.ReportedFill] = []
      var (due, newest): (Int?, UInt64?)
      try ask(request) { message in
        if message.type == .tradeRequestAck {
          guard message.text(.tradeRequestStatus) != "2" else { throw BenchError(message.text(.text) ?? "") }
          due = try need(message.integer(.totNumTradeReports), "the number of trade reports")
        } else if message.type == .tradeReport {
          fills.append(try fill(message))
          (due, newest) = (due.map { $0 - 1 }, message.time(.transactTime)?.milliseconds)
        }
        return due == 0 ? () : nil
      }
      return (fills, newest)
    }
  }

  // MARK: Queries

  func ask(_ query: SoakQuery) async throws -> FaultAnswer.Reply? {
    switch query {
    case .order(let order, let name): try await onThread { [self] in try status(of: order, name) }
    case .openOrders(let order): try await onThread { [self] in try findAmongOpen(order) }
    case .fills(let listing, let since): try await .fills(fetchFills(of: listing, sinceMilliseconds: since).fills)
    case .cancel(let order, let name): try await onThread { [self] in try cancel(order, name) }
    case .resend(.place(let order)): try await onThread { [self] in try resend(order) }
    case .finalState, .list, .transfer, .balances, .cancelList, .resend: nil
    }
  }

  private func naming(_ order: Order, _ name: OrderReference, in tag: FIXTag, _ type: FIXMessageType) -> FIXBody {
    FIXBody(type) { body in
      switch name {
      case .client(let id): body.add(tag, "\(id)")
      case .dot(let id):
        body.add(tag, "\(order.clientOrderID)")
        body.add(.orderID, "\(id.orderNumber)")
      }
      body.add(.symbol, market.symbol(of: order.instrument))
      body.add(.side, order.side == .buy ? 1 : 2)
    }
  }

  private func status(of order: Order, _ name: OrderReference) throws -> FaultAnswer.Reply {
    var (body, id) = (naming(order, name, in: .clOrdID, .orderStatus), "\(lastSent)")
    body.add(.ordStatusReqID, id)
    return try ask(body) { message in
      guard message.text(.ordStatusReqID) == id else { return nil }
      return try Self.order(message).map { .orders([$0]) } ?? .denied(message.text(.text) ?? "")
    }
  }

  private func findAmongOpen(_ order: Order) throws -> FaultAnswer.Reply {
    let id = "\(lastSent)"
    let request = FIXBody(.massStatus) { body in
      body.add(.massStatusReqID, id)
      body.add(.massStatusReqType, 1)
      body.add(.symbol, market.symbol(of: order.instrument))
    }
    var reply = FaultAnswer.Reply.notOpen
    return try ask(request) { message in
      guard message.text(.massStatusReqID) == id else { return nil }
      if let open = try Self.order(message), open.name == "\(order.clientOrderID)" { reply = .orders([open]) }
      return message.text(.lastRptRequested) == "Y" ? reply : nil
    }
  }

  private func cancel(_ order: Order, _ name: OrderReference) throws -> FaultAnswer.Reply {
    var (body, id) = (naming(order, name, in: .origClOrdID, .cancel), "\(order.clientOrderID).\(Timing.microseconds())")
    body.add(.clOrdID, id)
    body.add(.transactTime, Self.now)
    return try ask(body) { message in
      guard message.text(.clOrdID) == id else { return nil }
      switch message.integer(.cxlRejReason) {
      case nil, 0: return .notOpen
      case 1: return .denied(message.text(.text) ?? "")
      default: return .refused(message.text(.text) ?? "")
      }
    }
  }

  private func resend(_ order: Order) throws -> FaultAnswer.Reply {
    while try next(waits: false) != nil {}
    let (body, id) = message(.place(order))
    return try ask(body) { message in
      guard message.text(.clOrdID) == id || message.text(.origClOrdID) == id else { return nil }
      guard let reported = try Self.order(message) else { return .refused(message.text(.text) ?? "") }
      // A status may still follow, and would be mistaken for the answer to a later query.
      guard message.text(.execType) == "I" else { throw BenchError("the reports of the first copy have come instead") }
      return .orders([reported])
    }
  }

  // MARK: Requests

  private func message(_ request: SoakRequest) -> (body: FIXBody, id: String) {
    func about(_ order: Order, _ type: FIXMessageType, id: Dot? = nil, name: ClientOrderID? = nil) -> (FIXBody, String)
    {
      let name = name?.description ?? "\(order.clientOrderID).\(Timing.microseconds())"
      var body = FIXBody(type)
      body.add(.clOrdID, name)
      body.add(.origClOrdID, id.map { _ in "\(order.clientOrderID)" })
      body.add(.orderID, id.map { "\($0.orderNumber)" })
      body.add(.symbol, market.symbol(of: order.instrument))
      body.add(.side, order.side == .buy ? 1 : 2)
      body.add(.transactTime, id == nil ? FIXTime(milliseconds: order.clientTimeMilliseconds) : Self.now)
      if type != .cancel { Self.addTerms(of: order, to: &body) }
      return (body, name)
    }
    switch request {
    case .place(let order): return about(order, .newOrder, name: order.clientOrderID)
    case .cancel(let order, let id): return about(order, .cancel, id: id)
    case .reduce(var order, let id):
      order.quantityLots /= 2
      return about(order, .replace, id: id)
    case .move(var order, let id, let price, let name):
      order.priceTicks = price
      return about(order, .replace, id: id, name: name)
    case .cancelAll(let instrument):
      var body = FIXBody(.massCancel)
      body.add(.clOrdID, lastSent)
      body.add(.massCancelRequestType, 1)
      body.add(.symbol, market.symbol(of: instrument))
      body.add(.transactTime, Self.now)
      return (body, "\(lastSent)")
    case .placeList, .replace, .moveDistant, .pay, .cancelAfter: preconditionFailure("the protocol lacks this request")
    }
  }

  private static func addTerms(of order: Order, to body: inout FIXBody) {
    body.add(.ordType, [2, 1, 3, 4][Int(order.type.rawValue)])
    body.add(.selfMatchPreventionInstruction, [nil, "1", "2", "3", nil][Int(order.selfTradePrevention.rawValue)])
    if order.quoteValue > 0 { return body.add(.cashOrderQty, SoakMarket.value(order.quoteValue)) }
    body.add(.orderQty, SoakMarket.quantity(order.quantityLots))
    body.add(.timeInForce, [1, 3, 4, 6][Int(order.timeInForce.rawValue)])
    if order.priceTicks > 0 { body.add(.price, SoakMarket.price(order.priceTicks)) }
    if order.stopPriceTicks > 0 { body.add(.stopPx, SoakMarket.price(order.stopPriceTicks)) }
    if order.displayLots > 0 { body.add(.maxFloor, SoakMarket.quantity(order.displayLots)) }
    if order.expiry != .zero { body.add(.expireTime, FIXTime(milliseconds: order.expiry.milliseconds)) }
    if order.postOnly { body.add(.execInst, "6") }
  }

  // MARK: The session

  private static var now: FIXTime { FIXTime(milliseconds: Timing.wallMilliseconds()) }

  private func ask<Answer>(_ body: FIXBody, until answer: (FIXMessage) throws -> Answer?) throws -> Answer {
    var bytes: [UInt8] = []
    lastSent += 1
    body.frame(from: compID, to: "RIALTO", number: lastSent, at: Self.now, into: &bytes)
    try socket.write(bytes)
    let deadline = Timing.wallMilliseconds() + Self.patienceMilliseconds
    while Timing.wallMilliseconds() < deadline {
      if let answer = try next(waits: true).flatMap(answer) { return answer }
    }
    throw BenchError("the session continues without an answer")
  }

  private func next(waits: Bool) throws -> FIXMessage? {
    while true {
      if let item = decoder.next() {
        lastReceived += 1
        guard case .message(let message) = item, message.integer(.msgSeqNum) == lastReceived else {
          throw MalformedAnswer(description: "FIX message \(lastReceived) is garbled or missing")
        }
        try record(message)
        return message
      }
      guard waits || socket.hasInput else { return nil }
      decoder.append(try socket.readSome())
    }
  }

  private func record(_ message: FIXMessage) throws {
    let text = message.text(.text) ?? ""
    if message.type == .reject { throw MalformedAnswer(description: "a FIX request was rejected: \(text)") }
    if message.type == .logout || message.type == .businessReject { throw BenchError(text) }
    guard let order = try Self.order(message) else { return }
    inbox.record(order)
    if message.text(.execType) == "F" { inbox.record(try fill(message), isStreamed: true) }
  }

  private static func order(_ message: FIXMessage) throws -> SoakHistory.ReportedOrder? {
    guard message.type == .executionReport, let status = message.text(.ordStatus), status != "8" else { return nil }
    // FIX calls an order filled if a replace has cancelled its remaining quantity.
    let isCut = message.text(.text)?.hasPrefix("requested") == true
    return try SoakHistory.ReportedOrder(
      id: Dot(orderID: message.text(.orderID)), name: message.text(.origClOrdID) ?? message.text(.clOrdID) ?? "",
      state: isCut ? .cancelled : ["0": .open, "1": .open, "2": .filled][status] ?? .cancelled,
      filledLots: SoakMarket.lots(message.text(.cumQty)))
  }

  private func fill(_ message: FIXMessage) throws -> SoakHistory.ReportedFill {
    let number = try need(message.text(.execID).flatMap { UInt64($0.dropLast(2)) }, "a trade's ExecID")
    return try .init(
      id: .init(number: number, side: message.text(.side) == "1" ? .buy : .sell), account: inbox.account.value,
      order: Dot(orderID: message.text(.orderID)), base: SoakMarket.base(of: message.text(.symbol) ?? ""),
      priceTicks: SoakMarket.ticks(message.text(.lastPx)), lots: SoakMarket.lots(message.text(.lastQty)),
      feeUnits: SoakMarket.units(message.text(.commission) ?? "0") + SoakMarket.units(message.text(.miscFeeAmt) ?? "0"))
  }
}
