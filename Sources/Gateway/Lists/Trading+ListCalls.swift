import Formats
import RialtoClient

/// The API's requests about lists: their parameters and their answers.
extension Trading {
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

  package func json(_ list: ListDetail) async throws(APIError) -> JSON {
    list.json(try await marketData.market(.dot(list.instrument)))
  }
}
