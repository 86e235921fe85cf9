import RialtoClient

/// What a cancel has ended: one order, or the open orders of one list.
struct Cancellation: Sendable {
  /// Never empty.
  var orders: [AccountOrder]
  var list: ListDetail?
  /// The cancel's own name.
  var name: String

  func json(_ market: Market) -> JSON {
    let reports = orders.map { $0.cancelled(market, by: name) }
    return list?.json(market, reports: reports) ?? reports[0]
  }
}

extension Cancel {
  init(of order: AccountOrder) {
    self.init(account: order.detail.account, target: .dot(order.dot), targetStamp: order.detail.stamp)
  }
}

/// Cancelling orders and lists.
extension Trading {
  func cancelOrder(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    return try await cancel(try CancelRequest(call.parameters), market, try call.signer()).json(market)
  }

  func cancelOpenOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let within = try call.parameters.finalWithin()
    let account = try call.signer()
    try access.refuseReplay(call.parameters, of: account)
    return .array(try await cancelAll(of: account, in: market, within: within).map { $0.json(market) })
  }

  /// Cancels an order, and with it its list.
  func cancel(_ request: CancelRequest, _ market: Market, _ account: AccountID) async throws(APIError) -> Cancellation {
    guard let order = try await find(request.order.references, of: account, isOpen: true),
      request.order.fits(order, market), !order.detail.status.isTerminal
    else { throw .unknownToCancel }
    guard request.allows(order) else { throw .cancelRestricted }
    let list = order.detail.list
    let orders = order.detail.protection.listKind?.orders(of: list) ?? [order.dot]
    return try await send(Cancel(of: order), ending: orders, of: list, request, market)
  }

  func cancelList(
    _ request: CancelRequest, _ market: Market, _ account: AccountID
  ) async throws(APIError) -> Cancellation {
    guard let list = try await findOpenList(request.order.references, of: account), request.order.fits(list),
      list.instrument == market.dot, !list.isDone
    else { throw .unknownToCancel }
    let cancel = Cancel(account: account, target: .dot(list.dot), targetStamp: list.stamp)
    return try await send(cancel, ending: list.orders.map(\.dot), of: list.dot, request, market)
  }

  /// - Parameter list: none if the one order is in no list.
  private func send(
    _ cancel: Cancel, ending orders: [Dot], of list: Dot, _ request: CancelRequest, _ market: Market
  ) async throws(APIError) -> Cancellation {
    let account = cancel.account
    let session = list.isNone ? try await session(account) : try await sessionWithLists(account)
    let completion = await submit(
      .cancel(cancel), market, name: request.name, within: request.finalWithinMilliseconds, session)
    let (entry, wasSentBefore) = try completion.finalEntry()
    let name = request.name ?? APINames.name(of: entry.entry)
    var ended = entry.events.filter { $0.kind == .cancelled && orders.contains($0.order.dot) }.map(\.order)
    if !ended.isEmpty { return Cancellation(orders: ended, list: completion.lists.last { $0.dot == list }, name: name) }
    guard wasSentBefore else { throw .unknownToCancel }
    // The cancel that was lost may have done it.
    for dot in orders {
      guard let end = try? await find([.dot(dot)], of: account) else { throw .timeout }
      if end.detail.cancelCause == .requested { ended.append(end) }
    }
    if ended.isEmpty { throw .unknownToCancel }
    if list.isNone { return Cancellation(orders: ended, name: name) }
    guard let done = try? await finalList([.dot(list)], of: account) else { throw .timeout }
    return Cancellation(orders: ended, list: done, name: name)
  }

  /// - Returns: oldest first.
  func cancelAll(
    of account: AccountID, in market: Market, within milliseconds: UInt64
  ) async throws(APIError) -> [Cancellation] {
    let all = CancelAll(account: account, instrument: market.dot)
    let completion = await submit(.cancelAll(all), market, within: milliseconds, try await sessionWithLists(account))
    let (entry, wasSentBefore) = try completion.finalEntry()
    // A cancel-after that was due ends the orders of other instruments, too.
    let ended = entry.events.filter { $0.kind == .cancelled && $0.order.isIn(market) }.map(\.order)
    // An earlier attempt whose answer was lost may have cancelled them.
    if ended.isEmpty { throw wasSentBefore ? .timeout : .unknownToCancel }
    let name = APINames.name(of: entry.entry)
    let lists = Dictionary(completion.lists.map { ($0.dot, $0) }) { _, last in last }
    var (cancellations, places): ([Cancellation], [Dot: Int]) = ([], [:])
    for order in ended.oldestFirst {
      if let place = places[order.detail.list] {
        cancellations[place].orders.append(order)
        continue
      }
      let list = lists[order.detail.list]
      if let list { places[list.dot] = cancellations.count }
      cancellations.append(Cancellation(orders: [order], list: list, name: name))
    }
    return cancellations
  }
}
