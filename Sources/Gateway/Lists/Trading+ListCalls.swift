import RialtoClient

/// The API's requests about lists: their parameters and their answers.
extension Trading {
  private static let listWindowHoursMax: UInt64 = 24

  func placeList(_ call: Call, _ form: ListForm) async throws(APIError) -> Answer {
    let market = try await marketData.market(call)
    var request = try ListRequest(
      call.parameters, form, market, account: try call.signer(), nowMilliseconds: catalog.clock.nowMilliseconds)
    if request.list.clientID.isNone { request.list.clientID = clientID(signing: call) }
    let placed = try await place(request, market)
    let found = placed.reports.map(\.order.detail)
    call.parameters.warn(of: MissingStop.all(in: found, asked: request.list.orders, isRepeat: placed.isRepeat), market)
    let reports = placed.reports.map { $0.order.placed(market, request.responseType, $0.trades) }
    return Answer(placed.list.json(market, reports: reports, isFinal: placed.isFinal), orderCount: placed.orderCount)
  }

  func cancelList(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    return try await cancelList(try CancelRequest(call.parameters, of: .list), market, try call.signer()).json(market)
  }

  func orderList(_ call: Call) async throws(APIError) -> JSON {
    let naming = try OrderNaming(call.parameters, number: "orderListId")
    let list = try await finalList(naming.references, of: try call.signer())
    guard naming.fits(list) else { throw .unknownList }
    return try await json(list)
  }

  /// It has no limit of rows, so it writes one page of the node's answer at a time.
  func openLists(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.signer()
    _ = try await awaitOrders(of: account)
    var (rows, last): ([(number: UInt64, json: JSON)], Dot?) = ([], Dot.none)
    while let start = last {
      let page = try await ask(account) { (client) throws(ClientError) in try await client.lists(.open(after: start)) }
      for list in page.lists { rows.append((list.dot.orderNumber, try await json(list))) }
      last = page.isTruncated ? page.lists.last?.dot : nil
    }
    return .array(rows.sorted { $0.number < $1.number }.map(\.json))
  }

  func allLists(_ call: Call) async throws(APIError) -> JSON {
    let (account, asked) = (try call.signer(), try call.parameters.window(first: "fromId"))
    let times = ["startTime", "endTime"].filter { call.parameters[$0] != nil }
    if asked.first > 0, let time = times.first { throw .exclusive("fromId", time) }
    if times.count == 2, asked.until > asked.since + Self.listWindowHoursMax * 3_600_000 {
      throw APIError(400, -1127, "More than \(Self.listWindowHoursMax) hours between startTime and endTime.")
    }
    _ = try await awaitOrders(of: account)
    let window = try await byTime(asked, of: account, last: \.lastListedList) { (client, dot) throws(ClientError) in
      try await client.findList(.dot(dot), isOpen: false).list?.stamp
    }
    let lists = try await ask(account) { (client) throws(ClientError) in try await client.finalLists(window) }
    if let last = lists.last { accounts.all[account]?.lastListedList = last.dot }
    var rows: [JSON] = []
    for list in lists { rows.append(try await json(list)) }
    return .array(rows)
  }

  private func json(_ list: ListDetail) async throws(APIError) -> JSON {
    list.json(try await marketData.market(.dot(list.instrument)))
  }
}
