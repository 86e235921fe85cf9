/// An order with the trades that it made on arrival.
typealias OrderReport = (order: AccountOrder, trades: [AccountTrade])

/// Finds the order or list that a retried request duplicates, so that the retry gets the same response as the first
/// request.
actor RepeatFinder: LoopActor {
  private let sessions: AccountSessions
  private let catalog: MarketCatalog
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ catalog: MarketCatalog) { (self.sessions, self.catalog) = (sessions, catalog) }

  /// An order that the account cannot pay for is never sent, but it may repeat one that has ended.
  func first(
    repeatedByUnpaid request: OrderRequest, _ market: Market, _ session: AccountSession
  ) async throws(APIError) -> OrderReport {
    guard let first = await first(named: request.order.clientOrderID, in: session) else { throw .funds }
    let asked = AccountOrder(tentative: request.order, Acceptance(dot: .none, stamp: .zero), market.instrument.symbol)
    guard first.hasTerms(of: asked) else { throw .duplicate }
    let final = try? await sessions.ask(session.account) { try await $0.finalOrder(.dot(first.dot)) }
    guard final != nil || first.detail.isFinal || request.acceptsTentative else { throw .timeout }
    return (final?.order ?? first, final?.trades ?? [])
  }

  /// The order that has a client order id, as far as that is known before the book has said so.
  func first(named id: ClientOrderID, in session: AccountSession) async -> AccountOrder? {
    if id.isNone { return nil }
    if let open = session.book[.client(id)] { return open }
    let ended = try? await sessions.ask(session.account) { try await $0.finalOrder(.client(id))?.order }
    if let ended, ended.detail.rejectCause == nil, holdsClientID(placedAt: ended.detail.stamp) {
      return ended
    }
    return session[.client(id)]
  }

  /// The current state of the order that a rejected one repeats, and the trades that it made on arrival.
  /// - Throws: the reason of any other rejection.
  func original(repeatedBy order: AccountOrder, _ account: AccountID) async throws(APIError) -> OrderReport {
    guard let reason = order.detail.rejectCause else { throw .timeout }
    guard reason == .repeated else { throw await error(for: reason, of: order.detail) }
    return try await original(order.refersTo, account)
  }

  /// The same, given the id of the order that was repeated.
  func original(_ dot: Dot, _ account: AccountID) async throws(APIError) -> OrderReport {
    // The order exists, so no error may say that nothing has happened.
    let first = try? await sessions.ask(account) { try await $0.finalOrder(.dot(dot)) }
    guard let first else {
      let found = try? await sessions.ask(account) { try await $0.find(.dot(dot), isOpen: false) }
      // To send it again would not help.
      guard let lack = found?.lack else { throw .timeout }
      throw .duplicate(of: dot, because: lack)
    }
    if let reason = first.order.detail.rejectCause { throw await error(for: reason, of: first.order.detail) }
    return first
  }

  /// The book has one rejection reason for the cap and for the quota of unbacked orders. The API has a filter for each.
  /// - Parameter ended: the book has judged the order without this many open orders.
  func error(for reason: RejectCause, of order: OrderDetail, without ended: Int = 0) async -> APIError {
    guard reason == .tooManyOrders, order.type == .stop, order.side == .buy else { return reason.apiError }
    let usage = (try? await sessions.conditions(of: order.account))?.usage
    return usage?.isAtCap(without: ended) == true ? .orderCap : .unbackedOrders
  }

  // MARK: Lists

  /// The orders of the list that has this one's client id, as far as that is known before the book has said so.
  /// - Parameter sentAs: the id that this list has got. A list does not repeat itself.
  /// - Throws: -2010 if they have other terms.
  func first(
    repeatedBy list: OrderList, _ market: Market, sentAs: Dot = .none
  ) async throws(APIError) -> [OrderReport]? {
    let account = list.orders[0].account
    guard !list.clientID.isNone, let first = await first(listNamed: list.clientID, of: account) else { return nil }
    if first.dot == sentAs { return nil }
    let asked = list.tentativeOrders(Acceptance(dot: first.dot, stamp: .zero), market.instrument.symbol)
    guard first.kind == list.kind else { throw .duplicate }
    var reports: [OrderReport] = []
    for order in asked {
      let final = try? await sessions.ask(account) { try await $0.finalOrder(.dot(order.dot)) }
      // The list exists, so no error may say that nothing has happened.
      guard let known = final?.order ?? sessions.all[account]?[.dot(order.dot)] else { throw .timeout }
      guard known.hasTerms(of: order) else { throw .duplicate }
      reports.append((known, final?.trades ?? []))
    }
    return reports
  }

  private func first(listNamed id: ClientOrderID, of account: AccountID) async -> ListDetail? {
    if let open = sessions.all[account]?.book.lists[.client(id)] { return open }
    let ended = try? await sessions.ask(account) { try await $0.list(.client(id)) }
    if let ended, holdsClientID(placedAt: ended.stamp) {
      return ended
    }
    return sessions.all[account]?.list(.client(id))
  }

  /// Whether the book may still take an order or list with the id of one that has ended for a repeat.
  private func holdsClientID(placedAt stamp: Stamp) -> Bool {
    stamp.milliseconds + Limits.clientOrderIDWindowMilliseconds > catalog.milliseconds
  }
}

extension AccountUsage {
  func isAtCap(without ended: Int = 0) -> Bool {
    terms.openOrdersMax.map { max(0, openOrders - ended) >= $0 } ?? false
  }
}
