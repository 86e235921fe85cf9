/// Serves order previews: a dry run that shows what the book would do with an order.
actor PreviewRoutes: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let admission: OrderAdmission
  private let credit: CreditCheck
  private let repeats: RepeatFinder
  private let marketData: MarketData
  private let access: Access
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(
    _ sessions: AccountSessions, _ freshness: Freshness, _ admission: OrderAdmission, _ credit: CreditCheck,
    _ repeats: RepeatFinder, _ marketData: MarketData, _ access: Access
  ) {
    (self.sessions, self.freshness, self.admission, self.credit) = (sessions, freshness, admission, credit)
    (self.repeats, self.marketData, self.access) = (repeats, marketData, access)
  }

  /// As in the public API, a test order needs no money.
  func testOrder(_ call: Call) async throws(APIError) -> JSON {
    var market = try await marketData.market(call)
    let order = try admission.orderRequest(call, market).order
    let verdict = try await verdict(on: PreviewQuestion(order), in: market)
    if verdict.rejectCause == .insufficientFunds {
      call.parameters.warn("The account's free balance does not cover this order now.")
    } else if verdict.rejectCause == .repeated {
      call.parameters.warn("This order repeats order \(verdict.other.orderNumber), so it would place nothing.")
    } else if let refusal = verdict.refusal {
      throw refusal
    }
    guard try call.parameters.flag("computeCommissionRates") == true else { return .raw("{}") }
    let conditions = try await sessions.conditions(of: order.account, in: market.dot)
    try await freshness.requireCurrent()
    if let listing = conditions.listing { market.update(listing) }
    return market.commissionsOfOrder(under: conditions.usage.terms)
  }

  /// Refuses a replacement that is bound to fail, while the old order is still open.
  /// - Parameter old: nil if the cancel will fail.
  func check(
    _ order: Order, replacing old: AccountOrder?, in market: Market, _ parameters: Parameters
  ) async throws(APIError) {
    let query = PreviewQuestion(order, replacing: old?.dot ?? .none)
    // A node without a majority would log the cancel, which takes effect later, but could not place the new order.
    let risksStop = old?.mayEndStop == true
    if risksStop { try await freshness.requireMajority(for: order.account) }
    var verdict = try await verdict(on: query, in: market)
    if old != nil, !risksStop, verdict.dependsOnOtherOrders || verdict.cancelled.isEmpty {
      // The book may still lack the old order, or a deposit or a cancel that is final at another node.
      try await freshness.requireMajority(for: order.account)
      verdict = try await self.verdict(on: query, in: market)
    }
    if verdict.rejectCause == .repeated || verdict.rejectCause == .duplicateID, !verdict.other.isNone {
      parameters.warn("Order \(verdict.other.orderNumber) has this 'newClientOrderId'. A new order needs a new id.")
    }
    // Nothing can be lost then. This may be a resend, whose answer must say that the old order is gone.
    if verdict.cancelled.isEmpty, verdict.dependsOnOtherOrders { return }
    if let refusal = verdict.refusal { throw refusal }
    if !verdict.cancelled.isEmpty { try await checkLimits(of: order, in: market, without: verdict.cancelled) }
  }

  /// The limits that the book does not know: those of the gateway, and of the account's keys.
  private func checkLimits(of order: Order, in market: Market, without cancelled: [Dot]) async throws(APIError) {
    let session = try await credit.session(order.account, forOrder: order.type, in: market)
    let ended = cancelled.compactMap { session[.dot($0)] }
    try admission.checkRoom(for: order.clientOrderID, in: session, without: ended.count)
    if let limit = access.accountLimits[order.account]?.openOrders, session.book.orders.count - cancelled.count >= limit
    {
      throw .refused(RequestRefusal(.tooMany, limitOf: order.account, limit.counted("open order")))
    }
    if credit.applies(in: market), credit.hold(for: order, market, in: session, without: ended) == nil { throw .funds }
  }

  private func verdict(on query: PreviewQuestion, in market: Market) async throws(APIError) -> OrderVerdict {
    let verdict = try await sessions.ask(query.order.account) { try await $0.preview(query) }
    if let verdict { return verdict }
    return try await ReleasedPreview.verdict(on: query, in: market, sessions, repeats, marketData)
  }
}

extension OrderVerdict {
  fileprivate var refusal: APIError? {
    if let cancelCause { return cancelCause == .tombstone ? .cancelledID : .wouldTrigger }
    if rejectCause == .tooManyOrders, !isAtCap { return .unbackedOrders }
    guard rejectCause == .unsupported else { return rejectCause?.apiError }
    return .unavailable("Take-profits and trailing stops need version 0.4.0 on every node.")
  }

  /// Whether it is a refusal that an operator's terms alone do not explain.
  fileprivate var dependsOnOtherOrders: Bool {
    cancelCause != nil
      || [.insufficientFunds, .duplicateID, .repeated, .tooManyOrders, .wouldTrade].contains(rejectCause)
  }
}
