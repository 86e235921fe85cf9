import NIOCore
import Resources

/// The result of a cancel: one cancelled order, or the cancelled orders of one list.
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

extension Cancellation {
  /// Nil unless the entry has cancelled some of these orders.
  /// - Parameter lists: those that the entry has started or ended.
  init?(of orders: [Dot], in list: Dot, by entry: AccountEntry, _ lists: [ListDetail], name: String) {
    let ended = entry.events.filter { $0.kind == .cancelled && orders.contains($0.order.dot) }.map(\.order)
    if ended.isEmpty { return nil }
    self.init(orders: ended, list: lists.last { $0.dot == list }, name: name)
  }
}

extension AccountOrder {
  /// The orders that a cancel of this one ends, if they are open: itself, or those of its list.
  var cancelledTogether: [Dot] { detail.protection.listKind?.orders(of: detail.list) ?? [dot] }
}

extension Cancel {
  init(of order: AccountOrder) {
    self.init(account: order.detail.account, target: .dot(order.dot), targetStamp: order.detail.stamp)
  }
}

/// Cancels orders and lists, immediately or after a timeout, and reduces the quantity of orders.
actor CancelRoutes: LoopActor {
  private let sessions: AccountSessions
  private let finder: OrderFinder
  private let marketData: MarketData
  private let access: Access
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ finder: OrderFinder, _ marketData: MarketData, _ access: Access) {
    (self.sessions, self.finder, self.marketData, self.access) = (sessions, finder, marketData, access)
  }

  func cancelOrder(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let request = try CancelRequest(call.parameters)
    return try await cancel(try await target(of: request, market, try call.signer()), request, market).json(market)
  }

  func cancelOpenOrders(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let within = try call.parameters.finalWithin()
    return try await cancelAll(of: try call.signer(), in: market, within: within, request: access.requestID(of: call))
  }

  /// The open order that a request may cancel.
  func target(of request: CancelRequest, _ market: Market, _ account: AccountID) async throws(APIError) -> AccountOrder
  {
    guard let order = try await finder.findToChange(request.order, of: account),
      request.order.fits(order, market), !order.detail.status.isTerminal
    else { throw .unknownToCancel }
    guard request.allows(order) else { throw .cancelRestricted }
    return order
  }

  /// - Throws: 503 unless the order is open, or a final answer says that it is not.
  func isOpen(_ order: AccountOrder) async throws(APIError) -> Bool {
    let found = try await finder.findToChange([.dot(order.dot)], of: order.detail.account, isOpen: true)
    return found?.detail.status.isTerminal == false
  }

  /// Cancels an order, and with it its list.
  func cancel(_ order: AccountOrder, _ request: CancelRequest, _ market: Market) async throws(APIError) -> Cancellation
  {
    try await send(Cancel(of: order), ending: order.cancelledTogether, of: order.detail.list, request, market)
  }

  func cancelList(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let (request, account) = (try CancelRequest(call.parameters, of: .list), try call.signer())
    guard let list = try await finder.findOpenList(request.order.references, of: account), request.order.fits(list),
      list.instrument == market.dot, !list.isDone
    else { throw .unknownToCancel }
    let cancel = Cancel(account: account, target: .dot(list.dot), targetStamp: list.stamp)
    return try await send(cancel, ending: list.orders.map(\.dot), of: list.dot, request, market).json(market)
  }

  /// - Parameter list: none if the one order is in no list.
  private func send(
    _ cancel: Cancel, ending orders: [Dot], of list: Dot, _ request: CancelRequest, _ market: Market
  ) async throws(APIError) -> Cancellation {
    let account = cancel.account
    let session =
      list.isNone ? try await sessions.connectedSession(account) : try await sessions.sessionWithLists(account)
    let completion = await session.submit(
      InFlightCommand(
        .cancel(cancel), market.instrument.symbol, name: request.name,
        withinMilliseconds: request.finalWithinMilliseconds))
    let (entry, wasSentBefore) = try completion.finalEntry()
    let name = request.name ?? APINames.name(of: entry.entry)
    if let done = Cancellation(of: orders, in: list, by: entry, completion.lists, name: name) { return done }
    // The cancel that was lost may have done it.
    guard wasSentBefore, let done = try await earlierCancellation(of: orders, in: list, account, name: name) else {
      throw .unknownToCancel
    }
    return done
  }

  /// Looks up which of these orders an earlier entry has cancelled on request.
  /// - Returns: nil if it has cancelled none.
  func earlierCancellation(
    of orders: [Dot], in list: Dot, _ account: AccountID, name: String
  ) async throws(APIError) -> Cancellation? {
    var ended: [AccountOrder] = []
    for dot in orders {
      guard let end = try? await finder.find([.dot(dot)], of: account) else { throw .timeout }
      if end.detail.cancelCause == .requested { ended.append(end) }
    }
    if ended.isEmpty { return nil }
    if list.isNone { return Cancellation(orders: ended, name: name) }
    guard let done = try? await finder.finalList([.dot(list)], of: account) else { throw .timeout }
    return Cancellation(orders: ended, list: done, name: name)
  }

  /// - Returns: the cancellations, oldest first.
  private func cancelAll(
    of account: AccountID, in market: Market, within milliseconds: UInt64, request: UInt64
  ) async throws(APIError) -> JSON {
    let all = EngineCommand.cancelAll(CancelAll(account: account, instrument: market.dot)).with(requestID: request)
    let session = if let ready = sessions.readySession(account) { ready } else { try await sessions.session(account) }
    await session.completeLists()
    // The answer is copied once, for the socket.
    let bytesEach = MemoryLayout<AccountEvent>.stride + 2 * OrderQueryRoutes.orderBytes
    let claim: MemoryClaim? = sessions.claim(bytes: session.book.orders.count(in: market.dot) * bytesEach)
    defer { withExtendedLifetime(claim) {} }
    let command = InFlightCommand(all, market.instrument.symbol, withinMilliseconds: milliseconds)
    command.keepsEvents = claim != nil
    let completion = try await sessions.connectedSession(account).submit(command)
    let (entry, wasSentBefore) = try completion.finalEntry()
    if entry.rejectCause == .repeated { throw .earlierCopy }
    if command.omittedCancels != nil { throw .cancelsExceedMemory }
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
    for index in ended where !lists.isEmpty && lists[entry.events[index].order.detail.list] != nil {
      members[entry.events[index].order.detail.list, default: []].append(index)
    }
    var json = JSON.beginArray(reserving: ended.count * OrderQueryRoutes.orderBytes)
    for (count, index) in zip(1..., ended) {
      // The orders have ended, so this does not wait in the slicer, which may refuse it.
      if count.isMultiple(of: OrderQueryRoutes.ordersPerStep) { try? await Task.sleep(for: Duration(TimeSlicer.pause)) }
      let list = entry.events[index].order.detail.list
      let places = members[list] ?? [index]
      guard places[0] == index else { continue }
      json.element(
        Cancellation(orders: places.map { entry.events[$0].order }, list: lists[list], name: name).json(market))
    }
    json.endArray()
    return json
  }

  /// `POST /rialto/v1/cancelAfter`.
  func cancelAfter(_ call: Call) async throws(APIError) -> JSON {
    guard let timeout = try call.parameters.integer("timeout") else { throw .missing("timeout") }
    guard timeout <= Limits.cancelAfterMillisecondsMax else {
      throw .invalid("timeout", above: Limits.cancelAfterMillisecondsMax, "ms")
    }
    let account = try call.signer()
    let command = EngineCommand.cancelAfter(CancelAfter(account: account, milliseconds: timeout))
      .with(requestID: try access.requestID(of: call))
    let start = try await sessions.apply(command, as: account).milliseconds
    return JSON.object { json in
      json[time: "time"] = start
      json.write(cancelTime: timeout == 0 ? nil : start + timeout)
    }
  }

  func amendOrder(_ call: Call) async throws(APIError) -> JSON {
    let market = try await marketData.market(call)
    let (account, parameters) = (try call.signer(), call.parameters)
    let naming = try OrderNaming(parameters)
    let within = try parameters.finalWithin()
    guard let lots = try parameters.count("newQty", of: market.instrument.lot, isNeeded: true) else { throw .lotSize }
    guard let order = try await finder.findToChange(naming, of: account), naming.fits(order, market)
    else { throw .notAmended("Unknown order sent.") }
    if let name = parameters["newClientOrderId"], name != order.name { throw .invalid("newClientOrderId") }
    if let refusal = order.refusal(ofAmendTo: lots) { throw refusal }
    let amend = Amend(
      account: account, target: .dot(order.dot), targetStamp: order.detail.stamp, priceTicks: nil, quantityLots: lots)
    let session =
      order.detail.list.isNone ? try await sessions.session(account) : try await sessions.sessionWithLists(account)
    let listBefore = session.list(.dot(order.detail.list))
    let completion = await session.submit(
      InFlightCommand(.amend(amend), market.instrument.symbol, withinMilliseconds: within))
    let (entry, wasSentBefore) = try completion.finalEntry()
    // A cancel-after that was due ends the order just before the amend.
    if entry.rejectCause == nil, let change = entry.events.last(where: { $0.order.dot == order.dot }) {
      parameters.warn(
        of: MissingStop.all(in: order.cancelledTogether.compactMap { entry.state(of: $0)?.detail }), market)
      let ended = completion.lists.last { $0.dot == order.detail.list }
      return change.order.amended(
        market, by: entry.entry, in: ended ?? session.list(.dot(order.detail.list)) ?? listBefore)
    }
    if entry.rejectCause == .belowMinimum { throw .notional }
    if entry.rejectCause == .offQuantityStep { throw wasSentBefore ? .timeout : .lotSize }
    // The amend that was lost may have had its effect, and the order ended since.
    throw wasSentBefore ? .timeout : .notAmended("Unknown order sent.")
  }
}
