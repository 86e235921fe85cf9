extension ListDetail {
  /// `listClientOrderId`.
  var name: String { APINames.name(of: dot, given: clientID) }

  /// A bracket counts as an OTO.
  private var contingency: String { kind == .oco ? "OCO" : "OTO" }
  private var statusType: String { isDone ? "ALL_DONE" : "EXEC_STARTED" }
  private var orderStatus: String { isDone ? "ALL_DONE" : "EXECUTING" }

  /// The answer to a query for the list. It has the time of placement, by which `allOrderList` selects.
  func json(_ market: Market) -> JSON {
    JSON.object { json in
      writeHead(market, at: stamp, to: &json)
      writeIdentity(isFinal: true, to: &json)
    }
  }

  /// The answer to the request that placed or cancelled it.
  func json(_ market: Market, reports: [JSON], isFinal: Bool = true) -> JSON {
    JSON.object { json in
      writeHead(market, at: changedStamp, to: &json)
      json.member("orderReports", .array(reports))
      writeIdentity(isFinal: isFinal, to: &json)
    }
  }

  /// `listStatus` in the answer to an amend.
  func writeStatus(_ market: Market, to json: inout JSON) {
    json["orderListId"] = dot.orderNumber
    json["contingencyType"] = contingency
    json["listOrderStatus"] = orderStatus
    json["listClientOrderId"] = name
    writeOrders(market, to: &json)
  }

  /// The event `listStatus`.
  func event(_ market: Market, sentMilliseconds: UInt64) -> JSON {
    JSON.event("listStatus", at: sentMilliseconds, market) { json in
      json["g"] = dot.orderNumber
      json["c"] = contingency
      json["l"] = statusType
      json["L"] = orderStatus
      json["r"] = "NONE"
      json["C"] = name
      json[time: "T"] = changedStamp.milliseconds
      json.array("O") { for order in orders { $0.element { order.write("s", "i", "c", market, to: &$0) } } }
    }
  }

  private func writeHead(_ market: Market, at time: Stamp, to json: inout JSON) {
    json["orderListId"] = dot.orderNumber
    json["contingencyType"] = contingency
    json["listStatusType"] = statusType
    json["listOrderStatus"] = orderStatus
    json["listClientOrderId"] = name
    json[time: "transactionTime"] = time.milliseconds
    writeOrders(market, to: &json)
  }

  private func writeOrders(_ market: Market, to json: inout JSON) {
    json["symbol"] = market.name
    json.array("orders") { json in
      for order in orders { json.element { order.write("symbol", "orderId", "clientOrderId", market, to: &$0) } }
    }
  }

  private func writeIdentity(isFinal: Bool, to json: inout JSON) {
    json.object("rialto") { json in
      json["id"] = dot.description
      json["final"] = isFinal
      json["listKind"] = APINames.word(kind)
    }
  }
}

extension ListDetail.Member {
  /// Writes the members under the given names: requests and events use different ones.
  fileprivate func write(
    _ symbolName: StaticString, _ numberName: StaticString, _ idName: StaticString, _ market: Market,
    to json: inout JSON
  ) {
    json[symbolName] = market.name
    json[numberName] = dot.orderNumber
    json[idName] = APINames.name(of: dot, given: clientOrderID)
  }
}
