import RialtoClient

/// Reads of final lists, open or done.
extension Trading {
  private static let listWindowHoursMax: UInt64 = 24

  func orderList(_ call: Call) async throws(APIError) -> JSON {
    let naming = try OrderNaming(call.parameters, number: "orderListId")
    let list = try await finalList(naming.references, of: try call.signer())
    guard naming.fits(list) else { throw .unknownList }
    return try await json(list)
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
}
