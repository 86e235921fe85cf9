import FIX

/// Handles orders, cancels and replaces over FIX. A command that takes effect gets no separate response: the execution
/// reports of its entry answer it. So the sender and each drop-copy session get the same reports in the same order.
///
/// Its synchronous methods are not isolated, so that a connection can call them directly on the event loop.
actor FIXOrderEntry: LoopActor {
  private static let finalWithinMilliseconds = Parameters.finalWithinMillisecondsMax

  private let sessions: AccountSessions
  private let admission: OrderAdmission
  private let credit: CreditCheck
  private let finder: OrderFinder
  private let repeats: RepeatFinder
  private let marketData: MarketData
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(
    _ sessions: AccountSessions, _ admission: OrderAdmission, _ credit: CreditCheck, _ finder: OrderFinder,
    _ repeats: RepeatFinder, _ marketData: MarketData
  ) {
    (self.sessions, self.admission, self.credit) = (sessions, admission, credit)
    (self.finder, self.repeats, self.marketData) = (finder, repeats, marketData)
  }

  /// Needs no task if the instrument and the account's session are at hand, and no credit is checked.
  nonisolated func command(_ request: FIXRequest) throws(APIError) {
    if request.kind == .massCancel { try request.message.checkScope(.massCancelRequestType) }
    let (account, name) = (request.client.account, request.message.symbol)
    let market = name.flatMap(marketData.catalog.liveMarket)
    let isAtHand = market.map { request.newID.isNone || !credit.applies(in: $0) } ?? (name == nil)
    if isAtHand, let session = sessions.readySession(account) {
      return try command(request, market, session)
    }
    request.client.first(request) { (_) throws(APIError) in try await self.commandWhenReady(request) }
  }

  private func commandWhenReady(_ request: FIXRequest) async throws(APIError) {
    let market = try await request.market(in: marketData)
    try command(request, market, try await session(for: request, market))
  }

  private func session(for request: FIXRequest, _ market: Market?) async throws(APIError) -> AccountSession {
    guard let market, !request.newID.isNone else { return try await sessions.session(request.client.account) }
    return try await credit.session(request.client.account, forOrder: try request.message.orderType(), in: market)
  }

  private nonisolated func command(
    _ request: FIXRequest, _ market: Market?, _ session: AccountSession
  ) throws(APIError) {
    if request.kind == .massCancel { return try cancelAll(request, market, session) }
    guard let market else { throw .symbol }
    guard request.kind == .newOrder else { return try change(request, market, session) }
    let order = OrderRequest(
      try request.message.order(
        request.newID, in: market, of: session.account, nowMilliseconds: marketData.catalog.milliseconds),
      finalWithinMilliseconds: Self.finalWithinMilliseconds, sentMilliseconds: request.sentMilliseconds)
    guard repeats.mayHaveForgotten(order) else { return try place(order, request, market, session) }
    request.client.first(request) { (_) throws(APIError) in try await self.placeUnlessFound(order, request, market) }
  }

  /// - Parameter conclude: gets the final entry, after its reports were sent. It must not call the session.
  private nonisolated func send(
    _ submission: InFlightCommand, _ request: FIXRequest, _ session: AccountSession,
    conclude: @escaping ((AccountEntry, wasSentBefore: Bool)) -> Void
  ) throws(APIError) {
    // While the request waited, its key may have been removed, or the lost session's orders cancelled.
    guard !request.client.connection.hasEnded else { throw .closing }
    request.client.noteSent(request)
    session.send(submission) { completion in
      do throws(APIError) { conclude(try completion.finalEntry()) } catch { request.client.refuse(request, error) }
    }
    sessions.writeEarlyIfMany(after: session)
  }

  /// The record of a cancel, a replace or a mass cancel.
  private nonisolated func submission(
    _ command: EngineCommand, _ request: FIXRequest, _ market: Market?, hold: Hold = (0, 0)
  ) -> InFlightCommand {
    InFlightCommand(
      command, market?.instrument.symbol, name: request.message.text(.clOrdID),
      withinMilliseconds: Self.finalWithinMilliseconds, hold: hold)
  }

  // MARK: NewOrderSingle

  /// Looks for a ClOrdID that the book may have forgotten in the account's history.
  private func placeUnlessFound(_ order: OrderRequest, _ request: FIXRequest, _ market: Market) async throws(APIError) {
    // The book itself rejects an order that is older than its window.
    let end = order.order.clientTimeMilliseconds + Limits.clientOrderIDWindowMilliseconds
    request.isInDoubt = true
    let first = end < marketData.catalog.milliseconds ? nil : try await repeats.forgottenOrder(order)?.order
    request.isInDoubt = false
    guard let first else { return try place(order, request, market, try await session(for: request, market)) }
    if order.repeats(first, in: market) { return try await answerRepeat(request, of: first) }
    try await answerDuplicate(request, of: .dot(first.dot), else: .duplicate)
  }

  private nonisolated func place(
    _ order: OrderRequest, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    let client = request.client
    guard let placement = try admission.admit(order, market, session) else {
      return client.later(request) { [self] (_) throws(APIError) in
        do throws(APIError) {
          let (first, _) = try await repeats.first(repeatedByUnpaid: order, market, session)
          try await answerRepeat(request, of: first)
        } catch {
          request.isInDoubt = error.status == 503
          guard error == .duplicate else { throw error }
          try await answerDuplicate(request, of: .client(request.id), else: error)
        }
      }
    }
    try send(placement.submission, request, session) { entry, _ in
      guard let state = entry.state(of: entry.entry) else { return client.refuse(request, .timeout) }
      guard let cause = state.detail.rejectCause, cause == .repeated || client.isNamesake(state), !request.isReported
      else { return client.finish(request) }
      client.later(request) { [self] (_) throws(APIError) in
        switch cause {
        case .repeated:
          try await answerRepeat(request, of: try await repeats.original(repeatedBy: state, client.account).0)
        case .duplicateID: try await answerDuplicate(request, of: .dot(state.refersTo), else: .duplicate)
        case .stale:
          // The book has forgotten the ids of that time, but the history has not.
          try await answerDuplicate(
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
    var found: AccountOrder?
    do throws(APIError) {
      found = try await finder.find([reference], of: request.client.account)
    } catch let failure {
      request.isInDoubt = failure.status >= 500
      if request.isInDoubt { throw .notReady(failure.message) }
    }
    guard let first = found, first.detail.rejectCause == nil, first.detail.stamp.milliseconds >= since,
      request.client.mayRead(first)
    else { throw error }
    if request.message.isSet(.possResend) {
      return try await answerRepeat(
        request, of: first, note: "An earlier order has this ClOrdID; nothing new was placed.")
    }
    request.order = try? await finder.reported(first)
    throw .duplicate
  }

  private func answerRepeat(_ request: FIXRequest, of first: AccountOrder, note: String? = nil) async throws(APIError) {
    // The request has taken effect, so no error may say that nothing has happened.
    guard let market = try? await marketData.market(first.instrument), let order = try? await finder.reported(first)
    else { throw .timeout }
    let (client, id) = (request.client, request.message.text(.clOrdID))
    let hasEnded = order.detail.status.isTerminal && request.kind != .cancel
    let note = hasEnded ? "The order with this ClOrdID has ended; nothing new was placed." : note
    client.adopt(order)
    client.finish(request, FIXBody(status: order, market, askedAs: id, client.names.ending(of: order), note: note))
  }

  // MARK: OrderCancelRequest and OrderCancelReplaceRequest

  private nonisolated func change(_ request: FIXRequest, _ market: Market, _ session: AccountSession) throws(APIError) {
    if let open = request.references.lazy.compactMap({ session.book[$0] }).first {
      return try change(open, request, market, session)
    }
    let search: FIXClient.Work = { [self] (_) throws(APIError) in try await findAndChange(request, market) }
    let isOpen = request.earlierUse.flatMap { session.book[.dot($0.order)] } != nil
    if isOpen { request.client.first(request, search) } else { request.client.later(request, search) }
  }

  private func findAndChange(_ request: FIXRequest, _ market: Market) async throws(APIError) {
    let client = request.client
    var found = try await request.findOrder { (references) throws(APIError) in
      try await finder.findToChange(references, of: client.account, isOpen: false)
    }
    // A repeated replace may name an id that the book has forgotten.
    if found == nil, request.kind == .replace {
      found = try await finder.find([.client(request.id)], of: client.account)
    }
    guard let found else { throw .unknownToCancel }
    if request.repeatsEnding(of: found) { return try await answerRepeat(request, of: found) }
    let session = try await session(for: request, market)
    try change(session.book[.dot(found.dot)] ?? found, request, market, session)
  }

  private nonisolated func change(
    _ order: AccountOrder, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    let (message, own) = (request.message, marketData.catalog.markets.namesake(of: market, with: order))
    request.order = order
    try message.checkTags(of: session.account, marketData.catalog.markets)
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
      try admission.checkName(request.newID, in: session)
      request.amend = try message.amend(order, in: own, renamingTo: request.newID)
      // A replace that names the order's newest ClOrdID has not taken effect yet. The book remembers that id, too.
      let isNewest = message.text(.origClOrdID) == order.name || request.id == order.detail.clientOrderID
      if !isNewest, !order.detail.status.isTerminal,
        repeats.mayHaveForgotten(request.id, sentAt: request.sentMilliseconds, by: session.account)
      {
        return request.client.first(request) { (_) throws(APIError) in
          try await self.replaceUnlessForgotten(order, request, own)
        }
      }
    } else {
      guard !order.detail.status.isTerminal else { throw .unknownToCancel }
      // The report would suggest that the other order is cancelled.
      if let other = session.book[.client(request.id)], other.dot != order.dot { throw .duplicate }
    }
    try sendChange(of: order, request, own, session)
  }

  /// The history has only an order's first and newest ClOrdID, and this replace may have set one in between.
  private func replaceUnlessForgotten(
    _ order: AccountOrder, _ request: FIXRequest, _ market: Market
  ) async throws(APIError) {
    guard try await repeats.shortWindow(sentAt: request.sentMilliseconds, by: request.client.account) == nil else {
      throw .rejected("This replace may repeat an earlier one. Send the order's newest ClOrdID as OrigClOrdID (41).")
    }
    try sendChange(of: order, request, market, try await session(for: request, market))
  }

  private nonisolated func sendChange(
    of order: AccountOrder, _ request: FIXRequest, _ market: Market, _ session: AccountSession
  ) throws(APIError) {
    var held: Hold? = (0, 0)
    if let amend = request.amend, credit.applies(in: market) {
      held = credit.hold(for: amend, of: order, market, in: session)
    }
    guard let held else { throw .funds }
    let command: EngineCommand = request.amend.map { .amend($0) } ?? .cancel(Cancel(of: order))
    try send(submission(command, request, market, hold: held), request, session) { entry, _ in
      let (cause, client) = (entry.rejectCause, request.client)
      if request.isReported || cause == nil && entry.state(of: order.dot) != nil { return client.finish(request) }
      client.later(request) { [self] (_) throws(APIError) in
        try await answerFailedChange(of: order, cause, request, market)
      }
    }
  }

  private func answerFailedChange(
    of order: AccountOrder, _ cause: RejectCause?, _ request: FIXRequest, _ market: Market
  ) async throws(APIError) {
    if cause == .repeated || request.repeatsEnding(of: order) { return try await answerRepeat(request, of: order) }
    if cause == .duplicateID, try await hasReplaced(order, request) {
      return try await answerRepeat(request, of: order)
    }
    request.order = (try? await finder.reported(order)) ?? order
    guard let cause, cause.apiError != .unknownToCancel else { throw .unknownToCancel }
    throw cause == .duplicateID ? .duplicate : .rejected(cause.fixText)
  }

  /// Whether a replace with PossResend (97) has taken effect before, even with other terms.
  private func hasReplaced(_ order: AccountOrder, _ request: FIXRequest) async throws(APIError) -> Bool {
    guard request.message.isSet(.possResend), request.id != request.message.clientOrderID(.origClOrdID) else {
      return false
    }
    do throws(APIError) {
      return try await finder.find([.client(request.id)], of: request.client.account)?.dot == order.dot
    } catch {
      request.isInDoubt = error.status >= 500
      if request.isInDoubt { throw .notReady(error.message) }
      return false
    }
  }

  // MARK: OrderMassCancelRequest

  private nonisolated func cancelAll(
    _ request: FIXRequest, _ market: Market?, _ session: AccountSession
  ) throws(APIError) {
    let all = CancelAll(account: session.account, instrument: market?.dot ?? .none)
    let command = submission(.cancelAll(all), request, market)
    command.keepsEvents = false
    try send(command, request, session) { entry, wasSentBefore in
      if let cause = entry.rejectCause { return request.client.refuse(request, cause.apiError) }
      let report = FIXBody(.massCancelReport) { report in
        report.echo(.clOrdID, .massCancelRequestType, .symbol, of: request.message)
        report.add(.orderID, entry.entry.orderNumber)
        report.add(.massCancelResponse, request.message.text(.massCancelRequestType))
        report.add(.transactTime, FIXTime(entry.stamp))
        // An earlier copy may have cancelled more.
        if wasSentBefore { return }
        report.add(.totalAffectedOrders, (command.omittedCancels ?? 0) + entry.cancelledByCancelAll)
      }
      request.client.finish(request, report)
    }
  }
}
