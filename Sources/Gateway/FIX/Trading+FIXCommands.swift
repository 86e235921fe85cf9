import FIX
import RialtoClient

/// Orders, cancels and replaces over FIX. A command that takes effect is answered by the reports of its entry.
extension Trading {
  private static let finalWithinMilliseconds = Parameters.finalWithinMillisecondsMax

  /// Needs no task if the instrument and the account's session are at hand, and no credit is checked.
  func command(_ request: FIXRequest) throws(APIError) {
    if request.kind == .massCancel { try request.message.checkScope(.massCancelRequestType) }
    let (account, name) = (request.client.account, request.message.symbol)
    let market = name.flatMap(catalog.liveMarket)
    let isAtHand = market.map { request.newID.isNone || !checksCredit(in: $0) } ?? (name == nil)
    if isAtHand, let session = readySession(account) {
      return try command(request, market, session)
    }
    request.client.first(request) { (trading) throws(APIError) in
      let market = try await trading.market(request)
      try trading.command(request, market, try await trading.session(for: request, market))
    }
  }

  private func session(for request: FIXRequest, _ market: Market?) async throws(APIError) -> AccountSession {
    guard let market, !request.newID.isNone else { return try await session(request.client.account) }
    return try await session(request.client.account, forOrder: try request.message.orderType(), in: market)
  }

  /// Nil if the request names none.
  func market(_ request: FIXRequest) async throws(APIError) -> Market? {
    if let name = request.message.symbol { try await marketData.market(name) } else { nil }
  }

  private func command(_ request: FIXRequest, _ market: Market?, _ session: AccountSession) throws(APIError) {
    if request.kind == .massCancel { return try cancelAll(request, market, session) }
    guard let market else { throw .symbol }
    guard request.kind == .newOrder else { return try change(request, market, session) }
    let order = OrderRequest(
      try request.message.order(request.newID, in: market, of: session.account, nowMilliseconds: catalog.milliseconds),
      finalWithinMilliseconds: Self.finalWithinMilliseconds)
    try place(order, request, market, session)
  }

  /// - Parameter conclude: gets the final entry, after its reports were sent. It must not call the session.
  private func send(
    _ command: EngineCommand, _ request: FIXRequest, _ market: Market?, _ session: AccountSession,
    hold: Hold = (0, 0), conclude: @escaping ((AccountEntry, wasSentBefore: Bool)) -> Void
  ) throws(APIError) {
    // While the request waited, its key may have been removed, or the lost session's orders cancelled.
    guard !request.client.connection.hasEnded else { throw .closing }
    let submission = Submission(
      command, market?.instrument.symbol,
      name: request.kind == .newOrder ? nil : request.message.text(.clOrdID),
      withinMilliseconds: Self.finalWithinMilliseconds
    ) { completion in
      do throws(APIError) { conclude(try completion.finalEntry()) } catch { request.client.refuse(request, error) }
    }
    submission.hold = hold
    request.client.noteSent(request)
    session.send(submission)
    session.sendEarlyIfMany()
  }

  // MARK: NewOrderSingle

  private func place(
    _ order: OrderRequest, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    let client = request.client
    guard let placement = try admit(order, market, session) else {
      return client.later(request) { (trading) throws(APIError) in
        try await trading.answerRepeat(request, of: try await trading.first(repeatedByUnpaid: order, market, session).0)
      }
    }
    try send(.order(placement.order), request, market, session, hold: placement.hold) { entry, _ in
      guard let state = entry.state(of: entry.entry) else { return client.refuse(request, .timeout) }
      guard state.detail.rejectCause == .repeated, !request.isReported else { return client.finish(request) }
      client.later(request) { (trading) throws(APIError) in
        try await trading.answerRepeat(request, of: try await trading.original(repeatedBy: state, client.account).0)
      }
    }
  }

  private func answerRepeat(_ request: FIXRequest, of first: AccountOrder) async throws(APIError) {
    // The request has taken effect, so no error may say that nothing has happened.
    guard let market = try? await marketData.market(first.instrumentName), let order = try? await reported(first) else {
      throw .timeout
    }
    request.client.adopt(order)
    request.client.finish(request, FIXBody(status: order, market, askedAs: request.message.text(.clOrdID)))
  }

  // MARK: OrderCancelRequest and OrderCancelReplaceRequest

  private func change(_ request: FIXRequest, _ market: Market, _ session: AccountSession) throws(APIError) {
    let references = request.references
    if let open = references.lazy.compactMap({ session.book[$0] }).first {
      return try change(open, request, market, session)
    }
    request.client.later(request) { (trading) throws(APIError) in
      var found = try await trading.findToChange(references, of: session.account, isOpen: false)
      // A repeated replace may name an id that the book has forgotten.
      if found == nil, request.kind == .replace {
        found = try await trading.find([.client(request.newID)], of: session.account)
      }
      guard let found else { throw .unknownToCancel }
      try trading.change(found, request, market, try await trading.session(for: request, market))
    }
  }

  private func change(
    _ order: AccountOrder, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    let (message, client, own) = (request.message, request.client, catalog.markets.namesake(of: market, with: order))
    request.order = order
    try message.checkTags(of: session.account, catalog.markets)
    try message.checkDescription(of: order, in: own)
    if let id = message.clientOrderID(.origClOrdID), let named = session.book[.client(id)], named.dot != order.dot {
      throw .rejected("OrderID (37) and OrigClOrdID (41) name different orders.")
    }
    let command: EngineCommand
    var credit: Hold? = (0, 0)
    if request.kind == .replace {
      // Even if the order has ended, only the book knows whether this is a repeat.
      try checkName(request.newID, in: session)
      let amend = try message.amend(order, in: own, renamingTo: request.newID)
      (command, request.amend) = (.amend(amend), amend)
      if checksCredit(in: own) { credit = hold(for: amend, of: order, own, in: session) }
    } else {
      guard !order.detail.status.isTerminal else { throw .unknownToCancel }
      command = .cancel(Cancel(of: order))
    }
    guard let credit else { throw .funds }
    try send(command, request, own, session, hold: credit) { entry, _ in
      let cause = entry.rejectCause
      if request.isReported || cause == nil && entry.state(of: order.dot) != nil { return client.finish(request) }
      client.later(request) { (trading) throws(APIError) in
        if cause == .repeated { return try await trading.answerRepeat(request, of: order) }
        request.order = (try? await trading.reported(order)) ?? order
        guard let cause, cause.apiError != .unknownToCancel else { throw .unknownToCancel }
        throw cause == .duplicateID ? .duplicate : .rejected(cause.fixText)
      }
    }
  }

  // MARK: OrderMassCancelRequest

  private func cancelAll(_ request: FIXRequest, _ market: Market?, _ session: AccountSession) throws(APIError) {
    let all = CancelAll(account: session.account, instrument: market?.dot ?? .none)
    try send(.cancelAll(all), request, market, session) { entry, wasSentBefore in
      if let cause = entry.rejectCause { return request.client.refuse(request, cause.apiError) }
      let report = FIXBody(.massCancelReport) { report in
        report.echo(.clOrdID, .massCancelRequestType, .symbol, of: request.message)
        report.add(.orderID, entry.entry.orderNumber)
        report.add(.massCancelResponse, request.message.text(.massCancelRequestType))
        report.add(.transactTime, FIXTime(entry.stamp))
        // An earlier copy may have cancelled more.
        if wasSentBefore { return }
        report.add(.totalAffectedOrders, entry.events.count { $0.order.detail.cancelCause == .cancelAll })
      }
      request.client.finish(request, report)
    }
  }
}
