import Formats
import NIOCore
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
    let request = try CancelRequest(call.parameters)
    return try await cancel(try await target(of: request, market, try call.signer()), request, market).json(market)
  }

  func cancelOpenOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let within = try call.parameters.finalWithin()
    let account = try call.signer()
    try access.refuseReplay(call.parameters, of: account)
    return try await cancelAll(of: account, in: market, within: within)
  }

  /// The open order that a request may cancel.
  func target(of request: CancelRequest, _ market: Market, _ account: AccountID) async throws(APIError) -> AccountOrder
  {
    guard let order = try await findToChange(request.order, of: account),
      request.order.fits(order, market), !order.detail.status.isTerminal
    else { throw .unknownToCancel }
    guard request.allows(order) else { throw .cancelRestricted }
    return order
  }

  /// Cancels an order, and with it its list.
  func cancel(_ order: AccountOrder, _ request: CancelRequest, _ market: Market) async throws(APIError) -> Cancellation
  {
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
    let session = list.isNone ? try await connectedSession(account) : try await sessionWithLists(account)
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

  /// - Returns: the cancellations, oldest first.
  private func cancelAll(
    of account: AccountID, in market: Market, within milliseconds: UInt64
  ) async throws(APIError) -> JSON {
    let all = CancelAll(account: account, instrument: market.dot)
    let session = if let ready = readySession(account) { ready } else { try await session(account) }
    await completeLists(of: session)
    let completion = await submit(.cancelAll(all), market, within: milliseconds, try await connectedSession(account))
    let (entry, wasSentBefore) = try completion.finalEntry()
    // A cancel-after that was due ends the orders of other instruments, too.
    let ended = entry.events.indices.filter {
      entry.events[$0].kind == .cancelled && entry.events[$0].order.isIn(market)
    }
    .oldestFirst { entry.events[$0].order.age }
    // An earlier attempt whose answer was lost may have cancelled them.
    if ended.isEmpty { throw wasSentBefore ? .timeout : .unknownToCancel }
    let name = APINames.name(of: entry.entry)
    let lists = Dictionary(completion.lists.map { ($0.dot, $0) }) { _, last in last }
    var members: [Dot: [Int]] = [:]
    for place in ended where !lists.isEmpty && lists[entry.events[place].order.detail.list] != nil {
      members[entry.events[place].order.detail.list, default: []].append(place)
    }
    var json = JSON.beginArray(reserving: ended.count * Self.orderBytes)
    for (count, place) in zip(1..., ended) {
      // The orders have ended, so this does not wait in the slicer, which may refuse it.
      if count.isMultiple(of: Self.ordersPerStep) { try? await Task.sleep(for: Duration(TimeSlicer.pause)) }
      let list = entry.events[place].order.detail.list
      let places = members[list] ?? [place]
      guard places[0] == place else { continue }
      json.element(
        Cancellation(orders: places.map { entry.events[$0].order }, list: lists[list], name: name).json(market))
    }
    json.endArray()
    return json
  }
}
