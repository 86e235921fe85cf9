/// A list and its orders, in the state that is reported to the request that placed the list.
private struct PlacedList: Sendable {
  var list: ListDetail
  var reports: [OrderReport]
  /// As `Answer.orderCount`.
  var orderCount: Int?
  /// An earlier request has placed it.
  var isRepeat: Bool

  var isFinal: Bool { reports.allSatisfy(\.order.detail.isFinal) }

  init(_ reports: [OrderReport], clientID: ClientOrderID, orderCount: Int?, isRepeat: Bool) throws(APIError) {
    // The id belongs to an order that is in no list.
    guard let list = ListDetail(orders: reports.map(\.order), clientID: clientID) else { throw .duplicate }
    (self.list, self.reports, self.orderCount, self.isRepeat) = (list, reports, orderCount, isRepeat)
  }
}

/// Places order lists.
actor ListRoutes: LoopActor {
  private let sessions: AccountSessions
  private let admission: OrderAdmission
  private let credit: CreditCheck
  private let repeats: RepeatFinder
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(
    _ sessions: AccountSessions, _ admission: OrderAdmission, _ credit: CreditCheck, _ repeats: RepeatFinder,
    _ marketData: MarketData
  ) {
    (self.sessions, self.admission, self.credit) = (sessions, admission, credit)
    (self.repeats, self.marketData) = (repeats, marketData)
  }

  func placeList(_ call: Call, _ form: ListForm) async throws(APIError) -> Answer {
    let market = try await marketData.market(call)
    var request = try ListRequest(
      call.parameters, form, market, account: try call.signer(),
      nowMilliseconds: marketData.catalog.clock.nowMilliseconds)
    if request.list.clientID.isNone { request.list.clientID = admission.clientID(signing: call) }
    let isOld = repeats.mayHaveForgotten(request.list.clientID, sentAt: request.sentMilliseconds, by: try call.signer())
    let first = isOld ? try await repeats.forgottenList(request, market) : nil
    call.onLookedUp?()
    let placed =
      if let first {
        try PlacedList(first, clientID: request.list.clientID, orderCount: nil, isRepeat: true)
      } else {
        try await place(request, market)
      }
    let found = placed.reports.map(\.order.detail)
    call.parameters.warn(of: MissingStop.all(in: found, asked: request.list.orders, isRepeat: placed.isRepeat), market)
    let reports = placed.reports.map { $0.order.placed(market, request.responseType, $0.trades) }
    let isClosed = found.allSatisfy(\.status.isTerminal)
    return Answer(
      placed.list.json(market, reports: reports, isFinal: placed.isFinal), orderCount: placed.orderCount,
      placed: PlacedOrder(id: found[0].dot.orderNumber, isClosed: isClosed, isRepeat: placed.isRepeat))
  }

  /// Places a list, or finds the first one with its client id.
  private func place(_ request: ListRequest, _ market: Market) async throws(APIError) -> PlacedList {
    let session = try await credit.session(request.list.orders[0].account, forOrder: .limit, in: market)
    guard let (submission, list, count) = try admission.admit(request, market, session) else {
      // A list that the account cannot pay for is never sent, but it may repeat one that has ended.
      guard let first = try await repeats.first(repeatedBy: request.list, market) else { throw .funds }
      let placed = try PlacedList(first, clientID: request.list.clientID, orderCount: nil, isRepeat: true)
      guard placed.isFinal || request.acceptsTentative else { throw .timeout }
      return placed
    }
    let reports: [OrderReport]
    let isRepeat: Bool
    switch await session.submit(submission) {
    case .final(let entry, _, let wasSentBefore):
      reports = try await self.reports(of: list, in: entry)
      isRepeat = !wasSentBefore && reports[0].order.detail.list != entry.entry
    case .taken(let acceptance):
      guard request.acceptsTentative else { throw .timeout }
      var first: [OrderReport]?
      do throws(APIError) {
        first = try await repeats.first(repeatedBy: request.list, market, sentAs: acceptance.dot)
      } catch {
        // The list is in the log, and its answer is tentative anyway.
        guard error.status == 503 else { throw error }
      }
      reports = first ?? list.tentativeOrders(acceptance, market.instrument.symbol).map { ($0, []) }
      isRepeat = first != nil
    case .failed(let error): throw error
    }
    return try PlacedList(reports, clientID: list.clientID, orderCount: count, isRepeat: isRepeat)
  }

  /// The orders as the list's entry leaves them; or those of the first list, if this one repeats it.
  /// - Throws: the reason of any other rejection.
  private func reports(of list: OrderList, in entry: AccountEntry) async throws(APIError) -> [OrderReport] {
    var reports: [OrderReport] = []
    for dot in list.kind.orders(of: entry.entry) {
      guard let order = entry.state(of: dot) else { throw .timeout }
      if order.detail.rejectCause == .tooManyOrders { throw await error(forCrowding: list) }
      reports.append(
        order.detail.rejectCause == nil
          ? (order, Array(entry.trades(takenBy: dot)))
          : try await repeats.original(repeatedBy: order, order.detail.account))
    }
    return reports
  }

  /// The book has one rejection reason for the cap and for the quota of unbacked orders. The API has a filter for each.
  private func error(forCrowding list: OrderList) async -> APIError {
    guard let usage = try? await sessions.conditions(of: list.orders[0].account).usage else { return .orderCap }
    return usage.isAtCap(without: 1 - list.orders.count) ? .orderCap : .unbackedOrders
  }
}
