/// Serves order previews: a dry run that shows what the book would do with an order.
actor PreviewRoutes: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let admission: OrderAdmission
  private let repeats: RepeatFinder
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(
    _ sessions: AccountSessions, _ freshness: Freshness, _ admission: OrderAdmission, _ repeats: RepeatFinder,
    _ marketData: MarketData
  ) {
    (self.sessions, self.freshness, self.admission) = (sessions, freshness, admission)
    (self.repeats, self.marketData) = (repeats, marketData)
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

  /// Checks the new order of a `cancelReplace` whose old order is not open.
  func checkAlone(_ order: Order, in market: Market, _ parameters: Parameters) async throws(APIError) {
    let verdict = try await verdict(on: PreviewQuestion(order), in: market)
    parameters.warn(ofTakenID: verdict.rejectCause, by: verdict.other)
    // This may be a resend, whose answer must say that the old order is gone.
    if !verdict.dependsOnOtherOrders, let refusal = verdict.refusal { throw refusal }
  }

  func verdict(on query: PreviewQuestion, in market: Market) async throws(APIError) -> OrderVerdict {
    let verdict = try await sessions.ask(query.order.account) { try await $0.preview(query) }
    if let verdict { return verdict }
    return try await ReleasedPreview.verdict(on: query, in: market, sessions, repeats, marketData)
  }
}

extension OrderVerdict {
  var refusal: APIError? {
    if let cancelCause { return cancelCause == .tombstone ? .cancelledID : .wouldTrigger }
    if rejectCause == .tooManyOrders, !isAtCap { return .unbackedOrders }
    guard rejectCause == .unsupported else { return rejectCause?.apiError }
    return .unavailable("Take-profits and trailing stops need version 0.4.0 on every node.")
  }

  /// Whether it is a refusal that an operator's terms alone do not explain.
  var dependsOnOtherOrders: Bool { cancelCause != nil || rejectCause?.dependsOnOtherOrders == true }
}

extension RejectCause {
  var dependsOnOtherOrders: Bool {
    [.insufficientFunds, .duplicateID, .repeated, .tooManyOrders, .wouldTrade, .alreadyCancelled].contains(self)
  }
}
