/// An order with the trades that it made on arrival.
typealias OrderReport = (order: AccountOrder, trades: [AccountTrade])

/// Finds the order or list that a retried request duplicates, so that the retry gets the same response as the first
/// request.
actor RepeatFinder: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let catalog: MarketCatalog
  nonisolated let window: ClientIDWindow
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ window: ClientIDWindow, _ catalog: MarketCatalog) {
    (self.sessions, self.freshness, self.window, self.catalog) = (sessions, freshness, window, catalog)
  }

  /// An order that the account cannot pay for is never sent, but it may repeat one that has ended.
  func first(
    repeatedByUnpaid request: OrderRequest, _ market: Market, _ session: AccountSession
  ) async throws(APIError) -> OrderReport {
    guard let first = try await first(named: request.order.clientOrderID, in: session) else { throw .funds }
    guard request.repeats(first, in: market) else { throw .duplicate }
    let final = try? await sessions.ask(session.account) { try await $0.finalOrder(.dot(first.dot)) }
    guard final != nil || first.detail.isFinal || request.acceptsTentative else { throw .timeout }
    return (final?.order ?? first, final?.trades ?? [])
  }

  /// The order that has a client order id, as far as that is known before the book has said so.
  func first(named id: ClientOrderID, in session: AccountSession) async throws(APIError) -> AccountOrder? {
    if id.isNone { return nil }
    if let open = session.book[.client(id)] { return open }
    let ended = try await inKeptHistory(of: session.account) { try await $0.finalOrder(.client(id))?.order }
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
    guard !list.clientID.isNone, let first = try await first(listNamed: list.clientID, of: account) else { return nil }
    return first.dot == sentAs ? nil : try await orders(of: first, repeatedBy: list, market)
  }

  private func orders(
    of first: ListDetail, repeatedBy list: OrderList, _ market: Market
  ) async throws(APIError) -> [OrderReport] {
    let account = list.orders[0].account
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

  private func first(listNamed id: ClientOrderID, of account: AccountID) async throws(APIError) -> ListDetail? {
    if let open = sessions.all[account]?.book.lists[.client(id)] { return open }
    let ended = try await inKeptHistory(of: account) { try await $0.list(.client(id)) }
    if let ended, holdsClientID(placedAt: ended.stamp) {
      return ended
    }
    return sessions.all[account]?.list(.client(id))
  }

  /// - Returns: nil too if only history that is no longer kept could have it.
  private func inKeptHistory<Found: Sendable>(
    of account: AccountID, _ query: @escaping @Sendable (RialtoClient) async throws -> Found?
  ) async throws(APIError) -> Found? {
    do throws(APIError) {
      return try await freshness.ask(account, query)
    } catch {
      guard error.isBeforeHistory else { throw error }
      return nil
    }
  }

  // MARK: Ids that the book has forgotten

  /// Whether the book may have forgotten the id that an earlier copy of this request has used. It never waits.
  nonisolated func mayHaveForgotten(_ id: ClientOrderID, sentAt sent: UInt64, by account: AccountID) -> Bool {
    !id.isNone && !window.surelyCovers(age: ClientIDWindow.age(ofRequestAt: sent), of: account)
  }

  nonisolated func mayHaveForgotten(_ request: OrderRequest) -> Bool {
    mayHaveForgotten(request.order.clientOrderID, sentAt: request.sentMilliseconds, by: request.order.account)
  }

  /// The order in the account's history that has the request's id, whatever its terms.
  /// - Returns: nil if the book may judge the request: it remembers the ids of that time, or no order has this one.
  /// - Throws: 503 if the node cannot tell.
  func forgottenOrder(_ request: OrderRequest) async throws(APIError) -> OrderReport? {
    let id = request.order.clientOrderID
    let found = try await lookUp(sentAt: request.sentMilliseconds, by: request.order.account) {
      try await $0.finalOrder(.client(id))
    }
    guard let found, found.order.detail.rejectCause == nil else { return nil }
    return !found.order.detail.status.isTerminal || holdsClientID(placedAt: found.order.detail.stamp) ? found : nil
  }

  /// The same for a list.
  /// - Throws: also -2010 if the earlier list has other terms.
  func forgottenList(_ request: ListRequest, _ market: Market) async throws(APIError) -> [OrderReport]? {
    let id = request.list.clientID
    let found = try await lookUp(sentAt: request.sentMilliseconds, by: request.list.orders[0].account) {
      try await $0.list(.client(id))
    }
    guard let found, !found.isDone || holdsClientID(placedAt: found.stamp) else { return nil }
    return try await orders(of: found, repeatedBy: request.list, market)
  }

  /// Asks the node how far back the table of ids reaches.
  /// - Returns: nil if it covers the request.
  func shortWindow(sentAt sent: UInt64, by account: AccountID) async throws(APIError) -> ClientIDWindow.Reading? {
    let reading = try await freshness.silence.unlessSilent { [window] (_) throws(APIError) in
      try await window.read(as: account)
    }
    return reading.covers(age: ClientIDWindow.age(ofRequestAt: sent)) ? nil : reading
  }

  private func lookUp<Found: Sendable>(
    sentAt sent: UInt64, by account: AccountID, _ query: @escaping @Sendable (RialtoClient) async throws -> Found?
  ) async throws(APIError) -> Found? {
    var reading: ClientIDWindow.Reading?
    do throws(APIError) {
      reading = try await shortWindow(sentAt: sent, by: account)
      if reading == nil { return nil }
      // Otherwise an old order with this id could hide a newer one.
      try await freshness.requireMajority(for: account)
      return try await freshness.ask(account, query)
    } catch {
      let (now, span) = (
        catalog.milliseconds, ClientIDWindow.age(ofRequestAt: sent) + ClientIDWindow.marginMilliseconds
      )
      // History from before the request cannot have a copy of it.
      if error.isBeforeHistory, let reading, reading.historySinceMilliseconds < now - min(now, span) { return nil }
      throw .notReady("This request may repeat an earlier one, and the node cannot tell. " + error.message)
    }
  }

  /// Whether the book may still take an order or list with the id of one that has ended for a repeat.
  private func holdsClientID(placedAt stamp: Stamp) -> Bool {
    stamp.milliseconds + Limits.clientOrderIDWindowMilliseconds > catalog.milliseconds
  }
}

extension OrderRequest {
  /// Whether it asks for the terms of an order that has its id.
  func repeats(_ first: AccountOrder, in market: Market) -> Bool {
    first.hasTerms(of: AccountOrder(tentative: order, Acceptance(dot: .none, stamp: .zero), market.instrument.symbol))
  }

  /// The answer to a repeat that the book has not seen.
  /// - Throws: -2010 if the first order has other terms.
  func answer(repeating first: OrderReport, in market: Market) throws(APIError) -> Answer {
    guard repeats(first.order, in: market) else { throw .duplicate }
    var answer = Answer(first.order.placed(market, responseType, first.trades))
    answer.placed = PlacedOrder(first.order.detail, isRepeat: true)
    answer.missingStops = MissingStop.all(in: [first.order.detail], asked: [order], isRepeat: true)
    return answer
  }
}

extension AccountUsage {
  func isAtCap(without ended: Int = 0) -> Bool {
    terms.openOrdersMax.map { max(0, openOrders - ended) >= $0 } ?? false
  }
}
