/// Serves order previews: a dry run that shows what the book would do with an order.
actor PreviewRoutes: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let admission: OrderAdmission
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ admission: OrderAdmission, _ marketData: MarketData) {
    (self.sessions, self.freshness, self.admission, self.marketData) = (sessions, freshness, admission, marketData)
  }

  /// As in the public API, a test order needs no money.
  func testOrder(_ call: Call) async throws(APIError) -> JSON {
    var market = try await marketData.market(call)
    let order = try admission.orderRequest(call, market).order
    let verdict = try await verdict(on: PreviewQuery(order))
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

  /// Checks the new order of a `cancelReplace` whose old order is not open.
  func checkAlone(_ order: Order, _ parameters: Parameters) async throws(APIError) {
    let verdict = try await verdict(on: PreviewQuery(order))
    parameters.warn(ofTakenID: verdict.rejectCause, by: verdict.other)
    // This may be a resend, whose answer must say that the old order is gone.
    if !verdict.dependsOnOtherOrders, let refusal = verdict.refusal { throw refusal }
  }

  /// Refuses a replacement that is bound to fail, while the old order is still open.
  func checkBeforeCancel(_ request: ReplaceRequest, replacing old: AccountOrder) async throws(APIError) {
    let (query, account) = (PreviewQuery(request.new.order, replacing: old.dot), old.detail.account)
    // A node without a majority would log the cancel of a stop, which then takes effect later.
    if old.mayEndStop { try await freshness.requireMajority(for: account) }
    var verdict = try await verdict(on: query)
    if !old.mayEndStop, verdict.dependsOnOtherOrders || verdict.cancelled.isEmpty {
      // The book may still lack the old order, or a deposit or a cancel that is final at another node.
      try await freshness.requireMajority(for: account)
      verdict = try await self.verdict(on: query)
    }
    request.parameters.warn(ofTakenID: verdict.rejectCause, by: verdict.other)
    // Nothing can be lost then. This may be a resend, whose answer must say that the old order is gone.
    if verdict.cancelled.isEmpty, verdict.dependsOnOtherOrders { return }
    if let refusal = verdict.refusal { throw refusal }
  }

  private func verdict(on query: PreviewQuery) async throws(APIError) -> OrderVerdict {
    try await sessions.ask(query.order.account) { try await $0.preview(query) }
  }
}

extension OrderVerdict {
  var refusal: APIError? {
    if let cancelCause { return cancelCause == .tombstone ? .cancelledID : .wouldTrigger }
    if rejectCause == .tooManyOrders, !isAtCap { return .unbackedOrders }
    return rejectCause?.apiError
  }

  /// Whether it is a refusal that an operator's terms alone do not explain.
  var dependsOnOtherOrders: Bool { cancelCause != nil || rejectCause?.dependsOnOtherOrders == true }
}

extension RejectCause {
  var dependsOnOtherOrders: Bool {
    [.insufficientFunds, .duplicateID, .repeated, .tooManyOrders, .wouldTrade, .alreadyCancelled].contains(self)
  }
}
