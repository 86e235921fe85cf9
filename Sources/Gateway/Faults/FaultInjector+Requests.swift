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

  /// The client order id of the order or list that it places or looks up.
  var clientID: String? {
    ["origClientOrderId", "listClientOrderId", "newClientOrderId"].compactMap(parameters.peek).first
  }

  /// Nil if the call places no order.
  func order(placedBy answer: Answer) -> UnknownOrders.Placed? {
    guard operation.placesOrder, let response = JSONValue(answer.json.utf8) else { return nil }
    var order = response["newOrderResponse"] ?? response
    if case .array(let orders)? = response["orders"]?.content, let first = orders.first { order = first }
    guard let id = order["orderId"].flatMap({ UInt64($0.text) }) else { return nil }
    let names = operation.parameters.subtracting(Operation.commonParameters).filter { !$0.hasSuffix("ClientOrderId") }
    let pairs = names.sorted().compactMap { name in parameters.peek(name).map { "\(name)=\($0)" } }
    let terms = "\(operation.request)?\(pairs.joined(separator: "&"))".clipped(utf8Max: Self.termsBytesMax)
    return UnknownOrders.Placed(id: id, clientID: clientID, terms: terms)
  }
}
