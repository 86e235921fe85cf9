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
        do throws(APIError) {
          let (first, _) = try await trading.first(repeatedByUnpaid: order, market, session)
          try await trading.answerRepeat(request, of: first)
        } catch {
          guard error == .duplicate else { throw error }
          try await trading.answerDuplicate(request, of: .client(request.id), else: error)
        }
      }
    }
    try send(.order(placement.order), request, market, session, hold: placement.hold) { entry, _ in
      guard let state = entry.state(of: entry.entry) else { return client.refuse(request, .timeout) }
      guard let cause = state.detail.rejectCause, cause == .repeated || client.isNamesake(state), !request.isReported
      else { return client.finish(request) }
      client.later(request) { (trading) throws(APIError) in
        switch cause {
        case .repeated:
          try await trading.answerRepeat(request, of: try await trading.original(repeatedBy: state, client.account).0)
        case .duplicateID: try await trading.answerDuplicate(request, of: .dot(state.refersTo), else: .duplicate)
        case .stale:
          // The book has forgotten the ids of that time, but the history has not.
          try await trading.answerDuplicate(
            request, of: .client(request.id), since: order.order.clientTimeMilliseconds, else: .rejected(cause.fixText))
        default: throw .rejected(cause.fixText)
        }
      }
    }
  }

  /// Answers an order that had no effect with the state of the order that has its ClOrdID.
  /// - Parameter since: an order from before this time, in milliseconds, does not count.
  private func answerDuplicate(
    _ request: FIXRequest, of reference: OrderReference, since: UInt64 = 0, else error: APIError
  ) async throws(APIError) {
    guard let first = try? await find([reference], of: request.client.account), first.detail.rejectCause == nil,
      first.detail.stamp.milliseconds >= since, request.client.mayRead(first)
    else { throw error }
    if request.message.isSet(.possResend) {
      return try await answerRepeat(
        request, of: first, note: "An earlier order has this ClOrdID; nothing new was placed.")
    }
    request.order = try? await reported(first)
    throw .duplicate
  }

  private func answerRepeat(_ request: FIXRequest, of first: AccountOrder, note: String? = nil) async throws(APIError) {
    // The request has taken effect, so no error may say that nothing has happened.
    guard let market = try? await marketData.market(first.instrumentName), let order = try? await reported(first) else {
      throw .timeout
    }
    let (client, id) = (request.client, request.message.text(.clOrdID))
    let hasEnded = order.detail.status.isTerminal && request.kind != .cancel
    let note = hasEnded ? "The order with this ClOrdID has ended; nothing new was placed." : note
    client.adopt(order)
    client.finish(request, FIXBody(status: order, market, askedAs: id, client.names.ending(of: order), note: note))
  }

  // MARK: OrderCancelRequest and OrderCancelReplaceRequest

  private func change(_ request: FIXRequest, _ market: Market, _ session: AccountSession) throws(APIError) {
    if let open = request.references.lazy.compactMap({ session.book[$0] }).first {
      return try change(open, request, market, session)
    }
    let search: FIXClient.Work = { (trading) throws(APIError) in try await trading.findAndChange(request, market) }
    let isOpen = request.earlierUse.flatMap { session.book[.dot($0.order)] } != nil
    if isOpen { request.client.first(request, search) } else { request.client.later(request, search) }
  }

  private func findAndChange(_ request: FIXRequest, _ market: Market) async throws(APIError) {
    let client = request.client
    var found = try await order(namedBy: request) { (references) throws(APIError) in
      try await findToChange(references, of: client.account, isOpen: false)
    }
    // A repeated replace may name an id that the book has forgotten.
    if found == nil, request.kind == .replace { found = try await find([.client(request.id)], of: client.account) }
    guard let found else { throw .unknownToCancel }
    if request.repeatsEnding(of: found) { return try await answerRepeat(request, of: found) }
    let session = try await session(for: request, market)
    try change(session.book[.dot(found.dot)] ?? found, request, market, session)
  }

  private func change(
    _ order: AccountOrder, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    let (message, own) = (request.message, catalog.markets.namesake(of: market, with: order))
    request.order = order
    try message.checkTags(of: session.account, catalog.markets)
    try message.checkDescription(of: order, in: own)
    if let id = message.clientOrderID(.origClOrdID), let named = session.book[.client(id)], named.dot != order.dot {
      throw .rejected("OrderID (37) and OrigClOrdID (41) name different orders.")
    }
    if request.kind == .replace {
      // The book would take a reduction to CumQty for a cancel, and end the list's stop with it.
      if !order.detail.list.isNone, !order.detail.status.isTerminal {
        throw .rejected(RejectCause.onlyReducible.fixText)
      }
      // Even if the order has ended, only the book knows whether this is a repeat.
      try checkName(request.newID, in: session)
      request.amend = try message.amend(order, in: own, renamingTo: request.newID)
    } else {
      guard !order.detail.status.isTerminal else { throw .unknownToCancel }
      // The report would tell the client that the other order is cancelled.
      if let other = session.book[.client(request.id)], other.dot != order.dot { throw .duplicate }
    }
    try sendChange(of: order, request, own, session)
  }

  private func sendChange(
    of order: AccountOrder, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    var credit: Hold? = (0, 0)
    if let amend = request.amend, checksCredit(in: market) { credit = hold(for: amend, of: order, market, in: session) }
    guard let credit else { throw .funds }
    let command: EngineCommand = request.amend.map { .amend($0) } ?? .cancel(Cancel(of: order))
    try send(command, request, market, session, hold: credit) { entry, _ in
      let (cause, client) = (entry.rejectCause, request.client)
      if request.isReported || cause == nil && entry.state(of: order.dot) != nil { return client.finish(request) }
      client.later(request) { (trading) throws(APIError) in
        try await trading.answerFailedChange(of: order, cause, request, market)
      }
    }
  }

  private func answerFailedChange(
    of order: AccountOrder, _ cause: RejectCause?, _ request: FIXRequest, _ market: Market
  ) async throws(APIError) {
    if cause == .repeated || request.repeatsEnding(of: order) { return try await answerRepeat(request, of: order) }
    if cause == .duplicateID, await hasReplaced(order, request) { return try await answerRepeat(request, of: order) }
    request.order = (try? await reported(order)) ?? order
    guard let cause, cause.apiError != .unknownToCancel else { throw .unknownToCancel }
    throw cause == .duplicateID ? .duplicate : .rejected(cause.fixText)
  }

  /// Whether a replace with PossResend (97) has taken effect before, even with other terms.
  private func hasReplaced(_ order: AccountOrder, _ request: FIXRequest) async -> Bool {
    guard request.message.isSet(.possResend), request.id != request.message.clientOrderID(.origClOrdID) else {
      return false
    }
    return (try? await find([.client(request.id)], of: request.client.account))?.dot == order.dot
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
