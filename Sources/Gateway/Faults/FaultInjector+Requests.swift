import NIOCore

extension HTTPRequest {
  private static let userAgentBytesMax = 100

  /// The client that injected faults are meant for; nil for the gateway's own page, which gets none.
  func faultClient(_ keys: KeyRing) -> FaultReport.Client? {
    let (origin, agent) = ("http://\(self["Host"] ?? "")", self["User-Agent"] ?? "")
    // Some WebSocket libraries send the server's own origin too.
    let isPage =
      wantsWebSocket
      ? self["Origin"] == origin && agent.hasPrefix("Mozilla/")
      : self["Sec-Fetch-Site"] == "same-origin" || self["Referer"]?.hasPrefix(origin + "/") == true
    if isPage { return nil }
    // Many libraries send their key with requests for market data too.
    if let key = try? keys.key(self["X-MBX-APIKEY"], for: []) { return .account(key.account) }
    return .anonymous(userAgent: agent.clipped(utf8Max: Self.userAgentBytesMax))
  }
}

extension Call {
  private static let termsBytesMax = 1_000

  /// The client order ids of all orders and lists that it places, looks up or cancels.
  var clientIDs: Set<String> {
    Set(operation.parameters.filter { $0.hasSuffix("ClientOrderId") }.compactMap(parameters.peek))
  }

  /// Nil if the call places no order.
  var attempt: OrderAttempt? {
    guard operation.placesOrder else { return nil }
    let names = operation.parameters.filter { $0.hasSuffix("ClientOrderId") && !$0.hasPrefix("cancel") }
    return OrderAttempt(
      clientIDs: Set(names.compactMap(parameters.peek)), terms: terms(as: operation),
      termsAlone: operation == .cancelReplace ? terms(as: .placeOrder) : nil)
  }

  private func terms(as operation: Operation) -> String {
    let names = operation.parameters.subtracting(Operation.commonParameters).filter {
      !$0.hasSuffix("ClientOrderId") || $0 == "cancelOrigClientOrderId"
    }
    let pairs = names.sorted().compactMap { name in parameters.peek(name).map { "\(name)=\($0)" } }
    return "\(operation.request)?\(pairs.joined(separator: "&"))".clipped(utf8Max: Self.termsBytesMax)
  }

  /// Whether a second copy of it can place a second order. With `STOP_ON_FAILURE`, it finds the old order gone.
  var canDouble: Bool { operation.placesOrder && parameters.peek("cancelReplaceMode") != "STOP_ON_FAILURE" }

  /// The kinds of orders whose existence its response would reveal.
  var coverage: UnknownOrders.Coverage {
    switch operation {
    case .openOrders, .openLists, .cancelOpenOrders, .customerOrders: .open
    case .accountTrades: .closed
    case .allOrders, .allLists, .account: [.open, .closed]
    default: []
    }
  }
}

extension UnknownOrders {
  /// Notes all that a call and its result say about the client's orders.
  mutating func note(_ call: Call, _ result: Result<Answer, APIError>, arrival: NIODeadline) -> Resend? {
    if case .failure(let error) = result, error.status >= 500 { return nil }
    let parameters = call.parameters
    if call.operation == .cancelReplace {
      let orderID = parameters.peek("cancelOrderId").flatMap { UInt64($0) }
      forget(clientID: parameters.peek("cancelOrigClientOrderId"), orderID: orderID)
    } else if call.operation == .order || call.operation == .orderList {
      forget(clientID: parameters.peek("origClientOrderId"))
    }
    guard let attempt = call.attempt else { return nil }
    if let placed = result.placed { return note(attempt, placed: placed, arrival: arrival) }
    // A replacement may have this error inside its `data`.
    guard case .failure(let error) = result, error.json.utf8.contains(Array(APIError.duplicate.message.utf8)) else {
      return nil
    }
    return resend(rejectedAsDuplicate: attempt)
  }
}

extension Result where Success == Answer, Failure == APIError {
  var placed: PlacedOrder? {
    switch self {
    case .success(let answer): answer.placed
    case .failure(let error): error.placed
    }
  }

  /// The text that may show orders. A replacement that has failed in part has it in `data`.
  var shown: JSON? {
    switch self {
    case .success(let answer): answer.json
    case .failure(let error): error.data
    }
  }
}
